import ArgumentParser
import Bytes
import CommandKit
import Crypto
import Glibc
import HybridTime
import JSONText
import PlainText

/// The options of a relay to a webhook.
struct WebhookOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "File with the secret: whsec_ and base 64. During a rotation it has several.",
      valueName: "file"))
  var secretFile: String?

  @Option(help: ArgumentHelp("File for the relay's position.", valueName: "file"))
  var state = "syncpay-relay.position"

  @Option(
    name: .customLong("to-ca"),
    help: ArgumentHelp("File with the authorities of the receiver (PEM).", valueName: "file"))
  var authorities: String?

  @Flag(help: "Allow http:// to another host.")
  var allowHttp = false
}

/// Posts each event as a CloudEvent (1.0, structured mode) with a Standard Webhooks signature.
struct WebhookTarget: RelayTarget {
  /// Time for the receiver's answer.
  private static let answerLimit = Duration.seconds(20)

  private let http: NodeClient
  private let receiver: NodeAddress
  private let secrets: [SymmetricKey]
  private let path: String
  /// The cluster and the filters.
  private var feed = ""
  private var cluster = ""

  init(_ url: String, _ options: WebhookOptions, over http: NodeClient) throws(CommandFailure) {
    let end = url.firstRange(of: "://").map { scheme in
      url[scheme.upperBound...].firstIndex { "/?".contains($0) } ?? url.endIndex
    }
    guard let end, let host = NodeAddress(typed: String(url[..<end])),
      url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    else {
      throw CommandFailure(
        .usage, "--to must be https://HOST/PATH or postgres://USER@HOST/DATABASE.")
    }
    guard host.url.hasPrefix("https:") || host.isLoopback || options.allowHttp else {
      throw CommandFailure(
        .usage, "everybody on the way could read the events: use https://, or --allow-http.")
    }
    // The path may be a secret too.
    (self.http, receiver, path) = (http, NodeAddress(url: url, name: host.url), options.state)
    secrets = try Self.secrets(in: options.secretFile)
    // It stays open and locked until the process ends.
    let lock = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
    guard lock >= 0 else {
      throw CommandFailure(.usage, "\(path) cannot be written; name another file with --state.")
    }
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      throw CommandFailure(.refused, "another relay uses \(path); name another file with --state.")
    }
  }

  private static func secrets(in file: String?) throws(CommandFailure) -> [SymmetricKey] {
    let text = file.map(Files.small) ?? NodeOptions.environment("SYNCPAY_WEBHOOK_SECRET")
    let lines = text.map { SavedText.lines(Array($0.utf8)) ?? $0 } ?? ""
    let words = lines.split(whereSeparator: \.isWhitespace)
    let keys = words.compactMap { [UInt8](base64: String($0.trimmingPrefix("whsec_"))) }
    guard !keys.isEmpty, keys.count == words.count,
      keys.allSatisfy({ (24...64).contains($0.count) })
    else {
      throw CommandFailure(
        .usage,
        "\(file ?? "SYNCPAY_WEBHOOK_SECRET or --secret-file") must have a secret: whsec_ and 24 to"
          + " 64 random bytes in base 64, such as whsec_$(openssl rand -base64 32).")
    }
    return keys.map { SymmetricKey(data: $0) }
  }

  mutating func position(of feed: String) throws(CommandFailure) -> UInt64? {
    (self.feed, cluster) = (feed, (try? JSONDocument(parsing: feed))?["cluster"]?.text ?? "")
    guard Files.mayExist(path) else { return nil }
    let stored = Files.small(path).flatMap { try? JSONDocument(parsing: $0) }
    guard let next = stored?["next"]?.text.flatMap({ UInt64($0) }), let name = stored?["feed"]
    else {
      throw CommandFailure(
        .refused, "\(path) has no position of a relay; remove it, and begin anew with --after.")
    }
    guard name.description == feed else { throw .otherFeed("\(name)", in: path, cure: "--state") }
    return next
  }

  func begin(_ feed: String, after: UInt64) throws(CommandFailure) { try store(after) }

  private func store(_ next: UInt64) throws(CommandFailure) {
    try Files.write(#"{"feed":\#(feed),"next":\#(next)}"# + "\n", to: path)
  }

  func deliver(_ page: EventPage, after: UInt64) async throws {
    var (delivered, stored) = (after, ContinuousClock.now)
    do {
      for event in page.events {
        delivered = try await post(event)
        guard stored + .seconds(1) < .now else { continue }
        try store(delivered)
        stored = .now
      }
    } catch {
      try store(delivered)
      throw error
    }
    try store(page.next)
  }

  /// Delivers one event, and returns its sequence.
  private func post(_ event: ArraySlice<UInt8>) async throws -> UInt64 {
    let document = try JSONDocument(parsing: Array(event))
    let sequence = document["event"]?["sequence"]?.text.flatMap { UInt64($0) } ?? 0
    let body = cloudEvent(document, sequence, data: event)
    let id = "evt_\(cluster.queryEncoded.replacing(".", with: "%2E"))_\(sequence)"
    let seconds = String(time(nil))
    let signatures = secrets.map { secret in
      let signed = Array("\(id).\(seconds).".utf8) + body
      return "v1," + Array(HMAC<SHA256>.authenticationCode(for: signed, using: secret)).base64
    }
    var request = NodeRequest(
      method: "POST", path: "", body: body, contentType: "application/cloudevents+json")
    request.headers = [
      ("webhook-id", id), ("webhook-timestamp", seconds),
      ("webhook-signature", signatures.joined(separator: " ")),
    ]
    let answer: Answer
    do { answer = try await http.send(request, to: receiver, within: Self.answerLimit) } catch {
      let reason = error.reason.replacing("--ca", with: "--to-ca")
      throw RelayDelay(reason: "event \(sequence): \(receiver.name): \(reason)")
    }
    guard answer.status != 410 else {
      throw CommandFailure(.refused, "\(receiver.name) answered 410: it wants no more events.")
    }
    guard answer.isSuccess else {
      let hint = answer.status / 100 == 3 ? ", and redirects are not followed" : ""
      throw RelayDelay(
        reason: "event \(sequence): \(receiver.name) answered \(answer.status)\(hint)",
        retryAfter: answer.retryAfter)
    }
    return sequence
  }

  private func cloudEvent(
    _ event: JSONDocument, _ sequence: UInt64, data: ArraySlice<UInt8>
  ) -> [UInt8] {
    func text(_ name: String) -> String { event[name]?.text ?? "" }
    let time = event["event"]?["stamp"]?["corrected"]?.text.flatMap { Int64($0) } ?? 0
    let attributes = [
      ("specversion", "1.0"), ("id", String(sequence)),
      ("source", "urn:syncpay:" + cluster.queryEncoded),
      ("type", "syncpay.\(text("type")).\(text("status"))"), ("subject", text("transaction_id")),
      ("time", TimeText.text(nanoseconds: time)), ("datacontenttype", "application/json"),
      // The extension compares as text.
      ("sequence", String((String(repeating: "0", count: 20) + String(sequence)).suffix(20))),
    ]
    var json = JSONWriter(capacity: data.count + 512)
    json.beginObject()
    for (name, value) in attributes {
      json.key(utf8: Array(name.utf8))
      json.string(value)
    }
    json.key("data")
    json.verbatim(data)
    json.endObject()
    return json.bytes
  }
}
