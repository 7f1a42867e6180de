import Bytes
import PlainText

/// The members of an object in a request, not checked yet. It borrows the memory of a
/// ``FieldTable``, and so do the texts that it returns.
package struct OperationFields {
  typealias Text = UnsafeRawBufferPointer

  /// The value of a member. See ``FieldTable/Value``.
  enum Value {
    case text(Text), number(Text), boolean(Bool), null
    case pairs(OperationFields), object(OperationFields), objects(OperationFields)
    case other
  }

  private let members: UnsafeBufferPointer<FieldTable.Member>
  /// The places of the object's members, with their descendants between them.
  private let places: Range<Int>
  private let bytes: UnsafeRawBufferPointer
  /// Whether these fields belong to a leg of a group.
  let isMember: Bool

  init(
    _ members: UnsafeBufferPointer<FieldTable.Member>, places: Range<Int>,
    in bytes: UnsafeRawBufferPointer, isMember: Bool
  ) {
    self.members = members
    self.places = places
    self.bytes = bytes
    self.isMember = isMember
  }

  /// The places of the object's own members.
  private var children: some Sequence<Int> {
    sequence(state: places.lowerBound) { next in
      next < places.upperBound ? exchange(&next, with: members[next].end) : nil
    }
  }

  /// The number of the object's members.
  var count: Int { children.reduce(0) { count, _ in count + 1 } }

  /// The elements of an array of objects.
  var objects: some Sequence<OperationFields> { children.lazy.map(inner) }

  private func inner(_ place: Int) -> OperationFields {
    OperationFields(members, places: place + 1..<members[place].end, in: bytes, isMember: true)
  }

  private func text(_ range: RecordRange) -> Text { Text(rebasing: bytes[range.range]) }

  @inline(__always)
  private func place(of name: FieldName) -> Int? {
    assert(name.isWhole)
    var place: Int = places.lowerBound
    while place < places.upperBound {
      if members[place].name == name { return place }
      place = members[place].end
    }
    return nil
  }

  /// Returns the value of a member, or nil if it is absent.
  @inline(__always)
  subscript(name: FieldName) -> Value? {
    guard let place = place(of: name) else { return nil }
    return switch members[place].value {
    case .text(let range): .text(text(range))
    case .number(let range): .number(text(range))
    case .boolean(let flag): .boolean(flag)
    case .null: .null
    case .pairs: .pairs(inner(place))
    case .object: .object(inner(place))
    case .objects: .objects(inner(place))
    case .other: .other
    }
  }

  /// Returns the start and the length of a member's string, or nil if it has none.
  func word(_ name: FieldName) -> FieldName? {
    guard let place = place(of: name), case .text(let range) = members[place].value else {
      return nil
    }
    return FieldName(range.range, in: bytes.bytes)
  }

  /// Returns the value of a member, or nil if it is absent or null.
  @inline(__always)
  func given(_ name: FieldName) -> Value? {
    let value: Value? = self[name]
    if case .null? = value { return nil }
    return value
  }

  /// Returns which of these types the request has. Throws if it has a field that the type lacks.
  func type(among types: [RequestType]) throws(OperationError) -> RequestType {
    let word: FieldName? = word("type")
    guard let type = types.first(where: { $0.word == word }) else {
      throw try rawText("type") == nil
        ? .missing("type")
        : .invalid("type", "one of " + types.map { $0.word.text }.joined(separator: ", "))
    }
    for place in children where !type.fields.contains(members[place].name) {
      throw Self.unknown(
        String(decoding: text(members[place].spelling), as: UTF8.self), among: type.fieldNames,
        of: type.type.name)
    }
    return type
  }

  /// Checks the request for an operation of a type, and appends the content of its record.
  func write(as type: RequestType, rules: PaymentRules, into writer: inout ByteWriter)
    throws(OperationError)
  {
    try type.type.write(self, rules: rules, into: &writer)
    if !rules.isUnlimited { try refuseNulls(isRefund: type.kind == .refund) }
  }

  /// Refuses null where an absent field decides how much money moves, and in which currency. Null
  /// is what a failed computation or look-up becomes in JSON.
  private func refuseNulls(isRefund: Bool) throws(OperationError) {
    if case .null? = self["amount"] { throw .payment(.amountNotANumber) }
    if case .null? = self["currency"] { throw .payment(.notText(.currency)) }
    if isRefund, case .null? = self["member"], given("amount") == nil {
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
  func text(_ name: FieldName) throws(OperationError) -> [UInt8]? {
    try rawText(name).map { [UInt8]($0) }
  }

  /// Returns the same without a copy.
  @inline(__always)
  func rawText(_ name: FieldName) throws(OperationError) -> Text? {
    guard let value = given(name) else { return nil }
    guard case .text(let text) = value else { throw Self.notText(name.text) }
    return text
  }

  private static func notText(_ name: String) -> OperationError {
    .field(name, fault: "not_text", sentence: "Field \(name) must be a JSON string")
  }

  /// Returns the element of `all` that the field names, or nil if the field is absent or null.
  func choice<Choice>(
    _ field: FieldName, of all: [Choice], _ name: (Choice) -> String
  ) throws(OperationError) -> Choice? {
    guard let text = try rawText(field) else { return nil }
    guard let found = all.first(where: { name($0).utf8.elementsEqual(text) }) else {
      throw .invalid(field.text, "one of " + all.map(name).joined(separator: ", "))
    }
    return found
  }

  /// Returns a whole number, or nil if it is absent or null.
  func integer(_ name: FieldName, in range: ClosedRange<UInt64>) throws(OperationError) -> UInt64? {
    guard let value = given(name) else { return nil }
    guard let number = value.withDigits({ UInt64(Self.whole($0)) }), range.contains(number) else {
      let end = range.upperBound == .max ? "on" : "to \(range.upperBound)"
      throw .invalid(name.text, "a whole number from \(range.lowerBound) \(end)")
    }
    return number
  }

  /// Removes a fraction that consists of zeros, because some languages write 5 as 5.0.
  package static func whole(_ digits: some Collection<UInt8>) -> String {
    let point = digits.firstIndex(of: UInt8(ascii: ".")) ?? digits.endIndex
    let isWhole = digits[point...].dropFirst().allSatisfy { $0 == UInt8(ascii: "0") }
    return String(decoding: isWhole ? digits[..<point] : digits[...], as: UTF8.self)
  }

  /// Returns a Boolean field, or nil if it is absent or null.
  func flag(_ name: FieldName) throws(OperationError) -> Bool? {
    guard let value = given(name) else { return nil }
    guard case .boolean(let flag) = value else { throw .invalid(name.text, "true or false") }
    return flag
  }

  /// Returns a day from 1970 on, or nil if it is absent or null.
  func day(_ name: FieldName, upTo last: Day) throws(OperationError) -> Day? {
    guard let text = try rawText(name) else { return nil }
    guard let day = Day(text: text), day <= last else {
      throw .invalid(name.text, "a day such as 2026-11-30, from \(Day.first) to \(last)")
    }
    return day
  }

  /// Returns the field `reference`, or nil if it is absent, null or empty.
  func reference() throws(OperationError) -> Text? {
    let text: Text? = try rawText("reference")
    do { return try PaymentDraft.reference(text) } catch { throw .payment(error) }
  }

  /// Returns the field `amount` of an operation that names no currency, or nil if it is absent.
  func decimalAmount() throws(OperationError) -> DecimalAmount? { try decimal("amount") }

  /// Returns a positive amount without a currency, or nil if it is absent or null. `least` is the
  /// lower limit that an error names.
  func decimal(_ name: FieldName, least: String = "above 0") throws(OperationError)
    -> DecimalAmount?
  {
    guard let value = given(name) else { return nil }
    do throws(AmountProblem) {
      return try value.withDigits { digits throws(AmountProblem) in
        try DecimalAmount(parsing: digits.bytes)
      }
    } catch {
      switch error {
      case .notANumber where name == "amount": throw .payment(.amountNotANumber)
      case .zero where name == "amount", .negative where name == "amount":
        throw .payment(.amountNotPositive)
      case .notANumber, .zero, .negative: throw .invalid(name.text, "an amount that is \(least)")
      case .tooManyDecimals:
        throw .amount(
          field: name.text, fault: "too_precise",
          sentence: "Field \(name.text) has more decimals than any currency")
      case .overLimit:
        throw .amount(
          field: name.text, fault: "too_large",
          sentence: "Field \(name.text) must be at most 10^30 minor units")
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
    guard let currency = rules.currency(named: try rawText("currency")) else {
      throw .payment(.currencyUnknown)
    }
    return currency
  }

  /// Returns the field `floor`, or nil if it is absent.
  func floor(_ currency: Currency) throws(OperationError) -> AccountFloor? {
    guard self["floor"] != nil else { return nil }
    if word("floor") == "unlimited" { return .unlimited }
    return try limit("floor", currency, or: "\"unlimited\" or null").map(AccountFloor.amount)
      ?? .byRule
  }

  /// Returns an amount that may be zero or negative, or nil if it is absent or null.
  func limit(
    _ name: FieldName, _ currency: Currency, or others: String = "or null"
  ) throws(OperationError) -> Int128? {
    guard let value = given(name) else { return nil }
    do { return try Amount.signedMinorUnits(of: value.digits ?? [], in: currency) } catch {
      throw OperationError(error, in: name.text, currency)
        ?? .invalid(name.text, "an amount such as -50.00, \(others)")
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
    guard case .pairs(let object) = value, let metadata = Metadata(object.pairs) else {
      throw .invalid(
        "metadata",
        "an object of at most \(Metadata.pairCountMax) strings with different, nonempty keys, and "
          + "\(Metadata.byteCountMax) bytes in all")
    }
    return metadata
  }

  /// The members of an object whose values are all strings.
  private var pairs: [Metadata.Pair] {
    children.compactMap { place in
      guard case .text(let value) = members[place].value else { return nil }
      return Metadata.Pair(key: Array(text(members[place].spelling)), value: Array(text(value)))
    }
  }
}

extension OperationFields.Value {
  /// The characters of a number or of a string, without the leading zeros that JSON forbids.
  var digits: [UInt8]? {
    switch self {
    case .number, .text: withDigits { [UInt8]($0) }
    case .null, .pairs, .boolean, .objects, .object, .other: nil
    }
  }

  /// Calls `body` with the ``digits``, which are empty for any other value. It seldom copies them.
  @inline(__always)
  func withDigits<Value, Failure: Error>(_ body: (OperationFields.Text) throws(Failure) -> Value)
    throws(Failure) -> Value
  {
    switch self {
    case .number(let digits): return try body(digits)
    case .text(let text):
      let hasZeros: Bool = text.count > 1 && text[0] == UInt8(ascii: "0") && text[1] &- 48 < 10
      guard hasZeros || text.first == UInt8(ascii: "-") else { return try body(text) }
      let digits: [UInt8] = Amount.withoutLeadingZeros(Array(text))
      return try digits.span.withUnsafeBytes(body)
    case .null, .pairs, .boolean, .objects, .object, .other:
      return try body(OperationFields.Text(start: nil, count: 0))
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
