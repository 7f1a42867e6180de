package import PlainText

/// The way in which amounts are written in JSON.
package enum AmountStyle: Sendable {
  /// Amounts are numbers, as in the audit's reports.
  case number
  /// Amounts are strings, as in responses, because browsers and generated clients round long
  /// numbers.
  case text
}

/// What the JSON of an operation shows besides its record.
package struct ShownFields {
  let amounts: AmountStyle
  /// One entry for each step of the operation, if the entries are known.
  var steps: [NamedEntry]
  /// The positions of the members that the reader may not see.
  let hiddenMembers: Set<Int>
  private let firstUnits: Int128?
  /// Whether the fields are written as a client sends them.
  private(set) var isRequest: Bool = false

  /// The fields of an ``OperationRequest``.
  static var request: ShownFields {
    var fields = ShownFields(.text)
    fields.isRequest = true
    return fields
  }

  /// Creates the fields for a caller that knows only `moved`, the minor units of the first step.
  package init(
    _ amounts: AmountStyle, moved: Int128? = nil, steps: [NamedEntry] = [],
    hiddenMembers: Set<Int> = []
  ) {
    self.amounts = amounts
    firstUnits = moved
    self.steps = steps
    self.hiddenMembers = hiddenMembers
  }

  /// The minor units of the first step, or nil if they are not known.
  var moved: Int128? { steps.first?.entry.statedUnits ?? firstUnits }
}

extension JSONWriter {
  /// Writes an amount with the decimals of its currency.
  package mutating func amount(_ minorUnits: Int128, _ currency: Currency, as style: AmountStyle) {
    switch style {
    case .number: decimal(minorUnits, decimals: currency.exponent)
    case .text: quoted(minorUnits, decimals: currency.exponent)
    }
  }

  /// Writes the members `account` and `currency`.
  package mutating func members(of account: AccountKey) {
    member("account", utf8: account.name)
    key("currency")
    string(account.currency.appendCode)
  }

  /// Writes `sender` and `receiver` if there is one step, and `amount` and `currency` if the steps
  /// have one currency.
  package mutating func members(ofSteps steps: [NamedEntry], as style: AmountStyle) {
    guard let first = steps.first, case let currency = first.sender.currency else { return }
    if steps.count == 1 {
      member("sender", utf8: first.sender.name)
      member("receiver", utf8: first.receiver.name)
    }
    guard steps.allSatisfy({ $0.sender.currency == currency }) else { return }
    key("amount")
    amount(steps.reduce(0) { $0 + $1.entry.statedUnits }, currency, as: style)
    key("currency")
    string(currency.appendCode)
  }

  /// Writes the placeholder for a leg or a step that the client may not see.
  package mutating func hidden() {
    beginObject()
    member("hidden", true)
    endObject()
  }

  /// Writes the member `force`, unless it is false.
  package mutating func member(isForced: Bool) { if isForced { member("force", true) } }

  /// Writes the member `floor`.
  package mutating func member(floor: AccountFloor, _ currency: Currency, as style: AmountStyle) {
    key("floor")
    switch floor {
    case .byRule: null()
    case .unlimited: string("unlimited")
    case .amount(let units): amount(units, currency, as: style)
    }
  }

  /// Writes the member `ceiling`.
  package mutating func member(ceiling: Int128?, _ currency: Currency, as style: AmountStyle) {
    key("ceiling")
    if let ceiling { amount(ceiling, currency, as: style) } else { null() }
  }
}
