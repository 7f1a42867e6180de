package import Bytes
package import Ledger

/// Draws operations whose amounts and limits are of one size, so that every rule decides some.
package enum RandomOperations {
  /// An operation on accounts or on currencies, or `payment` with details.
  package static func other(
    than payment: PaymentDraft, using random: inout SeededGenerator
  ) -> any OperationContent {
    var detailed = PaymentOperation(payment)
    let scale = 4 * payment.amountMinorUnits
    func sometimes<Value>(_ draw: () -> Value) -> Value? {
      Int.random(in: 0..<3, using: &random) == 0 ? draw() : nil
    }
    let floors: [AccountFloor] = [
      .byRule, .unlimited, .unlimited, .amount(0), .amount(-scale), .amount(-scale),
      .amount(scale / 8),
    ]
    let floor = floors.randomElement(using: &random) ?? .byRule
    let ceiling = sometimes { scale }
    let metadata = sometimes { Metadata.sample }.flatMap { $0 }
    switch Int.random(in: 0..<20, using: &random) {
    case 0:
      let letter = UInt8.random(in: 65...90, using: &random)
      let currency = Currency(letters: (81, 81, letter), exponent: Int(scale % 3))
      return DefineCurrency(currency ?? .usd)
    case 1...3:
      var opening = OpenAccount(detailed.sender)
      (opening.floor, opening.ceiling, opening.metadata) = (floor, ceiling, metadata)
      return opening
    case 4...11:
      var change = ChangeAccount(detailed.receiver)
      let statuses: [AccountStatus?] = [nil, .open, .open, .open, .open, .open, .frozen, .closed]
      change.status = statuses.randomElement(using: &random) ?? nil
      change.floor = sometimes { floor }
      change.ceiling = sometimes { ceiling }
      change.metadata = sometimes { metadata ?? Metadata() }
      if scale % 5 == 0 { change.expectedVersion = .random(in: 1...3, using: &random) }
      return change
    default:
      detailed.metadata = metadata
      detailed.balancing = Balancing.allCases.randomElement(using: &random)
      if metadata != nil, Bool.random(using: &random) { detailed.balancing = nil }
      return detailed
    }
  }
}
