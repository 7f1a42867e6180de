import Bytes

/// The rules of holds, and of what ends them.
extension Overlay {
  mutating func hold(
    _ step: OperationStep, between parties: Pair, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let amount = balanced(step, between: parties)
    try check(amount, between: parties, over: ledger)
    guard openHoldCount(over: ledger) < ledger.cluster.policy[.openHoldsMax] else {
      throw Rejection(.holdsFull)
    }

    openIfNew(parties.sender, over: ledger)
    openIfNew(parties.receiver, over: ledger)
    post(.hold, 0, between: parties, heldChange: amount, holdCount: 1)
    var hold = newFacts(.hold, amount, between: parties)
    (hold.madeNanoseconds, hold.timeoutSeconds) = (ledger.batchTime.corrected, step.timeoutSeconds)
    if let proven = ledger.batchTime.proven { hold.startTimeout(at: proven.latest) }
    set(hold)
  }

  /// It checks no limit: the hold has reserved the money.
  mutating func capture(
    _ step: OperationStep, of original: Original?, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    var hold = try openHold(step, of: original, over: ledger)
    let parties = parties(of: hold, over: ledger)
    let moved = try asked(step, of: hold, slots[parties.sender].currency, else: .aboveHold)
    try slots[parties.sender].state?.checkOpen(as: .sender)
    try slots[parties.receiver].state?.checkOpen(as: .receiver)

    let remaining = hold.remainingUnits
    let ends = step.isFinal || moved == remaining
    post(
      .capture, moved, between: parties, heldChange: ends ? -remaining : -moved,
      holdCount: ends ? -1 : 0)
    hold.usedUnits += moved
    if ends { hold.state = .captured }
    set(hold)
    set(newFacts(.capture, moved, between: parties))
  }

  /// The open hold that a step names.
  mutating func openHold(
    _ step: OperationStep, of original: Original?, over ledger: borrowing LedgerState
  ) throws(Rejection) -> StepFacts {
    guard let original,
      let hold = facts(of: original, member: step.originalMember.map { Int($0) }, over: ledger),
      hold.type == .hold
    else { throw Rejection(.holdUnknown) }
    let (sender, receiver) = parties(of: hold, over: ledger)
    if let scope,
      !scope.mayEndHold(from: name(of: sender, over: ledger), to: name(of: receiver, over: ledger))
    {
      throw Rejection(.holdUnknown)
    }
    switch hold.state {
    case .open: return hold
    case .captured: throw Rejection(.holdCaptured)
    case .voided: throw Rejection(.holdVoided)
    case .expired: throw Rejection(.holdExpired)
    }
  }

  /// Ends a hold whose time is certainly over. Returns false, and changes nothing, if it must not.
  mutating func expire(_ id: StepID, over ledger: borrowing LedgerState) -> Bool {
    guard let hold = ledger.steps[id], hold.isOpenHold, let now = ledger.batchTime.proven,
      let deadline = hold.deadlineNanoseconds,
      deadline <= (ledger.canary.contains(.expiresEarly) ? now.latest : now.earliest)
    else { return false }
    release(hold, as: .expired, over: ledger)
    return true
  }

  /// Ends an open hold, and releases what remains of it.
  mutating func release(_ hold: StepFacts, as state: HoldState, over ledger: borrowing LedgerState)
  {
    let parties = parties(of: hold, over: ledger)
    let type: StepType = state == .expired ? .expiry : .void
    post(type, 0, between: parties, heldChange: -hold.remainingUnits, holdCount: -1)
    var ended = hold
    ended.state = state
    set(ended)
  }
}
