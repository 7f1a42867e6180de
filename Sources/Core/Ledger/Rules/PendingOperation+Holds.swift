import LedgerRecords
import Bytes

/// The rules of holds, and of what ends them.
extension PendingOperation {
  mutating func hold(
    _ step: OperationStep, between parties: Pair, in ledger: inout LedgerState
  ) throws(Rejection) {
    let amount = try amount(of: step, between: parties, in: ledger)
    // A hold passes every check of a payment now, so that its capture need not.
    try check(amount, of: step, between: parties, in: &ledger)
    guard openHoldCount(in: ledger) < ledger.cluster.policy[.openHoldsMax] else {
      throw Rejection(.holdsFull)
    }

    openIfNew(parties.sender, in: &ledger)
    openIfNew(parties.receiver, in: &ledger)
    post(.hold, 0, between: parties, heldChange: amount, holdCount: 1, in: &ledger)
    var hold = newFacts(.hold, amount, between: parties)
    hold.madeNanoseconds = ledger.batchTime.corrected
    hold.timeoutSeconds = step.timeoutSeconds
    // The timeout runs from the latest possible time, so that the hold never expires early.
    if let proven = ledger.batchTime.proven { hold.startTimeout(at: proven.latest) }
    set(hold)
    addShares(amount, of: hold.id, from: parties.sender, in: ledger)
  }

  /// Adjusts a hold. Only a raise checks limits and states, like a new hold of the difference.
  mutating func adjust(
    _ step: OperationStep, of original: OriginalID?, expecting expected: ExpectedTotal?,
    in ledger: inout LedgerState
  ) throws(Rejection) {
    var hold: StepFacts = try usableHold(step, of: original, in: &ledger)
    precondition(hold.isOpenHold, "only a capture may name a hold that has ended")
    let parties: Pair = parties(of: hold, in: &ledger)
    let currency: Currency = self.currency(of: parties.sender, in: ledger)
    let total: Int128 = try asked(step, currency) ?? hold.minorUnits
    if let expected {
      guard let units = expected.minorUnits(of: currency) else {
        throw Rejection(.amountTooPrecise, of: .expectedAmount)
      }
      guard units == hold.minorUnits else { throw Rejection(.amountChanged) }
    }
    // Something must remain, because only a capture, a void or an expiry ends a hold.
    guard step.part == nil || total > hold.usedUnits else { throw Rejection(.belowCaptured) }
    let change: Int128 = total - hold.minorUnits
    if change > 0 {
      try check(change, of: step, between: parties, in: &ledger)
      guard total <= currency.minorUnitsMax else { throw Rejection(.balanceOverflow) }
    }

    post(.adjustHold, 0, between: parties, heldChange: change, holdTotal: total, in: &ledger)
    hold.minorUnits = total
    if step.timeoutSeconds > 0 {
      hold.replaceTimeout(step.timeoutSeconds, at: ledger.batchTime.proven?.latest)
    }
    set(hold)
    if change > 0 { addShares(change, of: hold.id, from: parties.sender, in: ledger) }
    if change < 0 { restore(-change, of: hold, to: parties.sender, in: &ledger) }
  }

  /// Captures a hold. No floor or ceiling is checked, because the hold has reserved the money or
  /// the capture is forced.
  mutating func capture(
    _ step: OperationStep, of original: OriginalID?, in ledger: inout LedgerState
  ) throws(Rejection) {
    var hold = try usableHold(step, of: original, in: &ledger)
    let parties = parties(of: hold, in: &ledger)
    let currency = self.currency(of: parties.sender, in: ledger)
    let remaining = hold.remainingUnits
    // If every forced leg could exceed its hold, the first one would take the whole total.
    let mayExceed: Bool =
      step.isForced && (member == lastForcedRest || !ledger.cluster.hasSafeDefaults)
    let shared: Int128? = try rest(for: step, in: currency).map {
      mayExceed ? $0 : min($0, remaining)
    }
    let moved: Int128 = if let shared { shared } else { try asked(step, currency) ?? remaining }
    take(moved, for: step)
    guard moved <= remaining || step.isForced else { throw Rejection(.aboveHold) }
    // No hold has reserved the excess, so it is new money between the two accounts.
    if moved > remaining { try checkKnown(parties, in: ledger) }
    try terms(of: parties.sender, in: ledger).checkOpen(as: .sender, for: step, in: ledger.cluster)
    try terms(of: parties.receiver, in: ledger).checkOpen(
      as: .receiver, for: step, in: ledger.cluster)
    if moved > remaining {
      guard hold.usedUnits + moved <= currency.minorUnitsMax else {
        throw Rejection(.balanceOverflow)
      }
      try spend(moved - remaining, for: step, from: parties.sender, in: &ledger)
      try addTurnover(moved - remaining, of: currency, in: ledger)
    }

    // A forced capture may follow the hold's end, and then releases nothing a second time.
    let ends = hold.state == .open && (step.isFinal || moved >= remaining)
    post(
      .capture, moved, between: parties, heldChange: ends ? -remaining : -min(moved, remaining),
      holdCount: ends ? -1 : 0, in: &ledger)
    hold.usedUnits += moved
    if ends { hold.state = .captured }
    set(hold)
    // A refund names the capture and not the hold, so the capture has facts of its own.
    set(newFacts(.capture, moved, between: parties))
    if ends { restore(max(remaining - moved, 0), of: hold, to: parties.sender, in: &ledger) }
  }

  /// Returns the hold that a step names. It is open, unless the step is a forced capture with an
  /// amount, or captures have ended it and the step asks for the rest of a total.
  mutating func usableHold(
    _ step: OperationStep, of original: OriginalID?, in ledger: inout LedgerState
  ) throws(Rejection) -> StepFacts {
    guard let original,
      let hold = facts(of: original, member: step.originalMember.map { Int($0) }, in: ledger),
      hold.type == .hold
    else { throw Rejection(.holdUnknown) }
    let (sender, receiver) = parties(of: hold, in: &ledger)
    // Permissions come before the state, so that a client learns nothing about others' holds.
    if let scope {
      let payer: [UInt8] = name(of: sender, in: ledger)
      let isAllowed: Bool =
        step.action == .adjustHold
        ? scope.mayPay(from: payer)
        : scope.mayEndHold(from: payer, to: name(of: receiver, in: ledger))
      guard isAllowed else { throw Rejection(.holdUnknown) }
    }
    if step.action == .capture, step.isForced, step.hasAmount { return hold }
    switch hold.state {
    case .open: return hold
    case .captured where step.rest != nil: return hold
    case .captured: throw Rejection(.holdCaptured)
    case .voided: throw Rejection(.holdVoided)
    case .expired: throw Rejection(.holdExpired)
    }
  }

  /// Ends a hold whose time is certainly over. Returns false, and changes nothing, if it must not.
  mutating func expire(_ id: StepID, in ledger: inout LedgerState) -> Bool {
    guard let hold = ledger.steps[id], hold.isOpenHold, let now = ledger.batchTime.proven,
      let deadline = hold.deadlineNanoseconds,
      deadline <= (ledger.canary.contains(.expiresEarly) ? now.latest : now.earliest)
    else { return false }
    release(hold, as: .expired, in: &ledger)
    return true
  }

  /// Ends an open hold, and releases what remains of it.
  mutating func release(_ hold: StepFacts, as state: HoldState, in ledger: inout LedgerState) {
    precondition(hold.isOpenHold && (state == .voided || state == .expired))
    // No state is checked: money that a frozen account has reserved must still come back to it.
    let parties = parties(of: hold, in: &ledger)
    let type: StepType = state == .expired ? .expiry : .void
    post(type, 0, between: parties, heldChange: -hold.remainingUnits, holdCount: -1, in: &ledger)
    var ended = hold
    ended.state = state
    set(ended)
    restore(hold.remainingUnits, of: ended, to: parties.sender, in: &ledger)
  }
}
