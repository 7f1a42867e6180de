/// A selection of accounts by the parts of their names, such as `customers/*/promo`.
///
/// Slashes separate the parts. A part that is exactly `*` matches any one part, and a pattern that
/// ends in a slash matches every name below it. All other text is compared byte for byte.
package struct AccountPattern: Hashable, Sendable {
  /// Why a text is not a pattern.
  package enum SyntaxError: Error, Sendable {
    case empty, tooLong, notUTF8, starWithinPart

    /// A sentence about the parameter or option with this name.
    package func sentence(_ name: String) -> String {
      switch self {
      case .empty: "\(name) must not be empty"
      case .tooLong: "\(name) must have at most \(NameText.nameByteCountMax) bytes"
      case .notUTF8: "\(name) must be UTF-8"
      case .starWithinPart:
        "In \(name), a * must stand alone between slashes, as in customers/*/promo"
      }
    }
  }

  private static let slash = UInt8(ascii: "/")
  private static let star = UInt8(ascii: "*")

  /// The pattern as it was written. Invariant: it is not empty, and each `*` is a whole part.
  package let bytes: [UInt8]

  package init(_ bytes: [UInt8]) throws(SyntaxError) {
    guard !bytes.isEmpty else { throw .empty }
    guard bytes.count <= NameText.nameByteCountMax else { throw .tooLong }
    guard String(validating: bytes, as: UTF8.self) != nil else { throw .notUTF8 }
    for part in bytes.split(separator: Self.slash) where part.count > 1 {
      guard !part.contains(Self.star) else { throw .starWithinPart }
    }
    self.bytes = bytes
  }

  package var text: String { String(decoding: bytes, as: UTF8.self) }

  /// Returns the longest text that begins every matching name which has `prefix`, or nil if no such
  /// name can exist.
  package func beginning(within prefix: [UInt8]) -> [UInt8]? {
    let literal = Array(bytes.prefix { $0 != Self.star })
    return literal.starts(with: prefix) ? literal : prefix.starts(with: literal) ? prefix : nil
  }

  package func matches(_ name: UnsafeBufferPointer<UInt8>) -> Bool {
    var position: Int = 0
    for byte in bytes {
      if byte == Self.star {
        while position < name.count, name[position] != Self.slash { position += 1 }
      } else {
        guard position < name.count, name[position] == byte else { return false }
        position += 1
      }
    }
    return position == name.count || bytes.last == Self.slash
  }

  package func matches(_ name: [UInt8]) -> Bool { name.withUnsafeBufferPointer(matches) }
}
