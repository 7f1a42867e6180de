import Ledger
import LedgerRecords
import Bytes
import Foundation
import HostFiles
import HybridTime
import SegmentLog
import Testing

@testable import Audit
@testable import ClockAudit
@testable import Reports

/// Clocks within their bounds. Each system clock is within its bound of true time.
private let right = [
  TestClock(offset: 100_000, correction: -90_000, reference: .external),
  TestClock(offset: -200_000, correction: 150_000, reference: .external),
  TestClock(offset: -30_000, correction: 20_000, reference: .external),
]

@Suite struct SkewVerdictTests {
  private func cluster(
    _ clocks: [TestClock], journals: Bool = true, seed: UInt64 = 4
  ) throws -> TestCluster {
    var cluster = TestCluster(nodeCount: clocks.count, clocks: clocks, seed: seed)
    try cluster.append([
      .membership(
        MembershipChange(
          stamp: cluster.stamp(1, at: TestCluster.start), voters: (1...3).map { NodeID($0) },
          outgoing: [], learners: [], members: (1...3).map { ClusterMember(id: NodeID($0)) }))
    ])
    try cluster.build(batchCount: 20, eventsPerBatch: 12, segmentBatchCount: 1000)
    for node in 1...clocks.count { try cluster.write(node, cluster.batches, seals: false) }
    guard journals else { return cluster }
    let progress = cluster.progress(seed: seed)
    for node in 1...clocks.count {
      try cluster.writeJournal(node, progress[node - 1].map { .logProgress($0) })
    }
    return cluster
  }

  private func report(
    _ cluster: TestCluster, tolerance: String? = nil
  ) throws -> SkewReport {
    var options = SkewOptions()
    options.tolerance = ClockTolerance.profiles.first { $0.name == tolerance }
    return try openLog(cluster.all).skew(options)
  }

  private func text(_ report: SkewReport, _ format: ReportFormat = .table) throws -> String {
    let transcript = Transcript()
    try report.write(format, to: transcript.writer)
    return transcript.text
  }

  private func json(_ report: SkewReport) throws -> [String: Any] {
    let text = try text(report, .json)
    #expect(text.hasPrefix(#"{"verdict":{"#), "the verdict must be first")
    let object = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
    return try #require(object?["verdict"] as? [String: Any])
  }

  @Test func `a journal that cannot be read to its end is named in the verdict`() throws {
    let cluster = try cluster(right)
    let path = "\(cluster.data(2))/journal/\(SegmentID(LogIndex(1)).fileName)"
    let bytes = try fileBytes(path)
    try setByte(path, bytes.count / 2, bytes[bytes.count / 2] ^ 0x20)
    let verdict = try report(cluster).verdict
    #expect(verdict.unreadJournals.count == 1, "\(verdict.unreadJournals)")
    #expect(verdict.lines[0].contains("Not checked: what follows batch"), "\(verdict.lines[0])")
  }

  @Test func `what does not fit into memory is named in the verdict`() throws {
    var options = SkewOptions()
    options.effectsOf = .raw
    let cluster = try cluster(right)
    #expect(try !openLog(cluster.all).skew(options).verdict.lines[0].contains("memory"))
    options.heldByteCountMax = 300
    let report = try openLog(cluster.all).skew(options)
    let last = try #require(report.effects?.stoppedAfter)
    let line = report.verdict.lines[0]
    #expect(line.contains("after event \(last.rawValue), for lack of memory"), "\(line)")
    #expect(report.verdict.unreadJournals.count { $0.contains("for lack of memory") } == 3)
  }

  /// Neighbours are pairs too: both columns of the table use one rule.
  @Test func `payments of one node count as ordered by time if their bounds allow it`() throws {
    let report = try report(cluster([right[0]], journals: false))
    // Nearly all are farther apart than their bounds.
    #expect(report.pairs.ordered > report.paymentCount * 9 / 10, "\(report.pairs)")
    #expect(report.pairs.ordered + report.pairs.causal == report.paymentCount - 1)
    #expect(UInt64(report.pairs.causal) <= report.allPairs.causal)
  }

  @Test func `the verdict says that nothing is wrong, and what was not checked`() throws {
    let report = try report(cluster(right))
    let lines = try text(report).split(separator: "\n")
    let expected: [Substring] = [
      "Clocks: No clock is shown to be wrong.",
      "Clocks: No timestamp's error bound is contradicted by what was checked.",
      "Clocks: Not checked against time servers' responses: the journals have none.",
    ]
    #expect(lines.starts(with: expected), "\(lines.prefix(3))")
    #expect(lines[3].hasPrefix("Payments: "), "\(lines[3])")
    let verdict = try json(report)
    #expect(verdict["contradicted"] as? Bool == false && verdict["violation"] as? Bool == false)
    #expect((verdict["clocks"] as? [Any])?.isEmpty == true)
    #expect(verdict["payments_out_of_tolerance"] is NSNull)
    #expect((verdict["sentences"] as? [String])?.first?.hasPrefix(String(lines[0])) == true)
    let bare = try self.report(cluster(right, journals: false))
    #expect(
      bare.verdict.lines[0].hasSuffix("Not checked against the nodes' journals: none was read."))
  }

  @Test func `clocks without a proving stamp are not called right`() throws {
    var clocks = right
    for place in clocks.indices {
      clocks[place].status = .unsynchronized
      clocks[place].reference = .local
    }
    let report = try report(cluster(clocks, journals: false))
    let verdict = report.verdict
    #expect(report.page.contains("<div class=\"verdict unknown\">"))
    #expect(!verdict.lines[0].contains("No clock"), "\(verdict.lines[0])")
    #expect(verdict.uncheckedNodes.map(\.rawValue) == [1, 2, 3])
    #expect(verdict.lines[0].contains("Not checked: the clocks of node 1, 2, 3"))
  }

  @Test
  func `a wrong system clock is named with its minimum error, and is no violation`()
    throws
  {
    var clocks = right
    clocks[1] = TestClock(
      offset: 2_000_000_000, correction: -2_000_000_000 + 50_000, reference: .external)
    let report = try report(cluster(clocks))
    let verdict = report.verdict
    #expect(verdict.clocks.map(\.nodes) == [[NodeID(2)]])
    #expect(verdict.clocks[0].reason == .systemClock)
    #expect(verdict.clocks[0].leastNanoseconds == 2_000_000_000 - 50_000 - 1_000_000)
    #expect(!verdict.isContradicted && !verdict.isViolation)
    #expect(
      verdict.affectedCount == report.rawAgainstLog.affectedCount && verdict.affectedCount > 50)
    #expect(verdict.lines[0].contains("Node 2's system clock was wrong by at least 1.998 s"))
    #expect(
      verdict.lines[1].contains(
        "as the log does. By the uncorrected system clocks, "))
    #expect(verdict.lines[0].contains("No timestamp's error bound is contradicted"))
    let page = report.page
    let top = try #require(page.range(of: "<div class=\"verdict wrong\">"))
    let table = try #require(page.range(of: "<h2>"))
    #expect(top.lowerBound < table.lowerBound && page.contains("at least 1.998 s"))
  }

  @Test func `a bound that messages contradict is a violation, and the clock is named`() throws {
    var clocks = right
    // The leader's corrected clock is 50 ms ahead, far outside of its bound.
    clocks[0].correction += 50_000_000
    let report = try report(cluster(clocks, seed: 5))
    let verdict = report.verdict
    let wrong = try #require(verdict.clocks.first { $0.reason == .messages })
    #expect(
      verdict.clocks.count == 1,
      "its correction proves nothing about its system clock, which was right"
    )
    #expect(wrong.nodes == [NodeID(1)] && verdict.isContradicted && verdict.isViolation)
    // The error minus both bounds and the message's delay.
    #expect((40_000_000...48_000_000).contains(wrong.leastNanoseconds), "\(wrong)")
    let ofNode = try report.payments.count { $0.node == 1 }
    #expect(
      verdict.contradictedPaymentCount == ofNode
        && verdict.contradictedPaymentCount > 0)
    #expect(verdict.lines[0].contains("Node 1's bound is contradicted"), "\(verdict.lines[0])")
    #expect(!verdict.lines[0].contains("No timestamp's error bound"))
    // A single pair does not show which clock is wrong: both are named.
    clocks[0].correction -= 50_000_000
    clocks[2].correction += 50_000_000
    let pair = try self.report(cluster(clocks, seed: 4))
    let either = try #require(pair.verdict.clocks.first { $0.reason == .messages })
    #expect(either.nodes == [NodeID(1), NodeID(3)])
    let clock = try #require((try json(pair)["clocks"] as? [[String: Any]])?.last)
    #expect(clock["node"] is NSNull && clock["one_of"] as? [Int] == [1, 3])
  }

  @Test func `a bound that the node's own journal contradicts is a violation`() throws {
    for (ahead, isContradicted) in [(0, false), (30_000_000, true)] as [(Int64, Bool)] {
      var clocks = right
      clocks[1].correction += ahead
      let cluster = try cluster(clocks, journals: false)
      // A server that is right within 0.1 ms, asked every second.
      let answers = (0..<10).map { (second: Int64) in
        let time = TestCluster.start + second * 1_000_000_000
        return JournalEvent.clockMeasurement(
          ClockMeasurement(
            stamp: cluster.stamp(2, at: time),
            monotonicNanoseconds: time - TestCluster.start + 1_000_000_000, kind: .server, id: 1,
            offsetNanoseconds: -clocks[1].offset, delayNanoseconds: 100_000,
            errorNanoseconds: 50_000, stratum: 1))
      }
      try cluster.writeJournal(2, answers)
      let verdict = try report(cluster).verdict
      let found = verdict.clocks.first { $0.reason == .measurements }
      #expect((found != nil) == isContradicted && verdict.isViolation == isContradicted)
      #expect(verdict.answerCount == 10)
      guard let found else { continue }
      #expect(found.nodes == [NodeID(2)])
      #expect((28_000_000...30_000_000).contains(found.leastNanoseconds), "\(found)")
    }
  }

  @Test func `payments outside a given tolerance are a violation`() throws {
    let cluster = try cluster(right)
    let within = try report(cluster, tolerance: "cat").verdict
    #expect(within.outOfToleranceCount == 0 && !within.isViolation)
    #expect(within.lines[0] == "All of 240 payments are proven within CAT's 50 ms.")
    let beyond = try report(cluster, tolerance: "rts25-hft").verdict
    #expect(
      try report(cluster, tolerance: "rts25-hft").page.contains("<div class=\"verdict wrong\">"))
    #expect(try report(cluster).page.contains("<div class=\"verdict\">"))
    #expect(
      beyond.lines[0] == "None of 240 payments is proven within RTS 25's 100 µs: all their error "
        + "bounds are larger.")
    #expect(beyond.outOfToleranceCount == 240 && beyond.isViolation && !beyond.isContradicted)
    #expect(try report(cluster).verdict.isViolation == false)
  }

  @Test func `payments are counted by outcome, as the ledger counts them`() throws {
    let cluster = try cluster(right)
    let report = try report(cluster)
    let counts = try openLog(cluster.all).replay(through: LogIndex(21)).state.counts
    #expect(counts.duplicates > 0 && report.outcomes == counts)
    #expect(
      report.verdict.lines[1].contains(
        "240 payments (\(counts.applied) applied, \(counts.duplicates) repeated"),
      "\(report.verdict.lines[1])")
  }

  @Test func `a clock error for a node that is not in the log is refused`() throws {
    var options = SkewOptions()
    options.whatIf = [try #require(InjectedSkew("node9=1s"))]
    let cluster = try cluster(right, journals: false)
    let log = try openLog(cluster.all)
    let error = #expect(throws: AuditError.self) { try log.skew(options) }
    #expect(error?.status == .usage)
    #expect(error?.description.contains("1, 2, 3.") == true)
  }

  @Test func `balances of another order are shown as money with a currency`() throws {
    var cluster = TestCluster(
      nodeCount: 2,
      clocks: [
        TestClock(offset: 0, correction: 0),
        TestClock(offset: -1_000_000_000, correction: 1_000_000_000),
      ])
    let start = TestCluster.start
    try cluster.append([
      try cluster.payment(1, at: start, "one"),
      try cluster.payment(2, at: start + 100_000_000, "two"),
    ])
    try cluster.write(1, cluster.batches)
    var options = SkewOptions()
    options.effectsOf = .raw
    let report = try openLog([cluster.data(1)]).skew(options)
    let text = try text(report)
    #expect(text.contains("-1.00 USD") && text.contains("2.00 USD"), "\(text)")
    #expect(!text.contains("  -100  "))
    let json = try self.text(report, .json)
    #expect(
      json.contains(
        #""currency":"USD","sender_balance":-1.00,"sender_balance_in_that_order":-2.00"#),
      "\(json.suffix(900))")
    #expect(report.page.contains("-2.00 USD"))
  }
}
