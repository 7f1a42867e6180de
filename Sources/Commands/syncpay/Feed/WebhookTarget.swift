import TerminalKit
import SyncpayClient
import Bytes
import CommandKit
import Crypto
import Glibc
import HybridTime
import PlainText
import LedgerRecords

/// Posts each event as a CloudEvent (1.0, structured mode) with a Standard Webhooks signature.
final class WebhookTarget: RelayTarget {
  /// The time for the receiver's response.
  private static let answerLimit = Duration.seconds(20)

  private let options: WebhookOptions
  /// The receiver's address. Its path and query may be secret, so they appear in no message.
  private let receiver: (server: NodeAddress, target: String)
  /// A hash of the URL, which identifies the receiver in the state file.
  private let urlDigest: String
  private let skipped: [EventPosition]
  private let monitor: RelayMonitor
  private var link: ConnectionSettings
  /// The cluster and the filters.
  private var feed = ""
  private var cluster = ""

  /// The connection settings and secrets that are loaded from files.
  private struct ConnectionSettings {
    let secrets: [SymmetricKey]
    let fields: [(name: String, value: String)]
    let http: NodeClient
    /// The receiver and the way to it, for messages.
    let name: String

    init(_ options: WebhookOptions, to server: NodeAddress) throws {
      secrets = try options.secrets()
      fields = try options.fields()
      let proxy = try HTTPProxy.named(for: server, by: NodeOptions.environment)
      name = server.name + (proxy.map { " through the proxy \($0.server.authority)" } ?? "")
      http = try NodeClient(tls: ClientTLSFiles(authorities: options.authorities), proxy: proxy)
    }
  }

  /// Call ``close()`` at the end.
  init(_ url: String, _ options: WebhookOptions, skipped: [EventPosition], _ monitor: RelayMonitor)
    throws
  {
    self.options = options
    self.skipped = skipped
    self.monitor = monitor
    receiver = try options.receiver(url)
    urlDigest = Digest256Hasher.digest(Array(url.utf8).span.bytes).hexadecimal
    // The lock file stays open until the process ends.
    let lock = open(options.state + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
    guard lock >= 0 else {
      throw CommandFailure(
        .usage, "\(options.state) cannot be written; name another file with --state.")
    }
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      throw CommandFailure(
        .refused, "another relay uses \(options.state); name another file with --state.")
    }
    link = try ConnectionSettings(options, to: receiver.server)
  }

  var needsEntries: Bool { false }

  var wayToBeginAnew: String {
    "remove \(options.state) and start over. A webhook-id is only repeated for the same event"
  }

  func reload() async throws {
    await exchange(&link, with: try ConnectionSettings(options, to: receiver.server)).http.close()
  }

  func close() async { await link.http.close() }

  // MARK: The position

  func position(of feed: String) throws(CommandFailure) -> RelayPosition? {
    self.feed = feed
    cluster = (try? JSONDocument(parsing: feed))?["cluster"]?.text ?? ""
    let path = options.state
    guard Files.mayExist(path) else { return nil }
    guard let stored = Files.small(path).flatMap({ try? JSONDocument(parsing: $0) }),
      let position = RelayPosition(stored), let name = stored["feed"]
    else {
      throw CommandFailure(
        .refused,
        "\(path) does not contain a relay's position; remove it, and start over with --after.")
    }
    guard name.description == feed else { throw .otherFeed("\(name)", in: path, cure: "--state") }
    guard let other = stored["to"]?.text, other != urlDigest else { return position }
    guard options.moved else {
      throw CommandFailure(
        .refused,
        "the position in \(path) belongs to a receiver with another URL. Give each "
          + "receiver its own --state. If it is the same one, add --moved.")
    }
    try store(position)
    return position
  }

  func begin(_ feed: String, at position: RelayPosition) throws(CommandFailure) {
    try store(position)
  }

  private func store(_ position: RelayPosition) throws(CommandFailure) {
    let text =
      #"{"feed":\#(feed),"next":\#(position.next),"#
      + #""to":"\#(urlDigest)","details":\#(position.details)}"#
    try Files.write(text + "\n", to: options.state)
  }

  // MARK: Delivering

  func deliver(_ page: EventPage, after start: RelayPosition) async throws -> RelayPosition {
    var reached = start
    var stored = ContinuousClock.now
    var isWhole = true
    let plainThrough = page.markedIDsAfter.map { max($0, start.plainIDsThrough ?? .zero) }
    do {
      for (event, position) in zip(page.events, page.positions) {
        isWhole = !ReloadSignal.isPending
        guard isWhole else { break }
        try await deliver(
          event, at: position, isMarked: plainThrough.map { position.sequence > $0 } ?? false)
        reached.after = position
        guard stored + .seconds(1) < .now else { continue }
        try store(reached)
        stored = .now
      }
    } catch {
      try store(reached)
      throw error
    }
    if isWhole { reached.after = page.position }
    try store(reached)
    return reached
  }

  /// Delivers one event. With `isMarked`, its id is its whole position. Otherwise the id is its
  /// sequence, under which an earlier version may have delivered it.
  private func deliver(_ event: ArraySlice<UInt8>, at position: EventPosition, isMarked: Bool)
    async throws
  {
    let body = cloudEvent(try JSONDocument(parsing: Array(event)), position, data: event)
    let name = isMarked ? position : EventPosition(position.sequence)
    let id = "evt_\(cluster.queryEncoded.replacing(".", with: "%2E"))_\(name)"
    guard let (failure, mayBeItsFault) = try await post(body, id: id) else {
      return monitor.note(position, deliveredCount: 1)
    }
    guard mayBeItsFault, skipped.names(position) else {
      throw RelayDelay(
        reason: "event \(position): \(failure.reason)", retryAfter: failure.retryAfter)
    }
    let path = options.state + ".skipped"
    let now = TimeText.text(nanoseconds: Int64(time(nil)) * 1_000_000_000, decimals: 0)
    let record: JSONDocument = [
      "time": .string(now), "webhook_id": .string(id), "reason": .string(failure.reason),
      "body": try JSONDocument(parsing: body),
    ]
    try Files.append(Array("\(record)\n".utf8), to: path)
    monitor.noteSkipped(position, reason: failure.reason, place: path)
  }

  /// Returns nil if the receiver has taken the event. Otherwise why not, and whether the event may
  /// be the cause.
  private func post(_ body: [UInt8], id: String) async throws(CommandFailure) -> (RelayDelay, Bool)?
  {
    let seconds = String(time(nil))
    let name = link.name
    let signatures = link.secrets.map { secret in
      let signed = Array("\(id).\(seconds).".utf8) + body
      return "v1," + Array(HMAC<SHA256>.authenticationCode(for: signed, using: secret)).base64
    }
    var request = NodeRequest(
      method: "POST", path: receiver.target, body: body, contentType: "application/cloudevents+json"
    )
    request.reading = .head
    request.headers =
      link.fields + [
        ("webhook-id", id), ("webhook-timestamp", seconds),
        ("webhook-signature", signatures.joined(separator: " ")),
      ]
    let answer: Answer
    do {
      answer = try await link.http.send(request, to: receiver.server, within: Self.answerLimit)
    } catch {
      let reason = error.reason.replacing("--ca", with: "--to-ca").replacing("the node", with: "it")
      return (RelayDelay(reason: "\(name): \(reason)"), !error.isUnsent)
    }
    guard answer.status != 410 else {
      throw CommandFailure(.refused, "\(name) responded with 410, so it accepts no more events.")
    }
    guard !answer.isSuccess else { return nil }
    let hint =
      answer.status / 100 == 3
      ? ", and redirects are not followed"
      : [400, 413, 422].contains(answer.status)
        ? " (if the receiver will never accept this event, see --skip)" : ""
    return (
      RelayDelay(
        reason: "\(name) responded with \(answer.status)\(hint)", retryAfter: answer.retryAfter),
      answer.status >= 400 && ![401, 407, 408, 425, 429, 502, 503, 504].contains(answer.status)
    )
  }

  private func cloudEvent(
    _ event: JSONDocument, _ position: EventPosition, data: ArraySlice<UInt8>
  ) -> [UInt8] {
    let sequence = position.sequence.rawValue
    func text(_ name: String) -> String { event[name]?.text ?? "" }
    let time = event["event"]?["stamp"]?["corrected"]?.text.flatMap { Int64($0) } ?? 0
    let attributes = [
      ("specversion", "1.0"), ("id", String(sequence)),
      ("source", "urn:syncpay:" + cluster.queryEncoded),
      ("type", "syncpay.\(text("type")).\(text("status"))"), ("subject", text("transaction_id")),
      ("time", TimeText.text(nanoseconds: time)), ("datacontenttype", "application/json"),
      // The CloudEvents sequence extension is compared as text.
      ("sequence", String((String(repeating: "0", count: 20) + String(sequence)).suffix(20))),
      ("position", position.description),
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
