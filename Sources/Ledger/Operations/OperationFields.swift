import Bytes
package import JSONText
import PlainText

/// Why a request is not an operation. It is not logged.
package enum OperationProblem: Error, Hashable, Sendable {
  /// The text is not JSON.
  case json(JSONError)
  /// It is JSON, but this instead of an object.
  case notObject(noun: String)
  /// A field is wrong. The code is the field's name and `fault`.
  case field(String, fault: String, sentence: String)
  /// The operation has no field of this name.
  case unknownField(String, sentence: String)
  /// A field is wrong in a way that all routes for payments know.
  case payment(PaymentProblem)
  /// The member of a group at this position is wrong.
  indirect case member(Int, OperationProblem)

  static func invalid(_ field: String, _ expected: String) -> OperationProblem {
    .field(field, fault: "invalid", sentence: "Field \(field) must be \(expected)")
  }

  static func missing(_ field: String) -> OperationProblem {
    .field(field, fault: "missing", sentence: "Field \(field) is missing; add it to the request")
  }
}

/// The members of a request's JSON object, not checked yet.
package struct OperationFields: Hashable, Sendable {
  /// The value of a member.
  enum Value: Hashable {
    case text([UInt8])
    case number([UInt8])
    case null
    /// An object whose values are all strings.
    case pairs([Metadata.Pair])
    case boolean(Bool)
    /// An array of objects: one more than a group may have, at most.
    case objects([OperationFields])
    case other
  }

  private struct Member: Hashable {
    let name: String
    let value: Value
  }

  /// A name has at most 100 characters; longer strings are read so that the error names the field.
  private static let limits = JSONLimits(
    depthMax: 16, stringByteCountMax: 4096, numberByteCountMax: 64)
  private static let memberCountMax = 64

  private var members: [Member] = []

  private init() {}

  /// Reads a JSON object.
  package init(json bytes: borrowing RawSpan) throws(OperationProblem) {
    var scanner = JSONScanner(bytes, limits: Self.limits)
    let value: JSONValue
    do throws(JSONError) {
      value = try scanner.value(in: bytes)
      if value == .object {
        try read(&scanner, bytes)
        try scanner.finish(in: bytes)
      }
    } catch {
      throw .json(error)
    }
    guard value == .object else { throw .notObject(noun: value.noun) }
  }

  private mutating func read(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) {
    members.reserveCapacity(8)
    while let key = try scanner.member(in: bytes) {
      let (name, offset) = (key.text(in: bytes), key.range.lowerBound - 1)
      guard self[name] == nil else { throw JSONError(.duplicateKey, at: offset) }
      guard members.count < Self.memberCountMax else {
        throw JSONError(.tooManyMembers(limit: Self.memberCountMax), at: offset)
      }
      members.append(Member(name: name, value: try Self.value(&scanner, bytes)))
    }
  }

  private static func value(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) -> Value {
    let value = try scanner.value(in: bytes)
    switch value {
    case .string(let text): return .text(text.utf8(in: bytes))
    case .number(let number): return .number(number.text(in: bytes))
    case .null: return .null
    case .boolean(let flag): return .boolean(flag)
    case .array:
      var objects: [OperationFields]? = []
      while try scanner.element(in: bytes) {
        let element = try scanner.value(in: bytes)
        if element != .object { objects = nil }
        guard let count = objects?.count, count <= GroupOperation.memberCountMax else {
          try scanner.skipRest(of: element, in: bytes)
          continue
        }
        var fields = OperationFields()
        try fields.read(&scanner, bytes)
        objects?.append(fields)
      }
      return objects.map(Value.objects) ?? .other
    case .object:
      var pairs: [Metadata.Pair]? = []
      while let key = try scanner.member(in: bytes) {
        guard case .text(let text) = try Self.value(&scanner, bytes) else {
          pairs = nil
          continue
        }
        pairs?.append(Metadata.Pair(key: key.utf8(in: bytes), value: text))
      }
      return pairs.map(Value.pairs) ?? .other
    }
  }

  /// The value of a member; nil if it is absent.
  subscript(name: String) -> Value? {
    let count = name.utf8.count
    return members.firstIndex { $0.name.utf8.count == count && $0.name == name }.map {
      members[$0].value
    }
  }

  /// The value of a member; nil if it is absent or null.
  func given(_ name: String) -> Value? {
    let value = self[name]
    if case .null? = value { return nil }
    return value
  }

  /// Adds a field that the request has outside its body, in `place`. Throws if the body says
  /// something else.
  package mutating func add(
    _ name: String, _ text: [UInt8], from place: String
  ) throws(OperationProblem) {
    guard given(name) ?? .text(text) == .text(text) else {
      throw .field(
        name, fault: "differs", sentence: "Field \(name) differs from \(place); give only one")
    }
    members.removeAll { $0.name == name }
    members.append(Member(name: name, value: .text(text)))
  }

  /// Checks the request for an operation of one of these types. `besides`: further fields that it
  /// may have.
  func content(
    of types: [any OperationContent.Type], besides: [String], rules: PaymentRules
  ) throws(OperationProblem) -> any OperationContent {
    guard let type = try choice("type", of: types, { $0.name }) else { throw .missing("type") }
    try requireOnly(type.fieldNames + besides + ["type"], of: type.name)
    return try type.init(self, rules: rules)
  }

  /// Throws if a member has none of these names.
  private func requireOnly(_ names: [String], of type: String) throws(OperationProblem) {
    guard let member = members.first(where: { !names.contains($0.name) }) else { return }
    let name = String(member.name.prefix(100))
    let distances = names.map {
      Spelling.distance(PaymentField.simpleName(name), PaymentField.simpleName($0))
    }
    let nearest = distances.indices.min { distances[$0] < distances[$1] } ?? 0
    throw .unknownField(
      name,
      sentence: "The operation \(type) has no field \(ReportText.safe(Array(name.utf8))); the "
        + "nearest is \(names[nearest]). It has " + names.joined(separator: ", "))
  }

  // MARK: Values

  /// A string; nil if it is absent or null.
  package func text(_ name: String) throws(OperationProblem) -> [UInt8]? {
    guard let value = given(name) else { return nil }
    guard case .text(let text) = value else {
      throw .field(name, fault: "not_text", sentence: "Field \(name) must be a JSON string")
    }
    return text
  }

  /// The one of `all` whose name the field has; nil if it is absent or null.
  func choice<Choice>(
    _ field: String, of all: [Choice], _ name: (Choice) -> String
  ) throws(OperationProblem) -> Choice? {
    guard let text = try text(field) else { return nil }
    guard let found = all.first(where: { name($0).utf8.elementsEqual(text) }) else {
      throw .invalid(field, "one of " + all.map(name).joined(separator: ", "))
    }
    return found
  }

  /// A whole number; nil if it is absent or null.
  func integer(_ name: String, in range: ClosedRange<UInt64>) throws(OperationProblem) -> UInt64? {
    guard let value = given(name) else { return nil }
    guard let digits = value.digits, let number = UInt64(Self.whole(digits)),
      range.contains(number)
    else {
      let end = range.upperBound == .max ? "on" : "to \(range.upperBound)"
      throw .invalid(name, "a whole number from \(range.lowerBound) \(end)")
    }
    return number
  }

  /// A number without decimals that are all zero. Some languages write 5 as 5.0.
  package static func whole(_ digits: [UInt8]) -> String {
    let point = digits.firstIndex(of: UInt8(ascii: ".")) ?? digits.count
    let isWhole = digits.dropFirst(point + 1).allSatisfy { $0 == UInt8(ascii: "0") }
    return String(decoding: isWhole ? digits[..<point] : digits[...], as: UTF8.self)
  }

  /// True or false; nil if it is absent or null.
  func flag(_ name: String) throws(OperationProblem) -> Bool? {
    guard let value = given(name) else { return nil }
    guard case .boolean(let flag) = value else { throw .invalid(name, "true or false") }
    return flag
  }

  /// The field `reference`; nil if it is absent, null or empty.
  func reference() throws(OperationProblem) -> [UInt8]? {
    let text = try text("reference")
    do { return try PaymentDraft.reference(text) } catch { throw .payment(error) }
  }

  /// The field `amount` of an operation that names no currency; nil if it is absent or null.
  func decimalAmount() throws(OperationProblem) -> DecimalAmount? {
    guard let value = given("amount") else { return nil }
    do { return try DecimalAmount(value.digits ?? []) } catch {
      switch error {
      case .notANumber: throw .payment(.amountNotANumber)
      case .zero, .negative: throw .payment(.amountNotPositive)
      case .tooManyDecimals:
        throw .field(
          "amount", fault: "too_precise",
          sentence: "Field amount has more decimals than any currency")
      case .overLimit:
        throw .field(
          "amount", fault: "too_large", sentence: "Field amount must be below 2^63 minor units")
      }
    }
  }

  /// The fields `account` and `currency`.
  func account(rules: PaymentRules) throws(OperationProblem) -> AccountKey {
    let currency = try currency(rules: rules)
    guard let text = try text("account") else { throw .missing("account") }
    guard let name = try? NameText.accountName(text) else {
      throw .invalid(
        "account",
        "1 to \(NameText.nameScalarCountMax) characters without control or invisible ones")
    }
    return AccountKey(name: name, currency: currency)
  }

  /// The field `currency`.
  func currency(rules: PaymentRules) throws(OperationProblem) -> Currency {
    guard let currency = rules.currency(try text("currency")) else {
      throw .payment(.currencyUnknown)
    }
    return currency
  }

  /// The field `floor`; nil if it is absent.
  func floor(_ currency: Currency) throws(OperationProblem) -> AccountFloor? {
    guard let value = self["floor"] else { return nil }
    if value == .text(Array("unlimited".utf8)) { return .unlimited }
    return try limit("floor", currency, or: "\"unlimited\" or null").map(AccountFloor.amount)
      ?? .byRule
  }

  /// An amount that may be zero or negative; nil if it is absent or null.
  func limit(
    _ name: String, _ currency: Currency, or others: String = "or null"
  ) throws(OperationProblem) -> Int64? {
    guard let value = given(name) else { return nil }
    let digits = value.digits ?? []
    let isNegative = digits.first == UInt8(ascii: "-")
    let magnitude = Array(digits.dropFirst(isNegative ? 1 : 0))
    do throws(AmountProblem) {
      let units = try Amount.minorUnits(of: magnitude.span.bytes, currency: currency, limit: .max)
      return isNegative ? -units : units
    } catch {
      switch error {
      case .zero: return 0
      case .notANumber, .negative: throw .invalid(name, "an amount such as -50.00, \(others)")
      case .tooManyDecimals(let allowed):
        throw .field(
          name, fault: "too_precise",
          sentence: "Field \(name) must have at most \(allowed) decimals in \(currency.code)")
      case .overLimit:
        throw .field(
          name, fault: "too_large", sentence: "Field \(name) must be below 2^63 minor units")
      }
    }
  }

  /// The field `metadata`; nil if it is absent, and empty if it is null.
  func metadata() throws(OperationProblem) -> Metadata? {
    guard let value = self["metadata"] else { return nil }
    if value == .null { return Metadata() }
    guard case .pairs(let pairs) = value, let metadata = Metadata(pairs) else {
      throw .invalid(
        "metadata",
        "an object of at most \(Metadata.pairCountMax) strings with different, nonempty keys, and "
          + "\(Metadata.byteCountMax) bytes in all")
    }
    return metadata
  }
}

extension OperationFields.Value {
  /// The characters of a number or of a string, without the leading zeros that JSON forbids.
  var digits: [UInt8]? {
    switch self {
    case .number(let digits): return digits
    case .text(let text):
      let sign = text.prefix(text.first == UInt8(ascii: "-") ? 1 : 0)
      var rest = text.dropFirst(sign.count)
      while rest.first == 48, let next = rest.dropFirst().first, next &- 48 < 10 {
        rest.removeFirst()
      }
      return Array(sign + rest)
    case .null, .pairs, .boolean, .objects, .other: return nil
    }
  }
}
