package import LedgerRecords
import Bytes
package import HybridTime
package import Ledger

/// The model's rules for holds and refunds.
extension ModelLedger {
  /// A hold, a payment or a capture.
  package struct Step: Sendable {
    /// Whether the step is a hold, a payment or a capture.
    package let type: StepType
    /// The sender and the receiver.
    package let accounts: [AccountKey]
    /// What the step reserved or moved, in minor units.
    package var amount: Int128
    /// What was captured or refunded of the step.
    package var used: Int128 = 0
    /// The state, if the step is a hold.
    package var state = HoldState.open
    /// The timeout, if the step is a hold that expires.
    package var timeoutSeconds: Int64?
    /// The timestamp with which its timeout has started.
    package var start: Stamp?

    /// The time of expiry in nanoseconds since 1970, once the timeout has started.
    package var deadline: Int64? {
      guard let start, let timeoutSeconds else { return nil }
      return start.latestNanoseconds + timeoutSeconds * 1_000_000_000
    }
  }

  /// The value that a change has replaced, so that the change can be undone.
  enum Undo {
    case opening(AccountKey)
    case line(AccountKey)
    case account(AccountKey, Account)
    case spending(AccountKey, [Spending])
    case step(StepID, Step?)
  }

  /// The operation or member that is being applied.
  var present: StepID { StepID(EventSequence(sequence), member: member) }

  mutating func set(_ id: StepID, _ step: Step?) {
    undo.append(.step(id, steps[id]))
    steps[id] = step
    if step?.type == .hold, step?.state == .open {
      openHolds.insert(id)
    } else {
      openHolds.remove(id)
    }
  }

  /// After a clock step, no timeout has started in the future.
  mutating func restartTimeouts(after step: Stamp) {
    let now: Int64 = clock?.latestNanoseconds ?? step.correctedNanoseconds
    for id in openHolds where steps[id]?.start?.latestNanoseconds ?? now > now {
      steps[id]?.start = clock
    }
  }

  /// Undoes the changes of the current operation.
  mutating func takeBack() {
    for change in undo.reversed() {
      switch change {
      case .opening(let key): accounts[key] = nil
      case .line(let key): accounts[key]?.lines.removeLast()
      case .account(let key, let account): accounts[key] = account
      case .spending(let key, let spending): accounts[key]?.spending = spending
      case .step(let id, let step): set(id, step)
      }
    }
    lines = []
  }

  mutating func startTimeouts() {
    for id in openHolds where steps[id]?.start == nil { steps[id]?.start = clock }
  }

  mutating func hold(_ hold: HoldOperation) -> Fault? {
    if let fault = fault(of: hold.rest, in: hold.accounts[0].currency) { return fault }
    let (keys, amount) = (hold.accounts, amount(of: hold.payment))
    if hold.payment.isAll, amount > hold.payment.minorUnits { return (.aboveAmountMax, nil) }
    take(amount, in: keys[0].currency, for: hold.rest)
    if let fault = fault(from: keys[0], to: keys[1], amount, isForced: hold.isForced, hold: present)
    {
      return fault
    }
    if openHolds.count >= openHoldsMax { return (.holdsFull, nil) }
    post(.hold, keys, moved: 0, held: amount)
    var step = Step(type: .hold, accounts: keys, amount: amount)
    step.timeoutSeconds = hold.timeoutSeconds.map { Int64($0) }
    step.start = clock
    set(present, step)
    return nil
  }

  /// Returns the step with this name. A rejected operation has left none.
  private func find(_ name: StepName) -> (id: StepID, step: Step)? {
    guard let first = firsts[name.id] else { return nil }
    let id = StepID(EventSequence(UInt64(first) + 1), member: name.member)
    return steps[id].map { (id, $0) }
  }

  func covers(_ prefixes: [[UInt8]]?, _ key: AccountKey) -> Bool {
    prefixes?.contains { prefix in
      guard featureLevel >= 10, !prefix.isEmpty else { return key.name.starts(with: prefix) }
      let slash = UInt8(ascii: "/")
      return (key.name + [slash]).starts(with: prefix.last == slash ? prefix : prefix + [slash])
        && key.name.count >= prefix.count
    } ?? true
  }

  /// Returns why a hold cannot be captured or voided.
  private func fault(of hold: Step?, _ scope: OperationScope?) -> Fault? {
    guard let hold, hold.type == .hold,
      covers(scope?.paying, hold.accounts[0]) || covers(scope?.capturing, hold.accounts[1])
    else { return (.holdUnknown, nil) }
    let codes: [HoldState: OutcomeCode] = [
      .captured: .holdCaptured, .voided: .holdVoided, .expired: .holdExpired,
    ]
    return codes[hold.state].map { ($0, nil) }
  }

  /// Returns the requested amount in the minor units of a step's currency, or nil if it has too
  /// many decimals.
  private func requestedUnits(_ amount: DecimalAmount?, of step: Step) -> Int128? {
    guard let amount else { return step.amount - step.used }
    return Self.units(of: amount, in: step.accounts[0].currency)
  }

  mutating func adjust(_ change: AdjustHold, _ scope: OperationScope?) -> Fault? {
    let paying: OperationScope? = scope.map { OperationScope(paying: $0.paying, capturing: []) }
    if let fault = fault(of: find(change.hold)?.step, paying) { return fault }
    guard case (let id, var hold)? = find(change.hold),
      let total = change.amount == nil ? hold.amount : requestedUnits(change.amount, of: hold)
    else { return (.amountTooPrecise, nil) }
    if let expected = change.expected {
      let units: Int128? = expected.amount == nil ? 0 : requestedUnits(expected.amount, of: hold)
      if units == nil { return (.amountTooPrecise, .expectedAmount) }
      if units != hold.amount { return (.amountChanged, nil) }
    }
    if change.amount != nil, total <= hold.used { return (.belowCaptured, nil) }
    let keys = hold.accounts
    let more = total - hold.amount
    if more > 0,
      let fault = fault(from: keys[0], to: keys[1], more, isForced: change.isForced, hold: id)
    {
      return fault
    }
    if more > 0, total > keys[0].currency.minorUnitsMax { return (.balanceOverflow, nil) }
    post(.adjustHold, keys, moved: 0, held: more)
    if more < 0 { restore(-more, of: id, to: keys[0]) }
    hold.amount = total
    if let seconds = change.timeoutSeconds {
      hold.timeoutSeconds = Int64(seconds)
      hold.start = clock
    }
    set(id, hold)
    return nil
  }

  mutating func capture(_ capture: CaptureOperation, of whole: ClientOperation) -> Fault? {
    let scope: OperationScope? = whole.scope
    if let fault = fault(of: find(capture.hold)?.step, scope),
      fault.0 == .holdUnknown || !capture.isForced || capture.amount == nil && capture.rest == nil,
      fault.0 != .holdCaptured || capture.rest == nil
    {
      return fault
    }
    guard var (id, hold) = find(capture.hold), var moved = requestedUnits(capture.amount, of: hold)
    else {
      return (.amountTooPrecise, nil)
    }
    let keys = hold.accounts
    let before = hold.state == .open ? hold.amount - hold.used : 0
    if let fault = fault(of: capture.rest, in: keys[0].currency) { return fault }
    if let asked = units(of: capture.rest, in: keys[0].currency) {
      let isFollowed: Bool = whole.members.dropFirst((member ?? 0) + 1).contains {
        $0 is CaptureOperation && $0.isForced && $0.rest != nil
      }
      moved = capture.isForced && !(isFollowed && featureLevel >= 10) ? asked : min(asked, before)
    }
    take(moved, in: keys[0].currency, for: capture.rest)
    // Only a leg that takes nothing can meet a closed account, which has no open hold.
    for (key, party) in zip(keys, [FaultyField.sender, .receiver]) where moved <= before {
      if accounts[key]?.status == .closed { return (.accountClosed, party) }
      if accounts[key]?.status == .frozen, !capture.isForced { return (.accountFrozen, party) }
    }
    if !capture.isForced {
      if moved > before { return (.aboveHold, nil) }
    } else if moved > before {
      if let fault = fault(from: keys[0], to: keys[1], moved - before, isForced: true) {
        return fault
      }
      if hold.used + moved > keys[0].currency.minorUnitsMax { return (.balanceOverflow, nil) }
    }
    let after: Int128 = capture.isFinal ? 0 : max(before - moved, 0)
    restore(max(before - moved - after, 0), of: id, to: keys[0])
    hold.used += moved
    if hold.state == .open, after == 0 { hold.state = .captured }
    post(.capture, keys, moved: moved, held: after - before)
    set(id, hold)
    id = present
    set(id, Step(type: .capture, accounts: hold.accounts, amount: moved))
    return nil
  }

  mutating func void(_ name: StepName, _ scope: OperationScope?) -> Fault? {
    if let fault = fault(of: find(name)?.step, scope) { return fault }
    if let id = find(name)?.id { end(id, .void, .voided) }
    return nil
  }

  /// Returns whether the hold has expired.
  mutating func expire(_ id: StepID) -> Bool {
    guard openHolds.contains(id), let deadline = steps[id]?.deadline, let clock,
      clock.earliestNanoseconds >= deadline
    else { return false }
    end(id, .expiry, .expired)
    return true
  }

  private mutating func end(_ id: StepID, _ type: StepType, _ state: HoldState) {
    guard var hold = steps[id] else { return }
    post(type, hold.accounts, moved: 0, held: hold.used - hold.amount)
    restore(hold.amount - hold.used, of: id, to: hold.accounts[0])
    hold.state = state
    set(id, hold)
  }

  mutating func refund(_ refund: RefundOperation, _ scope: OperationScope?) -> Fault? {
    var names = [refund.payment]
    if refund.payment.member == nil, refund.amount == nil, refund.rest == nil {
      names += (0..<64).reversed().map { StepName(refund.payment.id, member: $0) }
    }
    let originals = names.compactMap(find).filter { $0.step.type != .hold }
    guard !originals.isEmpty, originals.allSatisfy({ covers(scope?.paying, $0.step.accounts[1]) })
    else { return (.paymentUnknown, nil) }
    var total: Int128 = 0
    for (id, original) in originals {
      var step = original
      let currency: Currency = step.accounts[0].currency
      if let fault = fault(of: refund.rest, in: currency) { return fault }
      guard var amount = requestedUnits(refund.amount, of: step) else {
        return (.amountTooPrecise, nil)
      }
      amount = min(amount, units(of: refund.rest, in: currency) ?? amount)
      take(amount, in: currency, for: refund.rest)
      if amount > step.amount - step.used { return (.aboveRefundable, nil) }
      if amount == 0, refund.rest == nil { continue }
      if let fault = fault(
        from: step.accounts[1], to: step.accounts[0], amount, isForced: refund.isForced,
        isRefund: true)
      {
        return fault
      }
      post(.refund, step.accounts.reversed(), moved: amount)
      step.used += amount
      total += amount
      set(id, step)
    }
    return total == 0 && refund.rest == nil ? (.aboveRefundable, nil) : nil
  }
}
