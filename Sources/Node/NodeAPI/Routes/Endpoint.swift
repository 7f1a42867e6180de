import LedgerRecords
import Bytes
import NIOCore

/// One method of one resource of the HTTP API.
///
/// Routing, 405 answers, the table in the API's documentation and the roles are derived from these
/// values: see ``EndpointTable``.
package final class Endpoint: Sendable {
  typealias Answer =
    @Sendable (EndpointRequest, NodeResources) async throws(HTTPProblem) -> HTTPAnswer
  /// Parses a short request without any effect. If it throws or returns nil, the request gets a
  /// task, which parses it again and reports its errors.
  typealias Shortcut =
    @Sendable (EndpointRequest, NodeResources) throws(HTTPProblem) -> ShortRequest?

  /// GET, POST, PUT or PATCH. GET also covers HEAD (RFC 9110 §9.3.2).
  package let method: String
  /// The path. One part may be a variable: `/transactions/{id}`.
  package let path: String
  /// The roles that may use it, each of them alone. Empty: everybody, also load balancers and
  /// monitors.
  let roles: [AccessRole]
  /// The roles with which a request can succeed. The others are admitted only because a release
  /// has done so, and the ledger then rejects their requests.
  let sufficientRoles: [AccessRole]
  /// Purpose, for the documentation. It begins in lower case and has no full stop.
  let summary: String
  /// Names of the query parameters. If there are none, the query is ignored.
  let parameters: [String]
  /// Whether its request has a body.
  package let hasBody: Bool
  /// The forms of the body, any of them.
  package let contents: [BodyContent]
  let answer: Answer
  let shortcut: Shortcut?
  /// Whether it is a read that starts on its connection's event loop. Such an endpoint moves long
  /// work to other threads itself, and shows nothing newer than what it has read from the ledger.
  let isShortRead: Bool
  /// Whether a request waits for a turn in the ``ReadBudget``. The feed takes one for each page
  /// instead. Probes cost nothing, and a load balancer must not take a busy node for a dead one.
  let takesTurn: Bool
  /// Whether a request changes the cluster.
  package let changesCluster: Bool

  init(
    _ method: String, _ path: String, for roles: [AccessRole],
    alsoAdmitting others: [AccessRole] = [], _ summary: String,
    parameters: [String] = [], contents: [BodyContent] = [.json], isShortRead: Bool = false,
    _ answer: @escaping Answer, shortcut: Shortcut? = nil
  ) {
    self.method = method
    self.path = path
    (self.roles, sufficientRoles) = (roles + others, roles)
    self.summary = summary
    self.parameters = parameters
    self.contents = contents
    (self.answer, self.shortcut, self.isShortRead) = (answer, shortcut, isShortRead)
    hasBody = method != "GET"
    takesTurn =
      method == "GET" && !["/v1/events", "/ping", "/livez", "/readyz", "/health"].contains(path)
    // In a batch request, that is checked for each operation.
    changesCluster =
      method != "GET" && !path.hasPrefix(Self.sandboxPrefix) && !contents.contains(.jsonLines)
      && !Set(roles + others).isDisjoint(with: [.operate, .member, .policy, .access])
  }

  /// Whether monitors read it. They need no client certificate, and are served without a leader.
  package var isMetrics: Bool { roles.first == .metrics }

  /// Whether everybody may use it.
  package var isPublic: Bool { roles.isEmpty }

  /// Whether its requests may have many payments: larger ones are allowed, and fewer of them at a
  /// time.
  package var takesMany: Bool { contents.contains(.jsonLines) }

  /// Parses a request's query. A read without parameters ignores it, but a write must not.
  func query(_ text: Substring) throws(HTTPProblem) -> QueryText {
    text.isEmpty || parameters.isEmpty && !hasBody
      ? QueryText()
      : try QueryText(
        text, known: parameters, repeatable: path == AccountSearch.path ? "account" : nil)
  }

  /// The roles for the documentation.
  var rolesText: String {
    roles == AccessRole.allCases
      ? "any" : roles.isEmpty ? "–" : sufficientRoles.map { "`\($0.name)`" }.joined(separator: " ")
  }

  /// Methods for the field `Allow`.
  var methods: [String] { method == "GET" ? ["GET", "HEAD"] : [method] }
}

/// The header fields that endpoints read.
package struct RequestHeaders: Sendable {
  package static let eventsType = "text/event-stream"

  /// Whether `Accept` names server-sent events.
  package var acceptsEvents = false
  package var lastEventID: String?
  /// The ``LedgerIdentity`` that the client expects.
  package var ledger: String?

  package init() {}
}

/// A request after routing.
package struct EndpointRequest: Sendable {
  /// Value of the variable in the path; empty if the endpoint has none.
  var name = ""
  /// The endpoint's query parameters.
  var query = QueryText()
  /// Who sent the request.
  var party = RequestParty.anyone
  /// The body, at most the configured limit; empty if the endpoint has none.
  var body = ByteBuffer()
  /// The form of the body.
  var content = BodyContent.json
  /// The id of payments that have none.
  var idempotencyKey = IdempotencyKey()
  var headers = RequestHeaders()
  /// The party with its present rights; nil if they cannot change.
  var admitAgain: Admission?

  package typealias Admission = @Sendable () async throws(HTTPProblem) -> RequestParty

  /// Parses the body with `read`.
  func read<Value>(
    _ read: (borrowing RawSpan) throws(HTTPProblem) -> Value
  ) throws(HTTPProblem) -> Value {
    let result: Result<Value, HTTPProblem> = body.withUnsafeReadableBytes { raw in
      do throws(HTTPProblem) { return .success(try read(raw.bytes)) } catch {
        return .failure(error)
      }
    }
    return try result.get()
  }
}
