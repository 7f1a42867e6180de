import Audit
import Bytes
import HybridTime
import Ledger

/// What one node's stamps say about its clock.
struct NodeClock: Sendable {
  /// The figures of the report.
  let skew: NodeSkew
  /// The stamps in the order in which the node made them.
  let stamps: SpilledArray<SkewSample>
  /// The narrowed bound of each stamp, nanoseconds.
  let narrowed: SpilledArray<Int64>
  /// Stamps at about equal distances, with their narrowed bounds, for plots.
  let shown: [(sample: SkewSample, narrowed: Int64)]
  /// The first long gaps between its stamps, in corrected time.
  let silences: [ClosedRange<Int64>]
  /// Whether any bound was narrowed.
  let isNarrowed: Bool
  /// Whether any stamp can be compared with those of other nodes.
  let isComparable: Bool
  /// Number of payments.
  let paymentCount: Int
  /// The least certain error of the system clock, nanoseconds; 0 if none is certain. And the time
  /// that it was compared with.
  let systemClockError: (excess: Int64, reference: UInt8)
  /// When stamps prove such an error.
  let episodes: [ClockEpisode]
  let syncLog: SyncLog
  /// Nil if no tolerance was given.
  let tolerance: ToleranceReport?

  var node: NodeID { skew.node }
}

/// Reads a node's stamps and summarizes them.
struct NodeClockPass: Sendable {
  /// Maximum number of points per line, about the width of the page in pixels.
  private static let shownCountMax = 800

  private let stamps: SpilledArray<SkewSample>
  private let known: [KnownMoment]
  private let starts: [Int64]
  private let steps: [EraStep]
  private let reportedDrift: Int64?
  private let narrowing: BoundNarrowing
  private var narrowed: SpilledArray<Int64>
  private var syncLog: SyncLog
  private var episodes = EpisodeFinder()
  private var tolerance: ToleranceReport?
  private var shown: [(sample: SkewSample, narrowed: Int64)] = []
  private var previous: (sample: SkewSample, narrowed: Int64)?
  private var silences: [ClosedRange<Int64>] = []
  private var isNarrowed = false
  private var isComparable = false
  private var paymentCount = 0
  private var systemClockError: (excess: Int64, reference: UInt8) = (0, 0)
  private var statuses = [Int](repeating: 0, count: 256)
  private var epochs: Set<UInt32> = []
  private var lastEpoch: UInt32?
  private var slope = SlopeEstimate()
  private var spreads = ClockSpreads()
  /// For each part of the log's time.
  private var parts: [PartPass]

  /// A part of the log's time.
  private struct PartPass {
    var count = 0
    var spreads = ClockSpreads()
    /// One bit for each status.
    var statuses: UInt64 = 0
    var epochs: ClosedRange<UInt32>?

    mutating func note(_ sample: SkewSample) {
      count += 1
      statuses |= 1 << UInt64(sample.status)
      let known = epochs ?? sample.epoch...sample.epoch
      epochs = min(known.lowerBound, sample.epoch)...max(known.upperBound, sample.epoch)
    }

    func bucket(start: Int64) -> SkewBucket? {
      guard let epochs, let offset = spreads.offset.spread, let bound = spreads.bound.spread else {
        return nil
      }
      return SkewBucket(
        start: start, count: count, offset: offset, bound: bound,
        statuses: ClockStatus.allCases.filter { statuses & 1 << UInt64($0.rawValue) != 0 },
        epochs: epochs)
    }
  }

  /// Prepares to read a node's stamps, which are in the order in which the node made them.
  ///
  /// - `known`: what time servers' answers say about the clock.
  /// - `reportedDrift`: the rate in the last clock report, parts per billion.
  /// - `syncLog`: an empty log that knows the node's journal.
  init(
    _ stamps: SpilledArray<SkewSample>, known: [KnownMoment], in scope: SkewScope,
    reportedDrift: Int64?, syncLog: SyncLog = SyncLog(), _ options: SkewOptions,
    _ files: TemporaryFiles
  ) {
    self.syncLog = syncLog
    self.stamps = stamps
    self.known = known
    starts = scope.partStarts
    steps = scope.selection.steps
    self.reportedDrift = reportedDrift
    narrowing = BoundNarrowing(options.limits, files)
    tolerance = options.tolerance.map(ToleranceReport.init)
    narrowed = SpilledArray(files)
    parts = scope.partStarts.map { _ in PartPass() }
  }

  /// Reads the stamps, and returns the summary; nil if there are none.
  consuming func result() -> Result<NodeClock?, AuditError> {
    do throws(AuditError) {
      try readFirst()
      while !isComplete { try readAgain() }
    } catch {
      return .failure(error)
    }
    return .success(summary())
  }

  private mutating func readFirst() throws(AuditError) {
    var part = 0
    try narrowing.forEach(stamps, known) { sample, bound throws(AuditError) in
      try take(sample, bound, in: enter(&part, sample))
    }
    endReading(part)
  }

  /// Returns the part of the time that a stamp belongs to. A part ends when a stamp of a later one
  /// is read.
  private mutating func enter(_ part: inout Int, _ sample: SkewSample) -> Int {
    while part + 1 < starts.count, sample.time(after: steps) >= starts[part + 1] {
      parts[part].spreads.endReading()
      part += 1
    }
    return part
  }

  private mutating func endReading(_ part: Int) {
    for place in part..<parts.count { parts[place].spreads.endReading() }
    spreads.endReading()
  }

  private var isComplete: Bool { spreads.isFound && parts.allSatisfy(\.spreads.isFound) }

  /// Reads the stamps again to find the medians.
  private mutating func readAgain() throws(AuditError) {
    var part = 0
    var samples = stamps.reader()
    while let sample = try samples.next() {
      parts[enter(&part, sample)].spreads.take(sample)
      spreads.take(sample)
    }
    endReading(part)
  }

  private mutating func take(
    _ sample: SkewSample, _ bound: NarrowedBound, in part: Int
  ) throws(AuditError) {
    let place = narrowed.count
    try narrowed.append(bound.reach)
    parts[part].note(sample)
    parts[part].spreads.take(sample)
    spreads.take(sample)
    statuses[Int(sample.status)] += 1
    if lastEpoch != sample.epoch {
      epochs.insert(sample.epoch)
      lastEpoch = sample.epoch
    }
    slope.take(sample)
    syncLog.take(sample)
    if bound.reach < sample.bound { isNarrowed = true }
    show((sample, bound.reach), at: place)
    if sample.isPayment {
      paymentCount += 1
      tolerance?.take(sample, bound)
    }
    guard sample.isComparable else { return }
    isComparable = true
    let excess: Int64 = sample.provenError
    episodes.take(sample)
    if excess > systemClockError.excess { systemClockError = (excess, sample.reference) }
  }

  /// Keeps stamps at equal distances in the log. Quiet periods have few of those, so it also keeps
  /// the stamps on both sides of a gap that a plot can show.
  private mutating func show(_ point: (sample: SkewSample, narrowed: Int64), at place: Int) {
    defer { previous = point }
    guard let previous, let last = shown.last else { return shown.append(point) }
    let from: Int64 = previous.sample.time(after: steps)
    let to: Int64 = point.sample.time(after: steps)
    // A step moves only one of the two clocks.
    let elapsed: Int64 = min(to.minus(from), point.sample.raw.minus(previous.sample.raw))
    let isJump: Bool = point.sample.isDiscredited != previous.sample.isDiscredited
    if elapsed > Outage.silenceNanosecondsMin, !isJump, silences.count < Outage.countMax {
      silences.append(from...to)
    }
    let pixel: Int64 = ((starts.last ?? 0) &- starts[0]) / Int64(Self.shownCountMax / 2)
    let isFar: Bool =
      pixel > 0 && to &- last.sample.time(after: steps) > pixel
      && shown.count < 3 * Self.shownCountMax
    if isFar, previous.sample != last.sample { shown.append(previous) }
    if isFar || place % (stamps.count / Self.shownCountMax + 1) == 0 || place == stamps.count - 1 {
      shown.append(point)
    }
  }

  private mutating func summary() -> NodeClock? {
    syncLog.endGap()
    guard let offset = spreads.offset.spread, let bound = spreads.bound.spread,
      let node = shown.first?.sample.node
    else { return nil }
    let counts = ClockStatus.allCases.map { ($0, statuses[Int($0.rawValue)]) }
    let skew = NodeSkew(
      node: NodeID(node), count: stamps.count, offset: offset, bound: bound,
      driftPartsPerBillion: slope.drift?.rate, driftBoundPartsPerBillion: slope.drift?.bound,
      // The clock report contains the opposite rate: how much faster the reference runs.
      reportedDriftPartsPerBillion: reportedDrift.map { 0 &- $0 },
      statuses: Dictionary(uniqueKeysWithValues: counts.filter { $0.1 > 0 }),
      epochCount: epochs.count,
      buckets: zip(starts, parts).compactMap { $1.bucket(start: $0) })
    return NodeClock(
      skew: skew, stamps: stamps, narrowed: narrowed, shown: shown, silences: silences,
      isNarrowed: isNarrowed,
      isComparable: isComparable, paymentCount: paymentCount, systemClockError: systemClockError,
      episodes: episodes.episodes,
      syncLog: syncLog, tolerance: tolerance)
  }
}

/// Finds the spreads of the offsets and bounds of some stamps.
private struct ClockSpreads: Sendable {
  var offset = SpreadSearch()
  var bound = SpreadSearch()

  var isFound: Bool { offset.isFound && bound.isFound }

  mutating func take(_ sample: SkewSample) {
    offset.take(sample.offset)
    bound.take(sample.bound)
  }

  mutating func endReading() {
    offset.endReading()
    bound.endReading()
  }
}
