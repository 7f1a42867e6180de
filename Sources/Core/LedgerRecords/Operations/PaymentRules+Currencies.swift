/// Which changes of accounts may leave out the currency.
///
/// The default currency is a guess if the name has several: a freeze would report success, and
/// leave the others open.
extension PaymentRules {
  /// Returns the names that an operation changes without a currency, and that may have several.
  /// `fields` is the operation's request.
  package func doubtfulNames(in operation: ClientOperation, _ fields: OperationFields) -> [[UInt8]]
  {
    guard !isUnlimited, operation.members.contains(where: { $0 is ChangeAccount }) else {
      return []
    }
    var requests: [OperationFields] = [fields]
    if operation.isGroup, case .objects(let legs)? = fields.given("operations") { requests = legs }
    var rules: PaymentRules = self
    var names: [[UInt8]] = []
    for (leg, request) in zip(operation.members, requests) {
      rules.noteOpenings(of: leg)
      guard let name = (leg as? ChangeAccount)?.account.name, request.given("currency") == nil,
        !rules.namesOfOneCurrency.contains(name)
      else { continue }
      names.append(name)
    }
    return names
  }

  /// Takes into account the currencies that an earlier part of the request gives to names.
  package mutating func noteOpenings(of content: any OperationContent) {
    guard !namesOfOneCurrency.isEmpty else { return }
    for key in content.accounts where key.currency != .usd { namesOfOneCurrency.remove(key.name) }
  }
}
