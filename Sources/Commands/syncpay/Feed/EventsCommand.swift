import TerminalKit
import SyncpayClient
import ArgumentParser
import Bytes
import LedgerRecords
import PlainText

/// Which events a command reads.
struct FeedOptions: ParsableArguments {
  @OptionGroup var nodes: NodeOptions

  @Option(
    help: ArgumentHelp(
      "Start after this position or sequence; 'end' shows only new events.",
      valueName: "position"))
  var after: String?

  @Option(help: "Only events of accounts with this prefix.")
  var prefix: String?

  @Option(
    name: .customLong("type"),
    help: ArgumentHelp("Only this type: payment, hold, expiry, … Repeatable.", valueName: "type"))
  var types: [String] = []

  func validate() throws {
    guard after.map({ $0 == "end" || EventPosition($0) != nil }) ?? true else {
      throw ValidationError("--after must be the position or the sequence of an event, or 'end'.")
    }
  }

  /// Runs `body` with a client and its feed. `keyFile` has the API key.
  func read(keyFile: String? = nil, _ body: (LedgerClient, EventFeed) async throws -> Void)
    async throws
  {
    let seeds = try nodes.addresses(hasKeyFile: keyFile != nil)
    let client = LedgerClient(
      try nodes.makeClient(keyFile: keyFile), seeds: seeds, timeout: nodes.timeoutDuration)
    try await client.closing { try await body($0, $0.events(prefix: prefix, types: types)) }
  }

  /// Returns the position after which the command begins.
  func start(of feed: EventFeed) async throws(ClientError) -> EventPosition {
    after == "end" ? try await feed.end() : after.flatMap(EventPosition.init) ?? .start
  }
}

/// `syncpay events`: prints the feed.
struct EventsCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "events",
    abstract: "Print the event feed: operations and expiries in the order of the log.",
    discussion: Help.text(
      example: "syncpay events --follow --prefix wallets/ --type payment",
      """
      Prints each event as one line of JSON, with its entries. Without --follow it ends with the \
      events that exist when it starts. If a node fails, it continues at another one; it ends if \
      none responds for --timeout seconds. To resume, use --positions, and specify the last \
      position as --after: that is refused if the cluster has lost events that were printed.
      """,
      page: "Events"))

  @OptionGroup var options: FeedOptions

  @Flag(help: "Wait for new events.")
  var follow = false

  @Flag(help: "Add a 'position' field to each event. Pass its value to --after to resume.")
  var positions = false

  func perform() async throws {
    try await options.read { _, feed in
      var after = try await options.start(of: feed)
      do {
        try await feed.read(after: after, through: follow ? nil : try await feed.end()) { page in
          var lines: [UInt8] = []
          lines.reserveCapacity(page.events.reduce(0) { $0 + $1.count + 1 })
          for (event, position) in zip(page.events, page.positions) {
            lines += event.dropLast(positions ? 1 : 0)
            if positions { lines += #","position":"\#(position)"}"#.utf8 }
            lines.append(0x0a)
          }
          Terminal.data(lines: lines)
          after = page.position
        }
      } catch ClientError.unavailable(let cause) {
        Terminal.note("Continue with --after \(after)")
        throw ClientError.unavailable(cause: cause)
      }
    }
  }
}
