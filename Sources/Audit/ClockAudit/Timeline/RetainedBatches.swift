import Bytes
import HybridTime
import LedgerRecords
import Reports

/// The position of a waiting event's record, and the event's outcome.
struct HeldEvent: BitwiseCopyable, Sendable {
  /// The position of the batch among the retained ones.
  var slot: Int32
  var bodyStart: Int32
  var bodyEnd: Int32
  var kindNumber: UInt8
  var outcome: UInt8
  /// The index of the event's first row in its batch's rows. An event whose record has all details
  /// needs no row there.
  var firstRow: Int32 = 0
  var rowCount: Int32 = 0
  /// Whether a client has sent the event.
  var isOperation: Bool = false

  var shownRowCount: Int { max(1, Int(rowCount)) }
  var record: Record { Record(kindNumber: kindNumber, body: Int(bodyStart)..<Int(bodyEnd)) }
}

/// Records of batches that are kept while some of their events wait to be shown.
struct RetainedBatches {
  struct Batch {
    var records: [UInt8] = []
    var index = LogIndex.zero
    var isCommitted = false
    /// The leader's timestamp; nil in a journal.
    var stamp: Stamp?
    var rows: [EventRow] = []
    /// The number of events still waiting, plus one while the batch is being read.
    var useCount = 0

    var isJournal: Bool { stamp == nil }
  }

  private(set) var batches: [Batch] = []
  private var free: [Int32] = []

  mutating func retain(
    _ records: borrowing RawSpan, index: LogIndex, isCommitted: Bool, stamp: Stamp?
  ) -> Int32 {
    let slot: Int32
    if let freed = free.popLast() {
      slot = freed
    } else {
      slot = Int32(batches.count)
      batches.append(Batch())
    }
    let number = Int(slot)
    batches[number].records.removeAll(keepingCapacity: true)
    records.withUnsafeBytes { batches[number].records.append(contentsOf: $0) }
    batches[number].index = index
    batches[number].isCommitted = isCommitted
    batches[number].stamp = stamp
    batches[number].rows = []
    batches[number].useCount = 1
    return slot
  }

  /// Adds rows to a batch, and returns their place.
  mutating func add(_ rows: [EventRow], to slot: Int32) -> Int32 {
    batches[Int(slot)].rows += rows
    return Int32(batches[Int(slot)].rows.count - rows.count)
  }

  mutating func use(_ slot: Int32) { batches[Int(slot)].useCount += 1 }

  mutating func release(_ slot: Int32) {
    batches[Int(slot)].useCount -= 1
    if batches[Int(slot)].useCount == 0 { free.append(slot) }
  }
}
