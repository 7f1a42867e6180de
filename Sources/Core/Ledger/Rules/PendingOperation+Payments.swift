import LedgerRecords
import Bytes

/// The rules of payments and refunds.
extension PendingOperation {
  mutating func pay(
    _ step: OperationStep, between parties: Pair, in ledger: inout LedgerState
  ) throws(Rejection) {
    let amount = try amount(of: step, between: parties, in: ledger)
    try move(amount, of: step, between: parties, in: &ledger)
    // For other payments, a refund reads the amount from the record, and a segment's claims store
    // it in 64 bits.
    guard step.balancing != nil || member != nil || amount > Int128(Int64.max) else { return }
    set(newFacts(.payment, amount, between: parties))
  }

  /// Checks a payment, and makes its entries.
  @inline(__always)
  mutating func move(
    _ amount: Int128, of step: OperationStep, between parties: Pair,
    in ledger: inout LedgerState
  ) throws(Rejection) {
    try check(amount, of: step, between: parties, in: &ledger)
    openIfNew(parties.sender, in: &ledger)
    openIfNew(parties.receiver, in: &ledger)
    post(.payment, amount, between: parties, in: &ledger)
  }

  /// Returns the minor units of a payment or a hold, and deducts them from a total that it shares.
  @inline(__always)
  mutating func amount(
    of step: OperationStep, between parties: Pair, in ledger: borrowing LedgerState
  )
    throws(Rejection) -> Int128
  {
    guard step.rest != nil, let asked = try rest(for: step, in: step.currency) else {
      guard step.isAll, ledger.cluster.hasSafeDefaults else {
        return balanced(step.minorUnits, step.balancing, between: parties, in: ledger)
      }
      // The record has the receiving node's limit as its amount.
      let all: Int128 = balanced(.max, step.balancing, between: parties, in: ledger)
      guard all <= step.minorUnits else { throw Rejection(.aboveAmountMax) }
      return all
    }
    let amount: Int128 = balanced(asked, step.balancing, between: parties, in: ledger)
    guard amount <= step.currency.minorUnitsMax else { throw Rejection(.balanceOverflow) }
    take(amount, for: step)
    return amount
  }

  /// Returns the minor units that a payment or a hold asks for, lowered by its balancing.
  private func balanced(
    _ asked: Int128, _ balancing: Balancing?, between parties: Pair,
    in ledger: borrowing LedgerState
  ) -> Int128 {
    guard let balancing else { return asked }
    var most: Int128 = asked
    if balancing != .receiver {
      // Balancing never borrows: it stops at 0 even if the floor is lower.
      let floor: Int128 = terms(of: parties.sender, in: ledger).lowest(needsFunds: false) ?? 0
      most = min(most, sums(of: parties.sender, in: ledger).available &- max(floor, 0))
      most = min(most, allowances(of: parties.sender, in: ledger)?.remaining ?? most)
    }
    if balancing != .sender {
      // Without a ceiling it fills the receiver up to 0, which pays off a debt.
      let ceiling: Int128 = terms(of: parties.receiver, in: ledger).ceiling ?? 0
      let to: AccountSums = sums(of: parties.receiver, in: ledger)
      most = min(most, ceiling &- to.balance &- to.heldIn)
    }
    return max(most, 0)
  }

  /// Checks the rules of every payment, hold and refund, in their order, and counts its amount.
  mutating func check(
    _ amount: Int128, of step: OperationStep, between parties: Pair,
    in ledger: inout LedgerState
  ) throws(Rejection) {
    precondition(amount >= 0, "records and facts have no negative amounts")
    let (sender, receiver) = parties
    guard sender != receiver else { throw Rejection(.sameAccount) }
    let currency: Currency = currency(of: sender, in: ledger)
    // The decimals of an account that exists are the fixed ones.
    if !exists(sender) { try checkDecimals(of: currency, in: ledger) }
    // A refund only reverses what the rules have allowed.
    if step.action != .refund { try checkKnown(parties, in: ledger) }
    // States come before limits, so that a frozen account is not reported as short of money.
    let from: AccountTerms = terms(of: sender, in: ledger)
    let to: AccountTerms = terms(of: receiver, in: ledger)
    try from.checkOpen(as: .sender, for: step, in: ledger.cluster)
    try to.checkOpen(as: .receiver, for: step, in: ledger.cluster)
    // An account that was never opened has no floor, because it cannot pay an opened one.
    let isApart: Bool = ledger.cluster.separatesUnopened && (!exists(sender) || from.isUnopened)
    let needsFunds: Bool = ledger.cluster.needsFunds && !isApart
    guard
      step.isForced
        || from.floorAllows(amount, from: sums(of: sender, in: ledger), needsFunds: needsFunds)
    else { throw Rejection(.insufficientFunds) }
    if storedAllowances(of: sender, in: ledger) != nil {
      try spend(amount, for: step, from: sender, in: &ledger)
    }
    guard
      step.isForced || !checksLimits(of: receiver, in: ledger)
        || to.ceilingAllows(amount, to: sums(of: receiver, in: ledger))
    else { throw Rejection(.aboveCeiling) }
    // The ledger's own limits come last, and even a forced step must keep them.
    try checkRoom(for: (exists(sender) ? 0 : 1) + (exists(receiver) ? 0 : 1), in: ledger)
    try addTurnover(amount, of: currency, in: ledger)
  }

  /// Refunds an operation. `stated` is its record, if that is a payment without facts.
  mutating func refund(
    _ step: OperationStep, of original: OriginalID?, stated: PaymentOperation?,
    in ledger: inout LedgerState
  ) throws(Rejection) {
    guard let original else { throw Rejection(.paymentUnknown) }
    let refunded = refundable(step, of: original, stated: stated, in: &ledger)
    let receivers = refunded.map { slot(number: $0.receiver, in: &ledger) }
    // A payment that the client may not refund gets the same code as one that does not exist.
    guard !refunded.isEmpty,
      receivers.allSatisfy({ scope?.mayPay(from: name(of: $0, in: ledger)) ?? true })
    else { throw Rejection(.paymentUnknown, hints: hints(on: step, of: original, in: &ledger)) }
    let postedCount: Int = posted.count
    // Backwards, because a later leg may have passed on what an earlier one brought in.
    for var facts in refunded.reversed() {
      precondition(facts.type != .hold && facts.remainingUnits >= 0)
      let (receiver, sender) = parties(of: facts, in: &ledger)
      if ledger.canary.contains(.refundsAgain) { facts.usedUnits = 0 }
      let currency: Currency = self.currency(of: sender, in: ledger)
      let shared: Int128? = try rest(for: step, in: currency).map { min($0, facts.remainingUnits) }
      let units: Int128 =
        if let shared { shared } else { try asked(step, currency) ?? facts.remainingUnits }
      guard units <= facts.remainingUnits else { throw Rejection(.aboveRefundable) }
      // A leg that was refunded in full before does not stop the refund of the others.
      guard units > 0 || step.rest != nil else { continue }
      take(units, for: step)
      do { try check(units, of: step, between: (sender, receiver), in: &ledger) } catch {
        guard step.originalMember == nil,
          ledger.cluster.policy[.featureLevel] >= FeatureLevel.originalMembers
        else { throw error }
        throw Rejection(
          error.code, of: error.faulty, originalMember: facts.id.member, hints: error.hints)
      }

      post(.refund, units, between: (sender, receiver), in: &ledger)
      facts.usedUnits += units
      set(facts)
    }
    guard posted.count > postedCount else { throw Rejection(.aboveRefundable) }
  }

  /// Returns the steps that a refund names, in order.
  private mutating func refundable(
    _ step: OperationStep, of original: OriginalID, stated: PaymentOperation?,
    in ledger: inout LedgerState
  ) -> [StepFacts] {
    let id = StepID(original.sequence, member: step.originalMember.map { Int($0) })
    if let facts = facts(of: original, member: id.member, in: ledger) {
      return facts.type == .hold ? [] : [facts]
    }
    guard id.member == nil else { return [] }
    if let stated {
      let pair = (slot(stated.sender, in: &ledger), slot(stated.receiver, in: &ledger))
      return [
        StepFacts(
          .payment, id: id, sender: number(of: pair.0), receiver: number(of: pair.1),
          minorUnits: stated.minorUnits)
      ]
    }
    // An amount without a leg would have to guess which of a group's payments is meant.
    return step.hasAmount ? [] : refundableLegs(of: original, in: ledger)
  }

  private func refundableLegs(of original: OriginalID, in ledger: borrowing LedgerState)
    -> [StepFacts]
  {
    (0..<GroupOperation.memberCountMax)
      .compactMap { facts(of: original, member: $0, in: ledger) }
      .filter { $0.type != .hold }
  }

  /// Returns the hint for a partial refund that names no leg, if the client may refund one. It
  /// asks for no accounts below the level of hints, so that earlier logs keep their claims.
  private mutating func hints(
    on step: OperationStep, of original: OriginalID, in ledger: inout LedgerState
  ) -> RejectionHints {
    guard step.hasAmount, step.originalMember == nil,
      ledger.cluster.policy[.featureLevel] >= FeatureLevel.rejectionHints
    else { return [] }
    for leg in refundableLegs(of: original, in: ledger) {
      let receiver: Int = slot(number: leg.receiver, in: &ledger)
      if scope?.mayPay(from: name(of: receiver, in: ledger)) ?? true { return .groupWithoutLeg }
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
