import Ledger
import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText

extension Endpoint {
  /// The parameter that asks what would happen, without doing it.
  static let dryRun = "dry_run"

  /// Endpoints that make operations, and the one that looks them up.
  static let operations = [
    Endpoint(
      "POST", "/v1/operations", for: [.pay, .accounts, .capture],
      "makes up to 8,192 operations of any type",
      parameters: [dryRun, "entries"], contents: [.json, .jsonLines], operateList),
    Endpoint(
      "GET", "/v1/operations/{id}", for: [.readEvents], "reports an operation with its entries",
      parameters: [ReadConsistency.parameter], lookUp),
    Endpoint("POST", "/v1/accounts", for: [.accounts], "opens an account", parameters: [dryRun]) {
      request, node async throws(HTTPProblem) in try await operate(OpenAccount.self, request, node)
    },
    Endpoint(
      "PATCH", "/v1/accounts/{account}", for: [.accounts],
      "changes the limits, the state or the metadata of an account", parameters: [dryRun]
    ) { request, node async throws(HTTPProblem) in
      try await operate(ChangeAccount.self, variable: "account", request, node)
    },
    Endpoint("POST", "/v1/currencies", for: [.accounts], "defines a currency", parameters: [dryRun])
    { request, node async throws(HTTPProblem) in
      try await operate(DefineCurrency.self, request, node)
    },
    Endpoint(
      "POST", "/v1/payments/{payment}/refund", for: [.pay],
      "refunds a payment, a capture or a group", parameters: [dryRun]
    ) { request, node async throws(HTTPProblem) in
      try await operate(RefundOperation.self, variable: "payment", request, node)
    },
    Endpoint(
      "POST", "/v1/groups", for: [.pay, .accounts, .capture],
      "makes up to 64 operations atomically", parameters: [dryRun]
    ) { request, node async throws(HTTPProblem) in
      try await operate(GroupOperation.self, request, node)
    },
  ]

  /// Makes one operation. `variable`: the field that the path gives.
  static func operate(
    _ type: any OperationContent.Type, variable: String? = nil, _ request: EndpointRequest,
    _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let isDry = try request.query.isDryRun
    var given = [("type", Array(type.name.utf8), "the route")]
    if let variable { given.append((variable, Array(request.name.utf8), "the path")) }
    if let id = try request.idempotencyKey.id() {
      given.append(("transaction_id", id, "the header Idempotency-Key"))
    }
    func read(_ rules: PaymentRules) throws(HTTPProblem) -> ParsedOperation {
      func parse(_ body: borrowing RawSpan) throws(HTTPProblem) -> ParsedOperation {
        try request.party.operation(body, rules: rules, makeID: node.makeTransactionID) {
          fields throws(OperationError) in
          for (name, text, place) in given { try fields.add(name, text, from: place) }
        }
      }
      return try request.read { body throws(HTTPProblem) in
        // The path may say everything.
        let none = Array("{}".utf8)
        let isEmpty = body.byteCount == 0 && (variable == "hold" || variable == "payment")
        return isEmpty ? try parse(none.span.bytes) : try parse(body)
      }
    }
    var derived: DerivedID?
    if type.kind == PaymentOperation.kind {
      derived = try await node.idByContent { rules throws(HTTPProblem) in
        let parsed = try read(rules)
        return parsed.hasOwnID ? nil : (parsed.operation, [])
      }
      if let derived { given.append(("transaction_id", derived.id.bytes, "the contents")) }
    }
    let operation = try await node.parsing(read).operation
    let run = try await node.operate([operation], isDry: isDry, for: request.party)
    var decided = try await run.results(0..<1)[0].get()
    if let derived, let rejection = decided.rejection, !isDry || decided.isDuplicate {
      decided.reason = derived.window.reason(for: rejection, of: rejection.account(in: operation))
    }
    var json = JSONWriter(capacity: 1536)
    json.beginObject()
    node.text.members(of: decided, for: request.party.with(.readBalances), into: &json)
    json.endObject()
    var answer = HTTPAnswer(decided.rejection == nil ? 200 : 409, json.bytes)
    answer.isIdempotencyHit = decided.isDuplicate
    return answer
  }

  @Sendable private static func operateList(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let (isDry, isLines) = (try request.query.isDryRun, request.content == .jsonLines)
    let wantsEntries = try request.query.choice("entries", ["true", "false"]) != "false"
    let list: OperationList = try await node.parsing {
      OpenChecks($0.refused.map(\.problem))
    } _: { rules throws(HTTPProblem) in
      try self.list(of: request, rules: rules, node)
    }
    guard list.operations.count + list.refused.count > 0 else { throw .noPayments }
    if list.refused.contains(where: { $0.problem.status == 403 }),
      let renewed = await node.renewed(request)
    {
      return try await operateList(renewed, node)
    }
    let run = try await node.operate(
      list.operations, isDry: isDry, wantsEntries: wantsEntries, for: request.party)
    var answer = await BatchResponse(
      run, refused: list.refused, for: request.party, isLines: isLines
    )
    .beginning()
    answer.contentType = request.content.mediaType
    return answer
  }

  private typealias OperationList = (
    operations: [ClientOperation], refused: [BatchResponse.Refused]
  )

  private static func list(
    of request: EndpointRequest, rules known: PaymentRules, _ node: NodeResources
  ) throws(HTTPProblem) -> OperationList {
    try request.read { body throws(HTTPProblem) in
      var (rules, list) = (known, OperationList([], []))
      let ranges = try JSONList.elements(
        body, isLines: request.content == .jsonLines, countMax: node.identity.requestPaymentsMax)
      list.operations.reserveCapacity(ranges.count)
      for (place, range) in ranges.enumerated() {
        let element = body.extracting(range)
        do throws(HTTPProblem) {
          let id = try request.idempotencyKey.id(position: place + 1)
          let operation = try request.party.operation(
            element, rules: rules, makeID: node.makeTransactionID
          ) { fields throws(OperationError) in
            guard let id, try fields.text("transaction_id") == nil else { return }
            try fields.add("transaction_id", id, from: "the header Idempotency-Key")
          }.operation
          // Later elements may use it. If the ledger has other decimals, it rejects them.
          if let new = operation.content.definedCurrency { rules.definedCurrencies.insert(new) }
          list.operations.append(operation)
        } catch {
          list.refused.append(
            .init(place: place, problem: error, id: PaymentBody.transactionID(element)))
        }
      }
      return list
    }
  }

  @Sendable private static func lookUp(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let id = try TransactionID(given: request.name)
    let consistency = try request.query.consistency(default: .linearizable)
    try await node.confirm(consistency)
    guard let found = try await node.lookup(id, for: request.party),
      found.known != .unknown || !found.isPending
    else { throw .operationInDoubt(id) }
    guard let known = KnownOutcome(found.known) else {
      throw .transactionUnknown(id.text, consistency)
    }
    return try await node.answer(about: known, id, to: request.party, consistency)
  }
}

extension QueryText {
  /// The parameter `dry_run`.
  var isDryRun: Bool {
    get throws(HTTPProblem) { try choice(Endpoint.dryRun, ["false", "true"]) == "true" }
  }
}

/// An operation, and whether its request has given the id.
private typealias ParsedOperation = (operation: ClientOperation, hasOwnID: Bool)

extension RequestParty {
  /// Parses an operation of this party, and checks its rights. `complete` adds the fields that are
  /// outside the body.
  fileprivate func operation(
    _ body: borrowing RawSpan, rules: PaymentRules, makeID: () -> TransactionID,
    complete: (inout OperationFields) throws(OperationError) -> Void
  ) throws(HTTPProblem) -> ParsedOperation {
    try rules.admittingRetries { (parsed: ParsedOperation) in
      parsed.hasOwnID ? parsed.operation.id : nil
    } _: { rules throws(HTTPProblem) in
      let operation: ClientOperation
      var hasOwnID = true
      do throws(OperationError) {
        var fields = try OperationFields(json: body)
        try complete(&fields)
        operation = try ClientOperation(fields, rules: rules) {
          hasOwnID = false
          return makeID()
        }
      } catch {
        throw HTTPProblem(error)
      }
      return (try authorized(operation), hasOwnID)
    }
  }

  private func authorized(_ given: ClientOperation) throws(HTTPProblem) -> ClientOperation {
    var operation = given
    guard mayAdminister || operation.content.closing == nil else { throw .administrationElsewhere }
    // Without a principal there are no rules.
    guard principal != nil else { return operation }
    for right in operation.content.rights { try require(right) }
    if operation.members.contains(where: { $0.isForced }) { try require(.force) }
    operation.principal = principal
    if let reference = operation.content.references.first {
      operation.scope = try scope(
        mayCapture: !reference.mayBePayment, isAdjustment: operation.content is AdjustHold)
    }
    return operation
  }
}

extension NodeResources {
  /// The answer to a look-up of an operation that the ledger has decided.
  func answer(
    about known: KnownOutcome, _ id: TransactionID, to party: RequestParty,
    _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let hidden = try await require(party, mayRead: known.sequence, id, consistency)
    let found: [DecidedOperation] = try await decided([known])
    // The response is correct without the account at fault.
    let all = (try? await accounts.withAttempts(found, for: .shortRequest)) ?? found
    let write = try await lookedUp(all, hiding: [hidden], for: party)
    var json = JSONWriter(capacity: 1536)
    write(0, &json)
    return HTTPAnswer(200, json.bytes)
  }

  /// Reads what else a look-up says of operations. Returns what writes the one at a place.
  func lookedUp(_ all: [DecidedOperation], hiding hidden: [HiddenParts], for party: RequestParty)
    async throws(HTTPProblem) -> @Sendable (Int, inout JSONWriter) -> Void
  {
    let refunded = try await refunded(of: zip(all, hidden).map { $0.refundableSteps(hiding: $1) })
    let (text, reader) = (text, party.with(.readBalances))
    return { place, json in
      json.beginObject()
      text.members(of: all[place], for: reader, hiding: hidden[place], into: &json)
      json.members(refunded: refunded[place])
      json.endObject()
    }
  }
}

extension HTTPProblem {
  static func operationInDoubt(_ id: TransactionID) -> HTTPProblem {
    HTTPProblem(
      503, "outcome_unknown",
      "The outcome is not known yet: ask GET /v1/operations/\(id.text), or send the operation "
        + "again with the same transaction_id, which is always safe", retryAfterSeconds: 1)
  }
}
