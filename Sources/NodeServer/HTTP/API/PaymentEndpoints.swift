import Bytes
import HybridTime
import Ledger
import Replica

extension Endpoint {
  /// Endpoints for making payments.
  static let payments =
    ["/payment", "/pay"].map { path in
      Endpoint(
        "POST", path, for: [.pay], "makes a payment", parameters: [PaymentWaitOption.parameter],
        pay)
    } + [
      Endpoint(
        "POST", "/v1/payments", for: [.pay], "makes up to 8,192 payments",
        contents: BodyContent.payments
      ) { request, node async throws(HTTPProblem) in
        request.content == .packedPayments
          ? try await payPacked(request, node) : try await payList(request, node)
      }
    ]

  private static func payPacked(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let party = request.party
    let packed = try request.read { body throws(HTTPProblem) in
      do throws(DecodeError) {
        return try PackedPayments(
          body, rules: node.identity.rules, principal: party.principal,
          mayPay: { sender in party.covers(sender) })
      } catch {
        if case .invalidField(PackedPayments.countTooGreat, _) = error {
          throw .tooManyPayments(limit: node.identity.requestPaymentsMax)
        }
        throw .packedMalformed(error)
      }
    }
    guard packed.problems.count <= node.identity.requestPaymentsMax else {
      throw .tooManyPayments(limit: node.identity.requestPaymentsMax)
    }
    let results = try await submit(packed.submissions, node)
    var answer = HTTPAnswer(200, PackedAnswer.bytes(packed.problems, results))
    answer.contentType = BodyContent.packedPayments.mediaType
    return answer
  }

  private static func payList(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let isLines = request.content == .jsonLines
    let list = try request.read { body throws(HTTPProblem) in
      var list = PaymentList(
        from: request.party, key: request.idempotencyKey, rules: node.identity.rules,
        countMax: node.identity.requestPaymentsMax, makeID: node.makeTransactionID)
      if isLines { try list.readLines(body) } else { try list.readArray(body) }
      return list
    }
    guard !list.ids.isEmpty else { throw .noPayments }
    let results = try await submit(list.submissions, node)
    var answer = HTTPAnswer(200, list.answer(results, isLines: isLines, problem: node.problem))
    answer.contentType = request.content.mediaType
    return answer
  }

  /// Submits the payments of one request. Throws if none was recorded, all for the same reason.
  private static func submit(
    _ submissions: [SubmittedRecords], _ node: NodeResources
  ) async throws(HTTPProblem) -> [SubmissionResult] {
    let results = await node.payments.submit(submissions)
    if case .refused(.unavailable(let obstacle))? = results.first,
      results.allSatisfy({ $0.isUnavailable })
    {
      throw HTTPProblem(notRecorded: node.status.explain(obstacle))
    }
    return results
  }

  @Sendable private static func pay(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let wait = try PaymentWaitOption(request.query)
    var (fields, ignored) = try request.read { body throws(HTTPProblem) in
      try PaymentBody.request(body)
    }
    if fields.transactionID == nil { fields.transactionID = try request.idempotencyKey.id() }
    var draft = try PaymentBody.draft(
      fields, rules: node.identity.rules, makeID: node.makeTransactionID)
    try request.party.require(draft.sender, field: "sender")
    draft.principal = request.party.principal
    let record: PaymentRecord
    var isDuplicate = false
    let result = await node.payments.submit(draft)
    switch result {
    case .applied(let sequence, let index, let stamp):
      record = PaymentRecord(draft, stamp: stamp, sequence: sequence, index: index)
    case .duplicate(let sequence):
      // Repeat the first answer, from the log.
      guard let first = await node.ledger.record(at: sequence) else {
        throw .recordUnreadable(sequence)
      }
      (record, isDuplicate) = (first, true)
    case .rejected, .refused: throw node.problem(result, draft.id) ?? .outcomeUnknown(draft.id)
    }
    let isCertain: Bool? =
      switch wait {
      case .none: nil
      case .certain: await node.payments.awaitPassed(record.stamp)
      }
    var answer = HTTPAnswer(
      200,
      node.text.settled(record, duplicate: isDuplicate, isTimeCertain: isCertain, ignored: ignored))
    answer.isIdempotencyHit = isDuplicate
    return answer
  }
}

extension NodeResources {
  /// Why a payment was not made, or may not have been; nil if it was made.
  fileprivate func problem(_ result: SubmissionResult, _ id: TransactionID) -> HTTPProblem? {
    switch result {
    case .applied, .duplicate: nil
    case .rejected(let code, let sequence, _): .rejected(code, sequence: sequence)
    case .refused(.inDoubt): .outcomeUnknown(id)
    case .refused(.idReused): .idReused
    case .refused(.unavailable(let obstacle)): HTTPProblem(notRecorded: status.explain(obstacle))
    }
  }
}
