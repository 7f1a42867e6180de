/// Parses the field Content-Type (RFC 9110 §8.3.1).
enum MediaTypeText {
  /// Whether the media type is `wanted`, which is in lower case. All parameters are accepted,
  /// except a charset other than UTF-8 (RFC 8259 §8.1).
  static func names(_ value: String, _ wanted: String) -> Bool {
    if value == wanted { return true }
    let end = value.utf8.firstIndex(of: UInt8(ascii: ";")) ?? value.endIndex
    let type = value[..<end].utf8.filter { $0 != 0x20 && $0 != 0x09 }
    let isWanted = type.elementsEqual(wanted.utf8) { left, right in
      left == right || (65...90).contains(left) && left | 0x20 == right
    }
    return isWanted && !hasOtherCharset(value[end...].lowercased())
  }

  private static func hasOtherCharset(_ parameters: String) -> Bool {
    parameters.split(separator: ";").contains { parameter in
      let parts = parameter.split(separator: "=", maxSplits: 1).map { part in
        String(part.filter { !" \t\"".contains($0) })
      }
      return parts.first == "charset" && parts.last != "utf-8" && parts.last != "utf8"
    }
  }
}
