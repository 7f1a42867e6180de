import SyncpayClient
import TerminalKit
import ArgumentParser
import BuildInfo
import CommandKit
import Foundation
import Glibc
import PlainText
import Testing

@testable import syncpay_bench

/// Runs all benchmarks at a very small size, so that they keep working. No test checks the measured
/// times.
@Suite(.serialized) struct `The benchmarks` {
  @Test(
    .enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"),
    arguments: [BatchForm.packed, .operations, .ndjson])
  func `batches are acknowledged and on all nodes`(_ form: BatchForm) async throws {
    let section = try await toy("batches --form \(form)" + (form == .ndjson ? " --wide" : ""))
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(json.results.compactMap { $0["clients"] as? Int } == [1, 2])
    for row in json.results {
      #expect(try row.number("indexed_per_second") > 0)
      #expect(try row.number("indexed_per_second") <= row.number("payments_per_second"))
    }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `the feed is read by pages, commands and subscribers`() async throws {
    let json = try await printed(toy("feed"))
    #expect(json.results.count == 9)
    for row in json.results.prefix(3) { #expect(try row.number("median") > 0) }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `holds and groups are compared with payments`() async throws {
    let json = try await printed(toy("operations"))
    #expect(json.results.compactMap { $0["kind"] as? String } == ["payments", "holds", "groups"])
    for row in json.results { #expect(try row.number("steps_per_second") > 0) }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `checkouts are timed in lists and singly, with and without entries`() async throws {
    for line in ["checkouts", "checkouts --no-entries"] {
      let json = try await printed(toy(line))
      let works = json.results.compactMap { $0["work"] as? String }
      #expect(works == ["lists", "pages", "singles", "local pages"])
      for (work, row) in zip(works, json.results) where work != "singles" {
        #expect(try row.number("per_second") > 0)
      }
    }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `reads of the past are timed for a quiet and a busy account`() async throws {
    let json = try await printed(toy("statements"))
    #expect(json.results.compactMap { $0["account"] as? String } == ["quiet", "busy"])
    for row in json.results { #expect(try row.number("oldest_page_ms") > 0) }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `balances on a day and trial balances are timed`() async throws {
    for line in ["dates", "dates --undated"] {
      let row = try #require(try await printed(toy(line)).results.first)
      for name in ["busy_balance_ms", "beside_p99_ms", "index_bytes_per_operation"] {
        #expect(try row.number(name) > 0)
      }
    }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `reconciliations are timed`() async throws {
    let json = try await printed(
      try await ReconcileBenchmark(entries: 100, daemon: Self.daemon).run())
    #expect(try json.results.map { try $0.number("camt_seconds") > 0 } == [true, true, true])
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `a sandbox's start, advance and reset are timed`() async throws {
    let rows = try await printed(try await toy("sandbox", daemon: nil)).results
    #expect(try rows.map { try $0.number("median_ms") > 0 } == [true, true, true])
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `searches are timed, and payments with and without the index`() async throws {
    let section = try await toy("search")
    let row = try #require(try await printed(section).results.first)
    for name in ["rare_ms", "common_ms", "both_ms"] { #expect(try row.number(name) > 0) }
    #expect(section.totals.count == 4)
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `payments are compared without and with old ids, lists and searches`() async throws {
    for (name, works) in [
      ("history", ["repeats", "batches"]), ("reads", ["balances", "search", "entries"]),
    ] {
      let section = try await toy(name + " --replicas 1")
      #expect(section.failures.isEmpty)
      let json = try await printed(section)
      #expect(json.results.compactMap { $0["work"] as? String } == works)
      for row in json.results {
        #expect(try row.number("ratio") > 0)
        #expect(try row.number("work_per_second") > 0)
      }
    }
  }

  @Test func `the budget has a time and a limit for every step`() async throws {
    let json = try await printed(BudgetBenchmark(.toy).run())
    #expect(
      json.results.compactMap { $0["stage"] as? String } == BudgetStage.all.map(\.name) + ["all"])
    for row in json.results {
      #expect(try row.number("cpu_ns_per_event") > 0)
      #expect(try row.number("budget_ns") > 0)
    }
  }

  @Test(
    .enabled(
      if: FileManager.default.isExecutableFile(atPath: "/usr/bin/valgrind"),
      "valgrind is not installed"))
  func `the instructions of every step are counted`() async throws {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    let script = Process()
    script.executableURL = URL(filePath: repository + "/tools/checks/instructions.sh")
    script.arguments = ["--toy", scratch.path + "/counts"]
    script.environment = ProcessInfo.processInfo.environment
      .merging(["SYNCPAY_BIN": Files.ownDirectory]) { $1 }
    script.standardOutput = FileHandle.nullDevice
    try script.run()
    script.waitUntilExit()
    #expect(script.terminationStatus == 0)
    let lines = try String(contentsOfFile: scratch.path + "/counts", encoding: .utf8)
      .split(separator: "\n").dropFirst().map { $0.split(separator: " ") }
    #expect(lines.count == BudgetStage.all.count + 1 && lines.last?[0] == "merge")
    for line in lines { #expect(try #require(Int(line[1])) > 0) }
  }

  @Test func `replay applies every payment in both modes, and measures the steps`() async throws {
    let section = try ReplayBenchmark(.toy).run()
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(
      json.results.compactMap { $0["path"] as? String }
        == [
          "recovery", "recovery, one core", "audit", "audit, one core", "apply alone",
          "SHA-256 alone", "LZ4 alone",
        ])
    for row in json.results {
      #expect(try row.number("events_per_second") > 0)
      #expect(try row.number("min") <= row.number("max"))
    }
    let bytes = try #require(json.settings["records_bytes"] as? Int)
    #expect((2_500 * 60...2_500 * 130).contains(bytes))
  }

  @Test(
    .enabled(
      if: FileManager.default.isExecutableFile(atPath: "/usr/bin/lz4"), "lz4 is not installed"))
  func `verify finds no fault on one core and on all cores`() async throws {
    let json = try await printed(VerifyBenchmark(.toy).run())
    #expect(
      json.results.compactMap { $0["path"] as? String } == [
        "verify, all cores", "verify, one core", "SHA-256 of the records alone", "lz4 -t",
      ])
    for row in json.results { #expect(try row.number("events_per_second") > 0) }
    #expect(json.settings["segments"] as? Int ?? 0 > 2)
  }

  @Test(
    .enabled(
      if: beside("syncpay-audit") != nil, "syncpay-audit is not beside the tests; build everything")
  )
  func `every report on a long log is measured`() async throws {
    let program = try #require(Self.beside("syncpay-audit"))
    var settings = EvidenceSettings.toy
    settings.load = .real
    let json = try await printed(AuditBenchmark(settings, program: program).run())
    #expect(
      json.results.compactMap { $0["report"] as? String } == [
        "ledger", "verify", "replay", "timeline --limit 5", "skew",
      ])
    for row in json.results { #expect(try row.number("resident_mb") > 0) }
    let questions = try await printed(
      QuestionsBenchmark(settings, program: program).run())
    let places = questions.results.compactMap { $0["directory"] as? String }
    #expect(places == ["node", "backup"].flatMap { repeatElement($0, count: 5) })
  }

  @Test func `look-ups work with a warm and a cold cache`() async throws {
    let section = try LookupBenchmark(.toy).run()
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(json.results.count == 10)
    for row in json.results {
      #expect(try row.number("p50_us") <= row.number("p99_us"))
      #expect(try row.number("bytes_read") > 0)
    }
  }

  @Test func `a kept log is reused for the same settings only`() throws {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    var settings = ReplaySettings.toy
    let first = try ReplayLog(settings, in: scratch.path)
    let file = first.directory + "/00000000000000000001.lz4"
    let made = try FileManager.default.attributesOfItem(atPath: file)[.modificationDate] as? Date
    let again = try ReplayLog(settings, in: scratch.path)
    let kept = try FileManager.default.attributesOfItem(atPath: file)[.modificationDate] as? Date
    #expect(made == kept)
    #expect(again.recordsByteCount == first.recordsByteCount)
    settings.events += 1
    #expect(try ReplayLog(settings, in: scratch.path).directory != first.directory)
  }

  @Test func `a kept log with missing events is refused`() throws {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    var settings = ReplaySettings.toy
    let short = try ReplayLog(settings, in: scratch.path)
    settings.events += 100
    try FileManager.default.moveItem(
      atPath: short.directory,
      toPath: scratch.path + "/log-\(settings.events)-10-100-1")
    #expect(throws: CommandFailure.self) { try ReplayLog(settings, in: scratch.path) }
  }

  @Test func `merge returns every event once and in order`() async throws {
    let section = try await toy("merge", daemon: nil)
    let json = try await printed(section)
    #expect(
      json.results.compactMap { $0["path"] as? String } == [
        "merge", "reorder+merge", "LC_ALL=C sort -m",
      ])
    for row in json.results {
      #expect(try row.number("events_per_second") > 0)
      guard let held = row["held_events_max"] as? Int else {
        #expect(row["path"] as? String == "LC_ALL=C sort -m")
        continue
      }
      #expect((1...3_000).contains(held))
    }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `http pays on its own cluster, and all nodes have the acknowledged payments`() async throws {
    let section = try await toy("http")
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(json.results.compactMap { $0["connections"] as? Int } == [1, 4])
    for row in json.results {
      #expect(try #require(row["acknowledged"] as? Int) > 0)
      #expect(row["other_statuses"] as? String == "none")
      #expect(try row.number("p50_us") <= row.number("max_us"))
    }
  }

  @Test func `http fails with a message if the nodes or syncpayd do not exist`() async throws {
    await #expect(throws: CommandFailure.self) { try await toy("http --node 127.0.0.1:1") }
    await #expect(throws: CommandFailure.self) { try await toy("http", daemon: "/nonexistent") }
  }

  @Test(
    .enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"),
    arguments: [[], ["--pause"], ["--stop"]])
  func `failover ends leaders, measures each time, and loses no payment`(_ cause: [String])
    async throws
  {
    let section = try await toy(
      "failover --configs", [repository + "/configs/fast-failover"] + cause)
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(json.settings["kills"] as? Int == 2)
    #expect(json.results.count == 3)
    for row in json.results {
      #expect(try row.number("min_ms") > 0)
      #expect(try row.number("min_ms") <= row.number("median_ms"))
      #expect(try row.number("p90_ms") <= row.number("max_ms"))
    }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `failover waits for the successor of a leader whose disk hangs`() async throws {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    let library = scratch.path + "/slow_flush.so"
    let source = repository + "/tools/checks/slow_flush.c"
    let build = try await ChildProcess.run("clang", ["-shared", "-fPIC", "-o", library, source])
    try #require(build.exitCode == 0)
    let section = try await toy("failover --hang-disk", [library])
    #expect(section.failures.isEmpty)
    #expect(try await printed(section).settings["cause"] as? String == "hung disk")
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `restart starts a node with a long history and loses no payment`() async throws {
    var settings = RestartSettings.toy
    settings.nodes.daemon = Self.daemon
    let section = try await RestartBenchmark(settings).run()
    #expect(section.failures.isEmpty)
    let json = try await printed(section)
    #expect(json.results.compactMap { $0["starts"] as? Int } == [2, 2, 2, 2])
    for row in json.results { #expect(try row.number("min_ms") > 0) }
  }

  @Test(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
  func `http counts the bytes of all copies, and reads balances`() async throws {
    let paid = try #require(try await printed(toy("http --entries")).results.last)
    // A record has more than 60 bytes, and each node stores one copy.
    #expect(try paid.number("bytes_per_payment") > 60 * 3)
    let read = try #require(try await printed(toy("http --read linearizable")).results.last)
    #expect(try read.number("reads_per_second") > 0)
    #expect(read["other_statuses"] as? String == "none")
  }

  /// Runs a command line with `--toy`.
  private func toy(_ line: String, _ more: [String] = [], daemon: String? = Self.daemon)
    async throws -> BenchSection
  {
    let words = line.split(separator: " ").map(String.init) + more + ["--toy"]
    let command = try SyncpayBench.parseAsRoot(words + (daemon.map { ["--daemon", $0] } ?? []))
    let benchmark = try #require(command as? any BenchCommand)
    return try await benchmark.sized.measure()
  }

  /// Path of `syncpayd`: from the environment variable SYNCPAYD, or in the build directory of the
  /// tests. Nil if there is none.
  static var daemon: String? {
    getenv("SYNCPAYD").map { String(cString: $0) } ?? beside("syncpayd")
  }

  /// The path of a program that was built with the tests; nil if it was not.
  private static func beside(_ program: String) -> String? {
    let path = Files.ownDirectory + "/" + program
    return access(path, X_OK) == 0 ? path : nil
  }
}

@Suite struct `The report` {
  @Test func `contains the machine, the build and the settings`() async throws {
    let report = BenchReport(context: await .current(seed: 7, isToy: true), sections: [])
    let json = try object(Array(report.json.utf8))
    let machine = try #require(json["machine"] as? [String: Any])
    for name in ["cpu", "kernel"] { #expect(machine[name] as? String != "") }
    for name in ["cores", "memory_bytes"] { #expect(try #require(machine[name] as? Int) > 0) }
    #expect(json["build"] as? String == BuildMode.current.rawValue)
    #expect(json["figures_valid"] as? Bool == false)
    #expect(json["seed"] as? Int == 7)
    #expect(try #require(json["date"] as? String).count == 20)
    #expect(json["commit"] as? String != "")
  }

  @Test func `a table aligns numbers and groups their digits`() {
    var section = BenchSection(name: "x")
    section.results = [
      [.text("path", "a"), .count("events", 1_234_567), .real("p50_us", 0.25, decimals: 2)],
      [.text("path", "long"), .count("events", -12), .real("p50_us", 1_000, decimals: 2)],
    ]
    #expect(
      section.lines().suffix(3) == [
        "  path     events    p50 us", "  a     1,234,567      0.25",
        "  long        -12  1,000.00",
      ])
  }

  @Test func `a Markdown table aligns numbers and escapes column separators`() async {
    let rows: [[Field]] = [[.text("path", "a|b"), .count("events", 1_234)]]
    #expect(
      MarkdownTable(rows: rows).lines == [
        "| path | events |", "| --- | ---: |", "| a\\|b | 1,234 |",
      ])
    let report = BenchReport(
      context: await .current(seed: 7, isToy: true),
      sections: [BenchSection(name: "x", results: rows, failures: ["it broke."])])
    let text = report.markdown
    #expect(text.contains("\n## x\n") && text.hasSuffix("**Failed:** it broke."))
  }

  @Test func `a value that is not finite or too large is printed as zero`() {
    for value in [Double.nan, .infinity, -.infinity, 1e300] {
      #expect(scaled(value, decimals: 2) == 0)
    }
    #expect(scaled(0.125, decimals: 2) == 13)
  }

  @Test func `a spread contains minimum, median and maximum`() {
    let odd = Spread([3, 1, 2])
    #expect((odd.min, odd.median, odd.max) == (1, 2, 3))
    #expect(Spread([4, 1, 2, 3]).median == 2.5)
  }
}

@Suite struct `The command line` {
  @Test(arguments: [
    ["http", "--connections", "1,x"], ["http", "--connections", "0"],
    ["http", "--node", "ftp://x"],
    ["http", "--accounts", "1"], ["http", "--target", "some"], ["http", "--read", "some"],
    ["failover", "--nodes", "2"], ["failover", "--pause", "--hang-disk", "slow_flush.so"],
    ["restart", "--events", "0"], ["failover", "--kills", "0"], ["redundancy", "--runs", "0"],
    ["restart", "--nodes", "10"], ["replay", "--batch", "8193"],
    ["merge", "--events", "0"], ["nonsense"],
  ])
  func `invalid command lines are usage errors`(_ arguments: [String]) {
    do {
      _ = try SyncpayBench.parseAsRoot(arguments)
      Issue.record("accepted: \(arguments)")
    } catch {
      #expect(SyncpayBench.exitCode(for: error).rawValue == 64)
    }
  }

  @Test func `connections and nodes accept several values`() throws {
    let parsed = try SyncpayBench.parseAsRoot([
      "http", "--connections", "1,64", "--node", "http://127.0.0.1:5001", "--node", "[::1]:2/",
    ])
    let command = try #require(parsed as? HTTPCommand)
    #expect(command.connections == [1, 64])
    #expect(command.addresses.map(\.authority) == ["127.0.0.1:5001", "[::1]:2"])
  }
}

private let repository = #filePath.split(separator: "/").dropLast(4).reduce("") { "\($0)/\($1)" }

// MARK: - Reading reports

struct PrintedSection {
  let settings: [String: Any]
  let results: [[String: Any]]
}

/// Parses the section from the JSON report, so that the tests check what users read.
func printed(_ section: BenchSection) async throws -> PrintedSection {
  let report = BenchReport(context: await .current(seed: 1, isToy: true), sections: [section])
  #expect(!report.table().isEmpty)
  let sections = try #require(try object(Array(report.json.utf8))["benchmarks"] as? [[String: Any]])
  let first = try #require(sections.first)
  #expect(first["name"] as? String == section.name)
  return PrintedSection(
    settings: try #require(first["settings"] as? [String: Any]),
    results: try #require(first["results"] as? [[String: Any]]))
}
