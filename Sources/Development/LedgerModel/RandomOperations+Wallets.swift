package import Bytes
package import LedgerRecords

extension RandomOperations {
  /// Returns a group whose legs share a total. It pays or holds from several sources, or captures
  /// or refunds the legs of one of the `earlier` such groups.
  package static func sharing(
    _ payment: PaymentDraft, after earlier: [ClientOperation], using random: inout SeededGenerator
  ) -> GroupOperation {
    let currency: Currency = payment.currency
    func decimal(_ units: Int128, _ random: inout SeededGenerator) -> DecimalAmount {
      let isTooPrecise: Bool = currency.exponent < 18 && Int.random(in: 0..<60, using: &random) == 0
      return DecimalAmount(minorUnits: units, decimals: currency.exponent + (isTooPrecise ? 1 : 0))
    }
    func rest(_ random: inout SeededGenerator) -> RestAmount {
      let roll: Int = .random(in: 0..<12, using: &random)
      return roll == 0
        ? .nothing : roll < 4 ? .atMost(decimal(payment.amountMinorUnits / 3 + 1, &random)) : .whole
    }
    let original: ClientOperation? =
      earlier.filter { $0.content.total != nil }.suffix(4).randomElement(using: &random)
    var legs: [any OperationContent] = []
    if let original, Int.random(in: 0..<3, using: &random) > 0 {
      for place in original.members.indices.shuffled(using: &random) {
        let name = StepName(
          original.id, member: Int.random(in: 0..<30, using: &random) == 0 ? nil : place)
        legs.append(leg(following: original.members[place], name, rest(&random), using: &random))
      }
      return GroupOperation(legs, total: decimal(payment.amountMinorUnits / 4 + 1, &random))
    }
    let isHold: Bool = .random(using: &random)
    let own = PaymentOperation(payment)
    let others: [AccountKey] = earlier.flatMap(\.content.accounts).filter {
      $0.name != payment.receiver
    }
    for place in (0..<Int.random(in: 1...3, using: &random)).reversed() {
      let source: AccountKey =
        (place == 0 ? nil : others.randomElement(using: &random)) ?? own.sender
      let receiver = AccountKey(name: payment.receiver, currency: source.currency)
      var leg: PaymentOperation = PaymentOperation(
        sender: source, receiver: receiver, minorUnits: 0
      ).asking(rest(&random))
      let roll: Int = .random(in: 0..<8, using: &random)
      if place > 0 || roll < 2 { leg.balancing = roll == 0 ? .receiver : .sender }
      leg.isForced = leg.balancing == nil && roll == 7
      legs.append(isHold ? HoldOperation(leg, timeoutSeconds: roll < 3 ? 2 : nil) : leg)
    }
    if Int.random(in: 0..<4, using: &random) == 0 { legs.insert(own.limited(to: 1), at: 1) }
    return GroupOperation(legs, total: decimal(payment.amountMinorUnits, &random))
  }

  /// Returns a change of the spending limits of a payment's sender.
  package static func limiting(_ payment: PaymentDraft, using random: inout SeededGenerator)
    -> ChangeAccount
  {
    let limits: [SpendingLimit] = SpendingPeriod.allCases.compactMap { period in
      let units: Int128 = payment.amountMinorUnits * .random(in: 1...40, using: &random)
      let roll: Int = .random(in: 0..<6, using: &random)
      return roll < 2
        ? nil
        : SpendingLimit(min(units, Amount.minorUnitsMax), per: period, restoresReleased: roll > 2)
    }
    var change = ChangeAccount(PaymentOperation(payment).sender)
    change.spending = Int.random(in: 0..<4, using: &random) == 0 ? .one(limits.last) : .all(limits)
    return change
  }

  /// Returns a capture of a hold, or else a refund.
  private static func leg(
    following original: any OperationContent, _ name: StepName, _ rest: RestAmount,
    using random: inout SeededGenerator
  ) -> any OperationContent {
    let roll: Int = .random(in: 0..<10, using: &random)
    guard original is HoldOperation else {
      var refund = RefundOperation(name)
      refund.rest = rest
      refund.isForced = roll == 0
      return refund
    }
    var capture = CaptureOperation(name)
    capture.rest = rest
    capture.isForced = roll == 0
    capture.isFinal = roll < 3
    return capture
  }
}
