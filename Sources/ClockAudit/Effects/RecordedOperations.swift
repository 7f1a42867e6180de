import Audit
import Bytes
import HybridTime
import Ledger
import SegmentLog
import Synchronization

/// The operations of a log, in memory, so that they can be applied in another order. An operation
/// is known by its index, which counts the operations before it in the log.
struct RecordedOperations: Sendable {
  private struct Batch: Sendable {
    let stamp: Stamp
    /// Number of operations up to its end.
    let end: Int
    /// Its records that change the rules, the zone or the members.
    let changes: [UInt8]
    /// The first hold that was past its deadline, but that the leader had not expired yet.
    let overdue: StepID?
  }

  private var bytes: [UInt8] = []
  /// Where each record begins in `bytes`, and where the last one ends.
  private var offsets: [Int] = [0]
  private var batches: [Batch] = []
  /// The open hold with the earliest deadline after the last batch.
  private var nextExpiry: (deadline: Int64, hold: StepID)?
  /// The sequence of each operation in the log.
  private(set) var sequences: [EventSequence] = []
  /// For each change of a rule, the first position at which it applies.
  private(set) var ruleChanges: [Int] = []

  var count: Int { sequences.count }
  var byteCount: Int { bytes.count + 16 * count + MemoryLayout<Batch>.stride * batches.count }

  /// Adds the batch that `ledger` has just applied.
  mutating func append(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ ledger: borrowing LedgerState
  ) {
    var cursor: RecordCursor = RecordCursor(records)
    var sequence: EventSequence = header.firstSequence
    var changes: [UInt8] = []
    var (hasExpiries, hasRules) = (false, false)
    while let record = try? cursor.next(in: records) {
      if record.isFromClient {
        records.extracting(record.bytes).withUnsafeBytes { bytes.append(contentsOf: $0) }
        offsets.append(bytes.count)
        sequences.append(sequence)
      } else if record.kind?.type.changesCluster == true {
        records.extracting(record.bytes).withUnsafeBytes { changes.append(contentsOf: $0) }
      }
      hasExpiries = hasExpiries || record.kind == .expiry
      hasRules = hasRules || record.kind == .policy && Self.decidesOutcomes(record, in: records)
      sequence = sequence.next
    }
    if hasRules { ruleChanges.append(count) }
    var open: (deadline: Int64, hold: StepID)? = nextExpiry
    nextExpiry = nil
    if let deadline = ledger.nextDeadline, let hold = ledger.dueHolds(by: .max, limit: 1).first {
      nextExpiry = (deadline, hold)
    }
    // A leader writes expiries in batches of their own, in the order of the deadlines.
    if hasExpiries { open = nextExpiry }
    let isOverdue: Bool = open?.deadline ?? .max <= header.stamp.earliestNanoseconds
    batches.append(
      Batch(
        stamp: header.stamp, end: count, changes: changes, overdue: isOverdue ? open?.hold : nil))
  }

  private static func decidesOutcomes(_ policy: Record, in records: borrowing RawSpan) -> Bool {
    let key: PolicyKey? = try? PolicyChange(policy.body, in: records).key
    return [.overdraft, .accountsOpen, .openHoldsMax].contains(key)
  }

  fileprivate func read<Value>(
    _ index: Int, _ body: (Record, borrowing RawSpan) throws -> Value?
  ) -> Value {
    let record = bytes.span.bytes.extracting(offsets[index]..<offsets[index + 1])
    guard let value = try? body(Record(firstOf: record), record) else {
      preconditionFailure("the ledger has read this record")
    }
    return value
  }

  func stamp(_ index: Int) -> Stamp { read(index) { try $0.stamp(in: $1) } }

  func operation(_ index: Int) -> ClientOperation {
    read(index) { try ClientRecord($0, in: $1)?.operation(in: $1) }
  }

  /// Applies the operations to an empty ledger, in the order of these indexes. Each batch keeps its
  /// stamp, its number of operations and its changes of rules.
  ///
  /// The log's expiries do not fit another order, in which other holds are open. So they are made
  /// again before each batch, as a leader would. Where the log's leader was late, this one is too:
  /// the log's own order must give the log's results.
  func apply(
    inOrder order: [Int], seed: UInt64, to results: inout ReplayResults
  ) throws(AuditError) {
    let history: History = History(self)
    var ledger: LedgerState = LedgerState(seed: seed)
    ledger.readOriginals(from: history)
    ledger.reserve(UInt64(count))
    ledger.listing = .all
    var start: Int = 0
    var outcomes: [Outcome] = []
    var records: [UInt8] = []
    for batch in batches {
      let expired: [StepID] = expiries(before: batch, ledger, history)
      var writer: ByteWriter = ByteWriter(capacity: 64 * expired.count)
      for hold in expired { HoldExpiry(stamp: batch.stamp, hold: hold).encode(into: &writer) }
      records.replaceSubrange(records.indices, with: writer.bytes + batch.changes)
      var indexes: [Int] = []
      var cursor: RecordCursor = RecordCursor(records.span.bytes)
      while (try? cursor.next(in: records.span.bytes)) != nil { indexes.append(-1) }
      indexes += order[start..<batch.end]
      for index in order[start..<batch.end] {
        records += bytes[offsets[index]..<offsets[index + 1]]
      }
      history.indexes.withLock { $0 += indexes }
      let context: BatchContext = BatchContext(
        firstSequence: ledger.lastSequence.next, count: UInt64(indexes.count), hash: .zero,
        stamp: batch.stamp)
      outcomes.removeAll(keepingCapacity: true)
      do throws(LedgerError) {
        try ledger.apply(context, records: records.span.bytes, outcomes: &outcomes)
      } catch {
        throw .ledger(index: .zero, error)
      }
      results.append(records.span.bytes, outcomes, ledger)
      start = batch.end
    }
  }

  private func expiries(
    before batch: Batch, _ ledger: borrowing LedgerState, _ history: History
  ) -> [StepID] {
    guard ledger.cluster.trustsTime(of: batch.stamp) else { return [] }
    // The limit grows, so that a long backlog is not read for every batch.
    var limit: Int = 16
    while true {
      let due: [StepID] = ledger.dueHolds(by: batch.stamp.earliestNanoseconds, limit: limit)
        .prefix {
          StepID(sequences[history.index(of: $0.sequence)], member: $0.member) != batch.overdue
        }
      if due.count < limit { return due }
      limit *= 4
    }
  }
}

/// The events of a replay, in which the ledger finds the payments that are refunded.
private final class History: TransactionHistory {
  private let operations: RecordedOperations
  /// For each event the index of its operation, or −1.
  let indexes: Mutex<[Int]> = Mutex([])

  init(_ operations: RecordedOperations) { self.operations = operations }

  var searchableThrough: EventSequence { .zero }

  func index(of sequence: EventSequence) -> Int {
    indexes.withLock { $0[Int(sequence.rawValue) - 1] }
  }

  func find(_ id: TransactionID, at sequence: EventSequence) -> LoggedTransaction? {
    operations.read(index(of: sequence)) { .some(try LoggedTransaction(id, $0, in: $1)) }
  }
}
