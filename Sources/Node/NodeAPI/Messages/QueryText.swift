/// Parses a query `name=value&…` (WHATWG URL §5.1, application/x-www-form-urlencoded).
struct QueryText {
  /// Among the known names, it stands for all with another key.
  static let pairParameter = "metadata.KEY"
  static let pairStart = "metadata.".utf8

  /// Decoded names and values, in order.
  private(set) var pairs: [(name: String, value: [UInt8])] = []

  /// An empty query.
  init() {}

  /// Parses a query. Names that are not in `known`, are errors, and so are repeated names other
  /// than `repeatable`.
  init(_ query: Substring, known: [String], repeatable: String? = nil) throws(HTTPProblem) {
    for part in Array(query.utf8).split(separator: UInt8(ascii: "&")) {
      let mark = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
      let rest = part[mark...].dropFirst()
      guard let nameBytes = Self.decoded(part[..<mark]), let value = Self.decoded(rest) else {
        throw HTTPProblem(
          400, "parameter_malformed",
          "A % in the query must be followed by two hexadecimal digits",
          field: String(String(decoding: part[..<mark], as: UTF8.self).prefix(100)))
      }
      let name = String(decoding: nameBytes, as: UTF8.self)
      let isPair = name.utf8.starts(with: Self.pairStart) && name.utf8.elementsEqual(nameBytes)
      guard known.contains(isPair ? Self.pairParameter : name) else {
        throw HTTPProblem(
          400, "parameter_unknown",
          "There is no parameter \(name.prefix(100)); there "
            + (known.isEmpty ? "is none" : "are \(known.joined(separator: ", "))"),
          field: String(name.prefix(100)))
      }
      guard name == repeatable || !pairs.contains(where: { $0.name.utf8.elementsEqual(nameBytes) })
      else {
        throw HTTPProblem(
          400, "parameter_repeated", "Parameter \(name) is specified twice; specify it once",
          field: name)
      }
      pairs.append((name, value))
    }
  }

  /// The value of a parameter; nil if it is absent.
  subscript(_ name: String) -> [UInt8]? {
    pairs.first { $0.name == name }?.value
  }

  /// Returns all values of a repeatable parameter.
  func values(of name: String) -> [[UInt8]] { pairs.filter { $0.name == name }.map(\.value) }

  /// A parameter as `parse` reads it; nil if it is absent. `expected` completes "NAME must be".
  func value<Value>(
    _ name: String, mustBe expected: @autoclosure () -> String, _ parse: (String) -> Value?
  ) throws(HTTPProblem) -> Value? {
    guard let bytes = self[name] else { return nil }
    guard let value = parse(String(decoding: bytes, as: UTF8.self)) else {
      throw .parameter(name, "\(name) must be \(expected())")
    }
    return value
  }

  /// Decodes percent escapes; nil if a % is not followed by two hexadecimal digits.
  static func decoded(_ text: ArraySlice<UInt8>, plusIsSpace: Bool = true) -> [UInt8]? {
    var decoded: [UInt8] = []
    decoded.reserveCapacity(text.count)
    var rest = text
    while let byte = rest.popFirst() {
      switch byte {
      case UInt8(ascii: "+") where plusIsSpace: decoded.append(UInt8(ascii: " "))
      case UInt8(ascii: "%"):
        guard let high = rest.popFirst().flatMap(hexadecimal),
          let low = rest.popFirst().flatMap(hexadecimal)
        else { return nil }
        decoded.append(high << 4 | low)
      default: decoded.append(byte)
      }
    }
    return decoded
  }

  private static func hexadecimal(_ digit: UInt8) -> UInt8? {
    Character(Unicode.Scalar(digit)).hexDigitValue.map { UInt8($0) }
  }
}

extension HTTPProblem {
  static func parameter(_ name: String, _ sentence: String) -> HTTPProblem {
    HTTPProblem(400, "parameter_invalid", sentence, field: name)
  }
}
