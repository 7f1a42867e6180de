import Bytes
package import HybridTime
import LedgerRecords

/// Reading what an earlier batch made, without a replay.
extension LedgerState {
  /// Reads the outcomes of a batch that this ledger has applied from its ids and results, and
  /// appends them to `outcomes`. Afterwards ``entries`` and `AppliedEvents` are those of that
  /// batch. Nothing else changes.
  ///
  /// Errors: a file is missing or damaged, or the batch belongs to another log. Precondition: the
  /// ledger keeps its results.
  package mutating func recall(
    _ batch: BatchContext, records: borrowing RawSpan, outcomes: inout [Outcome]
  ) throws(DerivedFileProblem) {
    precondition(results.isKept, "only a ledger with results knows its past")
    entries.removeAll(keepingCapacity: true)
    guard batch.count > 0 else { return }
    let sequences: [EventSequence] = (0..<batch.count).map {
      EventSequence(batch.firstSequence.rawValue + $0)
    }
    guard let last = sequences.last, last <= lastSequence, var decisions = rejections(at: sequences)
    else { throw .damaged }
    var request = OperationRows.Request()
    var cursor = RecordCursor(records)
    for sequence in sequences {
      guard let record = try? cursor.next(in: records) else { throw .damaged }
      let (outcome, postings) = try recall(record, at: sequence, in: records, &decisions)
      outcomes.append(outcome)
      if listing != .none, !postings.isEmpty { request.add(applied: sequence, postings) }
    }
    var rows: OperationRows = rows(request, withArchive: false)
    for sequence in sequences {
      for one in try rows.entries(of: sequence) where listing == .all || one.entry.step != nil {
        guard let number = accounts.find(one.account.name, one.account.currency) else {
          throw .damaged
        }
        entries.append((number, one.entry))
      }
    }
    recalledThrough = last
  }

  /// Returns the outcome of one event, and the accounts of the entries that are to be listed.
  private func recall(
    _ record: Record, at sequence: EventSequence, in records: borrowing RawSpan,
    _ decisions: inout RejectionHistory
  ) throws(DerivedFileProblem) -> (Outcome, [PostingAccounts]) {
    let client: ClientRecord? = try? ClientRecord(record, in: records)
    guard client != nil || record.kind == .expiry else { return (Outcome(.noted), []) }
    if let client {
      let id: TransactionID = client.id(in: records)
      switch try? precheck(id, fingerprint: client.fingerprint(in: records)) {
      case .known(sequence, .applied): break
      case .known(sequence, _):
        guard let rejection = try decisions.rejection(at: sequence) else { throw .damaged }
        return (Outcome(rejection), [])
      case .known(let first, let code) where first < sequence:
        return (Outcome(.duplicate, originalCode: code, original: first), [])
      case .conflict(let first) where first < sequence:
        return (Outcome(.idReused, originalCode: .idReused, original: first), [])
      case .known, .conflict, .new, nil: throw .damaged
      }
      if record.kind == .payment {
        let payment: PaymentOperation? =
          listing == .all ? client.operation(in: records).content.asPayment : nil
        return (Outcome(.applied), payment.map { [($0.sender, $0.receiver)] } ?? [])
      }
    }
    let credits: [Entry] = try decisions.steps(at: sequence)
    guard let first = credits.first else { return (Outcome(client == nil ? .noted : .applied), []) }
    var postings: [PostingAccounts] = []
    for step in credits.compactMap(\.step) {
      guard max(step.sender, step.receiver) < accounts.count else { throw .damaged }
      postings.append((accounts.key(step.sender), accounts.key(step.receiver)))
    }
    return (Outcome(moved: first.statedUnits), postings)
  }
}
