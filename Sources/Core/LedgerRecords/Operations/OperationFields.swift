import Bytes
import PlainText

/// The members of a request's JSON object, not checked yet.
package struct OperationFields: Sendable {
  /// The value of a member.
  enum Value {
    case text([UInt8])
    case number([UInt8])
    case null
    /// An object whose values are all strings.
    case pairs([Metadata.Pair])
    case boolean(Bool)
    /// An array of objects. Reading stops one object after the limit of a group.
    case objects([OperationFields])
    /// The object of the field `spending_limit`.
    case object(OperationFields)
    case other
  }

  /// A member of the JSON object. Most values stay in ``json`` until they are needed.
  private struct Member {
    enum Place {
      case text(RecordRange), number(RecordRange)
      /// The value is already decoded, and has this index in ``values``.
      case decoded(Int)
    }

    let name: FieldName
    /// The position of the name in the request, or nil if the member was added from outside the
    /// body.
    let spelling: JSONString?
    let place: Place
  }

  /// A name has at most 100 characters; longer strings are read so that the error names the field.
  private static let limits = JSONLimits(
    depthMax: 16, stringByteCountMax: 4096, numberByteCountMax: 64)
  private static let memberCountMax = 64
  private static let objectName = FieldName(SpendingLimit.fieldName)

  /// The whole request.
  private let json: [UInt8]
  private var members: [Member] = []
  private var values: [Value] = []

  /// Whether these fields belong to a leg of a group.
  private(set) var isMember = false

  private init(within json: [UInt8]) {
    self.json = json
    isMember = true
  }

  /// Reads a JSON object.
  package init(json bytes: borrowing RawSpan) throws(OperationError) {
    json = bytes.withUnsafeBytes { [UInt8]($0) }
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

  /// The length of the whole request.
  var byteCount: Int { json.count }

  /// The number of the object's members.
  var count: Int { members.count }

  private mutating func read(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) {
    members.reserveCapacity(8)
    while let key = try scanner.member(in: bytes) {
      let name = key.hasEscapes ? FieldName(key.text(in: bytes)) : FieldName(key.range, in: bytes)
      let offset = key.range.lowerBound - 1
      for member in members
      where member.name == name && member.spelling?.equals(key, in: bytes) == true {
        throw JSONError(.duplicateKey, at: offset)
      }
      guard members.count < Self.memberCountMax else {
        throw JSONError(.tooManyMembers(limit: Self.memberCountMax), at: offset)
      }
      let place: Member.Place
      switch try scanner.value(in: bytes) {
      case .string(let text) where !text.hasEscapes: place = .text(RecordRange(text.range))
      case .number(let number): place = .number(RecordRange(number.range))
      case .object where name == Self.objectName:
        var inner = OperationFields(within: json)
        try inner.read(&scanner, bytes)
        values.append(.object(inner))
        place = .decoded(values.count - 1)
      case let other:
        values.append(try decode(other, &scanner, bytes))
        place = .decoded(values.count - 1)
      }
      members.append(Member(name: name, spelling: key, place: place))
    }
  }

  /// Reads the rest of a value that the scanner has begun.
  private func decode(
    _ value: JSONValue, _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) -> Value {
    switch value {
    case .string(let text): return .text(text.utf8(in: bytes))
    case .number(let number): return .number(number.text(in: bytes))
    case .null: return .null
    case .boolean(let flag): return .boolean(flag)
    case .array:
      var objects: [OperationFields]? = []
      objects?.reserveCapacity(4)
      while try scanner.element(in: bytes) {
        let element = try scanner.value(in: bytes)
        if element != .object { objects = nil }
        guard let count = objects?.count, count <= GroupOperation.memberCountMax else {
          try scanner.skipRest(of: element, in: bytes)
          continue
        }
        var fields = OperationFields(within: json)
        try fields.read(&scanner, bytes)
        objects?.append(fields)
      }
      return objects.map(Value.objects) ?? .other
    case .object:
      var pairs: [Metadata.Pair]? = []
      while let key = try scanner.member(in: bytes) {
        guard case .text(let text) = try decode(scanner.value(in: bytes), &scanner, bytes) else {
          pairs = nil
          continue
        }
        pairs?.append(Metadata.Pair(key: key.utf8(in: bytes), value: text))
      }
      return pairs.map(Value.pairs) ?? .other
    }
  }

  private func place(of name: String) -> Member.Place? {
    let wanted = FieldName(name)
    assert(wanted.isWhole)
    for member in members where member.name == wanted { return member.place }
    return nil
  }

  /// Returns the value of a member, or nil if it is absent.
  subscript(name: String) -> Value? {
    switch place(of: name) {
    case .text(let range): .text(range.array(in: json.span.bytes))
    case .number(let range): .number(range.array(in: json.span.bytes))
    case .decoded(let index): values[index]
    case nil: nil
    }
  }

  /// Returns the start and the length of a member's string, or nil if it has none.
  func word(_ name: String) -> FieldName? {
    switch place(of: name) {
    case .text(let range): return FieldName(range.range, in: json.span.bytes)
    case .decoded(let index):
      guard case .text(let text) = values[index] else { return nil }
      return FieldName(0..<text.count, in: text.span.bytes)
    case .number, nil: return nil
    }
  }

  /// Returns the value of a member, or nil if it is absent or null.
  func given(_ name: String) -> Value? {
    let value = self[name]
    if case .null? = value { return nil }
    return value
  }

  /// Adds a field that the request has outside its body, in `place`. Throws if the body says
  /// something else.
  package mutating func add(
    _ name: String, _ text: [UInt8], from place: String
  ) throws(OperationError) {
    if let value = given(name) {
      if case .text(text) = value { return }
      throw .field(
        name, fault: "differs", sentence: "Field \(name) differs from \(place); specify only one")
    }
    let added = Member(name: FieldName(name), spelling: nil, place: .decoded(values.count))
    members.removeAll { $0.name == added.name }
    members.append(added)
    values.append(.text(text))
  }

  /// Checks the request for an operation of one of these types.
  func content(
    of types: [RequestType], rules: PaymentRules
  ) throws(OperationError) -> any OperationContent {
    let word = word("type")
    guard let place = types.indices.first(where: { types[$0].word == word }) else {
      throw try text("type") == nil
        ? .missing("type")
        : .invalid("type", "one of " + types.map { $0.word.text }.joined(separator: ", "))
    }
    let type = types[place]
    for member in members where !type.fields.contains(member.name) {
      throw Self.unknown(
        member.spelling?.text(in: json.span.bytes) ?? member.name.text, among: type.fieldNames,
        of: type.type.name)
    }
    let content: any OperationContent = try type.type.init(self, rules: rules)
    if !rules.isUnlimited { try refuseNulls(isRefund: content is RefundOperation) }
    return content
  }

  /// Refuses null where an absent field decides how much money moves, and in which currency. Null
  /// is what a failed computation or look-up becomes in JSON.
  private func refuseNulls(isRefund: Bool) throws(OperationError) {
    func isNull(_ name: String) -> Bool {
      guard case .decoded(let index)? = place(of: name), case .null = values[index] else {
        return false
      }
      return true
    }
    guard !values.isEmpty else { return }
    if isNull("amount") { throw .payment(.amountNotANumber) }
    if isNull("currency") { throw .payment(.notText(.currency)) }
    if isRefund, isNull("member"), given("amount") == nil {
      throw .invalid("member", "the position of a leg, or absent to refund everything")
    }
  }

  private static func unknown(_ given: String, among names: [String], of type: String)
    -> OperationError
  {
    let name = String(given.prefix(100))
    let distances = names.map {
      Spelling.distance(PaymentField.simpleName(name), PaymentField.simpleName($0))
    }
    let nearest = distances.indices.min { distances[$0] < distances[$1] } ?? 0
    return .unknownField(
      name,
      sentence: "The operation \(type) has no field \(ReportText.safe(Array(name.utf8))); the "
        + "nearest is \(names[nearest]). It has " + names.joined(separator: ", "))
  }

  // MARK: Values

  /// Returns a string, or nil if it is absent or null.
  package func text(_ name: String) throws(OperationError) -> [UInt8]? {
    guard let value = given(name) else { return nil }
    guard case .text(let text) = value else {
      throw .field(name, fault: "not_text", sentence: "Field \(name) must be a JSON string")
    }
    return text
  }

  /// Returns the element of `all` that the field names, or nil if the field is absent or null.
  func choice<Choice>(
    _ field: String, of all: [Choice], _ name: (Choice) -> String
  ) throws(OperationError) -> Choice? {
    guard let text = try text(field) else { return nil }
    guard let found = all.first(where: { name($0).utf8.elementsEqual(text) }) else {
      throw .invalid(field, "one of " + all.map(name).joined(separator: ", "))
    }
    return found
  }

  /// Returns a whole number, or nil if it is absent or null.
  func integer(_ name: String, in range: ClosedRange<UInt64>) throws(OperationError) -> UInt64? {
    guard let value = given(name) else { return nil }
    guard let digits = value.digits, let number = UInt64(Self.whole(digits)),
      range.contains(number)
    else {
      let end = range.upperBound == .max ? "on" : "to \(range.upperBound)"
      throw .invalid(name, "a whole number from \(range.lowerBound) \(end)")
    }
    return number
  }

  /// Removes a fraction that consists of zeros, because some languages write 5 as 5.0.
  package static func whole(_ digits: [UInt8]) -> String {
    let point = digits.firstIndex(of: UInt8(ascii: ".")) ?? digits.count
    let isWhole = digits.dropFirst(point + 1).allSatisfy { $0 == UInt8(ascii: "0") }
    return String(decoding: isWhole ? digits[..<point] : digits[...], as: UTF8.self)
  }

  /// Returns a Boolean field, or nil if it is absent or null.
  func flag(_ name: String) throws(OperationError) -> Bool? {
    guard let value = given(name) else { return nil }
    guard case .boolean(let flag) = value else { throw .invalid(name, "true or false") }
    return flag
  }

  /// Returns a day from 1970 on, or nil if it is absent or null.
  func day(_ name: String, upTo last: Day) throws(OperationError) -> Day? {
    guard let text = try text(name) else { return nil }
    guard let day = Day(text: text), day <= last else {
      throw .invalid(name, "a day such as 2026-11-30, from \(Day.first) to \(last)")
    }
    return day
  }

  /// Returns the field `reference`, or nil if it is absent, null or empty.
  func reference() throws(OperationError) -> [UInt8]? {
    let text = try text("reference")
    do { return try PaymentDraft.reference(text) } catch { throw .payment(error) }
  }

  /// Returns the field `amount` of an operation that names no currency, or nil if it is absent.
  func decimalAmount() throws(OperationError) -> DecimalAmount? { try decimal("amount") }

  /// Returns a positive amount without a currency, or nil if it is absent or null. `least` is the
  /// lower limit that an error names.
  func decimal(_ name: String, least: String = "above 0") throws(OperationError) -> DecimalAmount? {
    guard let value = given(name) else { return nil }
    do { return try DecimalAmount(value.digits ?? []) } catch {
      switch error {
      case .notANumber where name == "amount": throw .payment(.amountNotANumber)
      case .zero where name == "amount", .negative where name == "amount":
        throw .payment(.amountNotPositive)
      case .notANumber, .zero, .negative: throw .invalid(name, "an amount that is \(least)")
      case .tooManyDecimals:
        throw .amount(
          field: name, fault: "too_precise",
          sentence: "Field \(name) has more decimals than any currency")
      case .overLimit:
        throw .amount(
          field: name, fault: "too_large",
          sentence: "Field \(name) must be at most 10^30 minor units")
      }
    }
  }

  /// Returns the fields `account` and `currency`.
  func account(rules: PaymentRules) throws(OperationError) -> AccountKey {
    let currency = try currency(rules: rules)
    guard let text = try text("account") else { throw .missing("account") }
    guard let name = try? NameText.accountName(text) else {
      throw .invalid(
        "account",
        "1 to \(NameText.nameScalarCountMax) characters without control or invisible ones")
    }
    return AccountKey(name: name, currency: currency)
  }

  /// Returns the field `currency`.
  func currency(rules: PaymentRules) throws(OperationError) -> Currency {
    guard let currency = rules.currency(try text("currency")) else {
      throw .payment(.currencyUnknown)
    }
    return currency
  }

  /// Returns the field `floor`, or nil if it is absent.
  func floor(_ currency: Currency) throws(OperationError) -> AccountFloor? {
    guard self["floor"] != nil else { return nil }
    if word("floor") == FieldName("unlimited") { return .unlimited }
    return try limit("floor", currency, or: "\"unlimited\" or null").map(AccountFloor.amount)
      ?? .byRule
  }

  /// Returns an amount that may be zero or negative, or nil if it is absent or null.
  func limit(
    _ name: String, _ currency: Currency, or others: String = "or null"
  ) throws(OperationError) -> Int128? {
    guard let value = given(name) else { return nil }
    do { return try Amount.signedMinorUnits(of: value.digits ?? [], in: currency) } catch {
      throw OperationError(error, in: name, currency)
        ?? .invalid(name, "an amount such as -50.00, \(others)")
    }
  }

  /// Returns the field `metadata`, or nil if it has no pairs.
  func givenMetadata() throws(OperationError) -> Metadata? {
    try metadata().flatMap { $0.isEmpty ? nil : $0 }
  }

  /// Returns the field `metadata`, or nil if it is absent, and empty if it is null.
  func metadata() throws(OperationError) -> Metadata? {
    guard let value = self["metadata"] else { return nil }
    if case .null = value { return Metadata() }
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
    case .text(let text): return Amount.withoutLeadingZeros(text)
    case .null, .pairs, .boolean, .objects, .object, .other: return nil
    }
  }
}

extension OperationError {
  /// Describes an amount that does not fit its currency. Returns nil for any other problem.
  init?(_ problem: AmountProblem, in name: String, _ currency: Currency) {
    switch problem {
    case .zero, .notANumber, .negative: return nil
    case .tooManyDecimals(let allowed):
      self = .field(
        name, fault: "too_precise",
        sentence: "Field \(name) must have at most \(allowed) decimals in \(currency.code)")
    case .overLimit:
      self = .field(
        name, fault: "too_large", sentence: "Field \(name) must be \(currency.minorUnitsMaxText)")
    }
  }
}
