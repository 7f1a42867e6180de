import LedgerRecords
import Bytes
import ClockSync
import HybridTime

/// A period in which one monotonic clock ran without a known disruption.
private struct ClockRun: Hashable {
  let process: Int
  /// Number of disruptions of the process before this period.
  let disruptions: Int
}

extension NodeJournal {
  /// For each anchor, the limits of true time according to the answers of time servers and the
  /// kernel, from before and after it. In the journal's order.
  ///
  /// Runs of the node's process are evaluated separately, and so are the periods between two
  /// disruptions, because the monotonic clock may not count the time of a disruption.
  ///
  /// `count`: number of answers that were used.
  func knownMoments(_ limits: AuditedClockLimits) -> (moments: [KnownMoment], count: Int) {
    var runs: [ClockRun: [ClockSource: [ClockPoint]]] = [:]
    for sample in samples {
      guard let source = sample.measurement.reference else { continue }
      let point = sample.measurement.point(sample.moment)
      guard point.isPossible else { continue }
      runs[run(sample.process, sample.moment), default: [:]][source, default: []].append(point)
    }
    var smoothings: [ClockRun: ClockSmoothing] = [:]
    for (run, points) in runs {
      smoothings[run] = ClockSmoothing(
        points.mapValues(Self.ascending), rateMax: limits.frequencyErrorMax, wander: limits.drift)
    }
    var moments: [KnownMoment] = []
    for anchor in anchors {
      guard let smoothing = smoothings[run(anchor.process, anchor.moment)],
        ClockPoint.times.contains(anchor.monotonic),
        ClockPoint.times.contains(anchor.moment.corrected),
        let interval = smoothing.interval(atMonotonic: anchor.monotonic)
      else { continue }
      let corrected = anchor.moment.corrected &- anchor.monotonic
      var moment = KnownMoment(
        corrected: anchor.moment.corrected, epoch: anchor.moment.epoch,
        low: interval.low &- corrected, high: interval.high &- corrected)
      moment.beyondBound = anchor.moment.bound(exceededBy: moment)
      moments.append(moment)
    }
    return (moments, smoothings.values.reduce(0) { $0 + $1.pointCount })
  }

  /// Only the points in ascending order: if the monotonic clock runs back, it is another clock.
  private static func ascending(_ points: [ClockPoint]) -> [ClockPoint] {
    var kept: [ClockPoint] = []
    for point in points where kept.last.map({ $0.monotonic < point.monotonic }) ?? true {
      kept.append(point)
    }
    return kept
  }

  /// The run of the monotonic clock that `moment` belongs to.
  private func run(_ process: Int, _ moment: ClockMoment) -> ClockRun {
    ClockRun(
      process: process, disruptions: processes[process].disruptions.count { $0 <= moment.epoch })
  }
}

extension ClockMoment {
  /// By how much true time lies outside the bound, nanoseconds. 0 if it lies inside, or if the
  /// bound does not refer to true time.
  fileprivate func bound(exceededBy known: KnownMoment) -> Int64 {
    guard isComparable, reference == ClockReference.external.rawValue else { return 0 }
    let beyond = max(Int128(known.low) - Int128(bound), -Int128(bound) - Int128(known.high), 0)
    return Int64(clamping: beyond)
  }
}

extension ClockPoint {
  /// Valid monotonic and corrected times, nanoseconds: up to 127 years, so that the difference of
  /// any two values in a journal fits in 64 bits.
  fileprivate static let times: Range<Int64> = 0..<4_000_000_000_000_000_000
  /// Largest error that is accepted, nanoseconds: three years.
  private static let errorMax: Int64 = 100_000_000_000_000_000

  fileprivate var isPossible: Bool {
    Self.times.contains(monotonic) && Self.times.contains(offset)
      && (0...Self.errorMax).contains(error)
  }
}

extension ClockMeasurement {
  /// The source if it has its own reference to true time: a time server or the kernel.
  fileprivate var reference: ClockSource? {
    switch kind {
    case .peer: nil
    case .server: .server(UInt16(truncatingIfNeeded: id))
    case .kernel: .kernel
    }
  }

  /// The answer, relative to the monotonic clock.
  fileprivate func point(_ moment: ClockMoment) -> ClockPoint {
    ClockPoint(
      monotonic: monotonicNanoseconds,
      offset: offsetNanoseconds &+ (moment.raw &- monotonicNanoseconds), error: bound,
      delay: delayNanoseconds)
  }
}
