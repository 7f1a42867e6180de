import LedgerRecords
package import PaymentFiles

/// What a proposal needs besides the reconciliation.
package struct ProposalBasis: Sendable {
  /// A hold of the ledger's account that may still be captured.
  package struct Hold: Sendable {
    let id: String
    /// Its total and what remains of it, in minor units.
    let amounts: [Int128]

    package init(id: String, amounts: [Int128]) {
      self.id = id
      self.amounts = amounts
    }
  }

  package var rules: [ProposalRule] = []
  /// The ids of the bank's entries that a person has found to be new.
  package var checked: Set<String> = []
  package var holds: [Hold] = []
  /// Entries of the account beyond the days that were compared: those with the amount of a wanted
  /// entry, and at least one of the later ones.
  package var distant: [Movement] = []

  package init() {}
}

extension Reconciliation {
  /// Returns what keeps the ledger from being complete apart from the entries that only the bank
  /// has, or nil if nothing does. Any such item may be one of those entries in another form.
  func somethingOpen(_ loose: UnmatchedEntries, _ basis: ProposalBasis) -> String? {
    let unsure: [Item] = items.filter {
      $0.status == .uncertain || $0.status == .different && $0.lackingParts.isEmpty
    }
    let own: [Dated] =
      loose.open + loose.strays + (loose.proposed + loose.unknown).filter { $0.day >= firstDay }
    let first: Movement? =
      (own.map(\.place) + unsure.flatMap(\.ledger)).min().map { ledger[$0] }
      ?? basis.distant.first { $0.date > bank.days.upperBound }
    if let first { return "the ledger's \(first.id) of \(first.date) is not matched" }
    if let hold = basis.holds.first { return "the hold \(hold.id) is open" }
    guard let opening = bank.opening else { return nil }
    // The opening balance may be one of the first day's, and a closed day's proposal has a later
    // date.
    let booked: [Int] = items.filter { $0.status == .matched && $0.bank.isEmpty }.flatMap(\.ledger)
    let difference: Int128 = booked.reduce(mirror.opening * mirror.sign.factor - opening) {
      let isEarlier: Bool =
        ledger[$1].date <= firstDay || ProposalID.parts(of: ledger[$1].id) != nil
      return isEarlier && bank.days.contains(ledger[$1].date) ? $0 + ledger[$1].amount : $0
    }
    guard difference != 0 else { return nil }
    let text: String = Amount.text(minorUnits: difference, currency: bank.currency)
    return "the opening balances differ by \(text)"
  }
}
