import LedgerRecords
import Replica

extension Endpoint {
  /// Endpoints for the cluster's members, leader and rules.
  static let administration = [
    Endpoint(
      "GET", "/v1/members", for: AccessRole.allCases, "lists the members of the cluster",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      let ledger = await node.ledgerIdentity.text()
      return try await status(request, node, fresh: true) {
        $0.members($1, $2, ledger: ledger)
      }
    },
    change(
      "POST", "/v1/members", "adds, promotes, demotes, replaces or removes a member", .members,
      for: .member),
    Endpoint(
      "GET", "/v1/leader", for: [.operate, .member], "reports the leader",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      try await status(request, node, fresh: true) { $0.leader($1, $2) }
    },
    change("POST", "/v1/leader", "transfers leadership to another node", .leader, for: .operate),
    Endpoint(
      "GET", "/v1/policy", for: [.operate, .policy], "lists the rules that all nodes follow",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      try await status(request, node, fresh: true) { $0.policy($1, $2) }
    },
    change("POST", "/v1/policy", "sets a rule", .policy, for: .policy),
    // PUT is idempotent, and so is setting a rule.
    change("PUT", "/v1/policy", "sets a rule", .policy, for: .policy),
    change(
      "POST", "/v1/cluster/finalize", "raises the log's feature level after an upgrade", .finalize,
      for: .policy),
    Endpoint("GET", "/v1/access", for: [.access], "lists what principals may do, and the API keys")
    { request, node async throws(HTTPProblem) in
      try request.party.requireKnown()
      return HTTPAnswer(200, node.text.access(node.status.access().table))
    },
    change(
      "POST", "/v1/access", "sets what a principal may do, adds or removes an API key", .access,
      for: .access),
  ]

  private static func change(
    _ method: String, _ path: String, _ summary: String, _ action: OperatorAction,
    for role: AccessRole
  ) -> Endpoint {
    Endpoint(method, path, for: [role], summary) {
      request, node async throws(HTTPProblem) in
      if action == .access { try request.party.requireKnown() }
      let change = try request.read { body throws(HTTPProblem) in
        try OperatorBody.request(action, body, from: request.party.principal)
      }
      if case .addLearner = change, node.identity.isSandbox {
        throw HTTPProblem(
          409, "sandbox", "A sandbox is a single node and cannot have other members")
      }
      switch await node.administration.administer(change, by: request.party.principal ?? "") {
      case .done(let index):
        guard action == .finalize else { return HTTPAnswer(200, node.text.done(index)) }
        return HTTPAnswer(200, node.text.finalized(index, node.status.status()))
      case .refused(.transferFailed)
      where action == .leader
        && node.status.status().members.count(where: { $0.role != .learner }) == 1:
        throw HTTPProblem(409, "last_voter", "No other voter can take over; promote one first")
      case .refused(let refusal):
        throw HTTPProblem(refusal, retryAfterSeconds: node.administration.retryAfterSeconds)
      case .notUpgraded(let shortfall):
        throw HTTPProblem(shortfall, name: node.identity.name(of: shortfall.member))
      }
    }
  }
}
