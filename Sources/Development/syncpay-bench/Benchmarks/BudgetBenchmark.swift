import TerminalKit
import SyncpayClient
import LedgerRecords
import Bytes
import Evidence
import HostFiles
import HybridTime
import Ledger
import NIOCore
import SegmentLog

extension ReplaySettings {
  /// Settings of the budget.
  static var budget: ReplaySettings {
    ReplaySettings(events: 1_000_000, accounts: 10_000, batch: 8_192)
  }
}

/// A step on the way of payments that come in batches.
struct BudgetStage: Sendable {
  let name: String
  /// How often a cluster of three nodes does it for each payment.
  let times: Int
  /// Processor time that it may take, so that two cores together reach a million payments a second:
  /// nanoseconds for each payment, each time.
  let budget: Double

  /// All stages, in the order of ``BudgetPass``.
  static let all = [
    BudgetStage(name: "request", times: 1, budget: 50),
    BudgetStage(name: "accept", times: 1, budget: 150),
    BudgetStage(name: "build", times: 1, budget: 210),
    BudgetStage(name: "open", times: 2, budget: 50),
    BudgetStage(name: "apply", times: 3, budget: 150),
    BudgetStage(name: "tree", times: 3, budget: 30),
    BudgetStage(name: "append", times: 3, budget: 33),
    BudgetStage(name: "seal", times: 3, budget: 50),
  ]
}

/// Measures the processor time of each step that a payment takes, without sockets and threads.
struct BudgetBenchmark: Sendable {
  private let settings: ReplaySettings

  init(_ settings: ReplaySettings) { self.settings = settings }

  func run() throws -> BenchSection {
    var runs: [[Took]] = []
    for run in 1...settings.runs {
      Terminal.progress("budget: run \(run) of \(settings.runs) …")
      let scratch = try ScratchDirectory(in: settings.directory)
      defer { scratch.remove() }
      var pass = try BudgetPass(settings, in: scratch.path)
      runs.append(try pass.run())
    }
    return section(runs)
  }

  private func section(_ runs: [[Took]]) -> BenchSection {
    var section = BenchSection(
      name: "budget",
      settings: [
        .count("events", settings.events), .count("accounts", settings.accounts),
        .count("batch_events", settings.batch), .count("runs", settings.runs),
        .count("threads", 1),
      ])
    var (total, budget) = (0.0, 0.0)
    for (number, stage) in BudgetStage.all.enumerated() {
      let nanoseconds =
        Spread(runs.map { $0[number].processor }).median * 1e9 / Double(settings.events)
      total += nanoseconds * Double(stage.times)
      budget += stage.budget * Double(stage.times)
      section.results.append(row(stage.name, stage.times, nanoseconds, stage.budget))
    }
    section.results.append(row("all", 1, total, budget))
    section.notes = [
      "Processor time for each payment, medians. 'times': how often a cluster of three nodes takes "
        + "the step. 'all' is the sum of each step's time × times.",
      "request: the client's packed request. accept: check, timestamp and encode. build: "
        + "leaf hashes, batch hash, LZ4. open: the same on a follower. apply: the ledger, and "
        + "keys for the segment's index. tree: the Merkle tree's nodes. append: write to the "
        + "segment's file. seal: the segment's index and footer.",
    ]
    return section
  }

  private func row(
    _ name: String, _ times: Int, _ nanoseconds: Double, _ budget: Double
  ) -> [Field] {
    [
      .text("stage", name), .count("times", times),
      .real("cpu_ns_per_event", nanoseconds, decimals: 1),
      .real("budget_ns", budget, decimals: 1), .real("ratio", nanoseconds / budget, decimals: 2),
    ]
  }
}

/// Takes payments through all stages, batch by batch.
///
/// Each stage is a method that is not inlined, so that a profiler can tell them apart
/// (`tools/checks/instructions.sh`).
private struct BudgetPass: ~Copyable {
  private let settings: ReplaySettings
  private var requests: BatchRequests
  private var builder = BatchBuilder()
  private var opener = BatchOpener()
  private var ledger = LedgerState(seed: 1)
  private var tree = EventTree()
  private var store: SegmentStore<PosixFileSystem>
  private var outcomes: [Outcome] = []
  private var last: Batch?
  private var wallNanoseconds: Int64 = 1_700_000_000_000_000_000

  init(_ settings: ReplaySettings, in directory: String) throws {
    self.settings = settings
    requests = BatchRequests(
      to: NodeAddress(url: "http://127.0.0.1"), count: settings.batch, accounts: settings.accounts,
      seed: settings.seed, stream: 0)
    store = try SegmentStore.open(
      PosixFileSystem(), directory: directory + "/log", clusterID: BatchMaker.cluster,
      recovery: RecoveryOptions(keys: .payments), visiting: { _ in })
  }

  /// The time of each stage.
  mutating func run() throws -> [Took] {
    var times = [Took](repeating: Took(), count: BudgetStage.all.count)
    for number in 0..<settings.events / settings.batch {
      var body: [UInt8] = []
      times[0] += took { body = request() }
      var records: [UInt8] = []
      let stamp = nextStamp()
      times[1] += try took { records = try accept(body, stamp) }
      var built: Batch?
      times[2] += try took { built = try build(records, stamp, startsSegment: number == 0) }
      guard let built else { continue }
      times[3] += try took { last = try open(built.bytes) }
      if number == 0 {
        ledger.collectKeys(from: EventSequence(1), under: SipHash(keyOf: .zero))
      }
      times[4] += try took { try apply(built) }
      times[5] += took { join(built.leaves) }
      times[6] += try took { try append(built) }
    }
    guard ledger.counts.applied == ledger.lastSequence.rawValue else {
      throw CommandFailure(.refused, "not every payment was applied.")
    }
    // A segment is sealed when its successor exists.
    let keys = ledger.takeKeys()
    let stamp = nextStamp()
    let next = try build(accept(request(), stamp), stamp, startsSegment: true)
    try append(next)
    times[7] += try took { try seal(keys) }
    return times
  }

  @inline(never)
  private mutating func request() -> [UInt8] { requests.nextBody() }

  @inline(never)
  private func accept(_ body: [UInt8], _ stamp: Stamp) throws -> [UInt8] {
    try PackedPayments(
      body.span.bytes, rules: PaymentRules(), principal: nil, mayPay: { _ in true }
    ).submissions[0].stamped(stamp)
  }

  @inline(never)
  private mutating func build(
    _ records: [UInt8], _ stamp: Stamp, startsSegment: Bool
  ) throws -> Batch {
    let last = last?.header
    return try builder.build(
      BatchFields(
        startsSegment: startsSegment, index: last?.index.next ?? LogIndex(1), term: Term(1),
        firstSequence: last?.lastSequence.next ?? EventSequence(1), count: settings.batch,
        commit: last?.index ?? .zero, stamp: stamp, correctedMin: stamp.correctedNanoseconds,
        correctedMax: stamp.correctedNanoseconds,
        hybridMax: stamp.hybrid.advanced(by: settings.batch - 1),
        previousHash: last?.hash ?? .zero),
      records: records)
  }

  @inline(never)
  private mutating func open(_ bytes: [UInt8]) throws -> Batch { try opener.open(bytes) }

  @inline(never)
  private mutating func apply(_ batch: Batch) throws {
    outcomes.removeAll(keepingCapacity: true)
    let records = batch.records
    try ledger.apply(
      batch.header.context, records: records.span.bytes, outcomes: &outcomes)
  }

  @inline(never)
  private mutating func join(_ leaves: [Digest256]) { tree.append(leaves) }

  @inline(never)
  private mutating func append(_ batch: Batch) throws { try store.append([batch]) }

  @inline(never)
  private mutating func seal(_ keys: LookupKeys?) throws {
    try store.seal(
      segment: LogIndex(1),
      SegmentEvidence(ledgerBefore: .zero, ledgerAfter: ledger.digest, tree: tree.segment),
      index: keys.map { SegmentIndex($0, EventSequence(1), ledger.lastSequence) })
  }

  private mutating func nextStamp() -> Stamp {
    wallNanoseconds += 10_000_000
    return Stamp(
      reading: ClockReading(
        rawNanoseconds: wallNanoseconds, correctionNanoseconds: 0, boundNanoseconds: 200_000,
        epoch: 1, status: .synchronized, reference: .cluster),
      hybrid: HybridTimestamp(wallNanoseconds: wallNanoseconds, logical: 0), node: NodeID(1))
  }
}
