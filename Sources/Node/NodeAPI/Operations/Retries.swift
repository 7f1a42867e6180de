import LedgerRecords
import Bytes
import Ledger
package import Replica

// A retry gets its first outcome, whatever setting or rule has changed since. So before a node
// refuses an operation because of one, it looks the id up in the cluster's newest state.

extension PaymentRules {
  /// Parses an operation. If only a limit refuses it, it passes if its id is among
  /// `loggedIDs`, and otherwise the problem has that id. `id` returns nil if the client gave none.
  func admittingRetries<Value>(
    id: (Value) -> TransactionID?, _ parse: (PaymentRules) throws(HTTPProblem) -> Value
  ) throws(HTTPProblem) -> Value {
    var problem: HTTPProblem
    do { return try parse(self) } catch { problem = error }
    let value: Value
    do { value = try parse(withoutLimits) } catch {
      // A missing right comes first, because the advice to split the payment could be wrong.
      throw error.status == 403 ? error : problem
    }
    if let id = id(value), loggedIDs.contains(id) { return value }
    problem.idOverLimit = id(value)
    throw problem
  }
}

/// What a node must ask the cluster before it may refuse the invalid parts of a request.
struct OpenChecks {
  /// Another node may just have defined the currency.
  var hasUnknownCurrency = false
  /// The operations with these ids may have been logged under other limits.
  var idsOverLimit: [TransactionID] = []
  /// These names may have only one currency, so that a change needs none.
  var doubtfulNames: [[UInt8]] = []
}

extension OpenChecks {
  init(_ problems: [HTTPProblem]) {
    hasUnknownCurrency = problems.contains(where: \.isUnknownCurrency)
    idsOverLimit = problems.compactMap(\.idOverLimit)
    doubtfulNames = problems.flatMap(\.doubtfulNames)
  }
}

extension NodeResources {
  /// Parses a request, and parses it again if the cluster knows currencies or ids that this node
  /// did not. The invalid elements of a batch request do not throw, so `checks` collects their open
  /// questions.
  func parsing<Value>(
    checks: (Value) -> OpenChecks = { _ in OpenChecks() },
    _ parse: (PaymentRules) throws(HTTPProblem) -> Value
  ) async throws(HTTPProblem) -> Value {
    func attempt(_ rules: PaymentRules) -> (result: Result<Value, HTTPProblem>, open: OpenChecks) {
      do throws(HTTPProblem) {
        let value = try parse(rules)
        return (.success(value), checks(value))
      } catch { return (.failure(error), OpenChecks([error])) }
    }
    var rules = rules
    var parsed = attempt(rules)
    if parsed.open.hasUnknownCurrency {
      rules.definedCurrencies = try await readCurrencies(.linearizable)
      parsed = attempt(rules)
    }
    if case let names = Set(parsed.open.doubtfulNames), !names.isEmpty {
      try await confirm(.linearizable)
      rules.namesOfOneCurrency = try await withLedger(isLong: names.count > 1) { ledger in
        names.filter { ledger.currencies(of: $0).count < 2 }
      }
      parsed = attempt(rules)
    }
    guard !parsed.open.idsOverLimit.isEmpty else { return try parsed.result.get() }
    rules.loggedIDs = try await logged(among: parsed.open.idsOverLimit)
    return try (rules.loggedIDs.isEmpty ? parsed : attempt(rules)).result.get()
  }

  /// Returns the ids that are already in the log, regardless of their operations' contents.
  func logged(among ids: [TransactionID]) async throws(HTTPProblem) -> Set<TransactionID> {
    let known = try await prechecks(ids.map { ($0, 0) })
    return Set(zip(ids, known).filter { $1 != .new }.map(\.0))
  }

  /// Replaces refusals by the first outcomes, where there are such. A client takes a refusal for
  /// proof that the operation was not made, so a retry that this node recognizes never gets one.
  func withFirstOutcomes(
    _ given: [SubmissionResult], of submissions: [SubmittedRecords]
  ) async -> [SubmissionResult] {
    guard given.contains(where: \.isUnavailable) else { return given }
    let consistency: ReadConsistency =
      given.contains(where: \.isRefusedByRule) ? .linearizable : .local
    let identities = submissions.flatMap(\.identities)
    let places = given.indices.filter { given[$0].isUnavailable }
    let known = try? await prechecks(
      places.map { (identities[$0].id, identities[$0].fingerprint) }, consistency)
    var found: [SubmissionResult] = places.enumerated().map { number, place in
      known.map { SubmissionResult($0[number]) ?? given[place] } ?? .refused(.inDoubt)
    }
    if consistency == .local { found = await ledger.confirmed(found) }
    var results = given
    for (place, result) in zip(places, found) { results[place] = result }
    return results
  }

  /// Looks operations up. Throws `outcome_unknown` if the node cannot.
  func prechecks(
    _ operations: [(id: TransactionID, fingerprint: UInt64)],
    _ consistency: ReadConsistency = .linearizable
  ) async throws(HTTPProblem) -> [Precheck] {
    let isLong = operations.count > Self.shortLookupCountMax
    do throws(HTTPProblem) {
      try await confirm(consistency)
      let recalled = try await withLedger(isLong: isLong) { ledger in
        operations.map { ledger.recallPrecheck($0.id, fingerprint: $0.fingerprint) }
      }
      return try await readFiles(for: .request(lookupCount: operations.count)) { _ in
        try zip(recalled, operations).map { recall, operation in
          switch recall {
          case .known(let known): known
          case .search(let search): try search.precheck(fingerprint: operation.fingerprint)
          }
        }
      }
    } catch { throw .retryUnchecked(because: error) }
  }
}

extension HTTPProblem {
  static let retryUnconfirmed = HTTPProblem(
    503, "outcome_unknown",
    "This node has an earlier request with the same transaction_id, but no leader confirms that "
      + "the cluster has it too; send the same request to another node", retryAfterSeconds: 1)

  /// Converts a failed read of a request that makes operations; nil for other problems.
  ///
  /// A client takes a refusal for proof that its operation was not made. But a node that cannot
  /// read the cluster's state knows nothing about an earlier request with the same id.
  func duringWrite(_ request: EndpointRequest, at endpoint: Endpoint) -> HTTPProblem? {
    guard code == "read_unconfirmed", EndpointDescription(endpoint)?.isOperation == true,
      (try? request.query.isDryRun) != true
    else { return nil }
    return .retryUnchecked(because: self)
  }

  static func retryUnchecked(because cause: HTTPProblem) -> HTTPProblem {
    HTTPProblem(
      503, "outcome_unknown",
      "This node cannot check now whether an earlier request has applied the operation "
        + "(\(cause.code)); send the same request again", retryAfterSeconds: 1)
  }
}

extension LedgerResource {
  /// Results that were looked up in this node's ledger, as a client may get them.
  package func confirmed(_ found: [SubmissionResult]) async -> [SubmissionResult] {
    guard found.contains(where: \.isOutcome), (try? await confirmReads()) == nil else {
      return found
    }
    return found.map(\.withoutConfirmation)
  }
}

extension SubmissionResult {
  /// Whether a limit for clocks or the leader has refused it. The node still follows the log then,
  /// so it can look the id up in the cluster's newest state. A node with a full disk cannot.
  fileprivate var isRefusedByRule: Bool {
    guard case .refused(.unavailable(let obstacle)) = self else { return false }
    return switch obstacle {
    case .clockUnfit, .clockAhead, .logAhead, .leaderRefuses: true
    case .stopping, .notMember, .contradicted, .outdated, .diskShort, .clockSettling, .overloaded,
      .noLeader, .catchingUp, .stalled, .behind, .notUpgraded, .partStalled, .slowLink:
      false
    }
  }
}
