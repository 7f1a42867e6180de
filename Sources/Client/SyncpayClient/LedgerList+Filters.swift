extension LedgerList where Element == LedgerAccount {
  /// Returns the list with only the accounts in a state, or with a balance in an inclusive range.
  /// A bound on the balance needs a list of one currency.
  public func matching(
    state: String? = nil, balanceMin: ExactAmount? = nil, balanceMax: ExactAmount? = nil
  ) -> LedgerList {
    adding([
      ("state", state), ("balance_min", balanceMin?.description),
      ("balance_max", balanceMax?.description),
    ])
  }
}

extension LedgerList where Element == LedgerEvent {
  /// Returns the list with only the operations of the accounts under a prefix that ends in `/`, or
  /// with a leg of an amount. An amount needs a list of one currency.
  public func matching(prefix: String? = nil, amount: ExactAmount? = nil) -> LedgerList {
    adding([("prefix", prefix), ("amount", amount?.description)])
  }
}
