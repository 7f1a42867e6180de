import Synchronization

/// A client of a syncpay cluster. It finds the members, and sends each request to one after the
/// other until there is a definite answer or its time is up. Many tasks may share one.
public final class LedgerClient: Sendable {
  /// How to reach a cluster.
  public struct Options: Sendable {
    /// URLs of nodes. One is enough: the others are found through it.
    public var nodes: [String]
    /// The time for one call, with all its tries.
    public var timeout = Duration.seconds(10)
    /// An API key or a token. If a node is given with `https`, it is sent over HTTPS only.
    public var key: String?
    /// Returns the key or the token for each call, instead of ``key``: tokens expire.
    public var makeKey: (@Sendable () async -> String)?
    /// File with the authorities of the nodes' certificates (PEM), or nil for the system's.
    public var authoritiesFile: String?
    /// Files with this client's certificate and with its private key (PEM).
    public var certificateFile, privateKeyFile: String?
    /// Whether concurrent calls that send one operation share requests. By default they do, unless
    /// ``makeKey`` is set, which may return another user's key for each call.
    public var batching: Bool?

    /// Creates the defaults for these nodes.
    public init(nodes: [String], key: String? = nil) {
      self.nodes = nodes
      self.key = key
    }
  }

  private static let foreignCause = "it belongs to another cluster"

  private let http: Mutex<NodeClient>
  private let seeds: [NodeAddress]
  /// Whether the seeds are the only nodes to use, because the caller has found or chosen them.
  private let isPinned: Bool
  /// The consistency that every read asks for, or nil for the default of its route.
  let consistency: String?
  let timeout: Duration
  /// Nil if calls do not share requests.
  let batches: BatchQueue?
  private let makeKey: (@Sendable () async -> String)?
  private let silent = SilentNodes()
  /// The cluster as it was last seen, with every node that has confirmed that it belongs to it.
  private let lastSeenCluster = Mutex<ClusterView?>(nil)

  /// Creates a client that has not connected yet. Call ``close()`` when it is no longer needed.
  public convenience init(_ options: Options) throws(ClientError) {
    let tls = ClientTLSFiles(
      authorities: options.authoritiesFile, certificate: options.certificateFile,
      key: options.privateKeyFile)
    let hasKey: Bool = options.key != nil || options.makeKey != nil
    let seeds = options.nodes.compactMap { NodeAddress(seed: $0, tls: tls, hasKey: hasKey) }
    guard seeds.count == options.nodes.count, !seeds.isEmpty, options.timeout > .zero else {
      throw .invalidOptions(
        "specify a positive timeout, and nodes as http://HOST:PORT or https://HOST:PORT.")
    }
    let use = PlainKeyUse(
      seeds: seeds, isStated: options.nodes.contains { $0.hasPrefix("http://") })
    self.init(
      try NodeClient(tls: tls, apiKey: options.key, plainKeyUse: use), seeds: seeds,
      timeout: options.timeout, makeKey: options.makeKey,
      isBatching: options.batching ?? (options.makeKey == nil))
  }

  /// Creates a client over given connections.
  package init(
    _ http: NodeClient, seeds: [NodeAddress], isPinned: Bool = false, timeout: Duration,
    consistency: String? = nil, makeKey: (@Sendable () async -> String)? = nil,
    isBatching: Bool = false
  ) {
    self.http = Mutex(http)
    batches = isBatching ? BatchQueue() : nil
    self.seeds = seeds
    self.isPinned = isPinned
    self.consistency = consistency
    self.timeout = timeout
    self.makeKey = makeKey
  }

  /// Runs `body` with a client, and then closes the client.
  public static func with<Result>(
    _ options: Options, _ body: (LedgerClient) async throws -> Result
  ) async throws -> Result {
    try await LedgerClient(options).closing(after: body)
  }

  /// Runs `body`, and closes the client afterwards.
  package func closing<Result>(after body: (LedgerClient) async throws -> Result) async throws
    -> Result
  {
    do {
      let result = try await body(self)
      await close()
      return result
    } catch {
      await close()
      throw error
    }
  }

  /// Whether the client identifies itself, so that a node may limit what it sees.
  package var hasCredentials: Bool { http.withLock { $0.hasCredentials } }

  /// Closes all connections.
  public func close() async { await http.withLock { $0 }.close() }

  /// Continues with other connections, and closes the current ones.
  package func use(_ other: NodeClient) async {
    await http.withLock { exchange(&$0, with: other) }.close()
  }

  // MARK: Retrying

  /// Reads from any node. `wait` says how long a node may wait before it responds. `refused` gets
  /// the status and the body of each error. For `refusesOthers`, see `retry`.
  package func read<Value>(
    _ request: NodeRequest, wait: Duration = .zero, refusesOthers: Bool = false,
    refused: (Int, JSONDocument) -> Value? = { _, _ in nil }, _ parse: (Answer) throws -> Value?
  ) async throws(ClientError) -> Value {
    var value: Value?
    // Pinned nodes have just responded, so a late one is probably working on a long report.
    let attempt: Duration? = isPinned ? timeout / seeds.count : nil
    try await retry(wait: wait, attempt: attempt, refusesOthers: refusesOthers) {
      request
    } judge: { outcome throws(ClientError) in
      if case .success(let answer) = outcome {
        do {
          value =
            answer.isSuccess
            ? try parse(answer) : answer.body.flatMap { refused(answer.status, $0) }
        } catch { return "\(error)" }
      }
      return value == nil ? try Self.cause(outcome) : nil
    }
    guard let value else { preconditionFailure("the tries end with a value or an error") }
    return value
  }

  /// Returns why the try of a read must be repeated. Throws if a node has refused the request
  /// permanently.
  static func cause(_ outcome: Result<Answer, NoAnswer>) throws(ClientError) -> String {
    guard case .success(let answer) = outcome, !answer.isSuccess, !answer.isWorthRetrying,
      answer.isOfNode || answer.status == 413
    else { return outcome.failureReason }
    throw ClientError(answer)
  }

  /// Sends a request to the nodes in turn, until `judge` returns no reason to retry. With
  /// `refusesOthers`, it throws at once if all addresses belong to another ledger. `deadline` is
  /// the end of a call that has begun earlier.
  func retry(
    wait: Duration = .zero, attempt: Duration? = nil, refusesOthers: Bool = false,
    startingAt first: Int = 0,
    deadline: ContinuousClock.Instant? = nil, _ request: () -> NodeRequest,
    judge: (Result<Answer, NoAnswer>) throws(ClientError) -> String?
  ) async throws(ClientError) {
    var policy = RetryPolicy(total: deadline.map { $0 - .now } ?? timeout + wait)
    var http = http.withLock { $0 }
    if let makeKey { http.apiKey = await makeKey().filter { !$0.isWhitespace } }
    policy.attempt = (attempt ?? policy.attempt) + wait
    var rounds = NodeRounds(seeds, startingAt: first, policy, silent: silent)
    var causes = [String: String]()
    var isFirst = true
    var found = Found()
    repeat {
      if isFirst || rounds.isRoundOver {
        found = try await nodes(http, isStale: !isFirst, within: rounds.timeLeft, &causes) ?? found
        if refusesOthers, found.isOtherLedger {
          throw .refused(
            status: 421, code: "other_ledger",
            message: "The nodes' addresses now belong to another cluster"
          )
        }
        rounds.nodes = found.nodes.isEmpty ? seeds : found.nodes
        if isFirst { rounds.beginRound() }
        isFirst = false
      }
      guard let attempt = await rounds.next() else { break }
      // Nothing is sent to an address until it has confirmed its cluster.
      guard !found.nodes.isEmpty else { continue }
      let outcome = await rounds.reply(to: request(), attempt, with: http)
      guard let cause = try judge(outcome) else { return }
      // An attempt that the deadline cut short would hide the cause.
      if rounds.timeLeft > .zero || causes[attempt.node.name] == nil {
        causes[attempt.node.name] = cause
      }
    } while true
    let all = causes.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
    throw .unavailable(cause: Task.isCancelled ? "cancelled" : all.joined(separator: "; "))
  }

  private struct Found {
    /// The nodes to ask.
    var nodes: [NodeAddress] = []
    /// Whether another ledger is at all of the cluster's addresses.
    var isOtherLedger = false
  }

  /// Discovers the cluster's nodes again, or returns nil if there is no time left for that.
  private func nodes(
    _ http: NodeClient, isStale: Bool, within limit: Duration, _ causes: inout [String: String]
  ) async throws(ClientError) -> Found? {
    guard !isPinned else { return Found(nodes: seeds) }
    let last = lastSeenCluster.withLock { $0 }
    if let last, !isStale, !last.isLedgerPending { return Found(nodes: last.nodes) }
    guard limit > .milliseconds(50) else { return nil }
    let found = last?.nodes ?? []
    let candidates = found + seeds.filter { seed in !found.contains { $0.url == seed.url } }
    var view = await http.cluster(from: candidates, within: min(limit, .seconds(4)))
    if let last {
      // A cluster that was seen at its very start has shown neither a ledger nor a key.
      let isKnown = last.ledger != nil || last.members.contains { $0.key != nil }
      guard !view.nodes.isEmpty, !isKnown || view.isSameCluster(as: last) else {
        for node in view.nodes { causes[node.name] = Self.foreignCause }
        let rest = found.filter { node in !view.nodes.contains { $0.url == node.url } }
        return Found(nodes: rest, isOtherLedger: rest.isEmpty && view.ledger != nil)
      }
      // A node that is down now may be the only one later.
      view.nodes += view.silent.map(\.node).filter(found.contains)
    } else {
      for (node, reason) in view.silent { causes[node.name] = reason }
      if view.nodes.isEmpty, let denial = view.denial {
        throw .refused(status: 401, code: "credentials_refused", message: denial)
      }
      if let mixture = view.mixture { throw .invalidOptions(mixture) }
      guard !view.nodes.isEmpty else { return Found() }
    }
    if let ledger = last?.ledger ?? view.ledger {
      view.ledger = ledger
      view.isLedgerPending = false
      for place in view.nodes.indices { view.nodes[place].ledger = ledger }
    }
    lastSeenCluster.withLock { $0 = view }
    return Found(nodes: view.nodes)
  }
}
