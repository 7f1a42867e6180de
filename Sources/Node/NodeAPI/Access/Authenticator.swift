package import LedgerRecords
import Bytes
package import Certificates
import Telemetry

/// Whether clients must prove for whom they act.
package enum AuthenticationMode: String, Sendable, CaseIterable {
  /// They need not, and what they may do depends on the listener alone.
  case off
  /// Requests with an API key are checked; the others are served as with ``off``. For the time in
  /// which the clients of a running cluster receive their keys.
  case optional
  /// Every request needs credentials, except those that load balancers send.
  case required
}

/// Finds out who sent a request: the principal of a client certificate, an API key or a JSON Web
/// Token. What the principal may do stands in the log (``AccessTable``), as far as this node has
/// applied it.
package final class Authenticator: Sendable {
  /// Time without a leader after which the node does not trust its rules any more, nanoseconds. A
  /// rule or a key may have been revoked meanwhile.
  static let leaderlessNanosecondsMax: Int64 = 5_000_000_000

  /// What a client presented.
  package struct Credentials: Sendable {
    /// Whom the client's certificate identifies, or why it is refused; nil without a certificate.
    var certificate: CertificateVerdict?
    /// The value of the header field `Authorization`; nil without one.
    var authorization: String?
    /// The client's IP address; nil if unknown.
    var address: String?

    package init(
      certificate: CertificateVerdict? = nil, authorization: String? = nil, address: String? = nil
    ) {
      self.certificate = certificate
      self.authorization = authorization
      self.address = address
    }
  }

  /// The content of the header field `Authorization`.
  private enum Bearer {
    case key(String)
    case unverifiedToken(String)
    case token(Result<TokenVerifier.Claims, TokenRefusal>)
  }

  /// The label under which a refusal is counted, by its code.
  private static let mechanisms: [String: String] = [
    HTTPProblem.apiKeyInvalid.code: "api_key", HTTPProblem.tokenRefused(.malformed).code: "jwt",
    HTTPProblem.credentialsMissing.code: "none", HTTPProblem.credentialsDisagree.code: "several",
  ]

  package let mode: AuthenticationMode
  /// The interval that contains the true time, seconds since 1970.
  private let trueSeconds: @Sendable () -> ClosedRange<Int64>
  private let counters: NodeCounters
  private let failures: FailureLimit
  /// Nil if the node accepts no JSON Web Tokens.
  private let tokens: TokenVerifier?

  package init(
    _ mode: AuthenticationMode, tokens: TokenVerifier? = nil, counters: NodeCounters,
    failures: FailureLimit = FailureLimit(),
    trueSeconds: @escaping @Sendable () -> ClosedRange<Int64>
  ) {
    self.mode = mode
    self.tokens = tokens
    self.counters = counters
    self.failures = failures
    self.trueSeconds = trueSeconds
  }

  /// The party that sent a request, if it may use the endpoint. `catchUp` waits until `state` has
  /// the keys and rules that other nodes have acknowledged.
  package func party(
    for endpoint: Endpoint, _ credentials: Credentials, _ state: @autoclosure () -> AccessState,
    catchUp: () async throws(HTTPProblem) -> Void = {}
  ) async throws(HTTPProblem) -> RequestParty {
    guard checks(credentials, at: endpoint, state) else { return .anyone }
    let hasNone = credentials.certificate == nil && credentials.authorization == nil
    var bearer: Bearer? = bearer(in: credentials)
    if case .unverifiedToken(let text)? = bearer, let tokens {
      do { bearer = .token(.success(try await tokens.claims(of: text))) } catch {
        bearer = .token(.failure(error))
      }
    }
    do throws(HTTPProblem) {
      // Read once: a key that arrives between two reads would look like a wrong one.
      let known = state()
      do { return try party(for: endpoint, credentials.certificate, bearer, by: known) } catch {
        guard mayBeNew(error, credentials, known.table), known.hasLeader || !endpoint.isMetrics
        else { throw error }
      }
      try await catchUp()
      return try party(for: endpoint, credentials.certificate, bearer, by: state())
    } catch {
      if let mechanism = Self.mechanisms[error.code] {
        counters.authenticationFailures.add(mechanism)
      }
      if error.status == 401 {
        // Valid credentials of other clients behind the same address stay accepted.
        guard hasNone || failures.add(credentials.address) else { throw .tooManyFailures }
      }
      throw error
    }
  }

  /// The party that sent a request, if it is admitted without waiting for anything. Refusals are
  /// neither explained nor counted here.
  package func knownParty(
    for endpoint: Endpoint, _ credentials: Credentials, _ state: @autoclosure () -> AccessState
  ) -> RequestParty? {
    guard checks(credentials, at: endpoint, state) else { return .anyone }
    return try? party(for: endpoint, credentials.certificate, bearer(in: credentials), by: state())
  }

  private func checks(
    _ credentials: Credentials, at endpoint: Endpoint, _ state: () -> AccessState
  ) -> Bool {
    // Certificates gave all rights before.
    mode != .off && !endpoint.isPublic && (mode != .optional || credentials.authorization != nil)
      && (!endpoint.isMetrics || state().guardsMetrics)
  }

  /// Whether the cause of a refusal may be a key or a rule that this node has not applied yet. An
  /// address that sends many invalid keys makes the node ask nobody.
  private func mayBeNew(
    _ refusal: HTTPProblem, _ credentials: Credentials, _ table: AccessTable
  ) -> Bool {
    guard refusal == .apiKeyInvalid else { return refusal.code == "role_missing" }
    guard let key = credentials.authorization.flatMap({ APIKeyText(Self.bearer($0)) }) else {
      return false
    }
    return table.keys[key.id] == nil && failures.hasRoom(for: credentials.address)
  }

  private func party(
    for endpoint: Endpoint, _ certificate: CertificateVerdict?, _ bearer: Bearer?,
    by state: AccessState
  ) throws(HTTPProblem) -> RequestParty {
    // Operators need the metrics most during an outage.
    guard state.leaderlessNanoseconds ?? 0 < Self.leaderlessNanosecondsMax || endpoint.isMetrics
    else { throw .accessUnknown }
    let principal = try principal(certificate, bearer, state.table, trueSeconds())
    // Swift compares texts by meaning: some names with other characters would equal valid ones.
    let rules = AccessAction.isPrincipal(principal) ? state.table.rules[principal] : nil
    guard let party = RequestParty(principal, rules ?? [], roles: endpoint.roles) else {
      throw .roleMissing(principal, endpoint)
    }
    return party
  }

  /// Begins the principals of tokens, so that nobody becomes another principal by the name that he
  /// has at the provider.
  static let tokenPrefix = "jwt:"

  private func principal(
    _ certificate: CertificateVerdict?, _ bearer: Bearer?, _ table: AccessTable,
    _ now: ClosedRange<Int64>
  ) throws(HTTPProblem) -> String {
    var names: [String] = []
    switch certificate {
    case .success(let party):
      guard case .client(_, let name) = party else { throw .certificateRefused(.otherParty(party)) }
      names.append(name)
    case .failure(let refusal): throw .certificateRefused(refusal)
    case nil: break
    }
    if let bearer { names.append(try principal(bearer, table, now)) }
    guard let name = names.first else { throw .credentialsMissing }
    guard names.allSatisfy({ $0 == name }) else { throw .credentialsDisagree }
    return name
  }

  /// The text after `Bearer` in the header field `Authorization` (RFC 6750 §2.1); empty for another
  /// scheme.
  private static func bearer(_ authorization: String) -> String {
    let parts = Array(authorization.utf8).split(separator: UInt8(ascii: " "))
    let isBearer = parts.count == 2 && parts[0].lazy.map { $0 | 0x20 }.elementsEqual("bearer".utf8)
    return isBearer ? String(decoding: parts[1], as: UTF8.self) : ""
  }

  private func bearer(in credentials: Credentials) -> Bearer? {
    guard let text = credentials.authorization.map(Self.bearer(_:)) else { return nil }
    // Keys have no dots, and tokens have two.
    guard let tokens, text.utf8.contains(UInt8(ascii: ".")) else { return .key(text) }
    return tokens.knownClaims(of: text).map { .token(.success($0)) } ?? .unverifiedToken(text)
  }

  /// The principal of a key or a token.
  private func principal(
    _ bearer: Bearer, _ table: AccessTable, _ now: ClosedRange<Int64>
  ) throws(HTTPProblem) -> String {
    switch bearer {
    case .unverifiedToken: throw .accessUnknown
    case .token(let verified):
      do throws(TokenRefusal) {
        let claims = try verified.get()
        try claims.check(now)
        return Self.tokenPrefix + claims.subject
      } catch { throw .tokenRefused(error) }
    case .key(let text):
      guard let key = APIKeyText(text)?.key(in: table),
        key.expiresNanoseconds.map({ now.lowerBound < $0 / 1_000_000_000 }) ?? true
      else { throw .apiKeyInvalid }
      return key.principal
    }
  }
}

/// What a node knows about access at one instant.
package struct AccessState: Sendable {
  /// The rules and keys, as of the last applied event.
  var table = AccessTable()
  /// How long the node has known no leader; nil if it knows one. `.max` until the node has caught
  /// up after its start.
  var leaderlessNanoseconds: Int64?
  /// Whether the log has the level from which metrics need a role.
  var guardsMetrics: Bool

  package init(
    table: AccessTable = AccessTable(), leaderlessNanoseconds: Int64? = nil,
    featureLevel: Int64 = FeatureLevel.current
  ) {
    self.table = table
    self.leaderlessNanoseconds = leaderlessNanoseconds
    guardsMetrics = featureLevel >= FeatureLevel.safeDefaults
  }

  package var hasHadPrincipal: Bool { table.hasHadPrincipal }
  package var hasLeader: Bool { leaderlessNanoseconds == nil }
  /// Whether the node has applied everything that was committed before its start.
  package var hasCaughtUp: Bool { leaderlessNanoseconds != .max }
}

extension HTTPProblem {
  fileprivate static let credentialsMissing = HTTPProblem(
    401, "credentials_missing",
    "This request needs an API key or a token (Authorization: Bearer …), or a client certificate")

  fileprivate static let apiKeyInvalid = HTTPProblem(
    401, "api_key_invalid", "The API key is unknown, revoked or expired")

  fileprivate static func tokenRefused(_ refusal: TokenRefusal) -> HTTPProblem {
    HTTPProblem(401, "token_refused", "The token is refused: \(refusal)")
  }

  package static let authorizationTwice = HTTPProblem(
    400, "authorization_repeated", "The request has several Authorization fields; send one")

  fileprivate static let credentialsDisagree = HTTPProblem(
    401, "credentials_disagree",
    "The Authorization field and the client certificate belong to different principals; send only"
      + " one")

  package static let accessUnknown = HTTPProblem(
    503, "access_unknown",
    "This node may have missed changes of clients' permissions, because it knows no "
      + "leader; send the request to another node", retryAfterSeconds: 1)

  /// Adds to ``accessUnknown`` why the node has no leader, which `/readyz` shows to everybody.
  package func explained(by cause: () -> Unavailability?) -> HTTPProblem {
    guard self == .accessUnknown, let cause = cause() else { return self }
    var problem: HTTPProblem = self
    problem.sentence += ". It is not ready: \(cause.reason)"
    return problem
  }

  fileprivate static let tooManyFailures = HTTPProblem(
    429, "too_many_failures", "Too many invalid credentials were sent from this address",
    retryAfterSeconds: 1)

  fileprivate static func roleMissing(_ principal: String, _ endpoint: Endpoint) -> HTTPProblem {
    let roles = endpoint.sufficientRoles.map(\.name).joined(separator: " or ")
    let choice: String =
      endpoint.takesMany && endpoint.sufficientRoles.count > 1
      ? ", whichever the type of the operation requires" : ""
    return HTTPProblem(
      403, "role_missing", "\(principal) may not do this: it needs the role \(roles)\(choice)")
  }
}

/// Whom a client's certificate identifies, or why it is refused.
package typealias CertificateVerdict = Result<CertificateParty, CertificateRefusal>
