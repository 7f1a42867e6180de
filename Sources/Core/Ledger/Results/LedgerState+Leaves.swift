import Bytes
import LedgerRecords

extension LedgerState {
  /// Adds the leaf of the batch's event at `index`. If it was applied, `overlay` is committed.
  mutating func addLeaf(
    _ decision: Rejection, _ overlay: borrowing Overlay, at index: Int,
    in records: borrowing RawSpan
  ) {
    var writer = results.outcomes.takeWriter()
    writer.decision(decision)
    if decision.code == .applied {
      for (slot, entry) in overlay.entries where entry.side == .credit {
        let sender = entry.step?.sender ?? overlay.number(of: overlay.entries[0].slot)
        writer.step(
          entry.type, entry.step?.member, entry.provenUnits, entry.step?.heldChange ?? 0,
          accounts.currency(sender), accounts.name(sender),
          accounts.name(overlay.number(of: slot)))
      }
    }
    results.outcomes.add(
      writer, at: index, in: records, sequence: lastSequence.next.rawValue + UInt64(index),
      isKept: results.isKept)
  }
}
