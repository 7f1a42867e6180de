import LedgerRecords
import PlainText

extension Endpoint {
  /// Endpoints for the state of the node.
  static let states = [
    Endpoint(
      "GET", "/health", for: [],
      "summarizes the node's health; 503 while it refuses payments",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      var answer = try await status(request, node, fresh: false) {
        $0.health($1, $2, hasCounts: !request.party.isStranger)
      }
      // Load balancers check only the status code.
      if let why = node.status.status().unavailability {
        (answer.status, answer.retryAfterSeconds) = (503, why.retryAfterSeconds)
      }
      return answer
    },
    Endpoint(
      "GET", "/status", for: [.operate, .audit, .backup], "reports the node's complete state",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      try await status(request, node, fresh: false) { $0.status($1, $2) }
    },
    Endpoint("GET", "/ping", for: [], "confirms that the node responds", alive),
    Endpoint("GET", "/config", for: [.operate], "returns the settings that the node runs with") {
      _, node async throws(HTTPProblem) in
      HTTPAnswer(200, node.identity.settings)
    },
    Endpoint("GET", "/livez", for: [], "confirms that the process responds", alive),
    Endpoint("GET", "/readyz", for: [], "reports whether the node accepts payments") {
      request, node async throws(HTTPProblem) in
      if let why = node.status.status().unavailability { throw HTTPProblem(notReady: why) }
      return try await alive(request, node)
    },
  ]

  @Sendable private static func alive(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    HTTPAnswer(200, node.text.alive())
  }

  /// Answers with the node's state. With `fresh`, or for a linearizable read, the state is taken
  /// anew.
  static func status(
    _ request: EndpointRequest, _ node: NodeResources, fresh: Bool,
    _ write: (AnswerText, NodeStatus, ReadConsistency) -> JSONMembers
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let consistency = try request.query.consistency(default: .local)
    try await node.confirm(consistency)
    let isFresh = fresh || consistency == .linearizable
    let status = isFresh ? await node.status.freshStatus() : node.status.status()
    return HTTPAnswer(200, write(node.text, status, consistency))
  }
}
