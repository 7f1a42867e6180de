import CommandKit

/// Sends reads that any node can answer. Asks the nodes in turn until one answers.
struct Reader: Sendable {
  let client: NodeClient
  let nodes: [NodeAddress]
  let timeout: Duration
  let silent = SilentNodes()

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
    while !rounds.isRoundOver, let attempt = await rounds.next() {
      let node = attempt.node
      let answer: Answer
      do throws(NoAnswer) {
        answer = try await rounds.send(request, attempt, with: client)
      } catch {
        reasons.append("\(node.name): \(error.reason)")
        continue
      }
      if answer.isSuccess, answer.body != nil { return answer }
      if answer.isOfNode || answer.status == 413, statuses.contains(answer.status) { return answer }
      guard answer.isWorthRetrying || answer.isSuccess || !answer.isOfNode else {
        throw CommandFailure(.refused, "\(node.name): \(answer.sentence)")
      }
      reasons.append("\(node.name): " + (answer.isSuccess ? "not JSON" : answer.sentence))
    }
    throw CommandFailure(
      .unreachable, "no node answered: " + reasons.joined(separator: "; ") + ".")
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

  /// The balances in a document of any known format:
  /// `{"balances_by_currency": {"USD": {"alice": -1.50}}}`, which is preferred;
  /// `{"balances": {"alice": {"USD": "-1.50"}}}` with numbers or strings, with or without
  /// currencies; or rows with `account`, `currency` and `balance`.
  static func all(in document: JSONDocument) -> [LedgerRow] {
    if let rows = document.elements { return rows.flatMap(rows(ofRow:)) }
    if let currencies = document["balances_by_currency"]?.members {
      return currencies.flatMap { currency in
        (currency.value.members ?? []).compactMap { account in
          account.value.text.map {
            LedgerRow(account: account.name, currency: currency.name, balance: $0)
          }
        }
      }
    }
    for name in ["balances", "accounts", "ledger"] {
      guard let inner = document[name] else { continue }
      if let rows = inner.elements { return rows.flatMap(Self.rows(ofRow:)) }
      return (inner.members ?? []).flatMap { rows(account: $0.name, $0.value) }
    }
    return rows(ofRow: document)
  }

  private static func rows(ofRow row: JSONDocument) -> [LedgerRow] {
    guard let account = row["account"]?.text ?? row["name"]?.text else { return [] }
    guard let balance = row["balance"] ?? row["balances"] else { return [] }
    guard let text = balance.text else { return rows(account: account, balance) }
    return [LedgerRow(account: account, currency: row["currency"]?.text ?? "USD", balance: text)]
  }

  private static func rows(account: String, _ value: JSONDocument) -> [LedgerRow] {
    if let text = value.text {
      return [LedgerRow(account: account, currency: "USD", balance: text)]
    }
    return (value.members ?? []).compactMap { member in
      let text = member.value.text ?? member.value["balance"]?.text
      return text.map { LedgerRow(account: account, currency: member.name, balance: $0) }
    }
  }
}
