/// A client's request, unchecked; absent fields are nil.
public struct PaymentRequest: Hashable, Sendable {
  /// The text of the JSON number as sent; never converted to binary floating point.
  public var amount: [UInt8]?
  /// The account that pays: the unescaped JSON string, UTF-8, like all following fields.
  public var sender: [UInt8]?
  /// The account that receives the money.
  public var receiver: [UInt8]?
  /// The currency's code; absent means USD.
  public var currency: [UInt8]?
  /// The client's transaction id; if absent, the ingress node generates one.
  public var transactionID: [UInt8]?
  /// Free text.
  public var reference: [UInt8]?

  /// A request from its fields.
  public init(
    amount: [UInt8]? = nil, sender: [UInt8]? = nil, receiver: [UInt8]? = nil,
    currency: [UInt8]? = nil, transactionID: [UInt8]? = nil, reference: [UInt8]? = nil
  ) {
    self.amount = amount
    self.sender = sender
    self.receiver = receiver
    self.currency = currency
    self.transactionID = transactionID
    self.reference = reference
  }
}

/// Configured limits that the ingress node applies to payments.
public struct PaymentRules: Hashable, Sendable {
  /// Most whole units of a currency that one payment may move. Invariant: 1 … ``unitsMaxMax``.
  public let amountUnitsMax: Int64
  /// Upper limit of ``amountUnitsMax``: its minor units fit 64 bits in every currency.
  public static let unitsMaxMax: Int64 = Int64.max / 10_000
  /// The currencies that the ledger has besides those of ISO 4217.
  package var definedCurrencies = CurrencyList()
  /// The feature level of the log, as far as the node has applied it.
  package var featureLevel: Int64 = FeatureLevel.current
  /// The latest day that an operation may be dated.
  package var valueDateMax = Day.last
  /// The limits that replace ``amountUnitsMax``, by the ``Currency/codeBits`` of their currencies.
  private var limits: [UInt128: DecimalAmount] = [:]
  /// Whether the rules pass whatever any node, of this release or the last, may have logged.
  package private(set) var isUnlimited = false
  /// Names that are known to have at most one currency. Only these can be changed without one.
  package var namesOfOneCurrency: Set<[UInt8]> = []
  /// Ids that the log is known to have. Requests with these are retries, so no limit refuses them.
  package var loggedIDs: Set<TransactionID> = []

  /// The same currencies, without the limits that depend on a node's settings or on its clock.
  package var withoutLimits: PaymentRules {
    var rules = Self.widest
    rules.definedCurrencies = definedCurrencies
    rules.featureLevel = featureLevel
    return rules
  }

  /// Rules that allow every amount that any node can take.
  package static var widest: PaymentRules {
    var rules = PaymentRules()
    rules.isUnlimited = true
    return rules
  }

  /// Rules with this limit; nil if it is outside 1 … ``unitsMaxMax``.
  public init?(amountUnitsMax: Int64) {
    guard amountUnitsMax >= 1, amountUnitsMax <= Self.unitsMaxMax else { return nil }
    self.amountUnitsMax = amountUnitsMax
  }

  /// The default rules, those of the original system: at most 1,000,000.00.
  public init() { amountUnitsMax = 1_000_000 }

  /// The currency with this code, or USD without a code; nil if there is no such currency.
  package func currency(_ code: [UInt8]?) -> Currency? { currency(named: code) }

  func currency(named code: (some RequestText)?) -> Currency? {
    guard let code else { return .usd }
    return code.withSpan { try? Currency(iso4217: $0) } ?? definedCurrencies[code: code]
  }

  /// The limit in minor units of `currency`.
  public func amountLimit(_ currency: Currency) -> Int128 {
    guard !isUnlimited else { return currency.minorUnitsMax }
    if !limits.isEmpty, let own = limits[currency.codeBits] {
      return min(own.wholeMinorUnits(of: currency), currency.minorUnitsMax)
    }
    return min(Int128(amountUnitsMax) &* Int128(currency.minorUnitsPerUnit), Amount.minorUnitsMax)
  }

  /// Gives a currency a limit of its own, from a text such as `BTC=100`. Returns false if the text
  /// has another form, or if the currency has such a limit already.
  package mutating func addLimit(_ text: String) -> Bool {
    let parts = text.utf8.split(separator: UInt8(ascii: "="), omittingEmptySubsequences: false)
    guard parts.count == 2, let currency = Currency(code: parts[0], exponent: 0),
      let limit = try? DecimalAmount(Array(parts[1])), limits[currency.codeBits] == nil
    else { return false }
    limits[currency.codeBits] = limit
    return true
  }
}

/// A client's request after all checks: the amount, the currency and the two accounts.
public struct PaymentDraft: Hashable, Sendable {
  /// The idempotency key.
  public let id: TransactionID
  /// The amount in minor units, 1 or more.
  public let amountMinorUnits: Int128
  /// The currency of both accounts.
  public let currency: Currency
  /// The account that pays: UTF-8 as returned by ``NameText/accountName(_:)``.
  public let sender: [UInt8]
  /// The account that receives the money; never the sender.
  public let receiver: [UInt8]
  /// Free text; nil if absent, never empty.
  public let reference: [UInt8]?
  /// The principal for whom the client acted; nil if the client was not authenticated. Not part of
  /// the payload: a retry by another principal is the same payment.
  public var principal: String?

  /// Whether it has the record of ``Payment``. Otherwise it has that of ``PaymentOperation``.
  package var isNarrow: Bool { currency.isNarrow(amountMinorUnits) }

  /// Checks a request in this order: currency, amount, sender, receiver, reference, id.
  ///
  /// Calls `makeID` if the request has no id, and only after all other checks have passed.
  public init(
    validating request: PaymentRequest, rules: PaymentRules, makeID: () -> TransactionID
  ) throws(PaymentProblem) {
    let transfer = try TransferRequest(
      amount: request.amount, sender: request.sender, receiver: request.receiver,
      currency: request.currency, reference: request.reference, rules: rules)
    currency = transfer.currency
    amountMinorUnits = transfer.minorUnits
    sender = transfer.sender
    receiver = transfer.receiver
    reference = transfer.reference
    let given = try Self.id(request.transactionID)
    id = given ?? makeID()
  }

  /// The id that a client gave; nil if it gave none.
  static func id(_ text: (some RequestText)?) throws(PaymentProblem) -> TransactionID? {
    guard let text else { return nil }
    do {
      return try text.withSpan { bytes throws(TransactionIDProblem) in
        try TransactionID(validating: bytes)
      }
    } catch {
      let scalars = String(decoding: text, as: UTF8.self).unicodeScalars.map(\.value)
      let refused = scalars.first { !(0x21...0x7e).contains($0) }
      throw refused.map { .forbiddenScalar(.transactionID, $0) } ?? .transactionIDInvalid
    }
  }

  /// A draft from the fields of a decoded record, which have been checked.
  init(
    id: TransactionID, amountMinorUnits: Int128, currency: Currency, sender: [UInt8],
    receiver: [UInt8], reference: [UInt8]?
  ) {
    self.id = id
    self.amountMinorUnits = amountMinorUnits
    self.currency = currency
    self.sender = sender
    self.receiver = receiver
    self.reference = reference
  }

  static func amount(
    _ digits: some RequestText, currency: Currency, limit: Int128
  ) throws(PaymentProblem) -> Int128 {
    do {
      return try digits.withSpan { bytes throws(AmountProblem) in
        try Amount.minorUnits(of: bytes, currency: currency, limit: limit)
      }
    } catch {
      switch error {
      case .notANumber: throw .amountNotANumber
      case .negative, .zero: throw .amountNotPositive
      case .tooManyDecimals: throw .amountTooPrecise(currency)
      case .overLimit: throw .amountTooLarge(currency, limitMinorUnits: limit)
      }
    }
  }

  static func name<Text: RequestText>(_ text: Text?, _ field: PaymentField) throws(PaymentProblem)
    -> Text
  {
    guard let text else { throw .missing(field) }
    do { return text.part(try text.withSpan(NameText.accountName(in:))) } catch {
      throw PaymentProblem(error, field)
    }
  }

  static func reference<Text: RequestText>(_ text: Text?) throws(PaymentProblem) -> Text? {
    guard let text, !text.isEmpty else { return nil }
    do { try text.withSpan(NameText.checkReference) } catch {
      throw PaymentProblem(error, .reference)
    }
    return text
  }
}

extension PaymentProblem {
  fileprivate init(_ problem: NameProblem, _ field: PaymentField) {
    switch problem {
    case .empty: self = .empty(field)
    case .tooLong: self = .tooLong(field)
    case .notUTF8: self = .invalid(field)
    case .forbiddenScalar(let scalar): self = .forbiddenScalar(field, scalar)
    }
  }
}
