package import LedgerRecords
import Bytes

/// Finds the operations that concern an account, in the order of the log. A capture, void or refund
/// names no account, and concerns those of the operation that it refers to.
package struct AccountTrail {
  /// The operations and members so far that concern the account, and their groups. A busy account
  /// has millions, so only randomly keyed 64-bit hashes of their names are kept.
  private var relevantSteps: Set<Int> = []
  /// Whether any record so far has named another operation.
  private(set) var hasReferences = false

  package init() {}

  /// Returns whether the next record concerns the account with this name. `isFirst` is false if an
  /// earlier record has its id, so that later ones cannot refer to it.
  package mutating func follows(
    _ client: ClientRecord, _ record: Record, of name: [UInt8], in records: borrowing RawSpan,
    isFirst: Bool = true
  ) -> Bool {
    if record.isPayment {
      guard client.concerns(name, in: records) else { return false }
      if isFirst { relevantSteps.insert(StepName(client.id(in: records)).hashValue) }
      return true
    }
    let operation = client.operation(in: records)
    var isFound = false
    for (place, member) in operation.members.enumerated() {
      let original = member.references.first?.name.hashValue
      if original != nil { hasReferences = true }
      guard
        original.map(relevantSteps.contains) ?? member.accounts.contains(where: { $0.name == name })
      else {
        continue
      }
      isFound = true
      guard isFirst else { break }
      relevantSteps.insert(StepName(operation.id).hashValue)
      if operation.isGroup { relevantSteps.insert(StepName(operation.id, member: place).hashValue) }
    }
    return isFound
  }
}
