import LedgerRecords
import Books
import Bytes
import HybridTime
import Replica

extension Endpoint {
  /// Endpoints for making payments.
  static let payments =
    ["/payment", "/pay"].map { path in
      Endpoint(
        "POST", path, for: [.pay], "makes a payment", parameters: ["time"],
        pay, shortcut: shortPayment)
    } + [
      Endpoint(
        "POST", "/v1/payments", for: [.pay],
        "makes one payment and responds with its entries, or makes up to 8,192 payments",
        parameters: [dryRun], contents: BodyContent.payments, payAny, shortcut: shortAny)
    ]

  /// The request of a single payment; nil for a batch request.
  private static func single(_ request: EndpointRequest, _ node: NodeResources)
    throws(HTTPProblem) -> SingleOperationRequest?
  {
    guard request.content == .json, try request.read({ JSONList.beginsWithObject($0) }) else {
      return nil
    }
    return try SingleOperationRequest(PaymentOperation.self, request, node)
  }

  @Sendable private static func shortAny(_ request: EndpointRequest, _ node: NodeResources)
    throws(HTTPProblem) -> ShortRequest?
  {
    try single(request, node)?.short()
  }

  @Sendable private static func payAny(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    if let one = try single(request, node) { return try await one.run() }
    guard try !request.query.isDryRun else {
      throw .parameter(dryRun, "Send the dry run of a batch request to POST /v1/operations")
    }
    return request.content == .packedPayments
      ? try await payPacked(request, node) : try await payList(request, node)
  }

  private static func payPacked(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let party = request.party
    let packed: PackedPayments = try await node.parsing {
      OpenChecks(
        hasUnknownCurrency: $0.problems.contains(.malformed), idsOverLimit: $0.idsOverLimit)
    } _: { rules throws(HTTPProblem) in
      try request.read { body throws(HTTPProblem) in
        do throws(DecodeError) {
          return try PackedPayments(
            body, rules: rules, principal: party.principal,
            mayPay: { sender in party.covers(sender) })
        } catch {
          if case .invalidField(PackedPayments.countTooGreat, _) = error {
            throw .tooManyPayments(limit: node.identity.requestPaymentsMax)
          }
          throw .packedMalformed(error)
        }
      }
    }
    guard packed.problems.count <= node.identity.requestPaymentsMax else {
      throw .tooManyPayments(limit: node.identity.requestPaymentsMax)
    }
    if packed.problems.contains(.accountNotAllowed), let renewed = await node.renewed(request) {
      return try await payPacked(renewed, node)
    }
    let results = try await node.submit(packed.submissions).results
    var answer = HTTPAnswer(200, PackedAnswer.bytes(packed.problems, results))
    answer.contentType = BodyContent.packedPayments.mediaType
    return answer
  }

  private static func payList(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let isLines = request.content == .jsonLines
    let list: PaymentList = try await node.parsing {
      OpenChecks($0.refusals.values.map(\.problem))
    } _: { rules throws(HTTPProblem) in
      try request.read { body throws(HTTPProblem) in
        var list = PaymentList(
          from: request.party, key: request.idempotencyKey, rules: rules,
          countMax: node.identity.requestPaymentsMax, makeID: node.makeTransactionID)
        try list.read(body, isLines: isLines)
        return list
      }
    }
    guard !list.ids.isEmpty else { throw .noPayments }
    if list.refusals.values.contains(where: { $0.problem.status == 403 }),
      let renewed = await node.renewed(request)
    {
      return try await payList(renewed, node)
    }
    let results = try await node.submit(list.submissions).results
    let rejections = await node.rejections(among: results)
    let body = list.answer(results, isLines: isLines) { node.problem($0, $1, rejections) }
    var answer = HTTPAnswer(200, body)
    answer.contentType = request.content.mediaType
    return answer
  }

  /// The fields of a payment on the predecessor's routes, the names of those that are ignored, and
  /// the refusal of a near miss among them.
  private static func fields(of request: EndpointRequest) throws(HTTPProblem) -> (
    fields: PaymentRequest, ignored: [String], unread: HTTPProblem?
  ) {
    var (fields, ignored) = try request.read { body throws(HTTPProblem) in
      try PaymentBody.request(body)
    }
    if fields.transactionID == nil { fields.transactionID = try request.idempotencyKey.id() }
    return (
      fields, ignored, PaymentBody.nearMiss(among: ignored, of: fields, request.idempotencyKey)
    )
  }

  @Sendable private static func shortPayment(_ request: EndpointRequest, _ node: NodeResources)
    throws(HTTPProblem) -> ShortRequest?
  {
    let (fields, ignored, unread) = try self.fields(of: request)
    let mayLackID: Bool = request.party.principal == nil && !node.derivesIDs
    guard request.query.pairs.isEmpty, fields.transactionID != nil || mayLackID else {
      return nil
    }
    let draft = try request.party.draft(
      fields, unread: unread, rules: node.rules, makeID: node.makeTransactionID)
    let submission: SubmittedRecords = draft.unstamped
    return .write(submission, wantsEntries: false) { answer in
      guard case .applied(let sequence, let index, let stamp) = answer.results[0] else {
        return .continuing { () async throws(HTTPProblem) in
          let result = try await node.checked(answer, of: [submission]).results[0]
          return try await respond(to: draft, with: result, ignored: ignored, node)
        }
      }
      let record = PaymentRecord(draft, stamp: stamp, sequence: sequence, index: index)
      return .response(
        HTTPAnswer(200, node.text.settled(record, duplicate: false, ignored: ignored)))
    }
  }

  @Sendable private static func pay(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let waits = try request.query.value("time", mustBe: "certain, or absent") {
      $0 == "certain" ? true : nil
    }
    var (fields, ignored, unread) = try self.fields(of: request)
    func parse(_ rules: PaymentRules) throws(HTTPProblem) -> PaymentDraft {
      try request.party.draft(fields, unread: unread, rules: rules, makeID: node.makeTransactionID)
    }
    var derived: DerivedID?
    if fields.transactionID == nil {
      derived = try await node.idByContent { rules throws(HTTPProblem) in
        let content: [UInt8] = try request.read { body throws(HTTPProblem) in
          ignored.isEmpty ? [] : try PaymentBody.ignoredContent(body)
        }
        return (ClientOperation(try parse(rules)), content)
      }
      fields.transactionID = derived?.id.bytes
    }
    let draft = try await node.parsing(parse)
    // Only the predecessor's clients, which had no credentials, may pay without an id.
    guard fields.transactionID != nil || request.party.principal == nil else {
      throw .transactionIDMissing
    }
    let result = try await node.submit([draft.unstamped]).results[0]
    return try await respond(
      to: draft, with: result, ignored: ignored, derived: derived, waits: waits != nil, node)
  }

  /// `waits`: the response waits until the payment's time has certainly passed.
  private static func respond(
    to draft: PaymentDraft, with result: SubmissionResult, ignored: [String],
    derived: DerivedID? = nil, waits: Bool = false, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let record: PaymentRecord
    var isDuplicate = false
    switch result {
    case .applied(let sequence, let index, let stamp):
      record = PaymentRecord(draft, stamp: stamp, sequence: sequence, index: index)
    case .duplicate(let sequence):
      // Repeat the first answer, from the log.
      guard let first = await node.ledger.record(at: sequence) else {
        throw .recordUnreadable(sequence)
      }
      (record, isDuplicate) = (first, true)
    case .rejected(let code, let sequence, _) where code != .idReused:
      var rejection = Rejection(code)
      // The other codes say which account is at fault, so the log is not read for them.
      if [.unknownAccount, .accountFrozen, .accountClosed].contains(code) {
        let found = try? await node.decided([KnownOutcome(sequence: sequence, code: code)])
        rejection = found?.first?.rejection ?? rejection
      }
      let account: AccountKey? = rejection.account(in: ClientOperation(draft))
      let problem = HTTPProblem.rejected(
        rejection, of: account, sequence: sequence,
        reason: derived?.window.reason(for: rejection, of: account))
      throw (node.problem(result, draft.id, [sequence: problem]) ?? problem).ignoring(ignored)
    case .rejected, .refused:
      throw (node.problem(result, draft.id, [:]) ?? .outcomeUnknown(draft.id)).ignoring(ignored)
    }
    let isCertain = waits ? await node.payments.awaitPassed(record.stamp) : nil
    var answer = HTTPAnswer(
      200,
      node.text.settled(
        record, duplicate: isDuplicate, isIDDerived: derived != nil, isTimeCertain: isCertain,
        ignored: ignored))
    answer.isIdempotencyHit = isDuplicate
    return answer
  }
}

extension NodeResources {
  /// Submits the records of one request. Throws if none was recorded, all for the same reason, or
  /// if it is a retry of which no outcome can be confirmed.
  func submit(
    _ submissions: [SubmittedRecords], wantingCount: Int = 0
  ) async throws(HTTPProblem) -> SubmissionAnswer {
    try await checked(payments.submit(submissions, wantingCount: wantingCount), of: submissions)
  }

  /// Gives refused retries their first outcomes, and throws like ``submit(_:wantingCount:)``.
  func checked(_ given: SubmissionAnswer, of submissions: [SubmittedRecords])
    async throws(HTTPProblem) -> SubmissionAnswer
  {
    var answer = given
    answer.results = await withFirstOutcomes(answer.results, of: submissions)
    if case .refused(.unavailable(let obstacle))? = answer.results.first,
      answer.results.allSatisfy({ $0.isUnavailable })
    {
      throw HTTPProblem(notRecorded: status.explain(obstacle))
    }
    if !answer.results.contains(where: \.isOutcome), answer.results.contains(where: \.isUnconfirmed)
    {
      throw .retryUnconfirmed
    }
    return answer
  }

  /// Why a payment was not made, or may not have been; nil if it was made.
  fileprivate func problem(
    _ result: SubmissionResult, _ id: TransactionID, _ rejections: [EventSequence: HTTPProblem]
  ) -> HTTPProblem? {
    switch result {
    case .applied, .duplicate: return nil
    case .rejected(.idReused, _, _), .refused(.idReused): return .idReused
    case .rejected(let code, let sequence, let isRepeated):
      var problem = rejections[sequence] ?? .rejected(code, sequence: sequence)
      problem.isDuplicate = isRepeated
      return problem
    case .refused(.inDoubt), .refused(.unconfirmed): return .outcomeUnknown(id)
    case .refused(.unavailable(let obstacle)):
      return HTTPProblem(notRecorded: status.explain(obstacle))
    }
  }
}
