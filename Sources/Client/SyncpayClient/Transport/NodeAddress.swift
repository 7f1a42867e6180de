/// The URL of a node's HTTP interface, and the node's name for messages.
package struct NodeAddress: Hashable, Sendable {
  private static let socketScheme = "http+unix://"

  /// `http://host:port`, without a path; `http+unix://` and the escaped path for a Unix socket.
  package let url: String
  /// The name in the node's configuration file or in the member list; the URL if the name is
  /// unknown.
  package let name: String
  /// The ledger that requests expect there; a node of another one refuses them. Nil for any. It
  /// takes no part in comparisons.
  package var ledger: String?

  /// An address from its parts.
  package init(url: String, name: String? = nil) {
    self.url = url
    self.name = name ?? url
  }

  /// Creates the address of a port on a host. An IPv6 address has no brackets here.
  package init(host: String, port: Int, name: String? = nil) {
    let bracketed = host.contains(":") ? "[\(host)]" : host
    self.init(url: "http://\(bracketed):\(port)", name: name)
  }

  /// Accepts `http://host:port`, `https://…`, `host:port`, and `unix:PATH` for a Unix socket; nil
  /// for any other text.
  package init?(typed text: String, name: String? = nil) {
    if text.hasPrefix("unix:") {
      let path = String(text.dropFirst("unix:".count))
      guard !path.isEmpty, !path.utf8.contains(0) else { return nil }
      self.init(url: Self.socketScheme + path.queryEncoded, name: name ?? text)
      return
    }
    var url = text.contains("://") ? text : "http://" + text
    while url.hasSuffix("/") { url.removeLast() }
    guard let scheme = url.firstRange(of: "://"),
      ["http", "https"].contains(url[..<scheme.lowerBound])
    else { return nil }
    let host = url[scheme.upperBound...]
    guard !host.isEmpty, host.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }),
      !host.contains(where: { "/?#@".contains($0) }), Self.hasPossiblePort(host)
    else { return nil }
    self.init(url: url, name: name)
  }

  /// Accepts the address that a user gives a client. Without a scheme it means HTTPS if the client
  /// has files for TLS, or if its key would leave this machine.
  package init?(seed text: String, tls: ClientTLSFiles, hasKey: Bool) {
    guard let plain = NodeAddress(typed: text) else { return nil }
    let hasFiles: Bool = tls.authorities != nil || tls.certificate != nil
    let isSecure: Bool =
      !text.contains("://") && !plain.isSocket && (hasFiles || hasKey && !plain.isLoopback)
    self.init(typed: isSecure ? "https://" + text : text)
  }

  /// Whether the text is `host`, `host:port` or `[address]:port`, with a port from 1 to 65535 if
  /// there is one.
  private static func hasPossiblePort(_ text: Substring) -> Bool {
    let end = text.hasPrefix("[") ? text.lastIndex(of: "]") : text.startIndex
    guard let end else { return false }
    guard let colon = text[end...].lastIndex(of: ":") else { return true }
    let digits = text[text.index(after: colon)...]
    return colon > text.startIndex && digits.allSatisfy { ("0"..."9").contains($0) }
      && (1...65_535).contains(Int(digits) ?? 0)
  }

  /// Compares the URL and the name.
  package static func == (left: Self, right: Self) -> Bool {
    left.url == right.url && left.name == right.name
  }

  /// Hashes the URL.
  package func hash(into hasher: inout Hasher) { hasher.combine(url) }

  /// Whether this is a Unix socket, which serves changes of the cluster.
  package var isSocket: Bool { url.hasPrefix(Self.socketScheme) }

  /// Host and port in the format of the Host header field (RFC 9110 §7.2).
  package var authority: Substring {
    url.firstRange(of: "://").map { url[$0.upperBound...] } ?? url[...]
  }

  /// The port; the scheme's default port if the URL has none.
  package var port: Int {
    let end = authority.lastIndex(of: "]") ?? authority.startIndex
    let digits = authority[end...].lastIndex(of: ":").map { authority[$0...].dropFirst() }
    return digits.flatMap { Int($0) } ?? (url.hasPrefix("https") ? 443 : 80)
  }

  /// The host; an IPv6 address without brackets.
  package var host: String {
    if authority.hasPrefix("[") { return String(authority.dropFirst().prefix { $0 != "]" }) }
    return String(authority.prefix { $0 != ":" })
  }

  /// Whether this is an address of this machine's loopback interface.
  package var isLoopback: Bool {
    isSocket || host == "localhost" || host == "localhost." || host == "::1"
      || host.hasPrefix("127.") && host.allSatisfy(".0123456789".contains)
  }
}
