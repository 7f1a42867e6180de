import Bytes
import HybridTime
import JSONText
import Ledger
import Replica

extension Endpoint {
  /// The parameter that asks what would happen, without doing it.
  static let dryRun = "dry_run"

  /// Endpoints that make operations, and the one that looks them up.
  static let operations = [
    Endpoint(
      "POST", "/v1/operations", for: [.pay, .accounts, .capture],
      "makes up to 8,192 operations of any type",
      parameters: [dryRun], contents: [.json, .jsonLines], operateList),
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
      "POST", "/v1/payments/{payment}/refund", for: [.pay], "moves money back", parameters: [dryRun]
    ) { request, node async throws(HTTPProblem) in
      try await operate(RefundOperation.self, variable: "payment", request, node)
    },
    Endpoint(
      "POST", "/v1/groups", for: [.pay, .accounts, .capture],
      "makes up to 64 operations together, or none", parameters: [dryRun]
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
    let operation = try await node.parsing { rules throws(HTTPProblem) in
      func parse(_ body: borrowing RawSpan) throws(HTTPProblem) -> ClientOperation {
        try request.party.operation(body, rules: rules, makeID: node.makeTransactionID) {
          fields throws(OperationProblem) in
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
    let settled = try await node.operate([operation], isDry: isDry)(0..<1)[0].get()
    var json = JSONWriter(capacity: 1536)
    json.beginObject()
    node.text.members(of: settled, for: request.party.with(.readBalances), into: &json)
    json.endObject()
    var answer = HTTPAnswer(settled.rejection == nil ? 200 : 409, json.bytes)
    answer.isIdempotencyHit = settled.isDuplicate
    return answer
  }

  /// An element of a list.
  private typealias Item = Result<ClientOperation, HTTPProblem>

  @Sendable private static func operateList(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let (isDry, isLines) = (try request.query.isDryRun, request.content == .jsonLines)
    let items: [(item: Item, id: [UInt8]?)] = try await node.parsing { items in
      items.contains {
        if case .failure(let why) = $0.item { why.isUnknownCurrency } else { false }
      }
    } _: { rules throws(HTTPProblem) in
      try self.items(of: request, rules: rules, node)
    }
    guard !items.isEmpty else { throw .noPayments }
    let results = try await node.operate(items.compactMap { try? $0.item.get() }, isDry: isDry)
    let reader = request.party.with(.readBalances)
    // For each element, the number of operations before it.
    let starts = items.reduce(into: [0]) { starts, element in
      let isValid = if case .success = element.item { true } else { false }
      starts.append(starts[starts.count - 1] + (isValid ? 1 : 0))
    }
    let parts = await inParts(items.count) { part in
      var rest = await results(starts[part.lowerBound]..<starts[part.upperBound])[...]
      var json = JSONWriter(capacity: 1536 * part.count)
      if !isLines { json.prefix(part.lowerBound == 0 ? "[" : ",") }
      for (item, id) in items[part] {
        json.beginObject()
        switch item.flatMap({ _ in rest.removeFirst() }) {
        case .success(let settled): node.text.members(of: settled, for: reader, into: &json)
        case .failure(let problem): problem.writeItem(id: id, to: &json)
        }
        json.endObject()
        if isLines { json.endLine() }
      }
      if !isLines, part.upperBound == items.count { json.endArray() }
      return json.bytes
    }
    var answer = HTTPAnswer(200, parts[0])
    answer.body.reserveCapacity(parts.reduce(0) { $0 + $1.count })
    for part in parts.dropFirst() { answer.body += part }
    answer.contentType = request.content.mediaType
    return answer
  }

  /// Elements of a list that are answered together: their data stay in the processor's cache.
  private static let partElementCount = 512

  /// The results of `make` for successive parts of a list. Two are made at a time.
  private static func inParts(
    _ count: Int, _ make: @escaping @Sendable (Range<Int>) async -> [UInt8]
  ) async -> [[UInt8]] {
    guard count > partElementCount else { return [await make(0..<count)] }
    @Sendable func parts(of half: Range<Int>) async -> [[UInt8]] {
      var made: [[UInt8]] = []
      for start in stride(from: half.lowerBound, to: half.upperBound, by: partElementCount) {
        made.append(await make(start..<min(start + partElementCount, half.upperBound)))
      }
      return made
    }
    async let second = parts(of: count / 2..<count)
    return await parts(of: 0..<count / 2) + second
  }

  /// The elements of a list, each with its id if that can be read.
  private static func items(
    of request: EndpointRequest, rules known: PaymentRules, _ node: NodeResources
  ) throws(HTTPProblem) -> [(item: Item, id: [UInt8]?)] {
    try request.read { body throws(HTTPProblem) in
      var (rules, items) = (known, [(item: Item, id: [UInt8]?)]())
      let ranges = try JSONList.elements(
        body, isLines: request.content == .jsonLines, countMax: node.identity.requestPaymentsMax)
      for range in ranges {
        let element = body.extracting(range)
        do throws(HTTPProblem) {
          let id = try request.idempotencyKey.id(position: items.count + 1)
          let operation = try request.party.operation(
            element, rules: rules, makeID: node.makeTransactionID
          ) { fields throws(OperationProblem) in
            guard let id, try fields.text("transaction_id") == nil else { return }
            try fields.add("transaction_id", id, from: "the header Idempotency-Key")
          }
          // Later elements may use it. If the ledger has other decimals, it rejects them.
          if let new = operation.content as? DefineCurrency {
            rules.definedCurrencies.append(new.currency)
          }
          items.append((.success(operation), operation.id.bytes))
        } catch {
          items.append((.failure(error), PaymentBody.transactionID(element)))
        }
      }
      return items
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
    guard let decided = DecidedOperation(found.known) else {
      throw .transactionUnknown(id.text, consistency)
    }
    return try await node.answer(about: decided, id, to: request.party, consistency)
  }
}

extension DecidedOperation {
  /// Nil if the id is unknown.
  init?(_ lookup: TransactionLookup) {
    switch lookup {
    case .applied(let sequence): self.init(sequence: sequence, code: .applied)
    case .rejected(let sequence, let code): self.init(sequence: sequence, code: code)
    case .unknown: return nil
    }
  }
}

extension QueryText {
  /// The parameter `dry_run`.
  var isDryRun: Bool {
    get throws(HTTPProblem) { try choice(Endpoint.dryRun, ["false", "true"]) == "true" }
  }
}

extension RequestParty {
  /// Parses an operation of this party, and checks its rights. `complete` adds the fields that are
  /// outside the body.
  fileprivate func operation(
    _ body: borrowing RawSpan, rules: PaymentRules, makeID: () -> TransactionID,
    complete: (inout OperationFields) throws(OperationProblem) -> Void
  ) throws(HTTPProblem) -> ClientOperation {
    var operation: ClientOperation
    do throws(OperationProblem) {
      var fields = try OperationFields(json: body)
      try complete(&fields)
      operation = try ClientOperation(fields, rules: rules, makeID: makeID)
    } catch {
      throw HTTPProblem(error)
    }
    for right in operation.content.rights { try require(right) }
    operation.principal = principal
    if let referring = operation.members.first(where: { !$0.references.isEmpty }) {
      operation.scope = try scope(mayCapture: !(referring is RefundOperation))
    }
    return operation
  }
}

extension NodeResources {
  /// The answer to a look-up of an operation that the ledger has decided.
  func answer(
    about decided: DecidedOperation, _ id: TransactionID, to party: RequestParty,
    _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> HTTPAnswer {
    try await require(party, mayRead: decided.sequence, id, consistency)
    var json = JSONWriter(capacity: 1536)
    json.beginObject()
    for settled in try await settled([decided]) {
      text.members(of: settled, for: party.with(.readBalances), into: &json)
      try await writeRefunded(of: settled, to: &json)
    }
    json.endObject()
    return HTTPAnswer(200, json.bytes)
  }

  /// Applies operations in order, or (`isDry`) finds what that would do. Throws if none was
  /// recorded, all for the same reason. Returns a function that reads the results of a range of
  /// them.
  fileprivate func operate(
    _ operations: [ClientOperation], isDry: Bool
  ) async throws(HTTPProblem)
    -> @Sendable (Range<Int>) async -> [Result<SettledOperation, HTTPProblem>]
  {
    @Sendable func seen(
      _ part: Range<Int>, _ results: [Result<SettledOperation, HTTPProblem>]
    ) -> [Result<SettledOperation, HTTPProblem>] {
      zip(operations[part], results).map { request, result in result.map { $0.seen(by: request) } }
    }
    guard !isDry else {
      let results = try await rehearse(operations)
      return { seen($0, Array(results[$0])) }
    }
    var submissions: [SubmittedRecords] = operations.count == 1 ? [operations[0].unstamped] : []
    if submissions.isEmpty { for operation in operations { submissions.append(operation) } }
    let results = try await submit(submissions)
    return { [self] part in
      let decided = zip(operations[part], results[part]).map { decision($0, $1) }
      do { return seen(part, try await settled(decided)) } catch {
        // They are in the log, so the client must not take this for a refusal.
        return zip(operations[part], decided).map { operation, decision in
          decision.flatMap { _ in .failure(.operationInDoubt(operation.id)) }
        }
      }
    }
  }

  private func settled(
    _ decided: [Result<DecidedOperation, HTTPProblem>]
  ) async throws(HTTPProblem) -> [Result<SettledOperation, HTTPProblem>] {
    var found = try await settled(decided.compactMap { try? $0.get() })[...]
    return decided.map { $0.map { _ in found.removeFirst() } }
  }

  private func decision(
    _ operation: ClientOperation, _ result: SubmissionResult
  ) -> Result<DecidedOperation, HTTPProblem> {
    switch result {
    case .applied(let sequence, let index, let stamp):
      let logged = LoggedOperation(
        operation: operation, sequence: sequence, index: index, stamp: stamp)
      return .success(DecidedOperation(sequence: sequence, code: .applied, logged: logged))
    case .duplicate(let sequence):
      return .success(DecidedOperation(sequence: sequence, code: .applied, isDuplicate: true))
    case .rejected(let code, let sequence, let isRepeated):
      return .success(DecidedOperation(sequence: sequence, code: code, isDuplicate: isRepeated))
    case .refused(.inDoubt): return .failure(.operationInDoubt(operation.id))
    case .refused(.idReused): return .failure(.idReused)
    case .refused(.unavailable(let obstacle)):
      return .failure(HTTPProblem(notRecorded: status.explain(obstacle)))
    }
  }

  /// Rehearses operations, after reading the originals that only files describe. More may leave
  /// memory meanwhile.
  private func rehearsals(
    of operations: [ClientOperation], known: [Precheck]? = nil
  ) async throws(HTTPProblem) -> [Rehearsal] {
    var (searched, originals) = (Set<TransactionID>(), [TransactionID: Original]())
    while true {
      let (searches, steps) = try await withLedger(isLong: operations.count > 64) {
        [searched, originals] ledger in
        let searches = ledger.originalSearches(for: operations).filter { !searched.contains($0.id) }
        return (searches, ledger.rehearse(operations, known: known, originals: originals))
      }
      guard !searches.isEmpty else { return steps }
      searched.formUnion(searches.map(\.id))
      let found = try await readFiles(isLong: false) { _ in try OriginalSearch.run(searches) }
      originals.merge(found) { $1 }
    }
  }

  /// What the operations would do now. Those with a known id get the answer of a repetition.
  private func rehearse(
    _ operations: [ClientOperation]
  ) async throws(HTTPProblem) -> [Result<SettledOperation, HTTPProblem>] {
    try await confirm(.linearizable)
    let steps = try await rehearsals(of: operations)
    let isOld = steps.contains { if case .search = $0 { true } else { false } }
    var known = steps.map { if case .known(let known) = $0 { known } else { Precheck.new } }
    var last = steps
    if isOld {
      // The files decide whether some ids are new. Then those are rehearsed too.
      known = try await readFiles(isLong: false) { [known] _ in
        try zip(operations, zip(steps, known)).map { operation, step in
          guard case .search(let search) = step.0 else { return step.1 }
          return try search.precheck(fingerprint: operation.fingerprint)
        }
      }
      last = try await rehearsals(of: operations, known: known)
    }
    let repeated = try await settled(
      known.compactMap { known -> DecidedOperation? in
        guard case .known(let sequence, let code) = known else { return nil }
        return DecidedOperation(sequence: sequence, code: code, isDuplicate: true)
      })
    var (rest, answers) = (repeated[...], [Result<SettledOperation, HTTPProblem>]())
    for (operation, step) in zip(operations, last) {
      var settled = SettledOperation(operation: operation)
      switch step {
      case .applied(let entries): settled.entries = entries
      case .rejected(let rejection): settled.rejection = rejection
      case .known(.known): settled = rest.removeFirst()
      case .repeats(let place):
        settled = try answers[place].get()
        settled.isDuplicate = true
      case .known, .search, .reusesID:
        answers.append(.failure(.idReused))
        continue
      }
      settled.logged = nil
      answers.append(.success(settled))
    }
    return answers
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
