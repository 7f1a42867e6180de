package import PaymentFiles

/// What a proposal needs besides the reconciliation.
package struct ProposalBasis: Sendable {
  package var rules: [ProposalRule] = []
  /// The ids of the bank's entries that a person has found to be new.
  package var checked: Set<String> = []
  /// The ids of open holds, by their totals and by what remains of them, in minor units.
  package var holds: [Int128: String] = [:]
  /// Entries of the account beyond the days that were compared: those with the amount of a wanted
  /// entry, in either direction.
  package var distant: [Movement] = []
  /// Whether the files have several accounts, and the user has not named one.
  package var lacksBankAccount: Bool = false
  /// The sequence of the account's last event before the ledger was read.
  package var sequence: UInt64 = 0

  package init() {}
}
