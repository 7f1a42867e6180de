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

@Suite struct ProvenanceTests {
  private func cluster() throws -> TestCluster {
    var cluster = TestCluster(clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 12, eventsPerBatch: 5)
    try cluster.write(1, cluster.batches)
    try cluster.write(2, Array(cluster.batches[..<7]))
    try cluster.write(3, cluster.batches)
    return cluster
  }

  /// The provenance in a report's last JSON line.
  private func provenance(
    _ write: (BufferedOutput) throws -> Void
  ) throws -> [String: Any] {
    let transcript = Transcript()
    try write(transcript.writer)
    let last = try #require(transcript.lines.last)
    let object = try JSONSerialization.jsonObject(with: Data(last.utf8)) as? [String: Any]
    return try #require(object?["provenance"] as? [String: Any], "\(last)")
  }

  /// Writes every report on a log that contains its provenance.
  private func reports(
    _ cluster: TestCluster, _ format: ReportFormat
  ) -> [(name: String, isLedger: Bool, write: (BufferedOutput) throws -> Void)] {
    func ledger(_ change: (inout LedgerOptions) -> Void) -> LedgerOptions {
      var options = LedgerOptions()
      options.format = format
      change(&options)
      return options
    }
    let all = ledger { _ in }
    let statement = ledger { $0.account = Array("account 1".utf8) }
    let past = ledger { $0.moment = .time(TestCluster.start + 100_000_000) }
    var timeline = TimelineOptions()
    timeline.format = format
    timeline.showsProvenance = true
    timeline.showsUncommitted = false
    let timelineOptions = timeline
    var skew = SkewOptions()
    skew.includesUncommitted = false
    let skewOptions = skew
    func log() throws -> AgreedLog<PosixFileSystem> { try openLog(cluster.all) }
    return [
      ("ledger", true, { _ = try log().writeLedger(all, to: $0) }),
      ("statement", true, { _ = try log().writeLedger(statement, to: $0) }),
      ("ledger --at", true, { _ = try log().writeLedger(past, to: $0) }),
      (
        "replay", true,
        {
          let log = try log()
          try log.report(try log.replaySummary()).write(format, to: $0)
        }
      ),
      ("timeline", true, { _ = try log().writeTimeline(timelineOptions, to: $0) }),
      ("skew", false, { try log().skew(skewOptions).write(format, to: $0) }),
      (
        "measurements", false,
        { try log().writeMeasurements(format, to: $0, showsProvenance: true) }
      ),
    ]
  }

  @Test func `every report names tool, inputs, and the hash of the last batch that it read`()
    throws
  {
    let cluster = try cluster()
    for report in reports(cluster, .json) {
      let found = try provenance(report.write)
      #expect(found["tool"] as? String == "syncpay-audit", "\(report.name)")
      #expect(found["version"] as? String == Provenance.toolVersion)
      #expect(found["report_format"] as? Int == Provenance.reportFormat)
      #expect(found["made_at"] == nil, "reports must not read a clock")
      let inputs = try #require(found["inputs"] as? [[String: Any]])
      #expect(inputs.map { $0["directory"] as? String } == cluster.all)
      #expect(
        inputs.allSatisfy { $0["cluster_id"] as? String == ClusterID(name: "test").description })
      #expect(inputs.map { $0["first_index"] as? Int } == [1, 1, 1])
      #expect(inputs.map { $0["last_index"] as? Int } == [12, 7, 12])
      #expect(
        inputs.map { $0["chain_hash"] as? String }
          == [11, 6, 11].map { cluster.batches[$0].header.hash.hexadecimal })
      let last = report.name == "measurements" ? 12 : 11
      #expect(found["last_index"] as? Int == last, "\(report.name)")
      #expect(
        found["chain_hash"] as? String == cluster.batches[last - 1].header.hash.hexadecimal)
      let digest = report.isLedger ? cluster.digests[10].hexadecimal : nil
      #expect(found["ledger_digest"] as? String == digest, "\(report.name)")
    }
  }

  @Test func `tables end with the provenance, and the page has it as its footer`() throws {
    let cluster = try cluster()
    for report in reports(cluster, .table) {
      let transcript = Transcript()
      try report.write(transcript.writer)
      let end = transcript.lines.suffix(5).map(String.init)
      #expect(end[0] == "syncpay-audit 2.0.0, report format 1", "\(report.name): \(end)")
      #expect(end[2].hasPrefix("Input \(cluster.data(2)): cluster ") && end[2].contains("1 to 7"))
      #expect(end[4].hasPrefix("Read up to index 1") && end[4].contains("chain hash "))
      #expect(end[4].contains("ledger digest ") == report.isLedger)
    }
    let page = try openLog(cluster.all).skew(SkewOptions()).page
    let footer = try #require(page.range(of: "<footer>"))
    #expect(page[footer.upperBound...].contains("syncpay-audit 2.0.0"))
    #expect(page[footer.upperBound...].contains(cluster.batches[11].header.hash.hexadecimal))
  }

  @Test func `a search names the last batch it read, without reading more for it`() throws {
    let cluster = try cluster()
    let report = try SearchReport(
      cluster.data(1), for: .sequence(EventSequence(13)), limit: 1, newestFirst: false,
      in: PosixFileSystem())
    let found = try provenance { try report.write(.json, to: $0) }
    let input = try #require((found["inputs"] as? [[String: Any]])?.first)
    #expect(input["directory"] as? String == cluster.data(1))
    #expect(input["cluster_id"] as? String == ClusterID(name: "test").description)
    #expect(input["last_index"] is NSNull && found["last_index"] as? Int == 3)
    #expect(found["chain_hash"] as? String == cluster.batches[2].header.hash.hexadecimal)
    let none = try SearchReport(
      cluster.data(1), for: .id(TransactionID(high: 1, low: 1)), limit: 1, newestFirst: false,
      in: PosixFileSystem())
    #expect(none.provenance.inputs.count == 1)
  }

  @Test func `directory names are escaped, empty logs have no hash, callers set the time`()
    throws
  {
    let cluster = try cluster()
    let empty = "\(cluster.directory.path)/<u>\"fresh"
    for path in [empty, empty + "/log"] { try PosixFileSystem().createDirectory(path) }
    let log = try openLog([empty, cluster.data(1)])
    let page = try log.skew(SkewOptions()).page
    #expect(!page.contains("<u>") && page.contains("&lt;u&gt;"))
    let inputs = log.provenance(through: LogIndex(12)).inputs
    #expect(inputs[0].indexes == nil && inputs[0].chainHash == nil && inputs[0].clusterID == nil)
    var read = try Provenance(reading: cluster.all, in: PosixFileSystem())
    #expect(read.inputs == (try openLog(cluster.all).provenance(through: LogIndex(1)).inputs))
    read.madeAtNanoseconds = TestCluster.start
    #expect(read.lines[0].hasSuffix(", made at 2026-01-02T03:04:05Z"))
  }
}
