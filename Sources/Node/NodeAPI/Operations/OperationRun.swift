import LedgerRecords
import Books
import Bytes
import HybridTime
import Ledger
import Replica
import Synchronization

/// The operations of one request after they were submitted, or their dry run.
final class OperationRun: Sendable {
  typealias Outcome = Result<DecidedOperation, HTTPProblem>

  let node: NodeResources
  let operations: EncodedOperations
  /// The submission, which has a result for each operation unless this is a dry run.
  private let submitted: SubmissionAnswer
  private let dry: DryRun?
  private let party: RequestParty
  /// Whether the client wants more than the outcome and the sequence of each operation.
  let wantsEntries: Bool
  /// `needsResults` is false if ``outcome(at:)`` says all that the client wants and may know.
  let needsResults: Bool

  fileprivate init(
    _ operations: EncodedOperations, submitted: SubmissionAnswer = SubmissionAnswer(results: []),
    dry: DryRun? = nil, wantsEntries: Bool, for party: RequestParty, _ node: NodeResources
  ) {
    self.operations = operations
    self.submitted = submitted
    self.dry = dry
    self.node = node
    self.wantsEntries = wantsEntries
    self.party = party
    needsResults = wantsEntries || dry != nil || operations.hasScope
  }

  /// Whether the run is a dry run. Its results must be read in order, each once.
  var isDry: Bool { dry != nil }

  /// Whether the request's response may be too long to be written on a connection's event loop. A
  /// refund of a few bytes can return a whole group.
  var isLong: Bool {
    operations.count > ShortRequest.stepCountMax
      || operations.indices.reduce(0) { $0 + operations.summary(at: $1).stepCountMax }
        > ShortRequest.stepCountMax
  }

  /// Returns the results of some operations, as their client may see them.
  func results(_ part: Range<Int>) async -> [Outcome] {
    let requests = ArraySlice(operations[part])
    do throws(HTTPProblem) {
      let results =
        if let dry { try await dry.next(requests, wantsEntries: wantsEntries, node) } else {
          try await decided(requests, at: part)
        }
      let shown = try await node.concealingForeignOriginals(in: results, from: requests)
      let isRejected = shown.contains { (try? $0.get().rejection) != nil }
      guard wantsEntries, isRejected else { return shown }
      var named = await node.explained(shown.compactMap { try? $0.get() }, to: party)[...]
      return shown.map { $0.map { named.popFirst() ?? $0 } }
    } catch {
      guard !isDry else { return requests.map { _ in .failure(error) } }
      // The operations are in the log, so the client must not mistake this error for a refusal.
      return part.map { place in
        outcome(at: place).flatMap { _ in .failure(.operationInDoubt(operations.ids[place])) }
      }
    }
  }

  /// Returns the operations' results. Files are read only for retries, and for the entries of a
  /// very long batch request.
  private func decided(_ requests: ArraySlice<ClientOperation>, at part: Range<Int>)
    async throws(HTTPProblem) -> [Outcome]
  {
    var (outcomes, unread) = decidedInMemory(requests, at: part)
    for (waiting, decided) in zip(unread, try await node.decided(unread.map(\.known))) {
      outcomes[waiting.place] = .success(decided)
    }
    return outcomes
  }

  /// Returns the results as far as the submission has them, and those that must be read from files.
  fileprivate func decidedInMemory(_ requests: ArraySlice<ClientOperation>, at part: Range<Int>)
    -> (
      outcomes: [Outcome], unread: [(place: Int, known: KnownOutcome)]
    )
  {
    var unread: [(place: Int, known: KnownOutcome)] = []
    let outcomes: [Outcome] = zip(part, requests).map { place, request in
      outcome(at: place).map { known in
        var decided = DecidedOperation(request, known)
        if let decision = decision(of: known) {
          decided.place = DecidedOperation.Place(index: decision.index, stamp: decision.stamp)
          decided.outcome = .init(decision.rejection)
          decided.entries = decision.entries
        } else if wantsEntries || known.isDuplicate && request.scope != nil {
          unread.append((place - part.lowerBound, known))
        }
        return decided
      }
    }
    return (outcomes, unread)
  }

  private func decision(of known: KnownOutcome) -> Decision? {
    let all = submitted.decisions
    let place = partition(all.count) { all[$0].sequence < known.sequence }
    return !known.isDuplicate && place < all.count && all[place].sequence == known.sequence
      ? all[place] : nil
  }

  /// Returns what the submission says of an operation. Precondition: this is not a dry run.
  func outcome(at place: Int) -> Result<KnownOutcome, HTTPProblem> {
    switch submitted.results[place] {
    case .applied(let sequence, _, _):
      .success(KnownOutcome(sequence: sequence, code: .applied))
    case .duplicate(let sequence):
      .success(KnownOutcome(sequence: sequence, code: .applied, isDuplicate: true))
    case .rejected(let code, let sequence, let isRepeated):
      .success(KnownOutcome(sequence: sequence, code: code, isDuplicate: isRepeated))
    case .refused(.inDoubt), .refused(.unconfirmed):
      .failure(.operationInDoubt(operations.ids[place]))
    case .refused(.idReused): .failure(.idReused)
    case .refused(.unavailable(let obstacle)):
      .failure(HTTPProblem(notRecorded: node.status.explain(obstacle)))
    }
  }
}

extension NodeResources {
  /// The maximum number of steps that the ledger makes for one submission while other clients'
  /// payments wait.
  private static let submittedStepCountMax = 8192
  /// The maximum number of submissions of a request whose entries stay in memory until they are
  /// written.
  private static let wantingCountMax = 4
  /// Reading an original from the log counts as this many steps, because its batch may be 1 MiB
  /// long.
  private static let readStepCount = 128

  /// Applies operations in order, or (`isDry`) finds what that would do. Throws if none was
  /// recorded, all for the same reason.
  func operate(
    _ given: EncodedOperations, isDry: Bool, wantsEntries: Bool = true,
    for party: RequestParty
  ) async throws(HTTPProblem) -> OperationRun {
    var operations: EncodedOperations = given
    if given.has(.closePeriod) || given.has(.annotate) {
      operations = EncodedOperations(try await withApprovals(withZones(Array(given))))
    }
    guard !isDry else {
      try await confirm(.linearizable)
      let all = Array(operations)
      let dry = try await DryRun.begin(
        all, checkedPrefixes: party.checkedPrefixes, long: .longRead, self)
      try await requireRecordable(dry.newOperations(among: all))
      return OperationRun(operations, dry: dry, wantsEntries: wantsEntries, for: party, self)
    }
    let answer = try await submit(
      submissions(of: operations), wantingCount: wantsEntries ? Self.wantingCountMax : 0)
    return OperationRun(operations, submitted: answer, wantsEntries: wantsEntries, for: party, self)
  }

  /// Prepares one operation to be applied without a task. Returns nil if it needs one. Only a newly
  /// applied operation gets its response at once. Every other result continues like that of a task.
  func shortWrite(
    _ operation: ClientOperation, wantsEntries: Bool, for party: RequestParty,
    respond: @escaping @Sendable (OperationRun, [OperationRun.Outcome]) -> HTTPAnswer
  ) -> ShortRequest? {
    guard operation.content.closing == nil, operation.content.annotation == nil,
      operation.content.stepCountMax <= ShortRequest.stepCountMax
    else { return nil }
    let record: SubmittedRecords = operation.unstamped
    let operations = EncodedOperations([operation])
    @Sendable func makeRun(_ answer: SubmissionAnswer) -> OperationRun {
      OperationRun(operations, submitted: answer, wantsEntries: wantsEntries, for: party, self)
    }
    return .write(record, wantsEntries: wantsEntries) { answer in
      if case .applied = answer.results[0] {
        let run: OperationRun = makeRun(answer)
        let (outcomes, unread) = run.decidedInMemory([operation], at: 0..<1)
        if unread.isEmpty { return .response(respond(run, outcomes)) }
      }
      return .continuing { () async throws(HTTPProblem) in
        let run: OperationRun = makeRun(try await self.checked(answer, of: [record]))
        return respond(run, await run.results(0..<1))
      }
    }
  }

  /// Divides a list, so that other clients' payments are applied between its parts.
  private func submissions(
    of operations: EncodedOperations
  ) async throws(HTTPProblem) -> [SubmittedRecords] {
    guard operations.count != 1 else { return [operations[0].unstamped] }
    let namesHolds: Bool = [.capture, .void, .adjustHold].contains(where: operations.has)
    let old: OldTransactionFiles? = namesHolds ? try await withLedger { $0.oldTransactions } : nil
    let isOld: ((TransactionID) -> Bool)? = old.map { old in { old.search(for: $0) != nil } }
    var submissions = [SubmittedRecords]()
    var stepCount = 0
    for place in operations.indices {
      let count: Int = max(
        operations.summary(at: place).stepCountMax,
        operations.readCount(at: place, isOld: isOld) * Self.readStepCount)
      if stepCount > 0, stepCount + count > Self.submittedStepCountMax {
        submissions.append(SubmittedRecords())
        stepCount = 0
      }
      operations.submit(place, to: &submissions)
      stepCount += count
    }
    return submissions
  }
}
