/// Host and port of a socket address. The host name is not resolved.
package struct HostPort: Hashable, Sendable, CustomStringConvertible {
  /// Host name or IP address.
  package var host: String
  /// Port number.
  package var port: Int

  /// `host:port`, or `[address]:port` for IPv6.
  package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

  /// Whether only this host can reach the address.
  package var isLoopback: Bool {
    host.hasPrefix("127.") && host.allSatisfy(".0123456789".contains)
      || ["localhost", "::1"].contains(host)
  }

  /// Creates an address from its parts.
  package init(host: String, port: Int) {
    self.host = host
    self.port = port
  }

  /// Parses `host:port` or `[address]:port`. With a default port, the port is optional.
  package init?(_ text: String, defaultPort: Int? = nil) {
    let isBracketed = text.hasPrefix("[")
    let colon = text.lastIndex(of: ":")
    let closing = text.lastIndex(of: "]")
    if let colon, closing.map({ $0 < colon }) ?? (text.firstIndex(of: ":") == colon) {
      guard let port = Int(text[text.index(after: colon)...]), (1...65_535).contains(port) else {
        return nil
      }
      self.port = port
      host = String(text[..<colon])
    } else {
      guard let defaultPort else { return nil }
      port = defaultPort
      host = text
    }
    if isBracketed {
      guard host.hasSuffix("]") else { return nil }
      host = String(host.dropFirst().dropLast())
    }
    guard !host.isEmpty, !host.contains(where: { " /[]".contains($0) }) else { return nil }
  }
}
