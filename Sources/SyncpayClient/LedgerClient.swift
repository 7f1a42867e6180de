import PlainText
import Synchronization
public import SyncpayKit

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
    /// File with the authorities of the nodes' certificates (PEM); nil for the system's.
    public var authoritiesFile: String?
    /// Files with this client's certificate and with its private key (PEM).
    public var certificateFile, privateKeyFile: String?

    /// The defaults for these nodes.
    public init(nodes: [String], key: String? = nil) { (self.nodes, self.key) = (nodes, key) }
  }

  /// Most operations in one request, and about most bytes.
  private static let listLimits = (count: 1000, byteCount: 1 << 20)

  private let http: NodeClient
  private let seeds: [NodeAddress]
  private let timeout: Duration
  private let makeKey: (@Sendable () async -> String)?
  private let silent = SilentNodes()
  /// The cluster as it was last seen, with every node that has confirmed that it belongs to it.
  private let known = Mutex<ClusterView?>(nil)

  /// A client that has not connected yet. Call ``close()`` when it is no longer needed.
  public convenience init(_ options: Options) throws(ClientError) {
    let seeds = options.nodes.compactMap { NodeAddress(typed: $0) }
    guard seeds.count == options.nodes.count, !seeds.isEmpty, options.timeout > .zero else {
      throw .invalidOptions(
        "give a time limit, and nodes as http://HOST:PORT or https://HOST:PORT.")
    }
    let tls = ClientTLSFiles(
      authorities: options.authoritiesFile, certificate: options.certificateFile,
      key: options.privateKeyFile)
    let isSecret = seeds.contains { $0.url.hasPrefix("https:") }
    self.init(
      try NodeClient(tls: tls, apiKey: options.key, isKeySecret: isSecret), seeds: seeds,
      timeout: options.timeout, makeKey: options.makeKey)
  }

  /// A client over connections that the caller closes.
  package init(
    _ http: NodeClient, seeds: [NodeAddress], timeout: Duration,
    makeKey: (@Sendable () async -> String)? = nil
  ) {
    (self.http, self.seeds, self.timeout, self.makeKey) = (http, seeds, timeout, makeKey)
  }

  /// Runs `body` with a client, and closes that afterwards.
  public static func with<Result>(
    _ options: Options, _ body: (LedgerClient) async throws -> Result
  ) async throws -> Result {
    let client = try LedgerClient(options)
    do {
      let result = try await body(client)
      await client.close()
      return result
    } catch {
      await client.close()
      throw error
    }
  }

  /// Closes all connections.
  public func close() async { await http.close() }

  // MARK: Operations

  /// Applies an operation once, and returns its outcome with its entries.
  @discardableResult
  public func send(_ operation: LedgerOperation) async throws(ClientError) -> LedgerEvent {
    try await send([operation])[0].get()
  }

  /// Applies independent operations, and returns the outcome of each. They are applied in order,
  /// unless a failure makes it send some of them again: use a group for those that need each other.
  /// The time limit holds for each thousand.
  public func send(_ operations: [LedgerOperation]) async -> [Result<LedgerEvent, ClientError>] {
    var results: [Result<LedgerEvent, ClientError>] = []
    while results.count < operations.count {
      var (list, byteCount) = ([(id: String, line: String)](), 0)
      for operation in operations[results.count...].prefix(Self.listLimits.count)
      where byteCount < Self.listLimits.byteCount {
        list.append((operation.id, operation.body.description))
        byteCount += list[list.count - 1].line.utf8.count
      }
      let (outcomes, failure) = await send(list)
      results += outcomes
      // Later ones would fail in the same way, each after its own time.
      if let failure { results += operations[results.count...].map { _ in .failure(failure) } }
    }
    return results
  }

  private func send(
    _ list: [(id: String, line: String)]
  ) async -> ([Result<LedgerEvent, ClientError>], failure: ClientError?) {
    var results = [Result<LedgerEvent, ClientError>?](repeating: nil, count: list.count)
    var (open, inDoubt, failure) = (Array(list.indices), Set<Int>(), ClientError?.none)
    do throws(ClientError) {
      try await retry {
        let body = "[" + open.map { list[$0].line }.joined(separator: ",") + "]"
        return NodeRequest(method: "POST", path: "/v1/operations", body: Array(body.utf8))
      } judge: { outcome throws(ClientError) in
        guard case .success(let answer) = outcome, answer.isSuccess,
          let items = answer.body?.elements, items.count == open.count,
          zip(items, open).allSatisfy({ Self.isAnswer($0, about: list[$1].id) })
        else {
          if Self.mayHaveRecorded(outcome) { inDoubt.formUnion(open) }
          return try Self.cause(outcome)
        }
        var cause: String?
        for (place, item) in zip(open, items) {
          let status = item["http_status"]?.integer ?? 409
          if let event = LedgerEvent(item), event.isApplied {
            results[place] = .success(event)
          } else if status >= 500 {
            if status == 500 || item["code"] == "outcome_unknown" { inDoubt.insert(place) }
            cause = ClientError(item, status: status).description
          } else if inDoubt.contains(place), status != 409, status != 422 {
            // This says nothing of the earlier try.
            let why = ClientError(item, status: status).description
            results[place] = .failure(.inDoubt(transactionID: list[place].id, cause: why))
          } else {
            results[place] = .failure(ClientError(item, status: status))
          }
        }
        open.removeAll { results[$0] != nil }
        return cause
      }
    } catch { failure = error }
    let cause =
      if case .unavailable(let cause)? = failure { cause } else { failure?.description ?? "" }
    let all = results.enumerated().map { place, result in
      result
        ?? .failure(
          inDoubt.contains(place)
            ? .inDoubt(transactionID: list[place].id, cause: cause)
            : failure ?? .unavailable(cause: cause))
    }
    return (all, failure)
  }

  /// Whether an element of an answer can be read, and is about the operation with an id.
  private static func isAnswer(_ item: JSONDocument, about id: String) -> Bool {
    guard item["http_status"] != nil else { return LedgerEvent(item)?.transactionID == id }
    // A refusal need not repeat an id that is not valid.
    let isValid = id.utf8.count <= 100 && id.utf8.allSatisfy { (0x21...0x7e).contains($0) }
    return !isValid || item["transaction_id"]?.text ?? id == id
  }

  private static func mayHaveRecorded(_ outcome: Result<Answer, NoAnswer>) -> Bool {
    switch outcome {
    case .success(let answer): answer.isSuccess || answer.mayHaveRecorded
    case .failure(let silence): !silence.isUnsent
    }
  }

  // MARK: Reads

  /// An account as it is now; nil if it does not exist.
  public func account(
    _ name: String, currency: String? = nil
  ) async throws(ClientError) -> LedgerAccount? {
    let request = NodeRequest.get("/v1/accounts/" + name.queryEncoded, [("currency", currency)])
    return try await read(request, unless: "unknown_account") {
      $0.body.flatMap(LedgerAccount.init)
    }
  }

  /// The outcome of the operation with an id, also if it was rejected; nil if there is none.
  public func operation(_ id: String) async throws(ClientError) -> LedgerEvent? {
    try await read(.get("/v1/operations/" + id.queryEncoded), unless: "transaction_unknown") {
      $0.body.flatMap(LedgerEvent.init).flatMap { $0.transactionID == id ? $0 : nil }
    }
  }

  /// The public keys whose signatures count. Save them at a time when you trust the nodes.
  public func trustPolicy() async throws(ClientError) -> String {
    try await read(.get("/v1/trust-policy")) { $0.text }
  }

  /// The proof of an operation's outcome, as text to keep, after it has been verified under a
  /// ``trustPolicy()``. Throws for a rejected operation, unless `anyOutcome` is set.
  public func receipt(
    _ id: String, policy: String, anyOutcome: Bool = false
  ) async throws(ClientError) -> (text: String, verified: VerifiedReceipt) {
    let name = id.queryEncoded
    let request = NodeRequest.get(
      anyOutcome ? "/v1/receipts/\(name)" : "/v1/payments/\(name)/receipt")
    let text = try await read(request, wait: .seconds(2)) { $0.text }
    var why = "it is of another operation"
    do {
      let verified = try VerifiedReceipt(receipt: text, policy: policy, anyOutcome: anyOutcome)
      if verified.transactionID == id { return (text, verified) }
    } catch { why = error.description }
    throw .refused(
      status: 200, code: "receipt_invalid", message: "The receipt proves nothing: \(why)")
  }

  /// The cluster's name.
  package func clusterName() async throws(ClientError) -> String {
    try await read(.get("/v1/members")) { $0.body?["cluster"]?.text }
  }

  private func read<Value>(
    _ request: NodeRequest, unless absence: String, _ parse: (Answer) -> Value?
  ) async throws(ClientError) -> Value? {
    do { return try await read(request, parse) } catch {
      guard case .refused(404, absence, _) = error else { throw error }
      return nil
    }
  }

  /// Reads from any node. `wait`: how long a node may wait before it answers.
  package func read<Value>(
    _ request: NodeRequest, wait: Duration = .zero, _ parse: (Answer) -> Value?
  ) async throws(ClientError) -> Value {
    var value: Value?
    try await retry(wait: wait) {
      request
    } judge: { outcome throws(ClientError) in
      if case .success(let answer) = outcome, answer.isSuccess { value = parse(answer) }
      return value == nil ? try Self.cause(outcome) : nil
    }
    guard let value else { preconditionFailure("the tries end with a value or an error") }
    return value
  }

  // MARK: Retrying

  /// Why a try must be repeated. Throws if a node has refused the request for good.
  private static func cause(_ outcome: Result<Answer, NoAnswer>) throws(ClientError) -> String {
    switch outcome {
    case .failure(let silence): return silence.reason
    case .success(let answer) where answer.isWorthRetrying: return answer.sentence
    case .success(let answer) where answer.isSuccess:
      return "no syncpay node answers there, or its answer does not fit the request"
    case .success(let answer) where !answer.isOfNode: return "no syncpay node answers there"
    case .success(let answer): throw ClientError(answer.body, status: answer.status)
    }
  }

  /// Sends requests to the nodes in turn, until `judge` names no cause for a further try.
  private func retry(
    wait: Duration = .zero, _ request: () -> NodeRequest,
    judge: (Result<Answer, NoAnswer>) throws(ClientError) -> String?
  ) async throws(ClientError) {
    var http = http
    if let makeKey { http.apiKey = await makeKey() }
    var policy = RetryPolicy(total: timeout + wait)
    policy.attempt += wait
    var rounds = NodeRounds(seeds, policy, silent: silent)
    var (causes, isFirst) = ([String: String](), true)
    repeat {
      if isFirst || rounds.isRoundOver {
        let nodes = try await nodes(http, isStale: !isFirst, within: rounds.timeLeft, &causes)
        rounds.nodes = nodes.isEmpty ? seeds : nodes
        if isFirst { rounds.beginRound() }
        isFirst = false
      }
      guard let attempt = await rounds.next() else { break }
      // An address that has not shown its cluster gets nothing.
      guard known.withLock({ $0 != nil }) else { continue }
      let outcome: Result<Answer, NoAnswer>
      do { outcome = .success(try await rounds.send(request(), attempt, with: http)) } catch {
        outcome = .failure(error)
      }
      guard let cause = try judge(outcome) else { return }
      // A try that the deadline cut short would hide the cause.
      if rounds.timeLeft > .zero || causes[attempt.node.name] == nil {
        causes[attempt.node.name] = cause
      }
    } while true
    let all = causes.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
    throw .unavailable(cause: Task.isCancelled ? "cancelled" : all.joined(separator: "; "))
  }

  /// The nodes to ask; none if no node has ever answered.
  private func nodes(
    _ http: NodeClient, isStale: Bool, within limit: Duration, _ causes: inout [String: String]
  ) async throws(ClientError) -> [NodeAddress] {
    let last = known.withLock { $0 }
    if let last, !isStale { return last.nodes }
    guard limit > .milliseconds(50) else { return last?.nodes ?? [] }
    let found = last?.nodes ?? []
    let candidates = found + seeds.filter { seed in !found.contains { $0.url == seed.url } }
    var view = await http.cluster(from: candidates, within: min(limit, .seconds(4)))
    guard let last else {
      for (node, reason) in view.silent { causes[node.name] = reason }
      if view.nodes.isEmpty, let denial = view.denial {
        throw .refused(status: 401, code: "credentials_refused", message: denial)
      }
      guard view.foreign.isEmpty else {
        throw .invalidOptions("the nodes belong to several clusters.")
      }
      guard !view.nodes.isEmpty else { return [] }
      known.withLock { $0 = view }
      return view.nodes
    }
    guard view.isSameCluster(as: last) else { return last.nodes }
    // A node that is down now may be the only one later.
    view.nodes += view.silent.map(\.node).filter(found.contains)
    known.withLock { $0 = view }
    return view.nodes
  }
}
