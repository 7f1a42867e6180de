import LedgerRecords
import Audit
import Bytes
import HybridTime
import Ledger
import SegmentLog
import Synchronization

/// How many payments up to a place in the log have a payment with a later time before them.
struct LateCounts: Sendable {
  var paymentCount: Int
  var raw: Int
  var corrected: Int
  var hybrid: Int
}

/// The stamps of some batches.
private struct StampGroup: Sendable {
  struct Batch: Sendable {
    let header: BatchHeader
    let change: MembershipChange?
    /// Where its stamps end in `samples`.
    let end: Int
    /// Whether it belongs to the period of the report.
    let counts: Bool
  }

  var batches: [Batch] = []
  var samples: [SkewSample] = []
}

/// Reads the stamps of a log. Another thread evaluates them meanwhile.
final class StampReader {
  /// Number of stamps that are evaluated together.
  private static var groupCount: Int { 1 << 14 }
  /// The maximum number of batches in a group. A header is five times as large as a stamp, and the
  /// memory of larger groups would come from the kernel each time.
  private static var batchCountMax: Int { 2048 }

  /// The pass, which one thread at a time uses.
  private final class SharedPass: Sendable {
    let pass: Mutex<StampPass>

    init(_ pass: StampPass) { self.pass = Mutex(pass) }
  }

  /// Number of operations that are no plain payments.
  private(set) var otherCount: UInt64 = 0
  /// What the order of the log says against the operations' timestamps.
  private(set) var model: TimeModel
  /// The number of counted operations with a discredited timestamp.
  private(set) var discreditedCount: Int = 0
  private var batchStamps: [Stamp] = []
  private let subject: SkewSubject
  /// Nil if all events count.
  private let selection: TimeSelection?
  private let shared: SharedPass
  private let groups: HandledBehind<StampGroup>
  private var group = StampGroup()
  private var eras = ContinuousHybridTime()
  private var paymentCount = 0
  private var drifts = [Int64?](repeating: nil, count: Int(NodeID.countMax) + 1)
  /// For each node its last stamp, if that is outside the period.
  private var skipped: [Stamp?] = [Stamp?](repeating: nil, count: Int(NodeID.countMax) + 1)
  private var predecessors: [UInt64: SkewSample] = [:]

  init(
    _ subject: SkewSubject, in scope: SkewScope, _ causality: CausalityPass,
    _ files: some LogFileSystem
  ) {
    model = TimeModel(steps: scope.selection.steps)
    self.subject = subject
    selection = scope.period == nil ? nil : scope.selection
    let shared = SharedPass(StampPass(causality, TemporaryFiles(files)))
    self.shared = shared
    groups = HandledBehind(in: files) { group in shared.pass.withLock { $0.take(group) } }
  }

  /// Reads the next batch.
  func take(_ header: BatchHeader, _ records: borrowing RawSpan) throws(AuditError) {
    let start: Int = group.samples.count
    let isDiscredited: Bool = model.steps.contains { $0.discredits(header.stamp) }
    batchStamps.removeAll(keepingCapacity: true)
    try decoding(header.index) { () throws(DecodeError) in
      var cursor = RecordCursor(records)
      var sequence = header.firstSequence
      while let record = try cursor.next(in: records) {
        let stamp = try record.stamp(in: records)
        defer { sequence = sequence.next }
        guard selection == nil || admit(stamp, sequence) else { continue }
        let isPayment = subject.includes(record)
        if record.isFromClient, !record.isPayment { otherCount += 1 }
        group.samples.append(
          SkewSample(
            stamp, sequence: sequence, place: paymentCount, hybrid: eras.position(stamp.hybrid),
            isPayment: isPayment))
        group.samples[group.samples.count - 1].isDiscredited = isDiscredited
        if isPayment {
          paymentCount += 1
          if isDiscredited { discreditedCount += 1 }
          if stamp.reading != batchStamps.last?.reading { batchStamps.append(stamp) }
        } else if record.kind == .clockReport {
          drifts[Int(stamp.node.rawValue)] =
            try ClockReport(record.body, in: records).driftPartsPerBillion
        }
      }
    }
    let isInPeriod: Bool = selection?.contains(header.stamp, at: header.firstSequence) ?? true
    if isInPeriod || !batchStamps.isEmpty {
      model.take(batch: header.stamp, operations: batchStamps)
    }
    group.batches.append(
      StampGroup.Batch(
        header: header, change: MembershipChange(firstOf: records), end: group.samples.count,
        counts: group.samples.count > start || isInPeriod))
    if group.samples.count >= Self.groupCount || group.batches.count >= Self.batchCountMax {
      handOver()
    }
  }

  /// Returns whether a stamp is in the period, and remembers what a step is measured against.
  private func admit(_ stamp: Stamp, _ sequence: EventSequence) -> Bool {
    let node: Int = Int(stamp.node.rawValue)
    guard selection?.contains(stamp, at: sequence) == true else {
      skipped[node] = stamp
      return false
    }
    if let before = skipped[node].take(), before.hybrid < stamp.hybrid,
      before.reading.epoch != stamp.reading.epoch
    {
      predecessors[sequence.rawValue] = SkewSample(before, sequence: .zero, isPayment: false)
    }
    return true
  }

  private func handOver() {
    let full: StampGroup = exchange(&group, with: StampGroup())
    group.samples.reserveCapacity(full.samples.count + full.samples.count / 8)
    group.batches.reserveCapacity(full.batches.count)
    groups.add(full)
  }

  /// The evaluated stamps, after the last batch.
  func finish() throws(AuditError) -> StampPass {
    handOver()
    groups.finish()
    var pass = shared.pass.withLock { $0 }
    if let failure = pass.failure { throw failure }
    (pass.drifts, pass.predecessors) = (drifts, predecessors)
    return pass
  }
}

/// Evaluates the stamps of a log in the log's order.
struct StampPass: Sendable {
  private static let shownCountMax = 1600

  private let files: TemporaryFiles
  private var last: SkewSample?
  /// Every so many payments, `late` gets an entry.
  private var stride = 1

  /// The stamps of each node, by its number.
  private var nodes = [SortedRuns<SkewSample>?](repeating: nil, count: Int(NodeID.countMax) + 1)
  /// The rate in each node's last clock report, parts per billion.
  fileprivate(set) var drifts: [Int64?] = []
  /// For the sequence of an event that begins an epoch, the node's stamp before it, if that is
  /// outside the period.
  fileprivate(set) var predecessors: [UInt64: SkewSample] = [:]
  /// Why not all stamps were evaluated.
  fileprivate var failure: AuditError?
  /// For each batch from the first on, the number of payments up to its end.
  private(set) var paymentCounts: SpilledArray<Int>
  private(set) var paymentCount = 0
  /// The corrected times of the earliest and the latest payment, nanoseconds since 1970.
  private(set) var times: ClosedRange<Int64>?
  private(set) var raw = DisorderMeter()
  private(set) var corrected = DisorderMeter()
  private(set) var hybrid = DisorderMeter()
  /// Certainty of the order of neighbouring payments.
  private(set) var pairs = PairCertainty()
  /// At about equal distances in the log, for plots.
  private(set) var late: [LateCounts] = []
  private(set) var causality: CausalityPass
  /// The time of the first batch of each term, and its leader.
  private(set) var leaders: [(time: Int64, node: NodeID, sequence: EventSequence)] = []
  private var term: Term = .zero

  fileprivate init(_ causality: CausalityPass, _ files: TemporaryFiles) {
    self.causality = causality
    self.files = files
    paymentCounts = SpilledArray(files)
  }

  fileprivate mutating func take(_ group: StampGroup) {
    guard failure == nil else { return }
    do throws(AuditError) { try evaluate(group) } catch { failure = error }
  }

  private mutating func evaluate(_ group: StampGroup) throws(AuditError) {
    var start = 0
    for batch in group.batches {
      for sample in group.samples[start..<batch.end] where sample.isPayment { take(sample) }
      try paymentCounts.append(paymentCount)
      if batch.counts {
        causality.take(batch.header, batch.change, group.samples[start..<batch.end])
      } else if let change = batch.change {
        causality.take(change)
      }
      start = batch.end
      guard batch.counts, batch.header.term > term else { continue }
      term = batch.header.term
      let stamp: Stamp = batch.header.stamp
      leaders.append((stamp.correctedNanoseconds, stamp.node, batch.header.firstSequence))
    }
    try keep(group.samples)
  }

  private mutating func keep(_ samples: [SkewSample]) throws(AuditError) {
    for sample in samples {
      let node = Int(sample.node)
      if nodes[node] == nil { nodes[node] = SortedRuns(files, holding: 1 << 15) }
      try nodes[node]?.add(sample)
    }
  }

  private mutating func take(_ payment: SkewSample) {
    paymentCount += 1
    let corrected = payment.corrected
    let known = times ?? corrected...corrected
    times = min(known.lowerBound, corrected)...max(known.upperBound, corrected)
    raw.read(payment.raw)
    self.corrected.read(corrected)
    hybrid.read(payment.hybrid, tie: Int64(payment.hybridLogical))
    if let last { pairs.take(last, payment) }
    last = payment
    guard paymentCount % stride == 0 else { return }
    late.append(lateCounts)
    guard late.count == Self.shownCountMax else { return }
    stride *= 2
    late = late.filter { $0.paymentCount % stride == 0 }
  }

  /// The counts up to the last payment.
  var lateCounts: LateCounts {
    LateCounts(
      paymentCount: paymentCount, raw: raw.lateCount, corrected: corrected.lateCount,
      hybrid: hybrid.lateCount)
  }

  /// The stamps of one node in the order in which the node made them; nil if there are none.
  mutating func stamps(
    of number: Int, in files: TemporaryFiles
  ) throws(AuditError) -> SpilledArray<SkewSample>? {
    defer { nodes[number] = nil }
    return try nodes[number]?.sortedArray(files)
  }
}

extension PairCertainty {
  /// Counts two neighbouring payments.
  fileprivate mutating func take(_ first: SkewSample, _ second: SkewSample) {
    let isComparable =
      first.provesOrder && second.provesOrder && first.reference == second.reference
    if isComparable && first.moment.latest < second.moment.earliest {
      ordered += 1
    } else if isComparable && second.moment.latest < first.moment.earliest {
      reversed += 1
    } else if first.node == second.node {
      causal += 1
    } else {
      undecidable += 1
    }
  }
}
