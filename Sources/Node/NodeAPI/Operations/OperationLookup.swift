import Books
import Bytes
import Ledger
import LedgerRecords
import PlainText
import SQLiteIndex

extension Endpoint {
  /// Looks an operation up by its id.
  @Sendable static func lookUp(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let id: TransactionID = try TransactionID(given: request.name)
    let consistency: ReadConsistency = try request.query.consistency()
    guard let found = try await node.lookup(id, for: request.party, consistency),
      found.known != .unknown || !found.isPending
    else { throw .operationInDoubt(id) }
    guard let known = KnownOutcome(found.known) else {
      throw .transactionUnknown(id.text, consistency)
    }
    return try await node.answer(about: known, id, to: request.party, consistency)
  }
}

extension NodeResources {
  /// Returns the response to a look-up of an operation that the ledger has decided.
  ///
  /// Only the operation's record names its accounts, so one job reads that before the ledger can be
  /// asked for their rows. A second job reads the results and writes the JSON.
  func answer(
    about known: KnownOutcome, _ id: TransactionID, to party: RequestParty,
    _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let (logged, hidden) = try await operation(at: known.sequence, id, for: party, consistency)
    var brief: DecidedOperation = DecidedOperation(logged.operation, known)
    brief.place = logged.place
    let isLong: Bool = logged.operation.content.stepCountMax > ShortRequest.stepCountMax
    let (read, archive, lastAnnotation) = try await offLoop(if: isLong) {
      () async throws(HTTPProblem) in
      try await prepareResults(of: [brief], for: .shortRequest, withArchive: known.code == .applied)
    }
    let annotations: StoredAnnotations? =
      known.code == .applied && known.sequence < lastAnnotation
      ? await books?.annotations(of: known.sequence, through: lastAnnotation) : StoredAnnotations()
    @Sendable func respond(_ decided: DecidedOperation, _ refunded: [(NamedEntry, Int128)])
      -> HTTPAnswer
    {
      var json: JSONWriter = JSONWriter(capacity: 1536)
      write(
        decided, refunded: refunded, annotations, hiding: hidden, for: party.with(.readBalances),
        to: &json)
      return HTTPAnswer(200, json.bytes)
    }
    guard let archive else {
      let found: [DecidedOperation] = try await readFiles(for: .shortRequest) { _ in try read() }
      // The response is correct without the account at fault.
      let named = (try? await accounts.withAttempts(found, for: .shortRequest)) ?? found
      return respond(named[0], [])
    }
    return try await readFiles(for: .shortRequest) { _ in
      let decided: DecidedOperation = try read()[0]
      return respond(decided, try archive.refunded(of: decided.refundableSteps(hiding: hidden)))
    }
  }

  /// Reads what else a look-up says of operations. Returns a function that writes one of them.
  func lookedUp(
    _ all: [DecidedOperation], annotations: [StoredAnnotations], hiding hidden: [HiddenParts],
    for party: RequestParty
  )
    async throws(HTTPProblem) -> @Sendable (Int, inout JSONWriter) -> Void
  {
    let refunded = try await refunded(of: zip(all, hidden).map { $0.refundableSteps(hiding: $1) })
    let reader: RequestParty? = party.with(.readBalances)
    return {
      self.write(
        all[$0], refunded: refunded[$0], annotations[$0], hiding: hidden[$0], for: reader, to: &$1)
    }
  }

  private func write(
    _ decided: DecidedOperation, refunded: [(NamedEntry, Int128)],
    _ annotations: StoredAnnotations?, hiding hidden: HiddenParts,
    for reader: RequestParty?, to json: inout JSONWriter
  ) {
    json.beginObject()
    text.members(of: decided, for: reader, hiding: hidden, into: &json)
    json.members(refunded: refunded)
    json.members(annotations: annotations)
    json.endObject()
  }
}
