import PlainText

/// A field of a payment request, by its name in the API.
public enum PaymentField: String, Sendable, CaseIterable {
  /// The amount of money.
  case amount
  /// The account that pays.
  case sender
  /// The account that receives the money.
  case receiver
  /// The ISO 4217 code.
  case currency
  /// The client's own id for the payment.
  case transactionID = "transaction_id"
  /// Free text that goes with the payment.
  case reference

  /// The field that a key means if case, `_`, `-` and spaces do not count: `transactionId`.
  package init?(loosely key: String) {
    guard let field = Self.bySimpleName[Self.simpleName(key)] else { return nil }
    self = field
  }

  /// A key or the name of a column in lower case, without `_`, `-` and white space.
  package static func simpleName(_ key: String) -> String {
    let scalars = key.lowercased().unicodeScalars
    return String(scalars.filter { $0 != "_" && $0 != "-" && !$0.properties.isWhitespace })
  }

  /// Whether a key that is no field asks for something else than to pay the whole amount now.
  /// `value`: its text, empty for null.
  package static func changesEffect(_ key: String, _ value: @autoclosure () -> String) -> Bool {
    switch simpleName(key) {
    case "type", "operationtype": otherTypes.contains(simpleName(value()))
    case "balancing", "timeoutseconds", "hold", "operations", "dryrun":
      !["", "false"].contains(simpleName(value()))
    default: false
    }
  }

  private static let otherTypes = EventKind.operationTypes.filter { $0.name != Payment.name }
    .map { simpleName($0.name) }

  private static let bySimpleName = Dictionary(
    uniqueKeysWithValues: allCases.map { (simpleName($0.rawValue), $0) })
}

/// The reason why a payment was refused before it was logged. ``code`` is stable; ``sentence`` is
/// for people.
public enum PaymentProblem: Error, Hashable, Sendable {
  /// The request lacks a field that it must have (amount, sender or receiver).
  case missing(PaymentField)
  /// A field that must be a JSON string is something else.
  case notText(PaymentField)
  /// A name is empty after trimming.
  case empty(PaymentField)
  /// A name or reference has too many Unicode scalars.
  case tooLong(PaymentField)
  /// A name or reference is not UTF-8.
  case invalid(PaymentField)
  /// A name or reference has a character that ``NameText`` forbids, or an id one that is not
  /// visible ASCII.
  case forbiddenScalar(PaymentField, UInt32)
  /// The amount is not a JSON number.
  case amountNotANumber
  /// The amount is zero or less.
  case amountNotPositive
  /// The amount has more decimals than its currency.
  case amountTooPrecise(Currency)
  /// The amount is over the configured limit, in minor units.
  case amountTooLarge(Currency, limitMinorUnits: Int128)
  /// Sender and receiver are the same account.
  case sameAccount
  /// The currency is not an active ISO 4217 code with a minor unit.
  case currencyUnknown
  /// The transaction id is not 1–100 bytes of visible ASCII.
  case transactionIDInvalid

  /// Stable name of the error, snake case, such as `amount_not_positive`.
  public var code: String {
    switch self {
    case .missing(let field): "\(field.rawValue)_missing"
    case .notText(let field): "\(field.rawValue)_not_text"
    case .empty(let field): "\(field.rawValue)_empty"
    case .tooLong(let field): "\(field.rawValue)_too_long"
    case .invalid(let field), .forbiddenScalar(let field, _): "\(field.rawValue)_invalid"
    case .amountNotANumber: "amount_not_a_number"
    case .amountNotPositive: "amount_not_positive"
    case .amountTooPrecise: "amount_too_precise"
    case .amountTooLarge: "amount_too_large"
    case .sameAccount: "same_account"
    case .currencyUnknown: "currency_unknown"
    case .transactionIDInvalid: "transaction_id_invalid"
    }
  }

  /// The request field that the client must correct.
  public var field: PaymentField {
    switch self {
    case .missing(let field), .notText(let field), .empty(let field), .tooLong(let field),
      .invalid(let field), .forbiddenScalar(let field, _):
      field
    case .amountNotANumber, .amountNotPositive, .amountTooPrecise, .amountTooLarge: .amount
    case .sameAccount: .receiver
    case .currencyUnknown: .currency
    case .transactionIDInvalid: .transactionID
    }
  }

  /// An English sentence that says how to correct the request.
  public var sentence: String {
    switch self {
    case .missing(let field): "Field \(field.rawValue) is missing; add it to the request"
    case .notText(let field): "Field \(field.rawValue) must be a JSON string"
    case .empty(let field):
      "\(field.label) must not be empty; specify at least one character that is not white space"
    case .tooLong(let field):
      "\(field.label) must have at most \(field.scalarCountMax) characters; shorten it"
    case .invalid(let field):
      "\(field.label) must be text without control or invisible characters; remove them"
    case .forbiddenScalar(.transactionID, let scalar):
      "\(Self.transactionIDInvalid.sentence); it has \(ReportText.codePoint(scalar))"
    case .forbiddenScalar(let field, let scalar):
      "\(field.label) must be text without control or invisible characters; remove "
        + ReportText.codePoint(scalar)
    case .amountNotANumber: "Amount must be a decimal number such as 150.75"
    case .amountNotPositive: "Amount must be positive"
    case .amountTooPrecise(let currency):
      "Amount must have at most \(currency.exponent) decimals in \(currency.code); round it"
    case .amountTooLarge(let currency, let limit):
      "Amount must be at most \(Amount.text(minorUnits: limit, currency: currency)) "
        + "\(currency.code) (the setting payment.amount_max, or payment.amount_max_by_currency); "
        + "split the payment"
    case .sameAccount: "Sender and receiver must be different accounts"
    case .currencyUnknown:
      "Currency must be an active ISO 4217 code in three upper-case letters, such as USD, or one "
        + "that was defined"
    case .transactionIDInvalid:
      "Transaction id must be \(TransactionID.textByteCountMax) characters or fewer of visible "
        + "ASCII, without spaces"
    }
  }
}

extension PaymentField {
  /// The field at the start of a sentence.
  fileprivate var label: String {
    switch self {
    case .amount: "Amount"
    case .sender: "Sender"
    case .receiver: "Receiver"
    case .currency: "Currency"
    case .transactionID: "Transaction id"
    case .reference: "Reference"
    }
  }

  fileprivate var scalarCountMax: Int {
    self == .reference ? NameText.referenceScalarCountMax : NameText.nameScalarCountMax
  }
}
