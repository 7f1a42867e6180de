import TerminalKit
import SyncpayClient

/// Sends reads that any node can answer. Asks the nodes in turn until one answers.
struct Reader: Sendable {
  let client: NodeClient
  let nodes: [NodeAddress]
  let timeout: Duration
  /// Whether it asks again until the time is up, so that it outlasts an election.
  var isPatient: Bool = false
  let silent = SilentNodes()

  var ledger: LedgerClient { LedgerClient(client, seeds: nodes, isPinned: true, timeout: timeout) }

  /// Asks the nodes in turn until one gives a definite answer.
  ///
  /// - Throws: `CommandFailure`: refused, with the node's message, or unreachable.
  func get(_ path: String, _ query: [(String, String?)] = []) async throws -> JSONDocument {
    try await answer(path, query).body ?? .null
  }

  /// Like ``get(_:_:)``, but also returns a node's refusal that has one of these statuses.
  func answer(
    _ path: String, _ query: [(String, String?)], or statuses: [Int] = []
  ) async throws -> Answer {
    try await answer(.get(path, query), or: statuses)
  }

  /// The same for any request that changes nothing.
  func answer(_ request: NodeRequest, or statuses: [Int]) async throws -> Answer {
    let policy = RetryPolicy(total: timeout, attempt: timeout / max(nodes.count, 1))
    var rounds = NodeRounds(nodes, policy, silent: silent)
    var reasons: [String] = []
    // A node that is only busy will respond later, so it gets the whole time.
    var isBusy: Bool = false
    var summary: String = "no node responded: "
    while !rounds.isRoundOver || exchange(&isBusy, with: false) || isPatient,
      let attempt = await rounds.next()
    {
      let node = attempt.node
      let answer: Answer
      do throws(NoAnswer) {
        answer = try await rounds.send(request, attempt, with: client)
      } catch {
        let reason: String = "\(node.name): \(error.reason)"
        if !reasons.contains(reason) { reasons.append(reason) }
        continue
      }
      if answer.isSuccess, answer.body != nil || request.reading == .bytes { return answer }
      if answer.isOfNode || answer.status == 413, statuses.contains(answer.status) { return answer }
      guard answer.isWorthRetrying || answer.isSuccess || !answer.isOfNode else {
        throw CommandFailure(.refused, "\(node.name): \(answer.sentence)")
      }
      if ["index_building", "overloaded"].contains(answer.body?["code"]?.text) { isBusy = true }
      summary = "no node could serve the request: "
      reasons.removeAll { $0.hasPrefix("\(node.name): ") }
      reasons.append("\(node.name): " + (answer.isSuccess ? "not JSON" : answer.sentence))
    }
    throw CommandFailure(.unreachable, summary + reasons.joined(separator: "; ") + ".")
  }
}

extension Reader {
  /// After an import the index of dates may be behind. A node waits 3 s before it says so.
  func waitForIndex(_ query: [(String, String?)] = []) async throws {
    for _ in 0..<200 {
      let answer: Answer = try await answer("/v1/periods", query, or: [503])
      guard answer.body?["code"]?.text == "index_building" else { return }
      Terminal.progress("waiting for the node's index …")
    }
  }

  /// Calls `take` with the elements of each page of a list, until it returns false.
  func forEachPage(
    of name: String, at path: String, _ query: [(String, String?)],
    _ take: ([JSONDocument]) throws -> Bool
  ) async throws {
    var cursor: String?
    repeat {
      let page: JSONDocument = try await get(path, query + [("cursor", cursor)])
      guard try take(page[name]?.elements ?? []) else { return }
      cursor = try TransactionPage(page).cursor(after: cursor)
    } while cursor != nil
  }

  /// Sends several requests at a time, and calls `take` with each position and its response.
  func forEachAnswer(
    to requests: some Sequence<NodeRequest>, or statuses: [Int],
    _ take: (Int, Answer) throws -> Void
  ) async throws {
    try await withThrowingTaskGroup(of: (Int, Answer).self) { tasks in
      for (place, request) in requests.enumerated() {
        if place >= 8, let (done, answer) = try await tasks.next() { try take(done, answer) }
        tasks.addTask { (place, try await answer(request, or: statuses)) }
      }
      for try await (done, answer) in tasks { try take(done, answer) }
    }
  }
}

/// A page of `GET /transactions`.
struct TransactionPage: Sendable {
  /// Maximum page size of a node.
  static let limitMax = 1000

  let transactions: [JSONDocument]
  let nextCursor: String?

  init(_ body: JSONDocument) {
    transactions = body["transactions"]?.elements ?? []
    nextCursor = body["next_cursor"]?.text
  }

  /// The cursor of the next page; nil at the end. `last`: the cursor of this page.
  func cursor(after last: String?) throws(CommandFailure) -> String? {
    guard let nextCursor, nextCursor == last else { return nextCursor }
    throw CommandFailure(.refused, "the node returned the same cursor again.")
  }
}

/// One balance of `GET /get_ledger` or of `syncpay-audit ledger --format json`.
struct LedgerRow: Equatable, Sendable {
  let account: String
  let currency: String
  /// The balance as exact text.
  let balance: String
  /// The balance without what holds have reserved; nil if the response does not give it.
  var available: String?
}

extension LedgerRow {
  init(_ account: JSONDocument) {
    self.init(
      account: account["account"]?.text ?? "", currency: account["currency"]?.text ?? "",
      balance: account["balance"]?.text ?? "", available: account["available"]?.text)
  }

  /// The balances in an answer of a node or of the earlier system, or in the audit's report.
  static func all(in document: JSONDocument) -> [LedgerRow] {
    if let rows = document["accounts"]?.elements { return rows.map(LedgerRow.init) }
    let currencies = document["balances_by_currency"] ?? ["USD": document["balances"] ?? .null]
    return (currencies.members ?? []).flatMap { currency in
      (currency.value.members ?? []).map {
        LedgerRow(account: $0.name, currency: currency.name, balance: $0.value.text ?? "")
      }
    }
  }
}
