import LedgerRecords
import NodeAPI

/// Whom a listener serves. Without the setting `http.authentication` that follows from the log: the
/// listener is open until the ledger has its first principal, and requires credentials ever after.
struct AdmissionPolicy: Sendable {
  /// The checks of a request at one moment.
  struct Gate: Sendable {
    let access: ListenerAccess
    /// Nil if clients need no authentication.
    let authenticator: Authenticator?

    /// Gives a party the limits of the listener. Nil stands for a client without authentication.
    func limited(_ given: RequestParty?) -> RequestParty {
      var party: RequestParty = given ?? (access.isLocal ? .local : .anyone)
      party.mayAdminister = access.servesAdministration
      party.isStranger = party.principal == nil && authenticator?.mode == .required
      return party
    }
  }

  private let node: NodeResources
  private let first: Gate
  /// Replaces ``first`` once the ledger has had a principal; nil if the settings alone decide.
  private let closed: Gate?

  init(_ configuration: HTTPServerConfiguration, authenticator: Authenticator?, node: NodeResources)
  {
    self.node = node
    closed = configuration.accessWithPrincipals.map {
      Gate(access: $0, authenticator: authenticator)
    }
    first = Gate(access: configuration.access, authenticator: closed == nil ? authenticator : nil)
  }

  var gate: Gate {
    guard let closed, node.status.access().hasHadPrincipal else { return first }
    return closed
  }

  /// Returns whether an admitted party may lose permissions while its request is answered.
  func mayChange(_ party: RequestParty) -> Bool { party.principal != nil || closed != nil }

  /// Returns whether the listener is open, but the first principal may exist without its knowledge:
  /// the request has an API key, or it is a write to a node that is catching up after its start.
  func mayLackPrincipals(for facts: RequestFacts) -> Bool {
    guard closed != nil, case .success(let target) = facts.target, !target.endpoint.isPublic,
      target.endpoint.hasBody || facts.authorization != nil
    else { return false }
    let state: AccessState = node.status.access()
    guard !state.hasHadPrincipal else { return false }
    guard state.hasCaughtUp else { return target.endpoint.hasBody }
    let credentials: Substring? = facts.authorization?.split(separator: " ").last
    return state.hasLeader && credentials.flatMap { APIKeyText(String($0)) } != nil
  }

  /// Waits until ``gate`` is up to date, if that matters for the request.
  func learnOfPrincipals(for facts: RequestFacts) async throws(HTTPProblem) {
    guard mayLackPrincipals(for: facts) else { return }
    do { try await node.confirmAccess() } catch {
      // Without a leader the request fails anyway, with a better reason.
      if !node.status.access().hasCaughtUp, node.status.status().leader != nil { throw error }
    }
  }
}
