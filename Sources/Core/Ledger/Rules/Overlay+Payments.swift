import LedgerRecords
import Bytes

/// The rules of payments and refunds.
extension Overlay {
  mutating func pay(
    _ step: OperationStep, between parties: Pair, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let amount = try amount(of: step, between: parties, over: ledger)
    try move(amount, of: step, between: parties, over: ledger)
    // For other payments, a refund reads the amount from the record, and a segment's claims store
    // it in 64 bits.
    guard step.balancing != nil || member != nil || amount > Int128(Int64.max) else { return }
    set(newFacts(.payment, amount, between: parties))
  }

  /// Checks a payment, and makes its entries.
  @inline(__always)
  mutating func move(
    _ amount: Int128, of step: OperationStep, between parties: Pair,
    over ledger: borrowing LedgerState
  ) throws(Rejection) {
    try check(amount, of: step, between: parties, over: ledger)
    openIfNew(parties.sender, over: ledger)
    openIfNew(parties.receiver, over: ledger)
    post(.payment, amount, between: parties)
  }

  /// Returns the minor units of a payment or a hold, and deducts them from a total that it shares.
  @inline(__always)
  mutating func amount(
    of step: OperationStep, between parties: Pair, over ledger: borrowing LedgerState
  )
    throws(Rejection) -> Int128
  {
    guard step.rest != nil, let asked = try rest(for: step, in: step.currency) else {
      guard step.isAll, ledger.cluster.hasSafeDefaults else {
        return balanced(step.minorUnits, step.balancing, between: parties, over: ledger)
      }
      // The record has the receiving node's limit as its amount.
      let all: Int128 = balanced(.max, step.balancing, between: parties, over: ledger)
      guard all <= step.minorUnits else { throw Rejection(.aboveAmountMax) }
      return all
    }
    let amount: Int128 = balanced(asked, step.balancing, between: parties, over: ledger)
    guard amount <= step.currency.minorUnitsMax else { throw Rejection(.balanceOverflow) }
    take(amount, for: step)
    return amount
  }

  /// Returns the minor units that a payment or a hold asks for, lowered by its balancing.
  private func balanced(
    _ asked: Int128, _ balancing: Balancing?, between parties: Pair,
    over ledger: borrowing LedgerState
  ) -> Int128 {
    guard let balancing else { return asked }
    var most: Int128 = asked
    if balancing != .receiver {
      // Balancing never borrows: it stops at 0 even if the floor is lower.
      let from = slots[parties.sender].state ?? AccountState()
      let floor = from.terms.lowest(needsFunds: false) ?? 0
      most = min(most, from.sums.available &- max(floor, 0))
      most = min(most, allowances(of: parties.sender, over: ledger)?.remaining ?? most)
    }
    if balancing != .sender {
      // Without a ceiling it fills the receiver up to 0, which pays off a debt.
      let to = slots[parties.receiver].state ?? AccountState()
      most = min(most, (to.terms.ceiling ?? 0) &- to.sums.balance &- to.sums.heldIn)
    }
    return max(most, 0)
  }

  /// Checks the rules of every payment, hold and refund, in their order, and counts its amount.
  mutating func check(
    _ amount: Int128, of step: OperationStep, between parties: Pair,
    over ledger: borrowing LedgerState
  ) throws(Rejection) {
    precondition(amount >= 0, "records and facts have no negative amounts")
    let found = (slots[parties.sender].state, slots[parties.receiver].state)
    let from = found.0 ?? AccountState()
    let to = found.1 ?? AccountState()

    guard parties.sender != parties.receiver else { throw Rejection(.sameAccount) }
    try checkDecimals(of: slots[parties.sender].currency, over: ledger)
    // A refund only reverses what the rules have allowed.
    if step.action != .refund { try checkKnown(parties, over: ledger) }
    // States come before limits, so that a frozen account is not reported as short of money.
    try from.checkOpen(as: .sender, for: step, in: ledger.cluster)
    try to.checkOpen(as: .receiver, for: step, in: ledger.cluster)
    // An account that was never opened has no floor, because it cannot pay an opened one.
    let isApart: Bool =
      ledger.cluster.separatesUnopened && (found.0 == nil || from.terms.isUnopened)
    let needsFunds: Bool = ledger.cluster.needsFunds && !isApart
    guard step.isForced || from.floorAllows(amount, needsFunds: needsFunds) else {
      throw Rejection(.insufficientFunds)
    }
    if from.allowances != nil { try spend(amount, for: step, from: parties.sender, over: ledger) }
    guard
      step.isForced || !checksLimits(of: parties.receiver, over: ledger) || to.ceilingAllows(amount)
    else {
      throw Rejection(.aboveCeiling)
    }
    // The ledger's own limits come last, and even a forced step must keep them.
    try checkRoom(for: (found.0 == nil ? 1 : 0) + (found.1 == nil ? 1 : 0), over: ledger)
    try addTurnover(amount, in: slots[parties.sender].currency, over: ledger)
  }

  mutating func refund(
    _ step: OperationStep, of original: Original?, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard let original else { throw Rejection(.paymentUnknown) }
    let refunded = refundable(step, of: original, over: ledger)
    let receivers = refunded.map { slot(number: $0.receiver, over: ledger) }
    // A payment that the client may not refund gets the same code as one that does not exist.
    guard !refunded.isEmpty,
      receivers.allSatisfy({ scope?.mayPay(from: name(of: $0, over: ledger)) ?? true })
    else { throw Rejection(.paymentUnknown, hints: hints(on: step, of: original, over: ledger)) }
    let entryCount = entries.count
    // Backwards, because a later leg may have passed on what an earlier one brought in.
    for var facts in refunded.reversed() {
      precondition(facts.type != .hold && facts.remainingUnits >= 0)
      let (receiver, sender) = parties(of: facts, over: ledger)
      if ledger.canary.contains(.refundsAgain) { facts.usedUnits = 0 }
      let currency: Currency = slots[sender].currency
      let shared: Int128? = try rest(for: step, in: currency).map { min($0, facts.remainingUnits) }
      let units: Int128 =
        if let shared { shared } else { try asked(step, currency) ?? facts.remainingUnits }
      guard units <= facts.remainingUnits else { throw Rejection(.aboveRefundable) }
      // A leg that was refunded in full before does not stop the refund of the others.
      guard units > 0 || step.rest != nil else { continue }
      take(units, for: step)
      do { try check(units, of: step, between: (sender, receiver), over: ledger) } catch {
        guard step.originalMember == nil,
          ledger.cluster.policy[.featureLevel] >= FeatureLevel.originalMembers
        else { throw error }
        throw Rejection(
          error.code, of: error.faulty, originalMember: facts.id.member, hints: error.hints)
      }

      post(.refund, units, between: (sender, receiver))
      facts.usedUnits += units
      set(facts)
    }
    guard entries.count > entryCount else { throw Rejection(.aboveRefundable) }
  }

  /// Returns the steps that a refund names, in order.
  private mutating func refundable(
    _ step: OperationStep, of original: Original, over ledger: borrowing LedgerState
  ) -> [StepFacts] {
    let id = StepID(original.sequence, member: step.originalMember.map { Int($0) })
    if let facts = facts(of: original, member: id.member, over: ledger) {
      return facts.type == .hold ? [] : [facts]
    }
    guard id.member == nil else { return [] }
    if let stated = original.payment {
      let pair = (slot(stated.sender, over: ledger), slot(stated.receiver, over: ledger))
      return [
        StepFacts(
          .payment, id: id, sender: number(of: pair.0), receiver: number(of: pair.1),
          minorUnits: stated.minorUnits)
      ]
    }
    // An amount without a leg would have to guess which of a group's payments is meant.
    return step.hasAmount ? [] : refundableLegs(of: original, over: ledger)
  }

  private func refundableLegs(of original: Original, over ledger: borrowing LedgerState)
    -> [StepFacts]
  {
    (0..<GroupOperation.memberCountMax)
      .compactMap { facts(of: original, member: $0, over: ledger) }
      .filter { $0.type != .hold }
  }

  /// Returns the hint for a partial refund that names no leg, if the client may refund one. It
  /// asks for no accounts below the level of hints, so that earlier logs keep their claims.
  private mutating func hints(
    on step: OperationStep, of original: Original, over ledger: borrowing LedgerState
  ) -> RejectionHints {
    guard step.hasAmount, step.originalMember == nil,
      ledger.cluster.policy[.featureLevel] >= FeatureLevel.rejectionHints
    else { return [] }
    for leg in refundableLegs(of: original, over: ledger) {
      let receiver: Int = slot(number: leg.receiver, over: ledger)
      if scope?.mayPay(from: name(of: receiver, over: ledger)) ?? true { return .groupWithoutLeg }
    }
    return []
  }

  /// Returns the amount of a step in the minor units of its original, or nil if it has none.
  func asked(_ step: OperationStep, _ currency: Currency) throws(Rejection) -> Int128? {
    guard let part = step.part else { return nil }
    guard let units = part.minorUnits(of: currency) else { throw Rejection(.amountTooPrecise) }
    return units
  }
}
