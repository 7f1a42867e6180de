import LedgerRecords
import Bytes
import Foundation
import HostFiles
import HybridTime
import SegmentLog
import Testing

@testable import Audit
@testable import Backups
@testable import ClockAudit
@testable import Reports

private func projectFile(_ path: String) -> URL {
  URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "../../../" + path)
}

/// The files in `data/schemas`. `test_schemas.py` validates types; these tests compare the names.
private struct Schemas {
  private var files: [String: Any] = [:]

  init() throws {
    let folder = projectFile("data/schemas")
    for name in try FileManager.default.contentsOfDirectory(atPath: folder.path) {
      files[name] = try JSONSerialization.jsonObject(
        with: Data(contentsOf: folder.appending(path: name)))
    }
  }

  /// The paths of the fields of a report and of its summary.
  func paths(_ report: String) -> Set<String> {
    Set([report + ".json", report + "-summary.json"].flatMap { paths(files[$0], "", in: $0) })
  }

  private func paths(_ schema: Any?, _ prefix: String, in file: String) -> [String] {
    guard let schema = schema as? [String: Any] else { return [] }
    if let parts = (schema["$ref"] as? String)?.components(separatedBy: "#/") {
      let file = parts[0].isEmpty ? file : parts[0]
      var target = files[file]
      for key in parts[1].components(separatedBy: "/") { target = (target as? [String: Any])?[key] }
      return paths(target, prefix, in: file)
    }
    var found = paths(schema["items"], prefix + "[]", in: file)
    for one in schema["anyOf"] as? [Any] ?? [] { found += paths(one, prefix, in: file) }
    for (name, field) in schema["properties"] as? [String: Any] ?? [:] {
      let path = prefix.isEmpty ? name : "\(prefix).\(name)"
      found += [path] + paths(field, path, in: file)
    }
    return found
  }
}

/// The paths of all fields of a JSON value.
private func paths(_ value: Any, _ prefix: String = "") -> Set<String> {
  if let list = value as? [Any] {
    return list.reduce(into: []) { $0.formUnion(paths($1, prefix + "[]")) }
  }
  guard let object = value as? [String: Any] else { return [] }
  return object.reduce(into: []) { found, member in
    let path = prefix.isEmpty ? member.key : "\(prefix).\(member.key)"
    found.insert(path)
    found.formUnion(paths(member.value, path))
  }
}

@Suite struct OutputsTests {
  /// A log with events of every kind, journals, a wrong clock, one without a time server and an
  /// unsynchronized one.
  private func cluster(hasValueDate: Bool = false) throws -> TestCluster {
    let clocks = [
      TestClock(offset: 0, correction: 50_000_000, reference: .external),
      TestClock(offset: 2_000_000_000, correction: -2_000_000_000, reference: .external),
      TestClock(offset: 0, correction: 0, bound: 90_000_000, reference: .external),
    ]
    var cluster = TestCluster(clocks: clocks, seed: 3)
    let stamp = cluster.stamp(1, at: TestCluster.start)
    try cluster.append([
      .membership(
        MembershipChange(
          stamp: stamp, voters: (1...3).map { NodeID($0) }, outgoing: [], learners: [],
          members: (1...3).map { ClusterMember(id: NodeID($0)) }))
    ])
    try cluster.append([.policy(PolicyChange(stamp: stamp, key: .overdraft, value: 0))])
    try cluster.append([.policy(PolicyChange(stamp: stamp, key: .overdraft, value: 1))])
    try cluster.append([
      .leadership(LeadershipTransfer(stamp: stamp, target: NodeID(2))),
      .beacon(Beacon(stamp: stamp)),
      .access(AccessChange.samples(stamp)[0]),
      .clockReport(ClockReport(stamp: stamp, driftPartsPerBillion: 7, sources: [])),
    ])
    try cluster.append([.restoreMark(RestoreMark.samples(stamp)[1])])
    if hasValueDate {
      var dated = try #require(try cluster.payment(1, at: TestCluster.start, "dated").operation)
      var forced = try #require(dated.content.asPayment)
      forced.isForced = true
      (dated.content, dated.valueDate) = (forced, Day(at: TestCluster.start))
      try cluster.append([.operation(dated, stamp)])
    }
    try appendOddClocks(&cluster)
    try cluster.build(batchCount: 30, eventsPerBatch: 12, segmentBatchCount: 1000)
    let progress = cluster.progress(seed: 3)
    for node in 1...3 {
      try cluster.write(node, cluster.batches, seals: false)
      let time = TestCluster.start + Int64(node) * 1_000_000
      let nodeEvent = NodeEvent(
        stamp: cluster.stamp(node, at: time), topic: .paymentRefused, peer: NodeID(1), number: 7,
        id: TransactionID(high: 1, low: 2), word: "no_leader")
      try cluster.writeJournal(
        node,
        [.nodeEvent(nodeEvent)] + progress[node - 1].map { .logProgress($0) }
          + (0..<3).map { .clockMeasurement(measurement(cluster, node, second: $0)) })
    }
    return cluster
  }

  /// Payments with other statuses. No stamp proves anything about the last one.
  private func appendOddClocks(_ cluster: inout TestCluster) throws {
    let clock = cluster.clocks[2]
    var reference = try PaymentDraft(
      validating: PaymentRequest(
        amount: Array("1.00".utf8), sender: Array("a".utf8), receiver: Array("b".utf8),
        currency: Array("USD".utf8),
        transactionID: Array(
          "with reference".utf8.map {
            $0 == 0x20 ? 0x2d : $0
          }), reference: Array("invoice".utf8)),
      rules: PaymentRules(), makeID: { fatalError("has an id") })
    reference.principal = "shop"
    var time = TestCluster.start + 5_000_000_000
    try cluster.append([.payment(Payment(draft: reference, stamp: cluster.stamp(3, at: time)))])
    for status in [ClockStatus.holdover, .disrupted, .unsynchronized] {
      time += 1_000_000_000
      cluster.clocks[2].status = status
      if status == .unsynchronized { cluster.clocks[2].correction += 700_000_000 }
      try cluster.append([try cluster.payment(3, at: time, status.name)])
    }
    cluster.clocks[2] = clock
  }

  private func measurement(
    _ cluster: TestCluster, _ node: Int, second: Int64
  ) -> ClockMeasurement {
    let time = TestCluster.start + second * 1_000_000_000
    return ClockMeasurement(
      stamp: cluster.stamp(node, at: time),
      monotonicNanoseconds: time - TestCluster.start + 1_000_000_000, kind: .server, id: 1,
      offsetNanoseconds: -cluster.clocks[node - 1].offset, delayNanoseconds: 100_000,
      errorNanoseconds: 50_000, stratum: 1)
  }

  /// Checks every line against a section, and returns the paths that occurred.
  private func check(
    _ page: Schemas, _ sections: [String], _ write: (BufferedOutput) throws -> Void
  ) throws -> Set<String> {
    let transcript = Transcript()
    try write(transcript.writer)
    let documented = sections.reduce(into: Set<String>()) { $0.formUnion(page.paths($1)) }
    var found: Set<String> = []
    for line in transcript.lines {
      found.formUnion(paths(try JSONSerialization.jsonObject(with: Data(line.utf8))))
    }
    let missing = found.subtracting(documented).sorted()
    #expect(missing.isEmpty, "\(sections[0]): \(missing) not in the schema")
    // Only a sandbox's reports have this field. Tests/Applications/test_sandbox.py checks them.
    #expect(!found.contains("provenance.sandbox"))
    // Only a small question about a long log has these. test_investigation.py checks them.
    let shortcuts = ["provenance.not_read", "provenance.derived_from"]
    return documented.subtracting(found).subtracting(["provenance.sandbox"])
      .filter { !shortcuts.contains(where: $0.hasPrefix) }
  }

  @Test func `the table of exit statuses is the enum's cases`() throws {
    let page = projectFile("Sources/Manual/Reference/Outputs.md")
    let listed = try String(contentsOf: page, encoding: .utf8)
      .matches(of: #/\n\| (\d+) \| (`\w+`)/#).map { "\($0.1) \($0.2)" }
    #expect(listed == AuditStatus.allCases.map { "\($0.rawValue) `\($0)`" })
    #expect(
      Set(AuditStatus.allCases.map(\.rawValue))
        == Set([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 64]))
  }

  @Test func `every field of ledger, statement and replay is in the schema, and no other`() throws {
    let page = try Schemas()
    let cluster = try cluster(hasValueDate: true)
    let log = try openLog(cluster.all)
    let times =
      [LedgerMoment.end, .sequence(EventSequence(9)), .time(TestCluster.start - 99_000_000_000)]
      + [.time(TestCluster.start + 1_000_000_000)]
    for (section, account) in [("ledger", nil), ("ledger-account", "account 1")]
      as [(String, String?)]
    {
      var absent: Set<String>?
      for (moment, name) in times.map({ ($0, account) }) + [(times[3], account.map { _ in "b" })] {
        var options = LedgerOptions()
        options.format = .json
        options.moment = moment
        options.account = name.map { Array($0.utf8) }
        options.includesUncommitted = true
        let sections = account == nil ? [section] : [section, "ledger"]
        let lacking = try check(page, sections) { _ = try log.writeLedger(options, to: $0) }
        absent = absent?.intersection(lacking) ?? lacking
      }
      let own = page.paths(section).intersection(absent ?? [])
        .subtracting(account == nil ? [] : page.paths("ledger"))
      #expect(own.subtracting(["provenance.made_at"]).isEmpty, "\(section): no output has \(own)")
    }
    let lacking = try check(page, ["replay"]) {
      try log.report(try log.replaySummary()).write(.json, to: $0)
    }
    #expect(lacking == ["provenance.made_at"])
  }

  @Test func `every field of skew is in the schema, and no other`() throws {
    let page = try Schemas()
    var options = SkewOptions()
    options.tolerance = ClockTolerance.profiles[0]
    options.whatIf = [try #require(InjectedSkew("node3=90000s"))]
    options.effectsOf = .raw
    let cluster = try cluster()
    let log = try openLog(cluster.all)
    let lacking = try check(page, ["skew"]) { try log.skew(options).write(.json, to: $0) }
    let rare = ["sync_log[].correction_step_ns", "sync_log[].jump_ns", "provenance.made_at"]
    let elsewhere = ["witness_clocks", "episodes[].amounts[]."]
    #expect(Set(lacking.filter { !elsewhere.contains(where: $0.hasPrefix) }) == Set(rare))
  }

  @Test func `every field of the outputs by line is in the schema, and no other`() throws {
    let page = try Schemas()
    let cluster = try cluster()
    let log = try openLog(cluster.all)
    var options = TimelineOptions()
    options.format = .json
    options.order = .earliest
    (options.groupsUncertain, options.showsAll, options.showsJournals) = (true, true, true)
    options.showsProvenance = true
    options.windowNanoseconds = 0
    let timelineOptions = options
    let timeline = try check(page, ["timeline"]) {
      _ = try log.writeTimeline(timelineOptions, to: $0)
    }
    // Tests/Applications/test_reports.py has rows with these.
    let ofOperations: Set = [
      "force", "hold", "member", "operation_type", "original_member", "payment", "value_date",
    ]
    // TimeModelTests has rows with these.
    let ofSteps: Set = ["discredited", "discredited.earliest", "discredited.latest"]
    #expect(timeline == ofOperations.union(ofSteps).union(["provenance.made_at"]))
    let id = try #require(SearchSubject(id: "with-reference"))
    let find = try check(page, ["find"]) {
      for subject in [id, .sequence(EventSequence(1))] {
        try SearchReport(
          cluster.data(1), for: subject, limit: 9, newestFirst: false, in: PosixFileSystem()
        ).write(.json, to: $0)
      }
    }
    #expect(find == ofSteps.union(["warning", "provenance.made_at"]))
    let journal = try openLog([cluster.data(1) + "/journal"])
    let measurements = try check(page, ["measurements"]) {
      try journal.writeMeasurements(.json, to: $0, showsProvenance: true)
    }
    #expect(measurements == ["provenance.made_at"])
    var sealed = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try sealed.build(batchCount: 10, eventsPerBatch: 3)
    try sealed.write(1, sealed.batches)
    let archive = try check(page, ["archive"]) {
      try ArchiveReport(
        sealed.data(1), into: sealed.data(1) + "-archive", level: 1, in: PosixFileSystem(),
        meter: ProgressMeter()
      ).write(.json, to: $0)
    }
    #expect(archive == ["provenance.made_at"])
  }
}
