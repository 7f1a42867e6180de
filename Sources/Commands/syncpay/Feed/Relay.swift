import TerminalKit
import SyncpayClient
import Bytes
import CommandKit
import LedgerRecords
import PlainText

/// Reads pages of the feed, and hands them to a target until that or the cluster refuses
/// permanently.
struct Relay<Target: RelayTarget> {
  private let command: RelayCommand
  private let client: LedgerClient
  private let feed: EventFeed
  private let target: Target
  private let monitor: RelayMonitor

  /// The cluster and the filters, or nil until a node has responded.
  private var name: String?
  /// The end of the log at the start.
  private var logEndAtStart = EventSequence.zero
  /// The target's stored position, or nil until it has been read and after a failure.
  private var position: RelayPosition?
  /// When the position was last read from the target.
  private var positionTime = ContinuousClock.now
  private var hadPosition = false
  private var isDone = false

  init(
    _ command: RelayCommand, _ client: LedgerClient, _ feed: EventFeed, _ target: Target,
    _ monitor: RelayMonitor
  ) {
    self.command = command
    self.client = client
    self.feed = feed
    self.target = target
    self.monitor = monitor
  }

  mutating func run() async throws {
    var failureCount = 0
    var failedAt = EventPosition?.none
    while !isDone {
      if ReloadSignal.take() { await reload() }
      let delay: RelayDelay
      do {
        try await deliverPage()
        continue
      } catch let error as RelayDelay {
        delay = error
      } catch ClientError.unavailable(let cause) {
        delay = RelayDelay(reason: "no node could serve the request: \(cause)")
      } catch ClientError.refused(401...403, _, _) where ReloadSignal.isPending {
        continue
      } catch ClientError.refused(_, let code, let message)
        where hadPosition && ["after_beyond_log", "history_differs", "other_ledger"].contains(code)
      {
        throw CommandFailure(
          .refused,
          "\(message) (\(code)). The receiver may have events that this ledger does not have. If"
            + " this is the right cluster, \(target.wayToBeginAnew).")
      }
      position = nil
      monitor.noteFailure()
      // A target that took some events starts with short pauses again.
      if monitor.position != failedAt {
        failedAt = monitor.position
        failureCount = 0
      }
      try await pause(after: delay, failureCount: failureCount)
      failureCount += 1
    }
  }

  private func pause(after delay: RelayDelay, failureCount: Int) async throws {
    let doubled = min(.milliseconds(100) * (1 << min(failureCount, 10)), Duration.seconds(30))
    let asked = delay.retryAfter ?? .zero
    let start = ContinuousClock.now
    let pause = max(doubled * Double.random(in: 0.5...1), asked)
    Terminal.complain("\(delay.reason); retrying in \(Int(pause / .milliseconds(1))) ms.")
    // Reloading a key or a secret may fix the failure.
    while .now < start + (ReloadSignal.isPending ? asked : pause) {
      try await Task.sleep(until: min(start + pause, .now + .milliseconds(100)))
    }
  }

  private func reload() async {
    do {
      await client.use(try command.options.nodes.makeClient(keyFile: command.apiKeyFile))
      try await target.reload()
      Terminal.note("the credential files were reloaded")
    } catch {
      Terminal.complain("\(error) The previous credentials stay in use.")
    }
  }

  /// Delivers one page.
  private mutating func deliverPage() async throws {
    if name == nil {
      logEndAtStart = try await feed.end().sequence
      let options = command.options
      let types = options.types.flatMap { $0.split(separator: ",") }.sorted().joined(separator: ",")
      let fields: JSONDocument = [
        "cluster": .string(try await client.clusterName()),
        "prefix": .string(options.prefix ?? ""), "types": .string(types),
      ]
      name = fields.description
    }
    // A database may lose its last transactions in a failover, also while nothing happens here.
    if position == nil || positionTime + .seconds(15) < .now {
      position = try await storedPosition(of: name ?? "")
      positionTime = .now
    }
    guard let stored = position else { return }
    monitor.note(stored.after)
    let page = try await feed.page(after: stored.after, waits: !command.once)
    guard !ReloadSignal.isPending else { return }
    var start = stored
    start.rights = try rights(of: page, stored: stored.rights)
    // A relay of an earlier release may have delivered at most this page.
    start.plainIDsThrough = stored.plainIDsThrough ?? page.position.sequence
    let reached =
      start.moved(to: page.position) == stored
      ? stored : try await target.deliver(page, after: start)
    position = reached
    monitor.note(reached.after)
    isDone = command.once && reached.after.sequence >= logEndAtStart
    if isDone { Terminal.note("position \(reached.next), done") }
  }

  /// Returns the target's position. If it has none, this stores the initial one and returns nil.
  private mutating func storedPosition(of name: String) async throws -> RelayPosition? {
    if let stored = try await target.position(of: name) {
      if !hadPosition, command.options.after != nil {
        Terminal.note(
          "--after applies only at the first start; the stored position is \(stored.next)")
      }
      hadPosition = true
      return stored
    }
    guard !hadPosition else {
      throw CommandFailure(
        .refused, "the stored position was removed; restart the relay to start over.")
    }
    // Check the position with a node before storing it.
    let start = try await command.options.start(of: feed)
    let rights = try rights(of: try await feed.page(after: start, waits: false), stored: nil)
    try await target.begin(name, at: RelayPosition(after: start, rights: rights))
    hadPosition = true
    return nil
  }

  /// Returns the permissions to store with the position. Throws if they would make the relay skip
  /// events or entries unnoticed.
  private func rights(of page: EventPage, stored: FeedRights?) throws(CommandFailure) -> FeedRights?
  {
    let rights: FeedRights = page.rights
    guard rights != stored else { return stored }
    func text(_ prefixes: [String]) -> String {
      let shown: [String] = prefixes.map {
        $0.hasSuffix("\n") ? "the account \($0.dropLast())" : $0
      }
      return prefixes.isEmpty
        ? "no account" : prefixes == [""] ? "all accounts" : shown.joined(separator: ", ")
    }
    func text(_ rights: FeedRights) -> String {
      "the events of \(text(rights.events)), and the entries of \(text(rights.entries))"
    }
    let prefix = command.options.prefix ?? ""
    let lack: String? =
      if let stored {
        "Up to the stored position it could read \(text(stored)). Restore its permissions, "
          + "or \(target.wayToBeginAnew)"
      } else if !prefix.isEmpty, rights.events != [prefix] {
        prefix.hasSuffix("/")
          ? "Give it read:events=\(prefix)"
          : "A permission covers whole parts, so end --prefix with /"
      } else if target.needsEntries, rights.entries != rights.events {
        "Give it read:balance for the same accounts, or the balances are wrong"
      } else { nil }
    if let lack, !command.acceptRights {
      throw CommandFailure(
        .refused,
        "the key may read \(text(rights)). \(lack). To continue with these permissions, "
          + "add --accept-rights."
      )
    }
    if rights.events != [prefix] || rights.entries != rights.events || stored != nil {
      Terminal.note("the key may read \(text(rights))")
    }
    return rights
  }
}
