import LedgerRecords
import Bytes
import Evidence
import HybridTime
import NIOCore
import NodeRuntime
import Replica
import SegmentLog
import Telemetry
import Trust

@testable import ClockSync
@testable import Ledger
@testable import NodeAPI
@testable import NodeServer

private let reading = ClockReading(
  rawNanoseconds: 1_727_123_456_788_000_345, correctionNanoseconds: 1_012_000,
  boundNanoseconds: 2_500_000, epoch: 7, status: .synchronized, reference: .cluster)

private let stamp = Stamp(
  reading: reading,
  hybrid: HybridTimestamp(wallNanoseconds: 1_727_123_456_789_012_345, logical: 3),
  node: NodeID(1))

/// A node with fixed answers.
struct ScriptedNode: PaymentResource, LedgerResource, StatusResource, AdministrationResource,
  EvidenceResource, LogResource, MetricsResource, FeedResource
{
  var identity = NodeIdentity(
    id: NodeID(1), clusterName: "loopback", rules: PaymentRules(), names: MemberNames())
  var result = SubmissionResult.applied(
    sequence: EventSequence(42), index: LogIndex(9), stamp: stamp)
  /// The payment that the log returns for every sequence.
  var logged: PaymentDraft?
  var known: TransactionLookup? = .unknown
  var isPending = false
  /// Gets the purpose of each read of files.
  var noteRead: @Sendable (ReadPurpose) -> Void = { _ in }
  var unavailability: Unavailability?
  var isPassed = true
  var confirmation: ReadProblem?
  var refusal: OperatorRefusal?
  var shortfall: LevelShortfall?
  var proof: Result<ProofFile, EvidenceRefusal> = .failure(.unsigned)
  var signed: SignedNote?
  var policy: TrustPolicy?
  var retryAfterSeconds: Int { 3 }

  /// The resources that a server uses.
  var resources: NodeResources { resources(payments: self) }

  func resources(payments: any PaymentResource) -> NodeResources {
    NodeResources(
      self, payments: payments, identity: identity, counters: NodeCounters(),
      wallNanoseconds: { 1_727_123_456_000_000_000 })
  }

  func submit(_ records: SubmittedRecords, wantsEntries: Bool) async -> SubmissionAnswer {
    SubmissionAnswer(results: Array(repeating: result, count: records.count))
  }

  func explain(_ obstacle: PaymentObstacle) -> Unavailability {
    Unavailability(obstacle, now: 1_727_123_456_000_000_000, electionSeconds: 2) {
      "node\($0.rawValue)"
    }
  }

  func lookup(_ id: TransactionID, _ consistency: ReadConsistency, withRows: Bool)
    async throws(ReadProblem) -> FoundTransaction?
  {
    if consistency == .linearizable { try await confirmReads() }
    return known.map { ($0, isPending, nil) }
  }

  func record(at sequence: EventSequence) async -> PaymentRecord? { logged.map(Self.record) }

  static func record(_ draft: PaymentDraft) -> PaymentRecord {
    PaymentRecord(
      draft, stamp: stamp, sequence: EventSequence(42), index: LogIndex(9), term: Term(2))
  }

  func metrics(ledger: String?, index: IndexState?) async -> [MetricFamily] {
    let requests = Metric(
      .counter, "requests_total", "Requests",
      labels: [Metric.Label("code", "status codes", atMost: 9)])
    var distribution = Distribution(bounds: [1])
    distribution.observe(0.5)
    return [
      MetricFamily(requests, [Sample(3, labels: ["200"]), Sample(1, labels: ["404"])]),
      MetricFamily(Metric(.gauge, "uptime_seconds", "Uptime"), [Sample(12.5)]),
      MetricFamily(
        Metric(.histogram, "took_seconds", "Took"), [Sample(.distribution(distribution))]),
    ]
  }

  func confirmReads() async throws(ReadProblem) { if let confirmation { throw confirmation } }

  func administer(_ request: OperatorRequest, by principal: String) async -> OperatorResult {
    if let shortfall { return .notUpgraded(shortfall) }
    return refusal.map { .refused($0) } ?? .done(LogIndex(77))
  }

  func noteRefused(_ text: String, of client: String) {}

  func access() -> AccessState { AccessState() }

  func advanceLogTime() {}
  func freshStatus() async -> NodeStatus {
    var status = status()
    status.transactionCount = 43
    return status
  }

  func awaitPassed(_ stamp: Stamp) async -> Bool { isPassed }

  func status() -> NodeStatus {
    var status = NodeStatus(clock: reading)
    status.role = .leader
    status.leader = NodeID(1)
    status.term = Term(2)
    status.transactionCount = 42
    status.movementCount = 45
    status.unavailability = unavailability
    var peer = PeerStatus(node: NodeID(2), health: .suspect)
    peer.lastSeenNanoseconds = 1_727_123_455_000_000_000
    peer.matchIndex = LogIndex(8)
    status.peers = [peer]
    var own = MemberStatus(id: NodeID(1), role: .voter, health: .healthy)
    own.peerAddress = "10.0.0.1:6001"
    own.clientAddress = "10.0.0.1:5001"
    own.matchIndex = LogIndex(9)
    own.lagBatches = 0
    status.members = [own, MemberStatus(id: NodeID(2), role: .learner, health: .suspect)]
    status.membershipIndex = LogIndex(5)
    status.policy.set(.clockPolicy, to: 1)
    var refused = ClockAheadCount()
    refused.take(3, .remoteAhead(nanoseconds: 2_000_000_000, limitNanoseconds: 500_000_000))
    status.stampRefusals = [NodeID(2): refused]
    status.clockSnapshot = Self.clock(reading)
    status.monotonicNanoseconds = 5_000_000_000
    status.health = .degraded
    status.reasons = ["node2 is silent"]
    return status
  }

  private static func clock(_ reading: ClockReading) -> ClockSnapshot {
    let node2 = ClockSourceSnapshot(
      source: .peer(NodeID(2)), name: "node2", offsetNanoseconds: -1500, errorNanoseconds: 90_000,
      ratePartsPerBillion: 31, delayNanoseconds: 160_000, jitterNanoseconds: 2000, reach: 0xff,
      lastHeardMonotonicNanoseconds: 4_500_000_000, pollIntervalNanoseconds: 1_000_000_000,
      sampleCount: 9, usedCount: 8, failureCount: 1, contradictionCount: 0, spikeCount: 1,
      lastFailure: .timeout, verdict: .outlier(awayNanoseconds: 7))
    return ClockSnapshot(
      reading: reading, driftPartsPerBillion: -5, ratePartsPerBillion: 12,
      boundGrowthPartsPerBillion: 31_000, residualNanoseconds: 20, hasSynchronized: true,
      isDirect: false, stepCount: 1, lastStepNanoseconds: -2_000_000_000, pauseCount: 0,
      estimateAgeNanoseconds: 1, voidAfterNanoseconds: 3_599_000_000_000, sources: [node2])
  }

  func belowPayments(_ write: @escaping @Sendable () -> [UInt8]) async -> [UInt8] { write() }

  func balances(_ query: BalanceQuery) async -> BalancePage {
    let eur = (try? Currency(iso4217: Array("EUR".utf8).span.bytes)) ?? .usd
    return BalancePage(
      balances: [
        AccountBalance(name: Array("alice".utf8), currency: eur, minorUnits: 500),
        AccountBalance(name: Array("alice".utf8), currency: .usd, minorUnits: -15_075),
        AccountBalance(name: Array("b\"ob".utf8), currency: .usd, minorUnits: 15_075),
      ], nextCursor: Array("b\"ob".utf8), totalAccounts: 3)
  }

  func transactions(_ query: TransactionQuery) async throws(ReadProblem) -> TransactionPage {
    guard query.limit != 13 else { throw .busy(retryAfterSeconds: 2) }
    guard let draft = try? draft(#"{"amount":0.3,"sender":"a","receiver":"b"}"#).get() else {
      throw .unreadable(reason: "")
    }
    return TransactionPage(
      records: [Self.record(draft)], nextCursor: EventSequence(42), totalCount: 43)
  }

  func receipt(_ sequence: EventSequence) async throws(EvidenceRefusal) -> ProofFile {
    try proof.get()
  }

  func checkpoint() -> SignedNote? { signed }

  func segments() async throws(ReadProblem) -> [SegmentExtent] { [] }
  func bytes(of segment: SegmentID, from offset: UInt64) async throws(ReadProblem) -> [UInt8]? {
    nil
  }
  func check(_ segment: SegmentID) {}
  func state(through index: LogIndex) -> StateOffer { .absent }
  func bytes(ofState name: String, from offset: UInt64) -> [UInt8]? { nil }
  func trustPolicy() -> TrustPolicy? { policy }
  func succession() -> SuccessionFile { SuccessionFile([]) }

  func consistency(
    from oldSize: UInt64, to size: UInt64
  ) async throws(EvidenceRefusal) -> [Digest256] {
    [Digest256Hasher.digest(Array("\(oldSize) \(size)".utf8).span.bytes)]
  }
}

extension PaymentResource {
  func submit(
    one record: SubmittedRecords, wantsEntries: Bool,
    completion: @escaping @Sendable (SubmissionAnswer) -> Void
  ) {
    Task { completion(await submit(record, wantsEntries: wantsEntries)) }
  }
}
