import ArgumentParser
import CommandKit
import PlainText

/// Where a relay delivers events. It also keeps the relay's position.
protocol RelayTarget {
  /// The stored position; nil if there is none yet. `feed` names the cluster and the filters.
  mutating func position(of feed: String) async throws -> UInt64?
  /// Stores the first position.
  mutating func begin(_ feed: String, after: UInt64) async throws
  /// Delivers a page that follows `after`. After an error, the stored position says how far it got.
  mutating func deliver(_ page: EventPage, after: UInt64) async throws
}

/// A failure of a target that may pass.
struct RelayDelay: Error {
  let reason: String
  /// How long the target asks to wait.
  var retryAfter: Duration?
}

/// `syncpay relay`: delivers the feed to a webhook or to PostgreSQL.
struct RelayCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "relay",
    abstract: "Deliver the events to a webhook or to PostgreSQL.",
    discussion: """
      Delivers in order, and goes on from its stored position after any failure; --after counts \
      only at the first start. While nodes or the receiver fail, it tries again with longer \
      pauses. Its position and its lag go to standard error.

      A webhook gets each event at least once, as a CloudEvent with a Standard Webhooks signature. \
      The secret is in SYNCPAY_WEBHOOK_SECRET or --secret-file. PostgreSQL gets each exactly once, \
      through psql; put its password in PGPASSWORD or ~/.pgpass.

      Example: syncpay relay --to postgres://relay@db/books --prefix wallets/
      """)

  /// Time between two reports of the lag.
  private static let reportInterval = Duration.seconds(10)

  @OptionGroup var options: FeedOptions

  @Option(help: ArgumentHelp("https://…, or postgres://…", valueName: "url"))
  var to: String

  @Flag(help: "End when the events that exist at the start are delivered.")
  var once = false

  @OptionGroup(title: "Webhooks") var webhook: WebhookOptions

  @Option(help: "The schema for the tables in PostgreSQL.")
  var schema = "syncpay"

  func perform() async throws {
    guard !to.hasPrefix("postgres://"), !to.hasPrefix("postgresql://") else {
      return try await relay(to: PostgresTarget(url: to, schema: schema))
    }
    try await NodeClient.with(tls: ClientTLSFiles(authorities: webhook.authorities)) { http in
      try await relay(to: WebhookTarget(to, webhook, over: http))
    }
  }

  private func relay(to given: some RelayTarget) async throws {
    var target = given
    try await options.read { client, feed in
      var (run, failureCount) = (Run(), 0)
      while !run.isDone {
        let delay: RelayDelay
        do {
          try await step(&run, client, feed, &target)
          failureCount = 0
          continue
        } catch let error as RelayDelay {
          delay = error
        } catch ClientError.unavailable(let cause) {
          delay = RelayDelay(reason: "no node answered: \(cause)")
        }
        let last = run.position.take()
        // A target that took some events starts with short pauses again.
        if last != run.failedAt { (run.failedAt, failureCount) = (last, 0) }
        let doubled = min(.milliseconds(100) * (1 << min(failureCount, 10)), Duration.seconds(30))
        let pause = max(doubled * Double.random(in: 0.5...1), delay.retryAfter ?? .zero)
        Terminal.complain("\(delay.reason); next try in \(Int(pause / .milliseconds(1))) ms.")
        failureCount += 1
        try await Task.sleep(for: pause)
      }
    }
  }

  private struct Run {
    /// Nil until the target has said it, and after a failure.
    var position: UInt64?
    var failedAt: UInt64?
    /// The cluster and the filters.
    var name: String?
    /// The end of the log at the start.
    var end = UInt64.max
    var reported: (time: ContinuousClock.Instant, position: UInt64)?
    var isDone = false
  }

  /// Delivers one page.
  private func step(
    _ run: inout Run, _ client: LedgerClient, _ feed: EventFeed, _ target: inout some RelayTarget
  ) async throws {
    if run.name == nil {
      run.end = try await feed.end()
      let types = options.types.flatMap { $0.split(separator: ",") }.sorted().joined(separator: ",")
      let name: JSONDocument = [
        "cluster": .string(try await client.clusterName()),
        "prefix": .string(options.prefix ?? ""), "types": .string(types),
      ]
      // A wrong filter must not be stored.
      _ = try await feed.page(after: run.end, waits: false)
      run.name = name.description
    }
    if run.position == nil { run.position = try await target.position(of: run.name ?? "") }
    guard let after = run.position else {
      return try await target.begin(run.name ?? "", after: try await options.start(of: feed))
    }
    if run.reported.map({ $0.time + Self.reportInterval <= .now }) ?? true {
      let lag = max(try await feed.end(), after) - after
      if lag > 0 || run.reported?.position != after {
        Terminal.note("position \(after), lag \(lag)")
      }
      run.reported = (.now, after)
    }
    let page = try await feed.page(after: after, waits: !once)
    if page.next > after { try await target.deliver(page, after: after) }
    (run.position, run.isDone) = (page.next, once && page.next >= run.end)
    if run.isDone { Terminal.note("position \(page.next), done") }
  }
}

extension CommandFailure {
  /// A position belongs to its cluster and its filters.
  static func otherFeed(_ stored: String, in place: String, cure: String) -> CommandFailure {
    CommandFailure(
      .refused,
      "the position in \(place) is of another cluster or other filters: \(stored). Use those, or"
        + " another \(cure).")
  }
}
