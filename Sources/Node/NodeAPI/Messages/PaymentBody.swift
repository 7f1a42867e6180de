package import LedgerRecords
import Bytes
package import PlainText

/// Parses the body of `POST /payment` in one pass. It has no side effects, and its input is
/// bounded.
package enum PaymentBody {
  /// JSON limits. A name has at most 100 characters; longer strings are read so that the error can
  /// name the field.
  package static let limits = JSONLimits(
    depthMax: 16, stringByteCountMax: 4096, numberByteCountMax: 64)
  /// Maximum number of members of the object, including ignored ones.
  static let memberCountMax = 64

  /// Parses and validates a payment.
  package static func draft(
    _ bytes: borrowing RawSpan, rules: PaymentRules, makeID: () -> TransactionID
  ) throws(HTTPProblem) -> PaymentDraft {
    try draft(request(bytes).request, rules: rules, makeID: makeID)
  }

  /// Parses a payment without validating it. A repeated key is an error.
  ///
  /// A key that differs from a field only in case, `_` or `-` is that field, if it is absent. Other
  /// keys are ignored, as in the earlier system, and returned, unless they ask for more.
  static func request(
    _ bytes: borrowing RawSpan
  ) throws(HTTPProblem) -> (request: PaymentRequest, ignored: [String]) {
    var reader = PaymentBodyReader(bytes)
    try reader.read(bytes)
    let ignored = try reader.adoptOthers(bytes)
    return (reader.request(bytes), ignored)
  }

  /// The id of a payment that ``request(_:)`` refused, as the client wrote it; nil if it has none
  /// that can be read.
  static func transactionID(_ bytes: borrowing RawSpan) -> [UInt8]? {
    var scanner = JSONScanner(bytes, limits: limits)
    do throws(JSONError) {
      guard case .object = try scanner.value(in: bytes) else { return nil }
      while let key = try scanner.member(in: bytes) {
        guard key.text(in: bytes) == PaymentField.transactionID.rawValue else {
          try scanner.skip(in: bytes)
          continue
        }
        guard case .string(let id) = try scanner.value(in: bytes) else { return nil }
        return id.utf8(in: bytes)
      }
    } catch {}
    return nil
  }

  /// Validates a parsed payment.
  static func draft(
    _ request: PaymentRequest, rules: PaymentRules, makeID: () -> TransactionID
  ) throws(HTTPProblem) -> PaymentDraft {
    do { return try PaymentDraft(validating: request, rules: rules, makeID: makeID) } catch {
      throw HTTPProblem(error)
    }
  }
}

extension RequestParty {
  /// Validates a payment of this party, and checks its rights. `unread` refuses it unless it is a
  /// retry of what a node of the last release has logged.
  func draft(
    _ request: PaymentRequest, unread: HTTPProblem?, rules: PaymentRules,
    makeID: () -> TransactionID
  ) throws(HTTPProblem) -> PaymentDraft {
    var draft: PaymentDraft = try rules.admittingRetries {
      request.transactionID == nil ? nil : $0.id
    } _: { rules throws(HTTPProblem) in
      if let unread, !rules.isUnlimited { throw unread }
      let draft = try PaymentBody.draft(request, rules: rules, makeID: makeID)
      try require(draft.sender, field: "sender")
      return draft
    }
    draft.principal = principal
    return draft
  }
}

extension JSONWriter {
  /// Adds the keys of a payment that were not read to its answer, if there are any.
  mutating func ignoredFields(_ keys: [String]) {
    guard !keys.isEmpty else { return }
    key("ignored_fields")
    beginArray()
    for name in keys { string(name) }
    endArray()
  }
}

/// Parser state for one body.
struct PaymentBodyReader {
  private var scanner: JSONScanner
  /// The fields read so far: strings, and the amount may be a number.
  private var amount, sender, receiver, currency, transactionID, reference: JSONValue?
  /// Whether the body says, needlessly but rightly, that its `type` is `payment`.
  private(set) var statesType = false
  /// The field whose value is being read, for the error's `field`.
  private var field: PaymentField?
  /// Known fields that were read, one bit each.
  private var seen: UInt8 = 0
  /// The members whose keys are not exactly those of fields.
  private var others: [(key: JSONString, value: JSONValue)] = []
  private var memberCount = 0

  init(_ bytes: borrowing RawSpan) {
    scanner = JSONScanner(bytes, limits: PaymentBody.limits)
  }

  mutating func read(_ bytes: borrowing RawSpan) throws(HTTPProblem) {
    let value = try value(bytes)
    guard case .object = value else { throw .bodyNotObject(value.noun) }
    while let key = try member(bytes) {
      memberCount += 1
      guard memberCount <= PaymentBody.memberCountMax else {
        throw problem(
          JSONError(
            .tooManyMembers(limit: PaymentBody.memberCountMax), at: key.range.lowerBound - 1))
      }
      if let known = Self.field(key, in: bytes) {
        field = known
        try claim(known, key)
        try set(known, to: try self.value(bytes))
        field = nil
      } else {
        try skipOther(key, bytes)
      }
    }
    do { try scanner.finish(in: bytes) } catch { throw problem(error) }
  }

  /// The fields that were read.
  func request(_ bytes: borrowing RawSpan) -> PaymentRequest {
    func text(_ value: JSONValue?) -> [UInt8]? {
      if case .number(let number) = value { return number.text(in: bytes) }
      guard case .string(let string) = value else { return nil }
      return string.utf8(in: bytes)
    }
    return PaymentRequest(
      amount: text(amount).map(Amount.withoutLeadingZeros), sender: text(sender),
      receiver: text(receiver), currency: text(currency), transactionID: text(transactionID),
      reference: text(reference))
  }

  /// Their places; nil if the id or another needed field is absent, if one has escapes, or if there
  /// are other keys.
  var ranges: PaymentRanges? {
    var isPlain = others.isEmpty
    func range(_ value: JSONValue?) -> Range<Int>? {
      if case .number(let number) = value { return number.range }
      guard case .string(let string) = value else { return nil }
      if string.hasEscapes { isPlain = false }
      return string.range
    }
    guard let amount = range(amount), let sender = range(sender), let receiver = range(receiver),
      let id = range(transactionID)
    else { return nil }
    var ranges = PaymentRanges(amount: amount, sender: sender, receiver: receiver, id: id)
    (ranges.currency, ranges.reference) = (range(currency), range(reference))
    return isPlain ? ranges : nil
  }

  /// Reads absent fields from keys in another spelling. Returns the keys that remain ignored.
  mutating func adoptOthers(_ bytes: borrowing RawSpan) throws(HTTPProblem) -> [String] {
    // A field that is null is absent.
    if transactionID == nil { seen &= ~Self.bit(.transactionID) }
    if reference == nil { seen &= ~Self.bit(.reference) }
    let exact = seen
    var ignored: [String] = []
    for (key, value) in others {
      let name = key.text(in: bytes)
      guard let known = PaymentField(loosely: name), exact & Self.bit(known) == 0, value != .null
      else {
        let text =
          switch value {
          case .string(let text): text.text(in: bytes)
          case .null, .boolean(false): ""
          case .number, .object, .array, .boolean: "given"
          }
        guard !PaymentField.changesEffect(name, text) else { throw .notPlain(name) }
        if name == "type", text == "payment" { statesType = true }
        ignored.append(name)
        continue
      }
      field = known
      try claim(known, key)
      try set(known, to: value)
    }
    return ignored
  }

  private mutating func claim(_ known: PaymentField, _ key: JSONString) throws(HTTPProblem) {
    guard seen & Self.bit(known) == 0 else { throw duplicate(key) }
    seen |= Self.bit(known)
  }

  private mutating func set(_ known: PaymentField, to value: JSONValue) throws(HTTPProblem) {
    switch value {
    // Clients of the earlier system send the amount as a string. Its digits are equally exact.
    case .string: break
    case .number where known == .amount: break
    // A null currency is more likely a client's fault than a wish for the default.
    case .null where known == .transactionID || known == .reference: return
    case .number, .object, .array, .boolean, .null:
      throw HTTPProblem(known == .amount ? .amountNotANumber : .notText(known))
    }
    switch known {
    case .amount: amount = value
    case .sender: sender = value
    case .receiver: receiver = value
    case .currency: currency = value
    case .transactionID: transactionID = value
    case .reference: reference = value
    }
  }

  private mutating func skipOther(
    _ key: JSONString, _ bytes: borrowing RawSpan
  ) throws(HTTPProblem) {
    for other in others where other.key.equals(key, in: bytes) { throw duplicate(key) }
    let value = try value(bytes)
    others.append((key, value))
    do { try scanner.skipRest(of: value, in: bytes) } catch { throw problem(error) }
  }

  private mutating func value(_ bytes: borrowing RawSpan) throws(HTTPProblem) -> JSONValue {
    do { return try scanner.value(in: bytes) } catch { throw problem(error) }
  }

  private mutating func member(_ bytes: borrowing RawSpan) throws(HTTPProblem) -> JSONString? {
    do { return try scanner.member(in: bytes) } catch { throw problem(error) }
  }

  private func duplicate(_ key: JSONString) -> HTTPProblem {
    problem(JSONError(.duplicateKey, at: key.range.lowerBound - 1))
  }

  private func problem(_ error: JSONError) -> HTTPProblem {
    error.reason == .empty ? .paymentBodyEmpty : HTTPProblem(error, field: field?.rawValue)
  }

  private static func field(_ key: JSONString, in bytes: borrowing RawSpan) -> PaymentField? {
    // Comparing the length first leaves at most two names to compare.
    switch key.hasEscapes ? 0 : key.range.count {
    case 6:
      if key.equals("amount", in: bytes) { return .amount }
      if key.equals("sender", in: bytes) { return .sender }
    case 8:
      if key.equals("receiver", in: bytes) { return .receiver }
      if key.equals("currency", in: bytes) { return .currency }
    case 9: if key.equals("reference", in: bytes) { return .reference }
    case 14: if key.equals("transaction_id", in: bytes) { return .transactionID }
    case 0:
      let name = key.text(in: bytes)
      return PaymentField(rawValue: name)
    default: break
    }
    return nil
  }

  private static func bit(_ field: PaymentField) -> UInt8 {
    switch field {
    case .amount: 1
    case .sender: 2
    case .receiver: 4
    case .currency: 8
    case .transactionID: 16
    case .reference: 32
    }
  }
}
