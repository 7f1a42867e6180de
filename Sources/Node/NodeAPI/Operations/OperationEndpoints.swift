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
      "POST", "/v1/operations", for: [.pay, .accounts, .capture, .open, .annotate, .policy],
      "applies up to 8,192 operations of any type",
      parameters: [dryRun, "entries"], contents: [.json, .jsonLines], operateList,
      shortcut: shortList),
    Endpoint(
      "POST", "/v1/operations/{operation}/annotate", for: [.annotate],
      "adds metadata to an operation", making: Annotation.self, variable: "operation"),
    Endpoint(
      "GET", "/v1/operations/{id}", for: [.readEvents], "reports an operation with its entries",
      parameters: [ReadConsistency.parameter], isShortRead: true, lookUp),
    Endpoint(
      "POST", "/v1/accounts", for: [.accounts, .open], "opens an account",
      making: OpenAccount.self),
    Endpoint(
      "PATCH", "/v1/accounts/{account}", for: [.accounts],
      "changes the limits, the state or the metadata of an account", making: ChangeAccount.self,
      variable: "account"),
    Endpoint(
      "POST", "/v1/currencies", for: [.accounts], "defines a currency",
      making: DefineCurrency.self),
    Endpoint(
      "POST", "/v1/payments/{payment}/refund", for: [.pay],
      "refunds a payment, a capture or a group", making: RefundOperation.self, variable: "payment"),
    Endpoint(
      "POST", "/v1/groups", for: [.pay, .accounts, .capture, .open],
      "applies up to 64 operations atomically", making: GroupOperation.self),
  ]

  /// The client libraries send a single operation as a batch request with one element.
  @Sendable private static func shortList(_ request: EndpointRequest, _ node: NodeResources)
    throws(HTTPProblem) -> ShortRequest?
  {
    guard try !request.query.isDryRun,
      let operation = try list(of: request, rules: node.rules, countMax: 1, node).operations.first
    else { return nil }
    let party: RequestParty = request.party
    let content: BodyContent = request.content
    return node.shortWrite(operation, wantsEntries: try request.query.wantsEntries, for: party) {
      BatchResponse($0, refused: [], for: party, as: content).whole(with: $1)
    }
  }

  @Sendable private static func operateList(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let isDry = try request.query.isDryRun
    let wantsEntries = try request.query.wantsEntries
    let list: OperationList = try await node.parsing {
      OpenChecks($0.refused.map(\.problem))
    } _: { rules throws(HTTPProblem) in
      try self.list(of: request, rules: rules, countMax: node.identity.requestPaymentsMax, node)
    }
    guard list.operations.count + list.refused.count > 0 else { throw .noPayments }
    if list.refused.contains(where: { $0.problem.status == 403 }),
      let renewed = await node.renewed(request)
    {
      return try await operateList(renewed, node)
    }
    let run = try await node.operate(
      list.operations, isDry: isDry, wantsEntries: wantsEntries, for: request.party)
    return try await node.offLoop(if: run.isLong) { () async throws(HTTPProblem) in
      await BatchResponse(run, refused: list.refused, for: request.party, as: request.content)
        .beginning()
    }
  }

  private typealias OperationList = (
    operations: [ClientOperation], refused: [BatchResponse.Refused]
  )

  private static func list(
    of request: EndpointRequest, rules known: PaymentRules, countMax: Int, _ node: NodeResources
  ) throws(HTTPProblem) -> OperationList {
    let isDry: Bool = try request.query.isDryRun
    return try request.read { body throws(HTTPProblem) in
      var rules = known
      var list = OperationList([], [])
      let ranges = try JSONList.elements(
        body, isLines: request.content == .jsonLines, countMax: countMax)
      list.operations.reserveCapacity(ranges.count)
      for (place, range) in ranges.enumerated() {
        let element = body.extracting(range)
        do throws(HTTPProblem) {
          let id = try request.idempotencyKey.id(position: place + 1)
          let parsed: ParsedOperation = try request.party.operation(
            element, rules: rules, makeID: node.makeTransactionID
          ) { fields throws(OperationError) in
            guard let id, try fields.text("transaction_id") == nil else { return }
            try fields.add("transaction_id", id, from: "the header Idempotency-Key")
          }
          guard isDry || !parsed.lacksID else { throw .transactionIDMissing }
          let operation: ClientOperation = parsed.operation
          // Later elements may use the new currency. If the ledger already has it with other
          // decimals, it rejects them.
          if let new = operation.content.definedCurrency { rules.definedCurrencies.insert(new) }
          rules.noteOpenings(of: operation.content)
          list.operations.append(operation)
        } catch {
          list.refused.append(
            .init(place: place, problem: error, id: PaymentBody.transactionID(element)))
        }
      }
      return list
    }
  }
}

extension QueryText {
  /// The parameter `dry_run`.
  var isDryRun: Bool {
    get throws(HTTPProblem) { try choice(Endpoint.dryRun, ["false", "true"]) == "true" }
  }

  /// The parameter `entries`.
  fileprivate var wantsEntries: Bool {
    get throws(HTTPProblem) { try choice("entries", ["true", "false"]) != "false" }
  }
}

/// An operation, and whether its request has given the id.
struct ParsedOperation {
  let operation: ClientOperation
  let hasOwnID: Bool

  /// Whether a retry of the request would move or reserve money again.
  var lacksID: Bool { !hasOwnID && operation.movesMoney }
}

extension RequestParty {
  /// Parses an operation of this party, and checks its permissions. `complete` adds the fields that
  /// are outside the body.
  func operation(
    _ body: borrowing RawSpan, rules: PaymentRules, makeID: () -> TransactionID,
    complete: (inout OperationFields) throws(OperationError) -> Void
  ) throws(HTTPProblem) -> ParsedOperation {
    try rules.admittingRetries { (parsed: ParsedOperation) in
      parsed.hasOwnID ? parsed.operation.id : nil
    } _: { rules throws(HTTPProblem) in
      let operation: ClientOperation
      let doubtful: [[UInt8]]
      var hasOwnID = true
      do throws(OperationError) {
        var fields = try OperationFields(json: body)
        try complete(&fields)
        operation = try ClientOperation(fields, rules: rules) {
          hasOwnID = false
          return makeID()
        }
        doubtful = rules.doubtfulNames(in: operation, fields)
      } catch {
        throw HTTPProblem(error)
      }
      let parsed = ParsedOperation(operation: try authorized(operation), hasOwnID: hasOwnID)
      guard doubtful.isEmpty else { throw .currencyMissing(doubtful) }
      return parsed
    }
  }

  private func authorized(_ given: ClientOperation) throws(HTTPProblem) -> ClientOperation {
    var operation = given
    guard mayAdminister || operation.content.closing == nil else { throw .administrationElsewhere }
    guard !isLocal || !operation.movesMoney else { throw .paymentsElsewhere }
    // Without a principal there are no rules.
    guard principal != nil else { return operation }
    for right in operation.content.rights { try require(right) }
    if operation.members.contains(where: { $0.isForced }) { try require(.force) }
    operation.principal = principal
    if operation.content.annotation != nil {
      operation.scope = try annotationScope()
    } else if let reference = operation.content.references.first {
      operation.scope = try scope(
        mayCapture: !reference.mayBePayment, isAdjustment: operation.content is AdjustHold)
    }
    return operation
  }
}

extension HTTPProblem {
  /// The refusal of a change without a currency. It is final only once the names were looked up.
  fileprivate static func currencyMissing(_ names: [[UInt8]]) -> HTTPProblem {
    var problem = HTTPProblem(
      400, "currency_missing",
      "The name \(ReportText.safe(names[0])) has several currencies; specify the currency of the "
        + "account that you mean", field: "currency")
    problem.doubtfulNames = names
    return problem
  }

  static func operationInDoubt(_ id: TransactionID) -> HTTPProblem {
    HTTPProblem(
      503, "outcome_unknown",
      "The outcome is not known yet: check GET /v1/operations/\(id.text), or send the "
        + "operation again with the same transaction_id, which is always safe", retryAfterSeconds: 1
    )
  }
}
