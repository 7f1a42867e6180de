import Audit
import Bytes
import HybridTime
import Ledger
import SegmentLog

/// Divides a timeline into groups, of which each is certainly before the next.
///
/// It puts all eras on one scale, and knows in advance where an event will come later than its
/// interval begins. No group can end there.
struct CertainOrder {
  /// Beyond this number, the oldest of ``blurs`` are joined.
  private static let blurCountMax: Int = 1 << 16

  let model: TimeModel
  /// For each era its start on the common scale, and what is added to its times, in nanoseconds.
  private var eras: [(era: UInt32, start: Int64, shift: Int64)] = [(0, .min, 0)]
  /// The parts of the scale in which no group ends. Invariant: ascending and disjoint.
  private var blurs: [ClosedRange<Int64>] = []
  /// The number of ``blurs`` that the timeline has passed.
  private var passedCount: Int = 0
  /// The latest possible time of any event so far; nil before the first.
  private var latest: Int64?

  /// Reads the log twice.
  init(
    _ log: AgreedLog<some LogFileSystem>, through limit: LogIndex, windowNanoseconds: Int64
  ) throws(AuditError) {
    model = try log.timeModel(through: limit)
    for step in model.steps {
      let shift: Int64 = (eras.last?.shift ?? 0).plus(max(0, step.nanoseconds).plus(1))
      eras.append((step.stamp.hybrid.era, step.stamp.hybrid.wallNanoseconds.plus(shift), shift))
    }
    var scan = Scan()
    try log.forEachStampedBatch(through: limit) { header, stamps in
      findBlurs(header.stamp, stamps, windowNanoseconds, &scan)
    }
    if scan.isUnproven { blur(scan.proven.minus(TimeModel.flightNanosecondsMax)...Int64.max) }
  }

  private struct Scan {
    /// The last time that a batch has proved to have passed.
    var proven: Int64 = .min
    /// Whether there was an operation since then whose time has no limit.
    var isUnproven: Bool = false
    /// The last operation that proves its own time.
    var previous: (reference: ClockReference, times: ClosedRange<Int64>)?
  }

  private mutating func findBlurs(
    _ batch: Stamp, _ stamps: [Stamp], _ windowNanoseconds: Int64, _ scan: inout Scan
  ) {
    let logged: Int64 = scaled(batch.hybrid.wallNanoseconds, in: batch.hybrid.era)
    let flight: Int64 = TimeModel.flightNanosecondsMax
    for stamp in stamps {
      let moment: PaymentMoment = model.momentInEra(of: stamp, batchStamp: batch)
      let times: ClosedRange<Int64> = interval(moment, batch)
      if moment.latest == nil {
        scan.isUnproven = true
      } else if !moment.isOwn || times.lowerBound < logged.minus(windowNanoseconds) {
        blur(times.lowerBound...max(logged, times.lowerBound))
      }
      guard moment.isOwn else { continue }
      // Two references can differ by as much as an operation may be in flight.
      let own: ClosedRange<Int64> = times.hull(logged...logged)
      if let previous = scan.previous, previous.reference != stamp.reading.reference,
        own.lowerBound.minus(previous.times.upperBound) < flight
      {
        blur(own.hull(previous.times))
      }
      scan.previous = (stamp.reading.reference, own)
    }
    let closed: PaymentMoment = model.momentInEra(of: batch, batchStamp: batch)
    guard closed.isOwn else { return }
    let times: ClosedRange<Int64> = interval(closed, batch)
    if scan.isUnproven {
      blur(times.hull(logged...logged).hull(scan.proven.minus(flight)...scan.proven))
    }
    scan.isUnproven = false
    scan.proven = times.lowerBound
  }

  private mutating func blur(_ times: ClosedRange<Int64>) {
    var joined: ClosedRange<Int64> = times
    while let last = blurs.last, last.upperBound >= joined.lowerBound {
      joined = joined.hull(blurs.removeLast())
    }
    blurs.append(joined)
    guard blurs.count > Self.blurCountMax else { return }
    let half: Int = blurs.count / 2
    blurs.replaceSubrange(...half, with: [blurs[0].hull(blurs[half])])
  }

  /// A time of an era on the common scale, on which that era lies between its neighbours.
  func scaled(_ time: Int64, in era: UInt32) -> Int64 {
    let place: Int = eras.lastIndex { $0.era <= era } ?? 0
    let end: Int64 = place + 1 < eras.count ? eras[place + 1].start.minus(1) : .max
    return min(max(time.plus(eras[place].shift), eras[place].start), end)
  }

  /// An event's interval on the common scale. Where its timestamps prove no limit, the time of its
  /// batch stands in, and a blur covers the rest.
  private func interval(_ moment: PaymentMoment, _ batch: Stamp) -> ClosedRange<Int64> {
    let latest: Int64 = moment.latest ?? moment.logTime
    let earliest: Int64 =
      moment.earliest ?? min(latest, moment.logTime).minus(TimeModel.flightNanosecondsMax)
    return scaled(earliest, in: batch.hybrid.era)...scaled(latest, in: batch.hybrid.era)
  }

  /// Where an event is shown: at the start of its interval if that is its own, otherwise with its
  /// batch.
  func position(of stamp: Stamp, batchStamp: Stamp) -> Int64 {
    let moment: PaymentMoment = model.momentInEra(of: stamp, batchStamp: batchStamp)
    let earliest: Int64? = moment.isOwn ? moment.earliest : nil
    return scaled(earliest ?? moment.logTime, in: batchStamp.hybrid.era)
  }

  /// Takes the next event of the timeline, and returns whether it begins a group. An entry of a
  /// journal has no batch, and counts by its timestamp alone.
  mutating func beginsGroup(_ stamp: Stamp, batchStamp: Stamp?, at position: Int64) -> Bool {
    let times: ClosedRange<Int64> =
      batchStamp.map { interval(model.momentInEra(of: stamp, batchStamp: $0), $0) }
      ?? position...position.plus(stamp.latestNanoseconds.minus(stamp.earliestNanoseconds))
    defer { latest = max(latest ?? .min, times.upperBound) }
    while passedCount < blurs.count, blurs[passedCount].upperBound < position { passedCount += 1 }
    guard let latest else { return true }
    let isBlurred: Bool = passedCount < blurs.count && blurs[passedCount].lowerBound <= latest
    return times.lowerBound > latest && !isBlurred
  }
}
