extension String {
  /// A line in which URLs have no password. Such a URL may be mistyped, so everything up to the
  /// last `@` counts, and everything after `password=`.
  package var withoutPasswords: String {
    var bytes = Array(utf8)
    guard let scheme = bytes.firstRange(of: "://".utf8) else { return self }
    if let name = bytes[scheme.upperBound...].firstRange(of: "password=".utf8) {
      bytes.replaceSubrange(name.upperBound..., with: "…".utf8)
    }
    // Other text than a URL may have the `@`.
    var start = 0
    while let scheme = bytes[start...].firstRange(of: "://".utf8) {
      start = scheme.upperBound
      let isQuoted = bytes[..<start].last { $0 == 0x20 || $0 == 0x27 } == 0x27
      let url = isQuoted ? bytes[start...] : bytes[start...].prefix { $0 != 0x20 }
      guard let end = url.lastIndex(of: UInt8(ascii: "@")) else { continue }
      bytes.replaceSubrange(start..<end, with: "…".utf8)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
