package import LedgerRecords
package import Bytes
package import Evidence
package import HybridTime
package import Ledger
package import NIOCore
package import Replica
package import SegmentLog
import Synchronization
package import Trust

/// The node's functions that the HTTP API uses, grouped by resource.
///
/// Many tasks may call them at the same time. No call may block a thread, and each must end within
/// a bounded time.
package final class NodeResources: Sendable {
  /// Identity of this node.
  package let identity: NodeIdentity
  let payments: any PaymentResource
  let ledger: any LedgerResource
  let accounts: any AccountResource
  let feed: Feed
  let books: BookIndex?
  let ledgerIdentity: LedgerIdentity
  package let status: any StatusResource
  package let administration: any AdministrationResource
  let evidence: any EvidenceResource
  let log: any LogResource
  let metrics: any MetricsResource
  /// Nil on a production node.
  let sandbox: (any SandboxResource)?
  /// Counts answers for the metrics.
  package let counters: NodeCounters
  /// Corrected time, nanoseconds since 1970. No route reads the host's own clock.
  package let wallNanoseconds: @Sendable () -> Int64
  /// Limits the reads of all listeners.
  let budget: ReadBudget = ReadBudget()
  /// The ledger's currencies, as of the last request with an unknown one.
  let currencies = Mutex(CurrencyList())

  /// Takes all resources from `node`, except `payments`.
  package init(
    _ node: some LedgerResource & FeedResource & StatusResource & AdministrationResource
      & EvidenceResource
      & LogResource & MetricsResource, payments: any PaymentResource, identity: NodeIdentity,
    books: BookIndex? = nil, sandbox: (any SandboxResource)? = nil, counters: NodeCounters,
    wallNanoseconds: @escaping @Sendable () -> Int64
  ) {
    self.identity = identity
    (self.payments, self.books, self.sandbox) = (payments, books, sandbox)
    ledger = node
    accounts = node
    feed = Feed(node, readerCountMax: identity.feedReadersMax)
    ledgerIdentity = LedgerIdentity(feed, inherited: sandbox?.inheritedLedger)
    status = node
    administration = node
    evidence = node
    log = node
    metrics = node
    self.counters = counters
    self.wallNanoseconds = wallNanoseconds
  }

  /// Writes answers with this node's identity.
  var text: AnswerText { AnswerText(identity: identity) }

  /// Creates an id for a payment whose client sent none.
  func makeTransactionID() -> TransactionID {
    var random = SystemRandomNumberGenerator()
    return TransactionID(
      unixMilliseconds: UInt64(max(wallNanoseconds() / 1_000_000, 0)) & (1 << 48 - 1),
      randomHigh: random.next(), randomLow: random.next())
  }
}

extension NodeResources {
  /// Answers a request after its body was read.
  package func answer(
    _ target: EndpointTarget, from party: RequestParty = .anyone, body: ByteBuffer = ByteBuffer(),
    content: BodyContent = .json, key: IdempotencyKey = IdempotencyKey(),
    headers: RequestHeaders = RequestHeaders(), admitAgain: EndpointRequest.Admission? = nil
  ) async -> HTTPAnswer {
    let request = EndpointRequest(
      name: target.name, party: party, body: body, content: content, idempotencyKey: key,
      headers: headers, admitAgain: admitAgain)
    guard target.endpoint.isShort(body) else {
      return await withTaskExecutorPreference(globalConcurrentExecutor) {
        await answer(request, at: target)
      }
    }
    return await answer(request, at: target)
  }

  private func answer(_ given: EndpointRequest, at target: EndpointTarget) async -> HTTPAnswer {
    var request = given
    let endpoint = target.endpoint
    do throws(HTTPProblem) {
      if let wanted = request.headers.ledger { try await ledgerIdentity.require(wanted) }
      request.query = try endpoint.query(target.query)
      guard endpoint.takesTurn else {
        return try await answerWithPresentRights(request, at: endpoint)
      }
      return try await budget.run(in: .request) { () async throws(HTTPProblem) in
        try await answerWithPresentRights(request, at: endpoint)
      }
    } catch {
      return HTTPAnswer(error)
    }
  }
}

/// Accepts payments.
package protocol PaymentResource: Sendable {
  /// Submits payments that a client sent together, and returns when each is applied, rejected,
  /// refused or in doubt.
  func submit(_ records: SubmittedRecords, wantsEntries: Bool) async -> SubmissionAnswer

  /// Submits a single operation without a task. `completion` runs on the node loop, and must not
  /// block.
  func submit(
    one record: SubmittedRecords, wantsEntries: Bool,
    completion: @escaping @Sendable (SubmissionAnswer) -> Void)

  /// Waits until the latest time that a stamp allows has certainly passed (commit wait; Corbett et
  /// al., "Spanner", OSDI 2012, §4.1.2). Later events then have certainly later times.
  ///
  /// Returns false if this node's clock cannot confirm it, or not in time.
  func awaitPassed(_ stamp: Stamp) async -> Bool
}

extension PaymentResource {
  /// Submits the payments of one request. Returns the results of all in order, and the decisions of
  /// the first `wantingCount` submissions.
  ///
  /// One after the other: a payment may need the money of an earlier one.
  func submit(_ submissions: [SubmittedRecords], wantingCount: Int) async -> SubmissionAnswer {
    var all = SubmissionAnswer(results: [])
    for (place, records) in submissions.enumerated() {
      let answer = await submit(records, wantsEntries: place < wantingCount)
      if submissions.count == 1 { return answer }
      all.results += answer.results
      all.decisions += answer.decisions
    }
    return all
  }
}

/// The result of a look-up by id. It has the operation's `rows` if they were requested, and if the
/// ledger could find them without files.
package typealias FoundTransaction = (
  known: TransactionLookup, isPending: Bool, rows: OperationRows?
)

/// Reads payments and balances.
package protocol LedgerResource: Sendable {
  /// Waits until this node's ledger is at least as new as it was anywhere when the call was made.
  /// Throws if no leader confirms this in time.
  func confirmReads() async throws(ReadProblem)

  /// Confirms a read and calls `visit`, in one hand-over to the node loop. The function that
  /// `visit` returns is called when the permissions as of that moment are published. None of the
  /// three functions may block.
  func visitLedger(
    _ consistency: ReadConsistency,
    _ visit: @escaping @Sendable (inout LedgerState) -> @Sendable () -> Void,
    refused: @escaping @Sendable (ReadProblem) -> Void)

  /// Looks up an id in the ledger and among the payments that wait on this node, both at the same
  /// instant. Nil if the node cannot look it up. Throws if too many look-ups wait for files, or if
  /// a linearizable one is not confirmed.
  func lookup(
    _ id: TransactionID, _ consistency: ReadConsistency, withRows: Bool
  ) async throws(ReadProblem) -> FoundTransaction?

  /// The payment with this sequence; nil if the log cannot be read, or if the event is not a
  /// payment.
  func record(at sequence: EventSequence) async -> PaymentRecord?

  /// A page of applied payments, in ascending or descending order of their sequence.
  func transactions(_ query: TransactionQuery) async throws(ReadProblem) -> TransactionPage

  /// A page of balances, sorted by account name (byte order), then currency.
  func balances(_ query: BalanceQuery) async throws(ReadProblem) -> BalancePage

  /// Writes a long answer on a thread whose priority is below that of payments.
  func belowPayments(
    _ write: @escaping @Sendable () -> [UInt8]
  ) async throws(ReadProblem) -> [UInt8]
}

/// Reports the state of the node.
package protocol StatusResource: Sendable {
  /// The last published state. Cheap, and never waits.
  func status() -> NodeStatus

  /// The current state. It includes everything that was confirmed or carried out before the call.
  func freshStatus() async -> NodeStatus

  /// What principals may do, as of the last published state. Cheap, and never waits.
  func access() -> AccessState

  /// The rules for all nodes, as of the last published state. Cheap, and never waits.
  func publishedPolicy() -> ClusterPolicy

  /// Asks for an event that moves the time of an idle log forward. Never waits.
  func advanceLogTime()

  /// Converts an obstacle into the reason that clients receive.
  func explain(_ obstacle: PaymentObstacle) -> Unavailability
}

/// Changes the cluster.
package protocol AdministrationResource: Sendable {
  /// Sends an operator's request to the leader, on whichever node it arrived, and returns its
  /// result. `principal` is empty if the request has none.
  func administer(_ request: OperatorRequest, by principal: String) async -> OperatorResult

  /// Records in the journal that a request to change the cluster was refused. `text`: the request
  /// and the reason. `client`: its address.
  func noteRefused(_ text: String, of client: String)

  /// Records that a backup has just been completed.
  func noteBackup() async

  /// Time after which a request that found no leader may succeed, seconds.
  var retryAfterSeconds: Int { get }
}

/// Provides proofs about the log.
package protocol EvidenceResource: Sendable {
  /// The proof that an event is in the log, under a signed checkpoint. Waits for a checkpoint that
  /// covers the event.
  func receipt(_ sequence: EventSequence) async throws(EvidenceRefusal) -> ProofFile

  /// The newest checkpoint that a majority has signed; nil if there is none.
  func checkpoint() -> SignedNote?

  /// The public keys whose signatures count; nil while the keys of fewer than a majority are known.
  func trustPolicy() -> TrustPolicy?

  /// The signed changes of members that this node keeps. They lead from an old trust policy to the
  /// present members.
  func succession() -> SuccessionFile

  /// The proof that the log with `oldSize` events is a prefix of the signed log with `size` events.
  ///
  /// Precondition: `oldSize` <= `size`.
  func consistency(
    from oldSize: UInt64, to size: UInt64
  ) async throws(EvidenceRefusal) -> [Digest256]
}

/// Reads the log's segment files.
package protocol LogResource: StateResource {
  /// The current segments of the log, in order.
  func segments() async throws(ReadProblem) -> [SegmentExtent]

  /// Part of a segment's file, starting at `offset`. Empty at the end of the file, nil if there is
  /// no such segment.
  func bytes(of segment: SegmentID, from offset: UInt64) async throws(ReadProblem) -> [UInt8]?

  /// Checks a sealed segment soon, and repairs it if it is damaged.
  func check(_ segment: SegmentID)
}
