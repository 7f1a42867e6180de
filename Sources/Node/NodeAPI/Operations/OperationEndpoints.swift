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
    operations: EncodedOperations, refused: [BatchResponse.Refused]
  )

  private static func list(
    of request: EndpointRequest, rules known: PaymentRules, countMax: Int, _ node: NodeResources
  ) throws(HTTPProblem) -> OperationList {
    let isDry: Bool = try request.query.isDryRun
    return try request.read { body throws(HTTPProblem) in
      var rules = known
      var parser = OperationParser()
      let ranges = try JSONList.elements(
        body, isLines: request.content == .jsonLines, countMax: countMax)
      var list = OperationList(
        EncodedOperations(reserving: ranges.count, byteCount: body.byteCount), [])
      for (place, range) in ranges.enumerated() {
        let element = body.extracting(range)
        do throws(HTTPProblem) {
          let id = try request.idempotencyKey.id(position: place + 1)
          try request.party.parse(
            element, with: &parser, rules: rules, makeID: node.makeTransactionID
          ) { parser throws(OperationError) in
            guard let id, try !parser.hasID() else { return }
            try parser.add("transaction_id", id, from: "the header Idempotency-Key")
          }
          guard isDry || !parser.lacksID else { throw .transactionIDMissing }
          // Later elements may use the new currency. If the ledger already has it with other
          // decimals, it rejects them.
          if parser.summary.has(.defineCurrency), let new = parser.content.definedCurrency {
            rules.definedCurrencies.insert(new)
          }
          rules.noteOpenings(of: parser.content)
          list.operations.append(parser)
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

extension RequestParty {
  /// Parses an operation of this party, and checks its permissions. The parser then has the
  /// operation. `complete` adds the fields that are outside the body.
  func parse(
    _ body: borrowing RawSpan, with parser: inout OperationParser, rules: PaymentRules,
    makeID: () -> TransactionID, complete: (inout OperationParser) throws(OperationError) -> Void
  ) throws(HTTPProblem) {
    do throws(OperationError) {
      try parser.read(json: body)
      try complete(&parser)
    } catch {
      throw HTTPProblem(error)
    }
    try rules.admittingRetries { _ in
      parser.hasOwnID ? parser.id : nil
    } _: { rules throws(HTTPProblem) in
      do throws(OperationError) { try parser.check(rules: rules, makeID: makeID) } catch {
        throw HTTPProblem(error)
      }
      try authorize(&parser)
      let doubtful: [[UInt8]] = parser.doubtfulNames(under: rules)
      guard doubtful.isEmpty else { throw .currencyMissing(doubtful) }
    }
  }

  private func authorize(_ parser: inout OperationParser) throws(HTTPProblem) {
    guard mayAdminister || !parser.summary.has(.closePeriod) else { throw .administrationElsewhere }
    guard !isLocal || !parser.summary.movesMoney else { throw .paymentsElsewhere }
    // Without a principal there are no rules.
    guard principal != nil else { return }
    let content: any OperationContent = parser.content
    for right in content.rights { try require(right) }
    if content.members.contains(where: { $0.isForced }) { try require(.force) }
    parser.principal = principal
    if content.annotation != nil {
      parser.scope = try annotationScope()
    } else if let reference = content.references.first {
      parser.scope = try scope(
        mayCapture: !reference.mayBePayment, isAdjustment: content is AdjustHold)
    }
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
