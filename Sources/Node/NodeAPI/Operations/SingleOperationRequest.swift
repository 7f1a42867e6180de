import Books
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import PlainText

/// A request to a route that makes one operation of a fixed type.
struct SingleOperationRequest {
  private let request: EndpointRequest
  private let node: NodeResources
  private let isPayment, isDry: Bool
  /// Whether the path can say everything, so that the body may be empty.
  private let mayBeEmpty: Bool
  /// The fields from outside the body, each with its source for error messages.
  private var fieldsOutsideBody: [(name: String, text: [UInt8], source: String)]

  /// Reads a request whose path supplies the field `variable`.
  init(
    _ type: any OperationContent.Type, variable: String? = nil, _ request: EndpointRequest,
    _ node: NodeResources
  ) throws(HTTPProblem) {
    self.request = request
    self.node = node
    isPayment = type.kind == PaymentOperation.kind
    isDry = try request.query.isDryRun
    mayBeEmpty = variable == "hold" || variable == "payment"
    fieldsOutsideBody = [("type", Array(type.name.utf8), "the route")]
    if let variable { fieldsOutsideBody.append((variable, Array(request.name.utf8), "the path")) }
    if let id = try request.idempotencyKey.id() {
      fieldsOutsideBody.append(("transaction_id", id, "the header Idempotency-Key"))
    }
  }

  /// Prepares the request to run without a task, or returns nil if it needs one.
  func short() throws(HTTPProblem) -> ShortRequest? {
    guard !isDry else { return nil }
    let parsed: OperationParser = try parse(node.rules)
    guard !parsed.lacksID else { return nil }
    let party: RequestParty = request.party
    return node.shortWrite(parsed.operation, wantsEntries: true, for: party) { run, outcomes in
      Self.response(outcomes[0], for: party, run.node)
    }
  }

  /// Makes the operation, or its dry run.
  func run() async throws(HTTPProblem) -> HTTPAnswer {
    var complete: Self = self
    var derived: DerivedID? = nil
    if isPayment {
      derived = try await node.idByContent { rules throws(HTTPProblem) in
        let parsed: OperationParser = try parse(rules)
        return parsed.hasOwnID ? nil : (parsed.operation, [])
      }
      if let derived {
        complete.fieldsOutsideBody.append(("transaction_id", derived.id.bytes, "the contents"))
      }
    }
    let parsed: OperationParser = try await node.parsing { rules throws(HTTPProblem) in
      try complete.parse(rules)
    }
    guard isDry || !parsed.lacksID else { throw .transactionIDMissing }
    let operation: ClientOperation = parsed.operation
    let run: OperationRun = try await node.operate(
      EncodedOperations([operation]), isDry: isDry, for: request.party)
    return try await node.offLoop(if: run.isLong) { () async throws(HTTPProblem) in
      var decided: DecidedOperation = try await run.results(0..<1)[0].get()
      if let derived, let rejection = decided.rejection, !isDry || decided.isDuplicate {
        decided.reason = derived.window.reason(for: rejection, of: rejection.account(in: operation))
      }
      return Self.response(.success(decided), for: request.party, node)
    }
  }

  private func parse(_ rules: PaymentRules) throws(HTTPProblem) -> OperationParser {
    func read(_ body: borrowing RawSpan) throws(HTTPProblem) -> OperationParser {
      var parser = OperationParser()
      try request.party.parse(body, with: &parser, rules: rules, makeID: node.makeTransactionID) {
        parser throws(OperationError) in
        for (name, text, source) in fieldsOutsideBody { try parser.add(name, text, from: source) }
      }
      return parser
    }
    return try request.read { body throws(HTTPProblem) in
      guard body.byteCount == 0, mayBeEmpty else { return try read(body) }
      let none: [UInt8] = Array("{}".utf8)
      return try read(none.span.bytes)
    }
  }

  private static func response(
    _ outcome: OperationRun.Outcome, for party: RequestParty, _ node: NodeResources
  ) -> HTTPAnswer {
    let decided: DecidedOperation
    do { decided = try outcome.get() } catch { return HTTPAnswer(error) }
    let body: [UInt8] = JSONWriter.object(capacity: 1536) {
      node.text.members(of: decided, for: party.with(.readBalances), into: &$0)
    }
    var answer = HTTPAnswer(decided.rejection == nil ? 200 : 409, body)
    answer.isIdempotencyHit = decided.isDuplicate
    return answer
  }
}

extension Endpoint {
  /// Creates an endpoint that makes one operation. `variable` is the field that the path gives.
  convenience init(
    _ method: String, _ path: String, for roles: [AccessRole],
    alsoAdmitting others: [AccessRole] = [], _ summary: String,
    making type: any OperationContent.Type, variable: String? = nil
  ) {
    self.init(method, path, for: roles, alsoAdmitting: others, summary, parameters: [Self.dryRun]) {
      request, node async throws(HTTPProblem) in
      try await SingleOperationRequest(type, variable: variable, request, node).run()
    } shortcut: { request, node throws(HTTPProblem) in
      try SingleOperationRequest(type, variable: variable, request, node).short()
    }
  }
}
