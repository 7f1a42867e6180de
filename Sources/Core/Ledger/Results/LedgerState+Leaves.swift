import Bytes
import LedgerRecords

extension LedgerState {
  /// Adds the leaf of the batch's event at `index`. If it was applied, `pending` is committed.
  mutating func addLeaf(
    _ decision: Rejection, _ pending: borrowing PendingOperation, at index: Int,
    in records: borrowing RawSpan
  ) {
    let posted = pending.posted.elements(0..<(decision.code == .applied ? pending.posted.count : 0))
    var byteCountMax: Int = ByteOutput.decisionByteCount
    for made in posted {
      byteCountMax +=
        ByteOutput.stepByteCountMax + accounts.name(made.step.sender).count
        + accounts.name(made.step.receiver).count
    }
    results.outcomes.add(
      at: index, in: records, sequence: lastSequence.next.rawValue + UInt64(index),
      statementByteCountMax: byteCountMax, isKept: results.isKept
    ) { output in
      output.decision(decision)
      for made in posted {
        let step: EntryStep = made.step
        output.step(
          step.type, step.member, step.provenUnits(moved: made.minorUnits), step.heldChange,
          accounts.currency(step.sender), accounts.name(step.sender), accounts.name(step.receiver))
      }
    }
  }
}
