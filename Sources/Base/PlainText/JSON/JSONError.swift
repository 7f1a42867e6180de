/// The reason why a text is not the expected JSON, and the position of the error.
public struct JSONError: Error, Hashable, Sendable {
  /// The kind of error.
  public enum Reason: Hashable, Sendable {
    /// The text contains only white space.
    case empty
    /// The text starts with a byte order mark (RFC 8259 §8.1).
    case byteOrderMark
    /// The text ends inside a value.
    case unexpectedEnd
    /// Something other than a value, where a value is expected.
    case expectedValue
    /// A word other than true, false or null, such as NaN or Infinity (RFC 8259 §6).
    case unknownWord
    /// Something other than a string in double quotes, where a key is expected.
    case expectedKey
    /// No colon after a key.
    case expectedColon
    /// Neither a comma nor the closing brace after a member.
    case expectedCommaOrBrace
    /// Neither a comma nor the closing bracket after an element.
    case expectedCommaOrBracket
    /// A comma that nothing follows.
    case trailingComma
    /// More text after the value.
    case trailingText
    /// A number that RFC 8259 §6 does not allow, such as one with a leading zero, a plus sign or a
    /// missing digit.
    case malformedNumber
    /// A byte sequence that is not UTF-8 (RFC 3629 §4).
    case invalidUTF8
    /// An unescaped control character (RFC 8259 §7).
    case controlCharacter(UInt8)
    /// A backslash that does not begin a valid escape (RFC 8259 §7).
    case malformedEscape
    /// Half of a surrogate pair (RFC 8259 §8.2).
    case loneSurrogate
    /// Nested deeper than the limit.
    case tooDeep(limit: Int)
    /// A string longer than the limit, bytes.
    case stringTooLong(limit: Int)
    /// A number longer than the limit, bytes.
    case numberTooLong(limit: Int)
    /// A key that occurs twice in its object.
    case duplicateKey
    /// More members than the reader of this object accepts.
    case tooManyMembers(limit: Int)
  }

  /// The kind of error.
  public let reason: Reason
  /// The position of the error: bytes from the start of the text.
  public let offset: Int

  /// An error from its parts.
  public init(_ reason: Reason, at offset: Int) {
    self.reason = reason
    self.offset = offset
  }

  /// One sentence for people. The position in it counts from 1.
  public var sentence: String { "\(explanation) (at byte \(offset + 1))." }

  /// The error and how to correct it, without the position.
  public var explanation: String {
    switch reason {
    case .empty: "The text is empty; send one JSON value"
    case .byteOrderMark: "JSON must not start with a byte order mark; omit it"
    case .unexpectedEnd: "The JSON ends in the middle of a value; send all of it"
    case .expectedValue:
      "A JSON value is expected here: an object, an array, a string in double quotes, a number, "
        + "true, false or null"
    case .unknownWord:
      "The only words in JSON are true, false and null; NaN and Infinity are not JSON numbers, and "
        + "text needs double quotes"
    case .expectedKey: "A key in double quotes is expected here"
    case .expectedColon: "A colon must follow the key"
    case .expectedCommaOrBrace: "A comma or a closing brace must follow the value"
    case .expectedCommaOrBracket: "A comma or a closing bracket must follow the value"
    case .trailingComma: "Nothing follows this comma; omit it"
    case .trailingText: "More text follows the JSON value; send one value only"
    case .malformedNumber:
      "This is not a JSON number; write digits as in 150.75, with no leading zero or plus sign"
    case .invalidUTF8: "This is not valid UTF-8; encode the text as UTF-8"
    case .controlCharacter(let byte):
      "A string contains a control character (code \(byte)); remove or escape it"
    case .malformedEscape:
      "A backslash must be followed by one of \" \\ / b f n r t, or by u and four hexadecimal "
        + "digits"
    case .loneSurrogate: "Half of a surrogate pair is not a character; send both halves"
    case .tooDeep(let limit): "The JSON is nested deeper than \(limit) levels; use fewer levels"
    case .stringTooLong(let limit): "A string is longer than \(limit) bytes; shorten it"
    case .numberTooLong(let limit): "A number is longer than \(limit) characters; shorten it"
    case .duplicateKey: "This key occurs twice in its object; send it once"
    case .tooManyMembers(let limit): "An object has more than \(limit) members; send fewer"
    }
  }
}
