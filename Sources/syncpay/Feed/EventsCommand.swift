import ArgumentParser
import CommandKit
import PlainText

/// Which events a command reads.
struct FeedOptions: ParsableArguments {
  @OptionGroup var nodes: NodeOptions

  @Option(
    help: ArgumentHelp(
      "Begin after this event; 'end' begins with what happens from now on.", valueName: "sequence"))
  var after: String?

  @Option(help: "Only events of accounts that begin with this text.")
  var prefix: String?

  @Option(
    name: .customLong("type"),
    help: ArgumentHelp("Only this type: payment, hold, expiry, … Repeatable.", valueName: "type"))
  var types: [String] = []

  func validate() throws {
    guard after.map({ $0 == "end" || UInt64($0) != nil }) ?? true else {
      throw ValidationError("--after must be the sequence of an event, or 'end'.")
    }
  }

  /// Runs `body` with a client and its feed.
  func read(_ body: (LedgerClient, EventFeed) async throws -> Void) async throws {
    try await nodes.withClient { http in
      let client = LedgerClient(http, seeds: try nodes.addresses(), timeout: nodes.timeoutDuration)
      try await body(client, client.events(prefix: prefix, types: types))
    }
  }

  /// The event after which the command begins.
  func start(of feed: EventFeed) async throws(ClientError) -> UInt64 {
    after == "end" ? try await feed.end() : after.flatMap { UInt64($0) } ?? 0
  }
}

/// `syncpay events`: prints the feed.
struct EventsCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "events",
    abstract: "Print what happened, in order: operations and expiries.",
    discussion: """
      Prints each event as one line of JSON, with its entries. Without --follow it ends with the \
      events that exist when it starts. If a node fails, it goes on at another one; it ends if \
      none answers for --timeout seconds. To resume, give the last event.sequence as --after.

      Example: syncpay events --follow --prefix wallets/ --type payment
      """)

  @OptionGroup var options: FeedOptions

  @Flag(help: "Wait for new events.")
  var follow = false

  func perform() async throws {
    try await options.read { _, feed in
      var after = try await options.start(of: feed)
      do {
        try await feed.read(after: after, through: follow ? nil : try await feed.end()) { page in
          var lines: [UInt8] = []
          lines.reserveCapacity(page.events.reduce(0) { $0 + $1.count + 1 })
          for event in page.events {
            lines += event
            lines.append(0x0a)
          }
          Terminal.data(lines: lines)
          after = page.next
        }
      } catch ClientError.unavailable(let cause) {
        Terminal.note("Continue with --after \(after)")
        throw ClientError.unavailable(cause: cause)
      }
    }
  }
}
