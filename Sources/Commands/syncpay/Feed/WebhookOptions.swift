import TerminalKit
import SyncpayClient
import ArgumentParser
import Bytes
import CommandKit
import Crypto
import PlainText

/// The options of a relay to a webhook.
struct WebhookOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "A file with the signing secret, as whsec_ and base 64. It can have several during a "
        + "rotation.",
      valueName: "file"))
  var secretFile: String?

  @Option(help: ArgumentHelp("File for the relay's position.", valueName: "file"))
  var state = "syncpay-relay.position"

  @Option(
    name: .customLong("to-ca"),
    help: ArgumentHelp("A PEM file with the CAs of the receiver's certificate.", valueName: "file"))
  var authorities: String?

  @Flag(help: "Allow http:// to another host.")
  var allowHttp = false

  @Flag(help: "Keep the stored position although the receiver's URL has changed.")
  var moved = false

  @Option(
    name: .customLong("header"),
    help: ArgumentHelp("An additional HTTP header. Repeatable.", valueName: "'name: value'"))
  var headers: [String] = []

  @Option(
    help: ArgumentHelp(
      "A file with one HTTP header per line, for headers that are secret.", valueName: "file"))
  var headerFile: String?
}

/// Validates the options. Error messages never repeat a value, because it may be a secret.
extension WebhookOptions {
  /// Fields that the relay or HTTP itself needs.
  private static let ownFields = [
    "connection", "content-encoding", "content-length", "content-type", "expect", "host", "te",
    "trailer", "transfer-encoding", "upgrade", "webhook-id", "webhook-signature",
    "webhook-timestamp",
  ]

  /// Returns the receiver, named without its path, and what follows its host in the URL.
  func receiver(_ url: String) throws(CommandFailure) -> (server: NodeAddress, target: String) {
    let end = url.firstRange(of: "://").map { scheme in
      url[scheme.upperBound...].firstIndex { "/?#".contains($0) } ?? url.endIndex
    }
    guard let end, let server = NodeAddress(typed: String(url[..<end])),
      url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    else {
      throw CommandFailure(
        .usage,
        "--to must be https://HOST/PATH or postgres://USER@HOST/DATABASE. A webhook's password goes"
          + " into --header-file.")
    }
    guard server.url.hasPrefix("https:") || server.isLoopback || allowHttp else {
      throw CommandFailure(
        .usage, "the events would be sent unencrypted: use https://, or pass --allow-http.")
    }
    // The library escapes every % again if it finds one character that RFC 3986 §3.3 forbids.
    let given = Array(url[end...].prefix { $0 != "#" })
    let target = given.indices.map { place in
      let isEscape =
        given[place] == "%" && given[(place + 1)...].prefix(2).count(where: \.isHexDigit) == 2
      return isEscape || "/?:@!$&'()*+,;=".contains(given[place])
        ? String(given[place]) : String(given[place]).queryEncoded
    }
    return (server, target.joined())
  }

  func secrets() throws(CommandFailure) -> [SymmetricKey] {
    let text =
      try secretFile.map(Files.settings) ?? NodeOptions.environment("SYNCPAY_WEBHOOK_SECRET")
    let words = (text ?? "").split { $0.isWhitespace || $0 == "\u{feff}" }
    let keys = words.compactMap { [UInt8](base64: String($0.trimmingPrefix("whsec_"))) }
    guard !keys.isEmpty, keys.count == words.count,
      keys.allSatisfy({ (24...64).contains($0.count) })
    else {
      throw CommandFailure(
        .usage,
        "\(secretFile ?? "SYNCPAY_WEBHOOK_SECRET or --secret-file") must have a secret:"
          + " whsec_ and 24 to 64 random bytes in base 64,"
          + " such as whsec_$(openssl rand -base64 32).")
    }
    return keys.map { SymmetricKey(data: $0) }
  }

  func fields() throws(CommandFailure) -> [(name: String, value: String)] {
    var given = headers.map { (line: $0[...], place: "--header") }
    let lines = try headerFile.map(Files.settings)?.split(
      separator: "\n", omittingEmptySubsequences: false)
    for (number, line) in zip(1..., lines ?? [])
    where !line.allSatisfy(\.isWhitespace) && !line.hasPrefix("#") {
      given.append((line, "line \(number) of \(headerFile ?? "")"))
    }
    return try given.map { line, place throws(CommandFailure) in
      let name = line.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
      let value = line.dropFirst(name.count + 1).trimmingPrefix(while: \.isWhitespace)
      guard !name.isEmpty, line.dropFirst(name.count).first == ":",
        value.utf8.allSatisfy({ $0 == 9 || $0 >= 0x20 && $0 != 0x7f })
      else { throw CommandFailure(.usage, "\(place) must be NAME: VALUE.") }
      guard !Self.ownFields.contains(name.lowercased()) else {
        throw CommandFailure(.usage, "\(place): the relay sets \(name) itself.")
      }
      return (String(name), String(value))
    }
  }
}
