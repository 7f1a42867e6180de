package import LedgerRecords
import Bytes
import HybridTime

/// What would happen to an operation if it were logged now.
package struct DryRunOutcome: Sendable {
  /// What the log says of the operation's id. An id of an earlier operation of the dry run, with
  /// other contents, is a conflict too. The other fields mean something only if the id is new.
  package let known: Precheck
  /// Why the operation would be rejected, or nil if it would be applied.
  package fileprivate(set) var rejection: Rejection?
  /// The entries that the operation would make.
  package fileprivate(set) var entries: [NamedEntry] = []
  /// The names of the accounts whose limits were not checked, in ascending order.
  package fileprivate(set) var unchecked: [[UInt8]] = []
  /// Whether the operation repeats an earlier operation of the dry run.
  package fileprivate(set) var isRepetition = false
}

/// A dry run. It applies the records of operations to a ledger with a copy of what they can touch.
/// So any thread can run it while the ledger continues, however many steps it has.
package struct DryRunLedger: ~Copyable, Sendable {
  private let plan: DryRunPlan
  /// What the log says of the id of each operation.
  package let known: [Precheck]
  private var ledger: LedgerState
  private var pending = PendingOperation()
  /// The ids that several operations have.
  private var repeatedIDs: Set<TransactionID> = []
  /// The outcome of the first operation with each repeated id.
  private var firstOutcomes: [EventSequence: DryRunOutcome] = [:]
  /// The position of the next operation.
  private var nextPosition = 0

  /// Builds the dry run's ledger, which reads files. Limits are checked only for accounts with one
  /// of `checkedPrefixes`, or for all if that is nil.
  package init(
    _ plan: DryRunPlan, _ excerpt: LedgerExcerpt, checkedPrefixes: [[UInt8]]? = nil
  ) throws(TransactionHistoryError) {
    let known = try zip(excerpt.ids, plan.fingerprints).map {
      id, fingerprint throws(TransactionHistoryError) in
      switch id {
      case .known(let known): known
      case .search(let search): try search.precheck(fingerprint: fingerprint)
      }
    }
    ledger = try LedgerState(excerpt, stepsOf: plan.originals.values.map(\.sequence).sorted())
    self.plan = plan
    self.known = known
    ledger.originals = plan.originals
    ledger.listing = .all
    pending.checkedPrefixes = checkedPrefixes
    var seen: Set<TransactionID> = []
    for operation in plan.operations where !seen.insert(operation.id).inserted {
      repeatedIDs.insert(operation.id)
    }
  }

  /// Decides the next operation. Precondition: there is one.
  package mutating func next() -> DryRunOutcome {
    let operation = plan.operations[nextPosition]
    let sequence = ledger.lastSequence.next
    defer { (nextPosition, ledger.lastSequence) = (nextPosition + 1, sequence) }
    guard known[nextPosition] == .new else { return DryRunOutcome(known: known[nextPosition]) }
    let outcome = ledger.dryRun(operation, &pending)
    guard outcome.code != .idReused else {
      return DryRunOutcome(known: .conflict(outcome.original))
    }
    if outcome.code == .duplicate, var first = firstOutcomes[outcome.original] {
      first.isRepetition = true
      return first
    }
    var tried = DryRunOutcome(known: .new)
    tried.rejection = outcome.rejection
    tried.entries = ledger.entries(of: sequence)
    tried.unchecked = Set(pending.unchecked).sorted { $0.lexicographicallyPrecedes($1) }
    if repeatedIDs.contains(operation.id) { firstOutcomes[sequence] = tried }
    return tried
  }
}

extension LedgerState {
  /// Applies an operation as the next event, at the time of the excerpt.
  fileprivate mutating func dryRun(
    _ operation: ClientOperation, _ pending: inout PendingOperation
  ) -> Outcome {
    var writer = ByteWriter()
    var accumulator = OutcomeAccumulator()
    operation.encode(stamp: .unset, into: &writer)
    let bytes = writer.bytes
    let sequence = lastSequence.next
    let records = bytes.span.bytes
    do { try gather(records, sequence.rawValue, count: 1) } catch {
      preconditionFailure("an operation can be read from its record")
    }
    beginBatch()
    let outcome = settle(0, in: records, &pending, &accumulator)
    // A dry run has no log from which a later refund could read this payment.
    if outcome.code == .applied, let payment = payment(of: decoded[0], in: records) {
      originals[decoded[0].key] = Original(sequence: sequence, payment: payment)
    }
    return outcome
  }
}
