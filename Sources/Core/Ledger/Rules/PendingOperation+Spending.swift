import LedgerRecords

/// The rules of spending limits.
extension PendingOperation {
  /// The current step, or nil below the level at which holds have shares.
  private func countingStep(in ledger: borrowing LedgerState) -> StepID? {
    ledger.cluster.policy[.featureLevel] >= FeatureLevel.severalLimits
      ? StepID(sequence, member: member) : nil
  }

  /// Returns an account's allowances at the time of the batch, or nil if it has no spending limit.
  func allowances(of slot: Int, in ledger: borrowing LedgerState) -> Allowances? {
    guard var allowances = storedAllowances(of: slot, in: ledger) else { return nil }
    let eras = ledger.cluster.eras
    let today = ledger.batchTime.day
    let step = countingStep(in: ledger)
    allowances.update {
      $0.catchUp(with: eras)
      $0.advance(to: today, at: step)
    }
    return allowances
  }

  /// Counts an amount against the sender's spending limits, or rejects it. Refunds are exempt.
  mutating func spend(
    _ amount: Int128, for step: OperationStep, from slot: Int, in ledger: inout LedgerState
  ) throws(Rejection) {
    precondition(amount >= 0)
    guard step.action != .refund, var allowances = allowances(of: slot, in: ledger) else {
      return
    }
    guard step.isForced || amount <= allowances.remaining else {
      let exceeded: [Allowance] = allowances.all.filter { amount > $0.remaining }
      let hasHints: Bool = ledger.cluster.policy[.featureLevel] >= FeatureLevel.rejectionHints
      throw Rejection(
        .aboveSpendingLimit,
        hints: hasHints ? RejectionHints(exceeded.map { .exceeding($0.limit.period) }) : [])
    }
    // A forced step counts too, so that it leaves less for the steps that are not forced.
    allowances.update { $0.spent += amount }
    setAllowances(allowances, of: slot, in: &ledger)
  }

  /// Changes the spending limits. A period that stays keeps what was spent.
  mutating func apply(_ change: SpendingChange, to slot: Int, in ledger: inout LedgerState) {
    let earlier: [Allowance] = allowances(of: slot, in: ledger)?.all ?? []
    let eras = ledger.cluster.eras
    let today = ledger.batchTime.day
    let step = countingStep(in: ledger)
    let all: [Allowance] = change.applied(to: earlier.map(\.limit)).map { limit in
      var allowance: Allowance =
        earlier.first { $0.limit.period == limit.period }
        ?? Allowance(limit, today: today, eras: eras, at: step)
      allowance.setLimit(limit)
      return allowance
    }
    setAllowances(Allowances(all), of: slot, in: &ledger)
  }

  /// Notes that a hold, or its raise, has just spent an amount.
  mutating func addShares(
    _ amount: Int128, of hold: StepID, from slot: Int, in ledger: borrowing LedgerState
  ) {
    guard let allowances = storedAllowances(of: slot, in: ledger), amount > 0,
      let step = countingStep(in: ledger)
    else { return }
    let earlier: HoldShares? = shares(of: hold, in: ledger)
    set(HoldShares(in: allowances, at: step) { amount + (earlier?.share(in: $0) ?? 0) }, of: hold)
  }

  /// Gives what a hold has released back to the limits that ask for it, up to the hold's shares.
  mutating func restore(
    _ released: Int128, of hold: StepFacts, to slot: Int, in ledger: inout LedgerState
  ) {
    precondition(released >= 0 && hold.type == .hold)
    // The shares keep a hold of an earlier period from raising what may be spent in this one.
    guard let earlier = shares(of: hold.id, in: ledger) else { return }
    if !hold.isOpenHold { set(nil, of: hold.id) }
    func returned(to allowance: Allowance) -> Int128 {
      allowance.limit.restoresReleased
        ? min(released, earlier.share(in: allowance), allowance.spent) : 0
    }
    guard var allowances = allowances(of: slot, in: ledger),
      allowances.all.contains(where: { returned(to: $0) > 0 })
    else { return }
    if hold.isOpenHold {
      let left = HoldShares(in: allowances, at: StepID(sequence, member: member)) {
        earlier.share(in: $0) - returned(to: $0)
      }
      set(left, of: hold.id)
    }
    allowances.update { $0.spent -= returned(to: $0) }
    setAllowances(allowances, of: slot, in: &ledger)
  }
}
