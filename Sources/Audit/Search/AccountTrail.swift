import Bytes
import Ledger

/// Finds the operations that concern an account, in the order of the log. A capture, a void or a
/// refund names no account: it concerns those of its original.
struct AccountTrail {
  /// The operations and members so far that concern the account, and their groups.
  private var known: Set<StepName> = []
  /// Whether any record so far has named another operation.
  private(set) var hasReferences = false

  /// Whether the next record concerns the account with this name.
  mutating func follows(
    _ client: ClientRecord, _ record: Record, of name: [UInt8], in records: borrowing RawSpan
  ) -> Bool {
    if record.isPayment {
      guard client.concerns(name, in: records) else { return false }
      known.insert(StepName(client.id(in: records)))
      return true
    }
    let operation = client.operation(in: records)
    var isFound = false
    for (place, member) in operation.members.enumerated() {
      let original = member.references.first?.name
      if original != nil { hasReferences = true }
      guard original.map(known.contains) ?? member.accounts.contains(where: { $0.name == name })
      else {
        continue
      }
      isFound = true
      known.insert(StepName(operation.id))
      if operation.isGroup { known.insert(StepName(operation.id, member: place)) }
    }
    return isFound
  }
}
