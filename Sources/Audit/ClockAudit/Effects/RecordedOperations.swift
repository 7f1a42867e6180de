import LedgerRecords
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
    let correctedMin: Int64
    let lastSequence: EventSequence
    /// Number of operations up to the batch's end.
    let end: Int
    /// The batch's records that change the rules, the zone or the members.
    let changes: [UInt8]
    /// The first hold that was past its deadline, but that the leader had not expired yet.
    let overdue: StepID?
  }

  /// The last event before the first batch.
  private(set) var before: EventSequence = .zero
  /// The operations that count, or nil for all. The batches at the ends of a period have others
  /// too, which are applied but not reported.
  var selection: TimeSelection?
  private var bytes: [UInt8] = []
  /// Where each record begins in `bytes`, and where the last one ends.
  private var recordOffsets: [Int] = [0]
  private var batches: [Batch] = []
  /// The open hold with the earliest deadline after the last batch.
  private var nextExpiry: (deadline: Int64, hold: StepID)?
  /// The sequence of each operation in the log.
  private(set) var sequences: [EventSequence] = []
  /// For each change of a rule, the first batch in which it applies.
  private(set) var ruleChanges: [Int] = []

  var count: Int { sequences.count }
  var byteCount: Int { bytes.count + 16 * count + MemoryLayout<Batch>.stride * batches.count }

  /// Returns whether an operation belongs to the report.
  func isCounted(_ index: Int) -> Bool {
    selection?.contains(stamp(index), at: sequences[index]) ?? true
  }

  /// Starts the recording at the batch that follows this ledger's state.
  mutating func begin(after ledger: borrowing LedgerState) {
    before = ledger.lastSequence
    noteNextExpiry(of: ledger)
  }

  private mutating func noteNextExpiry(of ledger: borrowing LedgerState) {
    nextExpiry = nil
    if let deadline = ledger.nextDeadline, let hold = ledger.dueHolds(by: .max, limit: 1).first {
      nextExpiry = (deadline, hold)
    }
  }

  /// Adds the batch that `ledger` has just applied.
  mutating func append(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ ledger: borrowing LedgerState
  ) {
    var cursor = RecordCursor(records)
    var sequence: EventSequence = header.firstSequence
    var changes: [UInt8] = []
    var hasExpiries = false
    var hasRules = false
    while let record = try? cursor.next(in: records) {
      if record.isFromClient {
        records.extracting(record.bytes).withUnsafeBytes { bytes.append(contentsOf: $0) }
        recordOffsets.append(bytes.count)
        sequences.append(sequence)
      } else if record.kind?.type.changesCluster == true {
        records.extracting(record.bytes).withUnsafeBytes { changes.append(contentsOf: $0) }
      }
      hasExpiries = hasExpiries || record.kind == .expiry
      hasRules = hasRules || record.kind == .policy && Self.decidesOutcomes(record, in: records)
      sequence = sequence.next
    }
    if hasRules { ruleChanges.append(batches.count + 1) }
    var open: (deadline: Int64, hold: StepID)? = nextExpiry
    noteNextExpiry(of: ledger)
    // A leader writes expiries in batches of their own, in the order of the deadlines.
    if hasExpiries { open = nextExpiry }
    let isOverdue: Bool = open?.deadline ?? .max <= header.stamp.earliestNanoseconds
    batches.append(
      Batch(
        stamp: header.stamp, correctedMin: header.correctedMin, lastSequence: header.lastSequence,
        end: count, changes: changes, overdue: isOverdue ? open?.hold : nil))
  }

  private static func decidesOutcomes(_ policy: Record, in records: borrowing RawSpan) -> Bool {
    guard let change = try? PolicyChange(policy.body, in: records) else { return false }
    if change.key == .featureLevel { return change.value >= FeatureLevel.safeDefaults }
    return [.overdraft, .accountsOpen, .openHoldsMax].contains(change.key)
  }

  fileprivate func read<Value>(
    _ index: Int, _ body: (Record, borrowing RawSpan) throws -> Value?
  ) -> Value {
    let record = bytes.span.bytes.extracting(recordOffsets[index]..<recordOffsets[index + 1])
    guard let value = try? body(Record(firstOf: record), record) else {
      preconditionFailure("the ledger has read this record")
    }
    return value
  }

  func stamp(_ index: Int) -> Stamp { read(index) { try $0.stamp(in: $1) } }

  func operation(_ index: Int) -> ClientOperation {
    read(index) { try ClientRecord($0, in: $1)?.operation(in: $1) }
  }

  /// Returns the number of the batch that has an operation in the log, from 0.
  func batch(of index: Int) -> Int { partition(batches.count) { batches[$0].end <= index } }

  /// For each batch, the number of operations up to its end in another order.
  ///
  /// The operations of right clocks exchange batches only with each other, and so do those of wrong
  /// clocks. The latter then move as far as the order requires. Otherwise one wrong clock would
  /// push unrelated operations past a deadline or a change of the rules.
  func batchEnds(inOrder order: [Int], isWrong: [Bool]) -> [Int] {
    func walk(_ wanted: Bool) -> AnyIterator<Int> {
      var index = 0
      var batch = 0
      return AnyIterator {
        while index < count, isWrong[index] != wanted { index += 1 }
        guard index < count else { return nil }
        while batches[batch].end <= index { batch += 1 }
        index += 1
        return batch
      }
    }
    let right = walk(false)
    let wrong = walk(true)
    var previous = 0
    var next = right.next() ?? .max
    var ends: [Int] = Array(repeating: 0, count: batches.count)
    for index in order {
      if !isWrong[index] { (previous, next) = (next, right.next() ?? .max) }
      ends[isWrong[index] ? min(max(wrong.next() ?? 0, previous), next) : previous] += 1
    }
    for batch in ends.indices.dropFirst() { ends[batch] += ends[batch - 1] }
    return ends
  }

  /// Applies the operations to the ledger before them, in the order of these indexes. Each batch
  /// keeps its timestamp and its changes of rules.
  ///
  /// The log's expiries do not fit another order, in which other holds are open. So they are
  /// rebuilt before each batch, as a leader would. Where the log's leader was late, this one is
  /// too: the log's own order must give the log's results.
  func apply(
    inOrder order: [Int], batchEnds: [Int], from opening: OpeningLedger,
    to results: inout ReplayResults
  ) throws(AuditError) {
    let history = History(self)
    var ledger: LedgerState = try opening { past in
      history.past.withLock { $0 = past }
      return history
    }
    if before == .zero { ledger.reserve(UInt64(count)) }
    ledger.listing = .all
    var start: Int = 0
    var outcomes: [Outcome] = []
    var records: [UInt8] = []
    var ends: [EventSequence] = [before]
    for (batch, end) in zip(batches, batchEnds) {
      let expired: [StepID] = expiries(before: batch, ledger, history)
      var writer = ByteWriter(capacity: 64 * expired.count)
      for hold in expired { HoldExpiry(stamp: batch.stamp, hold: hold).encode(into: &writer) }
      records.replaceSubrange(records.indices, with: writer.bytes + batch.changes)
      var indexes: [Int] = []
      var cursor = RecordCursor(records.span.bytes)
      while (try? cursor.next(in: records.span.bytes)) != nil { indexes.append(-1) }
      indexes += order[start..<end]
      for index in order[start..<end] {
        records += record(index, batchEnds: ends)
      }
      history.indexes.withLock { $0 += indexes }
      let context = BatchContext(
        firstSequence: ledger.lastSequence.next, count: UInt64(indexes.count), hash: .zero,
        stamp: batch.stamp, correctedMin: batch.correctedMin)
      outcomes.removeAll(keepingCapacity: true)
      do throws(LedgerError) {
        try ledger.apply(context, records: records.span.bytes, outcomes: &outcomes)
      } catch {
        throw .ledger(index: .zero, error)
      }
      results.append(records.span.bytes, outcomes, ledger)
      start = end
      ends.append(ledger.lastSequence)
    }
  }

  /// Returns a record for a replay. A closing may name an event, and a replay numbers its events
  /// differently. `batchEnds` are the replay's last sequence after each number of batches so far.
  private func record(_ index: Int, batchEnds: [EventSequence]) -> ArraySlice<UInt8> {
    let logged: ArraySlice<UInt8> = bytes[recordOffsets[index]..<recordOffsets[index + 1]]
    guard
      logged[recordOffsets[index] + Record.headerByteCount - 1] == EventKind.closePeriod.rawValue,
      case var operation = operation(index), var closing = operation.content.closing,
      let seen = closing.unchangedSince, seen < sequences[index], seen >= before
    else { return logged }
    closing.unchangedSince =
      batchEnds[partition(batchEnds.count - 1) { batches[$0].lastSequence <= seen }]
    operation.content = closing
    var writer = ByteWriter()
    operation.encode(stamp: stamp(index), into: &writer)
    return writer.bytes[...]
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
          let logged: EventSequence =
            $0.sequence <= before ? $0.sequence : sequences[history.index(of: $0.sequence)]
          return StepID(logged, member: $0.member) != batch.overdue
        }
      if due.count < limit { return due }
      limit *= 4
    }
  }
}

/// Makes the ledger with which a replay begins. Its argument gets the log's transactions, if there
/// are earlier ones, and returns the history that the ledger must use.
typealias OpeningLedger = (((any TransactionHistory)?) -> any TransactionHistory) throws(AuditError)
  -> LedgerState

/// The events of a replay, in which the ledger finds the payments that are refunded.
private final class History: TransactionHistory {
  private let operations: RecordedOperations
  /// The log, for the events before the replay.
  let past: Mutex<(any TransactionHistory)?> = Mutex(nil)
  /// For each later event the index of its operation, or −1.
  let indexes: Mutex<[Int]> = Mutex([])

  init(_ operations: RecordedOperations) { self.operations = operations }

  var searchableThrough: EventSequence { operations.before }

  func index(of sequence: EventSequence) -> Int {
    indexes.withLock { $0[Int(sequence.rawValue - operations.before.rawValue) - 1] }
  }

  func find(_ id: TransactionID, at sequence: EventSequence) throws(TransactionHistoryError)
    -> LoggedTransaction?
  {
    guard sequence > operations.before else {
      return try past.withLock { $0 }?.find(id, at: sequence)
    }
    return operations.read(index(of: sequence)) { .some(try LoggedTransaction(id, $0, in: $1)) }
  }
}
