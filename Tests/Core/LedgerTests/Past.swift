import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Synchronization

/// The records that a ledger was built from.
final class Past: TransactionHistory {
  struct State {
    var batches: [(first: EventSequence, count: Int, records: [UInt8])] = []
    var searchable = EventSequence.zero
    var isFailing = false
    var questionCount = 0
    var hitCount = 0

    mutating func add(_ first: EventSequence, _ records: [UInt8], count: Int) {
      batches.append((first, count, records))
    }
  }

  let state = Mutex(State())

  var searchableThrough: EventSequence { state.withLock { $0.searchable } }

  func find(
    _ id: TransactionID, at sequence: EventSequence
  ) throws(TransactionHistoryError) -> LoggedTransaction? {
    let (batches, isFailing) = state.withLock { state in
      state.questionCount += 1
      return (state.batches, state.isFailing)
    }
    if isFailing { throw .segment(LogIndex(7)) }
    guard let batch = batches.last(where: { $0.first <= sequence }) else { return nil }
    let span = batch.records.span.bytes
    var cursor = RecordCursor(span)
    for _ in 0..<sequence.rawValue - batch.first.rawValue { _ = try? cursor.next(in: span) }
    guard let record = (try? cursor.next(in: span)) ?? nil,
      let found = try? LoggedTransaction(id, record, in: span)
    else { return nil }
    state.withLock { $0.hitCount += 1 }
    return found
  }
}
