import LedgerRecords

/// The rules of spending limits.
extension Overlay {
  /// Returns an account's allowance at the time of the batch, or nil if it has no spending limit.
  func allowance(of slot: Int, over ledger: borrowing LedgerState) -> Allowance? {
    guard var allowance = slots[slot].state?.allowance else { return nil }
    allowance.catchUp(with: ledger.cluster.eras)
    allowance.advance(to: ledger.batchTime.day)
    return allowance
  }

  /// Counts an amount against the sender's spending limit, or rejects it. Refunds are exempt.
  mutating func spend(
    _ amount: Int128, for step: OperationStep, from slot: Int, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard step.action != .refund, var allowance = allowance(of: slot, over: ledger) else { return }
    guard step.isForced || amount <= allowance.remaining else {
      throw Rejection(.aboveSpendingLimit)
    }
    allowance.spent += amount
    setAllowance(allowance, of: slot)
  }

  /// Sets or removes a spending limit. Only a limit with the same period keeps what was spent.
  mutating func setSpendingLimit(
    _ limit: SpendingLimit?, of slot: Int, over ledger: borrowing LedgerState
  ) {
    guard let limit else { return setAllowance(nil, of: slot) }
    if var kept = allowance(of: slot, over: ledger), kept.limit.period == limit.period {
      kept.setLimit(limit)
      return setAllowance(kept, of: slot)
    }
    setAllowance(Allowance(limit, today: ledger.batchTime.day, eras: ledger.cluster.eras), of: slot)
  }
}
