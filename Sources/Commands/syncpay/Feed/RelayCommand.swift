import ArgumentParser
import CommandKit
import LedgerRecords

/// `syncpay relay`: delivers the feed to a webhook or to PostgreSQL.
struct RelayCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "relay",
    abstract: "Deliver the events to a webhook or to PostgreSQL.",
    discussion: """
      Delivers in order, and goes on from its stored position after any failure; --after counts \
      only at the first start. While nodes or the receiver fail, it tries again with longer \
      pauses. It ends with 1 if no further try can succeed, and says how to go on. Its position \
      and its lag go to standard error. SIGHUP reads the files with keys, certificates, secrets \
      and header fields again.

      A webhook gets each event at least once, as a CloudEvent with a Standard Webhooks signature. \
      The secret is in SYNCPAY_WEBHOOK_SECRET or --secret-file. HTTPS_PROXY, HTTP_PROXY, ALL_PROXY \
      and NO_PROXY count for it. PostgreSQL gets each exactly once, through psql; put its password \
      in PGPASSWORD or ~/.pgpass.

      Example: syncpay relay --to postgres://relay@db/books --prefix wallets/
      """)

  @OptionGroup var options: FeedOptions

  @Option(help: ArgumentHelp("https://…, or postgres://…", valueName: "url"))
  var to: String

  @Flag(help: "End when the events that exist at the start are delivered.")
  var once = false

  @Option(
    help: ArgumentHelp(
      "File with the API key or token, instead of SYNCPAY_API_KEY.", valueName: "file"))
  var apiKeyFile: String?

  @Flag(help: "Deliver what the key may read, also if that is less than asked for, or has changed.")
  var acceptRights = false

  @Option(
    help: ArgumentHelp(
      "If the receiver refuses this event once more, record it and go on. Repeatable.",
      valueName: "position"))
  var skip: [String] = []

  @Option(help: ArgumentHelp("Serve /metrics for Prometheus here.", valueName: "host:port"))
  var metrics: String?

  @OptionGroup(title: "Webhooks") var webhook: WebhookOptions

  @Option(help: "The schema for the tables in PostgreSQL.")
  var schema = "syncpay"

  func validate() throws {
    guard skip.allSatisfy({ EventPosition($0) != nil }) else {
      throw ValidationError("--skip must be the position or the sequence of an event.")
    }
  }

  func perform() async throws {
    ReloadSignal.listen()
    let (monitor, skipped) = (RelayMonitor(), skip.compactMap(EventPosition.init))
    if let metrics { try await monitor.serve(at: metrics) }
    guard !to.hasPrefix("postgres://"), !to.hasPrefix("postgresql://") else {
      return try await relay(
        to: PostgresTarget(url: to, schema: schema, skipped: skipped, monitor), monitor)
    }
    let target = try WebhookTarget(to, webhook, skipped: skipped, monitor)
    do { try await relay(to: target, monitor) } catch {
      await target.close()
      throw error
    }
    await target.close()
  }

  private func relay(to target: some RelayTarget, _ monitor: RelayMonitor) async throws {
    try await options.read(keyFile: apiKeyFile) { client, feed in
      let watch = Task { await monitor.watch(feed) }
      defer { watch.cancel() }
      var relay = Relay(self, client, feed, target, monitor)
      try await relay.run()
    }
  }
}
