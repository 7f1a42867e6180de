/// Which changes of accounts may leave out the currency.
///
/// The default currency is a guess if the name has several: a freeze would report success, and
/// leave the others open.
extension PaymentRules {
  /// Returns the names that an operation changes without a currency, and that may have several.
  /// `fields` is the operation's request.
  func doubtfulNames(in content: any OperationContent, _ fields: OperationFields) -> [[UInt8]] {
    var requests: [OperationFields] = [fields]
    if case .objects(let legs)? = fields.given("operations") { requests = Array(legs.objects) }
    var rules: PaymentRules = self
    var names: [[UInt8]] = []
    for (leg, request) in zip(content.members, requests) {
      rules.noteOpenings(of: leg)
      guard let name = (leg as? ChangeAccount)?.account.name, request.given("currency") == nil,
        !rules.namesOfOneCurrency.contains(name)
      else { continue }
      names.append(name)
    }
    return names
  }

  /// Takes into account the currencies that an earlier part of the request gives to names.
  package mutating func noteOpenings(of content: @autoclosure () -> any OperationContent) {
    guard !namesOfOneCurrency.isEmpty else { return }
    for key in content().accounts where key.currency != .usd { namesOfOneCurrency.remove(key.name) }
  }
}
