import Audit
import Bytes
import SegmentLog

/// How many payments a node's ledger contained when the node received a payment. The node's journal
/// shows this by a single clock.
struct KnownPayments: Sendable {
  private let marks: AppliedMarks
  /// For each mark, the number of payments up to the end of its last batch.
  private var counts: [Int]

  /// `batchCounts`: for each batch from `first` on, the number of payments up to its end.
  init(_ journal: NodeJournal, first: LogIndex, batchCounts: SpilledArray<Int>) throws(AuditError) {
    let runs = journal.applied.runs
    marks = AppliedMarks(runs)
    counts = Array(repeating: 0, count: runs.count)
    var reader = batchCounts.reader()
    var (index, count) = (first.rawValue, 0)
    for mark in runs.indices.sorted(by: { runs[$0].last < runs[$1].last }) {
      while index <= runs[mark].last, let next = try reader.next() {
        (index, count) = (index + 1, next)
      }
      counts[mark] = count
    }
  }

  /// The number of payments from the log's start that were certainly applied when the node received
  /// this one.
  func count(before payment: SkewSample) -> Int {
    marks.last(before: payment).map { min(payment.place, counts[$0]) } ?? 0
  }
}

/// When a node's ledger had applied which batch, by the epochs of the node's clock.
private struct AppliedMarks: Sendable {
  /// Maximum difference between two threads of one node that read its clock at the same time,
  /// nanoseconds. A payment is stamped by the thread that received it.
  private static let threadMargin: Int64 = 1_000

  private let runs: [MarkedBatches]
  /// The range of marks for each epoch. An epoch that occurs twice, because the clock was set back,
  /// is left out.
  private var places: [UInt32: Range<Int>] = [:]

  init(_ runs: [MarkedBatches]) {
    self.runs = runs
    var repeated: Set<UInt32> = []
    var start = 0
    for place in runs.indices where place + 1 == runs.count || !Self.isFollowed(runs, place) {
      let epoch = runs[place].moment.epoch
      if places.updateValue(start..<place + 1, forKey: epoch) != nil { repeated.insert(epoch) }
      start = place + 1
    }
    for epoch in repeated { places[epoch] = nil }
  }

  /// Whether the next mark belongs to the same epoch and process and is not earlier.
  private static func isFollowed(_ runs: [MarkedBatches], _ place: Int) -> Bool {
    let (one, next) = (runs[place], runs[place + 1])
    return one.moment.epoch == next.moment.epoch && one.process == next.process
      && one.moment.corrected <= next.moment.corrected
  }

  /// The position of the last mark that was certainly made before a payment at the same node; nil
  /// if there is none. Corrected time does not run back within an epoch, so the marks are ascending
  /// and a binary search finds it.
  func last(before payment: SkewSample) -> Int? {
    guard let range = places[payment.epoch] else { return nil }
    let stamped = payment.corrected &- Self.threadMargin
    let start = range.lowerBound
    let next = start + partition(range.count) { runs[start + $0].moment.corrected < stamped }
    return next > 0 ? next - 1 : nil
  }
}
