import Bytes
import PlainText

/// The JSON of one request as a flat list of members. It keeps its memory for the next request.
struct FieldTable {
  /// A member's value. Texts are ranges of ``bytes``, without escapes.
  enum Value {
    case text(RecordRange), number(RecordRange), boolean(Bool), null
    /// An object whose values are all strings.
    case pairs
    /// The object of the field `spending_limit`, or one in an array.
    case object
    /// An array of objects. Reading stops one object after the limit of a group.
    case objects
    case other
  }

  /// A member of an object, or an element of an array.
  struct Member {
    let name: FieldName
    /// The whole name, in ``bytes``.
    let spelling: RecordRange
    var value: Value = .other
    /// The place of the next sibling. The places before it are those of this member's descendants.
    var end: Int = 0
  }

  /// A name has at most 100 characters; longer strings are read so that the error names the field.
  private static let limits = JSONLimits(
    depthMax: 16, stringByteCountMax: 4096, numberByteCountMax: 64)
  private static var memberCountMax: Int { 64 }

  /// The request, and after it the texts that it has with escapes or outside its body.
  private var bytes: [UInt8] = []
  private var members: [Member] = []

  /// Calls `body` with the members of the request's object. They must not outlive the call.
  @inline(__always)
  func withFields<Value>(_ body: (OperationFields) throws(OperationError) -> Value)
    throws(OperationError) -> Value
  {
    try bytes.span.withUnsafeBytes { bytes throws(OperationError) in
      try members.span.withUnsafeBufferPointer { members throws(OperationError) in
        try body(OperationFields(members, places: members.indices, in: bytes, isMember: false))
      }
    }
  }

  /// Replaces the table by the members of a JSON object.
  mutating func read(json: borrowing RawSpan) throws(OperationError) {
    members.removeAll(keepingCapacity: true)
    bytes.removeAll(keepingCapacity: true)
    bytes.reserveCapacity(json.byteCount + NameHead.byteCount)
    members.reserveCapacity(16)
    json.withUnsafeBytes { bytes.append(contentsOf: $0) }
    // A name near the end can then be loaded in whole words.
    bytes.append(contentsOf: repeatElement(0, count: NameHead.byteCount))
    var scanner = JSONScanner(json, limits: Self.limits)
    let value: JSONValue
    do throws(JSONError) {
      value = try scanner.value(in: json)
      if value == .object {
        try readObject(&scanner, json)
        try scanner.finish(in: json)
      }
    } catch {
      throw .json(error)
    }
    guard value == .object else { throw .notObject(noun: value.noun) }
  }

  /// Gives the request's object a member with a text, in place of any that it has with this name.
  mutating func set(_ name: FieldName, to text: [UInt8]) {
    var place: Int = 0
    while place < members.count, members[place].name != name { place = members[place].end }
    if place == members.count {
      members.append(Member(name: name, spelling: append(name.text.utf8), end: place + 1))
    }
    members[place].value = .text(append(text))
  }

  private mutating func append(_ text: some Collection<UInt8>) -> RecordRange {
    bytes.append(contentsOf: text)
    return RecordRange(bytes.count - text.count..<bytes.count)
  }

  @inline(__always)
  private mutating func range(of text: JSONString, in json: borrowing RawSpan) -> RecordRange {
    text.hasEscapes ? append(text.utf8(in: json)) : RecordRange(text.range)
  }

  @inline(__always)
  private mutating func member(_ key: JSONString, in json: borrowing RawSpan) -> Member {
    let spelling: RecordRange = range(of: key, in: json)
    return Member(name: FieldName(spelling.range, in: bytes.span.bytes), spelling: spelling)
  }

  /// Reads the rest of an object whose members are fields.
  private mutating func readObject(_ scanner: inout JSONScanner, _ json: borrowing RawSpan)
    throws(JSONError)
  {
    let first: Int = members.count
    var count: Int = 0
    while let key = try scanner.member(in: json) {
      let new: Member = member(key, in: json)
      let offset: Int = key.range.lowerBound - 1
      var place: Int = first
      while place < members.count {
        if members[place].name == new.name,
          bytes[members[place].spelling.range] == bytes[new.spelling.range]
        {
          throw JSONError(.duplicateKey, at: offset)
        }
        place = members[place].end
      }
      guard count < Self.memberCountMax else {
        throw JSONError(.tooManyMembers(limit: Self.memberCountMax), at: offset)
      }
      count += 1
      let value: JSONValue = try scanner.value(in: json)
      try add(new, value, hasFields: new.name == "spending_limit", &scanner, json)
    }
  }

  /// Adds a member, and reads the rest of its value. `hasFields` says that an object is more than
  /// pairs of texts.
  @inline(__always)
  private mutating func add(
    _ member: Member, _ value: JSONValue, hasFields: Bool, _ scanner: inout JSONScanner,
    _ json: borrowing RawSpan
  ) throws(JSONError) {
    let place: Int = members.count
    members.append(member)
    let read: Value
    switch value {
    case .string(let text): read = .text(range(of: text, in: json))
    case .number(let number): read = .number(RecordRange(number.range))
    case .null: read = .null
    case .boolean(let flag): read = .boolean(flag)
    case .array: read = try readArray(&scanner, json)
    case .object where hasFields:
      try readObject(&scanner, json)
      read = .object
    case .object: read = try readPairs(&scanner, json)
    }
    members[place].value = read
    members[place].end = members.count
  }

  @inline(never)
  private mutating func readArray(_ scanner: inout JSONScanner, _ json: borrowing RawSpan)
    throws(JSONError) -> Value
  {
    var value: Value = .objects
    var count: Int = 0
    while try scanner.element(in: json) {
      let element: JSONValue = try scanner.value(in: json)
      if element != .object { value = .other }
      guard case .objects = value, count <= GroupOperation.memberCountMax else {
        try scanner.skipRest(of: element, in: json)
        continue
      }
      count += 1
      try add(Member(name: "", spelling: RecordRange()), element, hasFields: true, &scanner, json)
    }
    return value
  }

  @inline(never)
  private mutating func readPairs(_ scanner: inout JSONScanner, _ json: borrowing RawSpan)
    throws(JSONError) -> Value
  {
    var value: Value = .pairs
    while let key = try scanner.member(in: json) {
      let inner: JSONValue = try scanner.value(in: json)
      if case .string = inner {} else { value = .other }
      try add(member(key, in: json), inner, hasFields: false, &scanner, json)
    }
    return value
  }
}
