import LedgerRecords
import Books
import Bytes
import Ledger

extension Endpoint {
  /// Endpoints for payments and balances.
  static let lists = [
    Endpoint(
      "GET", "/transactions", for: [.readEvents], "lists applied payments",
      parameters: TransactionQuery.parameters + [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      let query = try TransactionQuery(request.query)
      try request.party.require(query.account, field: "account")
      try await node.confirm(query.consistency)
      return try await node.page { () async throws(HTTPProblem) in
        var page: TransactionPage
        do throws(ReadProblem) { page = try await node.ledger.transactions(query) } catch {
          throw HTTPProblem(error)
        }
        page.records = try await node.withMovedAmounts(page.records)
        if request.party.isLimited { page.totalCount = nil }
        return { [page] in node.text.page(page, query) }
      }
    },
    Endpoint(
      "GET", "/transactions/{id}", for: [.readEvents], "reports the outcome of a payment",
      parameters: [ReadConsistency.parameter], transaction),
    Endpoint(
      "GET", "/get_ledger", for: [.readBalances], "lists balances",
      parameters: BalanceQuery.parameters + [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      let query = try BalanceQuery(request.query)
      try request.party.require(query.account, field: "account")
      try await node.confirm(query.consistency)
      let read = { () async throws(HTTPProblem) -> PageText in
        var page = try await node.balances(query)
        if request.party.isLimited { page.totalAccounts = nil }
        return { [page] in node.text.balances(page, query.consistency) }
      }
      guard query.account != nil else { return try await node.page(read) }
      // The balances of one account must not wait for long pages.
      return HTTPAnswer(200, try await read()())
    },
  ]

  @Sendable private static func transaction(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let id = try TransactionID(given: request.name)
    let consistency = try request.query.consistency()
    try await node.confirm(consistency)
    // If the node cannot look the payment up, the payment is in doubt: the answer must not say that
    // sending it again is safe.
    let pending = HTTPAnswer(200, node.text.pending(id, consistency))
    guard let found = try await node.lookup(id, for: request.party) else { return pending }
    switch found.known {
    case .applied(let sequence):
      guard let record = await node.ledger.record(at: sequence) else {
        // It is of another type, or the log cannot be read.
        let known = KnownOutcome(sequence: sequence, code: .applied)
        do throws(HTTPProblem) {
          return try await node.answer(about: known, id, to: request.party, consistency)
        } catch {
          throw error.status == 404 ? error : .recordUnreadable(sequence)
        }
      }
      guard request.party.covers(record) else { throw .transactionUnknown(id.text, consistency) }
      let moved = try await node.withMovedAmounts([record])
      return HTTPAnswer(200, node.text.applied(moved[0], consistency))
    case .rejected(let sequence, let code):
      try await node.require(request.party, mayRead: sequence, id, consistency)
      return HTTPAnswer(
        200, node.text.rejected(id, code: code, sequence: sequence, consistency))
    case .unknown:
      guard found.isPending else { throw .transactionUnknown(id.text, consistency) }
      return pending
    }
  }
}

extension RequestParty {
  /// Whether it may read an operation.
  func covers(_ decided: DecidedOperation) -> Bool {
    !isLimited || decided.refersToOther(for: principal)
      || decided.concerns { account, _ in covers(account.name) }
  }

  /// Whether the rules cover one of a payment's accounts.
  func covers(_ record: PaymentRecord) -> Bool { covers(record.sender) || covers(record.receiver) }
}

extension TransactionID {
  /// Parses the id in a path.
  init(given text: String) throws(HTTPProblem) {
    do { try self.init(validating: text) } catch { throw HTTPProblem(.transactionIDInvalid) }
  }
}

extension NodeResources {
  fileprivate func balances(_ query: BalanceQuery) async throws(HTTPProblem) -> BalancePage {
    do { return try await ledger.balances(query) } catch { throw HTTPProblem(error) }
  }

  /// Looks up an id; nil if the node cannot.
  ///
  /// A party that may know only some accounts waits for the outcome of a pending payment, because
  /// only the log shows whose it is.
  func lookup(
    _ id: TransactionID, for party: RequestParty, _ wanted: ReadConsistency = .local,
    withRows: Bool = false
  ) async throws(HTTPProblem) -> FoundTransaction? {
    let deadline = ContinuousClock.now + .nanoseconds(Authenticator.leaderlessNanosecondsMax)
    var consistency: ReadConsistency = wanted
    while true {
      defer { consistency = .local }
      let found: FoundTransaction?
      do throws(ReadProblem) {
        found = try await ledger.lookup(id, consistency, withRows: withRows)
      } catch {
        throw HTTPProblem(error)
      }
      guard party.isLimited, found?.known == .unknown, found?.isPending == true else {
        return found
      }
      // By then a node without a leader gives this answer for every id.
      guard ContinuousClock.now < deadline, (try? await Task.sleep(for: .milliseconds(20))) != nil
      else { throw .accessUnknown }
    }
  }

  /// Answers as for an unknown payment unless the party may read the operation.
  /// Returns what the party may not see of it.
  @discardableResult
  func require(
    _ party: RequestParty, mayRead sequence: EventSequence, _ id: TransactionID,
    _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> HiddenParts {
    guard party.isLimited else { return HiddenParts() }
    return try await operation(at: sequence, id, for: party, consistency).hidden
  }

  /// The same, and also returns the operation as the log has it.
  func operation(
    at sequence: EventSequence, _ id: TransactionID, for party: RequestParty,
    _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> (logged: DecidedOperation, hidden: HiddenParts) {
    var unknown: HTTPProblem { .transactionUnknown(id.text, consistency) }
    let logged: DecidedOperation
    do { logged = try await readFiles(for: .shortRequest) { try $0.operation(at: sequence) } } catch
    {
      throw party.isLimited ? unknown : error
    }
    guard party.isLimited else { return (logged, HiddenParts()) }
    var found: DecidedOperation = logged
    let isKnown = party.covers(found)
    if !found.operation.content.references.isEmpty || found.operation.isGroup {
      do throws(ReadProblem) {
        found =
          try await FeedWindow.operations(at: [sequence], from: accounts, for: .shortRequest)
          .first ?? found
      } catch {
        throw isKnown ? HTTPProblem(error) : unknown
      }
    }
    guard party.covers(found) else { throw unknown }
    return (logged, HiddenParts(of: found, from: party.viewer))
  }

  /// For a linearizable read, waits until this node's state is up to date.
  func confirm(_ consistency: ReadConsistency) async throws(HTTPProblem) {
    guard consistency == .linearizable else { return }
    do throws(ReadProblem) { try await ledger.confirmReads() } catch { throw HTTPProblem(error) }
  }
}
