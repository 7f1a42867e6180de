import TerminalKit
import PlainText
package import SyncpayClient

/// Sends an operator's requests to the cluster. Any node accepts a request and forwards it.
package struct OperatorClient: Sendable {
  private static let attemptMin = Duration.milliseconds(300)

  private let client: NodeClient
  private let nodes: [NodeAddress]
  private let timeout: Duration

  /// `timeout`: for all tries of a request together.
  package init(client: NodeClient, nodes: [NodeAddress], timeout: Duration) {
    (self.client, self.nodes, self.timeout) = (client, nodes, timeout)
  }

  /// Sends a request until a node carries it out or refuses it permanently.
  ///
  /// The request is repeated only if that is certainly safe: if a node could not be reached, or
  /// answered with `Retry-After` that nothing was done and that a retry may succeed.
  ///
  /// - Throws: `CommandFailure`: refused, with the node's message; or unreachable, also if it is
  ///   unknown whether the request was carried out.
  package func send(_ request: NodeRequest) async throws -> WithJSON<DoneResponse> {
    var rounds = NodeRounds(nodes, RetryPolicy(total: timeout, attempt: timeout))
    // The last reason of each node, and the nodes that are not the one that must carry it out.
    var reasons: [String: String] = [:]
    var misdirected: Set<String> = []
    // A try with hardly any time left would end in doubt.
    while let attempt = await rounds.next(), reasons.isEmpty || attempt.limit > Self.attemptMin {
      let node = attempt.node
      let answer: Answer
      do throws(NoAnswer) { answer = try await rounds.send(request, attempt, with: client) } catch {
        guard error.isUnsent else { throw Self.inDoubt("\(node.name): \(error.reason)") }
        reasons[node.url] = "\(node.name): \(error.reason)"
        continue
      }
      if answer.isSuccess, let done = try? WithJSON<DoneResponse>(reading: answer.body ?? .null) {
        return done
      }
      let code = answer.body?["code"]?.text
      if code == "in_doubt" { throw Self.inDoubt(answer.sentence) }
      let isRefusal = answer.isOfNode && answer.status / 100 == 4 && !answer.isWorthRetrying
      guard answer.nodeErrorCode != nil || isRefusal else {
        throw Self.inDoubt("\(node.name): \(Result.success(answer).failureReason)")
      }
      if answer.status == 421 {
        misdirected.insert(node.url)
        guard nodes.allSatisfy({ misdirected.contains($0.url) }) else { continue }
      }
      guard answer.retryAfter != nil, answer.status != 421 else {
        throw CommandFailure(.refused, "\(node.name): \(answer.sentence)")
      }
      reasons[node.url] = "\(node.name): \(answer.sentence)"
      // The next node would forward it to the same leader.
      if answer.status == 409 { rounds.endRound() }
    }
    let all = nodes.compactMap { reasons[$0.url] }.joined(separator: "; ")
    throw CommandFailure(.unreachable, "the request timed out, and nothing was changed: \(all).")
  }

  private static func inDoubt(_ reason: String) -> CommandFailure {
    CommandFailure(
      .unreachable,
      "it is not known whether the request was carried out (\(reason)); check before you repeat"
        + " it: syncpay members list, syncpay leader show, syncpay policy get.")
  }

  /// The answer to a GET request: the leader's if it answered, because the leader has the most
  /// complete information; otherwise that of any node.
  package func look<Value: Response>(_ path: String) async throws -> Value {
    let limit = min(timeout, .seconds(5))
    let answers = await withTaskGroup { group in
      for (position, node) in nodes.enumerated() {
        group.addTask {
          do throws(NoAnswer) {
            let answer = try await client.send(.get(path), to: node, within: limit)
            return (
              position, answer.isSuccess ? answer.body : nil, answer.sentence, answer.isDenial
            )
          } catch {
            return (position, nil, error.reason, false)
          }
        }
      }
      var answers: [(position: Int, body: JSONDocument?, reason: String, isDenied: Bool)] = []
      for await answer in group { answers.append(answer) }
      return answers.sorted { $0.position < $1.position }
    }
    let bodies = answers.compactMap(\.body)
    // If two nodes consider themselves the leader, the one with the later term is.
    let leaders = bodies.filter { $0["leader"]?.text != nil && $0["leader"] == $0["node_id"] }
    let latest = leaders.max { ($0["term"]?.integer ?? 0) < ($1["term"]?.integer ?? 0) }
    if let body = latest ?? bodies.first { return try Value(reading: body) }
    if let denial = answers.first(where: \.isDenied) {
      throw CommandFailure(.refused, "\(nodes[denial.position].name): \(denial.reason)")
    }
    let reasons = answers.map { "\(nodes[$0.position].name): \($0.reason)" }
    throw CommandFailure(
      .unreachable, "no node could serve the request: " + reasons.joined(separator: "; ") + ".")
  }
}
