import Audit
import CommandKit
import LedgerRecords
import PlainText
import Synchronization
import SyncpayClient
import TerminalKit

/// Compares the audit's small questions with a replay of the whole log, in the directory of a
/// stopped node and in its backup.
struct QuestionsBenchmark: Sendable {
  private let settings: EvidenceSettings
  private let program: String

  /// `program` is the path of `syncpay-audit`. `syncpayd` and `syncpay` must be beside it.
  init(_ settings: EvidenceSettings, program: String) {
    self.settings = settings
    self.program = program
  }

  func run() async throws -> BenchSection {
    let made = Mutex<(data: String, samples: [Payment])>(("", []))
    var plan = BenchCluster.Plan()
    plan.count = 1
    plan.daemon = sibling("syncpayd")
    plan.patience = .seconds(900)
    plan.overrides = ["snapshot.events_min=\(min(settings.events / 2, 2_000_000))"]
    plan.prepare = { directories in
      let samples: [Payment] = try RestartBenchmark.makeData(settings, in: directories)
      made.withLock { $0 = (directories[0], samples) }
    }
    return try await withEventLoops { [plan] group in
      try await BenchCluster.running(plan, on: group) { nodes in
        let (data, samples) = made.withLock { $0 }
        let backup: String = data + ".backup"
        Terminal.progress("questions: making a backup …")
        try await run(
          sibling("syncpay"), ["backup", backup, "--node=\(nodes.addresses[0].url)"])
        try await nodes.end(0)
        return try await measure(["node": data, "backup": backup], samples)
      }
    }
  }

  private func sibling(_ name: String) -> String { "\(LogSource.parent(of: program))/\(name)" }

  private func measure(
    _ directories: KeyValuePairs<String, String>, _ samples: [Payment]
  ) async throws -> BenchSection {
    var section = BenchSection(
      name: "questions",
      settings: [
        .count("events", settings.events), .count("batch_events", settings.batch),
        .text("load", settings.load.rawValue), .count("runs", settings.runs),
      ])
    let commands: [(name: String, words: [String])] = [
      ("ledger", ["ledger"]), ("timeline --limit 5", ["timeline", "--limit=5"]),
      ("timeline --last 20", ["timeline", "--last=20"]),
      ("explain, middle", ["explain", "--id=\(samples[samples.count / 2].draft.id.text)"]),
      ("explain, end", ["explain", "--id=\(samples[samples.count - 1].draft.id.text)"]),
    ]
    for (place, directory) in directories {
      var times = [[Double]](repeating: [], count: commands.count)
      for round in 1...settings.runs {
        for (number, command) in commands.enumerated() {
          Terminal.progress("questions: \(command.name), run \(round) of \(settings.runs) …")
          let start: ContinuousClock.Instant = .now
          try await run(program, command.words + [directory])
          times[number].append((ContinuousClock.now - start).seconds)
        }
      }
      for (command, own) in zip(commands, times) {
        section.results.append([
          .text("directory", place), .text("report", command.name),
          .real("seconds", Spread(own).median, decimals: 2),
          .real("share", Spread(own).median / Spread(times[0]).median, decimals: 3),
        ])
      }
    }
    section.notes.append("Medians of alternating runs. The share is that of the time of ledger.")
    return section
  }

  private func run(_ program: String, _ arguments: [String]) async throws {
    let result: ChildProcess.Result = try await ChildProcess.run(
      program, arguments, within: .seconds(3600))
    guard result.exitCode == 0 else {
      throw CommandFailure(.refused, "\(program) \(arguments[0]) failed: \(result.output)")
    }
  }
}
