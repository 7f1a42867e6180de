import LedgerRecords
import TerminalKit
import CommandKit
import HybridTime
import PlainText

/// Runs reports on a long log, and measures their times and their memory.
struct AuditBenchmark: Sendable {
  /// Limits for a report, at any length of the log.
  private struct Limit {
    let command: [String]
    /// Time for 10 million payments, seconds.
    let seconds: Double
    /// Resident memory, bytes.
    let byteCount: Int
  }

  private static let limits = [
    Limit(command: ["ledger"], seconds: 1.5, byteCount: 500_000_000),
    Limit(command: ["verify"], seconds: 2, byteCount: 500_000_000),
    Limit(command: ["replay"], seconds: 1.7, byteCount: 500_000_000),
    Limit(command: ["timeline", "--limit", "5"], seconds: 0.5, byteCount: 100_000_000),
    Limit(command: ["skew"], seconds: 6, byteCount: 600_000_000),
  ]

  /// These are measured only on request, because they need gigabytes.
  private static let effects: [Limit] = [
    Limit(command: ["skew", "--effects=raw"], seconds: 20, byteCount: 600_000_000),
    Limit(command: wholeEffects, seconds: 60, byteCount: 8_000_000_000),
    Limit(
      command: wholeEffects + ["--what-if=node2=250ms"], seconds: 400, byteCount: 8_000_000_000),
  ]
  private static let wholeEffects: [String] = ["skew", "--effects=raw", "--memory=8000"]

  /// Stands for the options that select one hour.
  private static let hour: String = "HOUR"
  private static let periods: [Limit] = [
    Limit(command: ["skew", hour], seconds: 1, byteCount: 600_000_000),
    Limit(command: ["skew", "--effects=raw", hour], seconds: 20, byteCount: 600_000_000),
  ]

  /// The hour after noon, if the log is taken for one day.
  private static func hour(of log: SealedLog) -> [String] {
    let times: [Int64] = log.samples.map(\.stamp.correctedNanoseconds)
    let (start, length) = (times.min() ?? 0, max((times.max() ?? 0) - (times.min() ?? 0), 24))
    return zip(["--from", "--to"], [12, 13] as [Int64]).flatMap { option, hour in
      [option, TimeText.exact(start + length / 24 * hour)]
    }
  }

  private let settings: EvidenceSettings
  private let program: String
  private let reports: [String]

  /// `program`: the path of `syncpay-audit`. `reports`: those to measure; none for all.
  init(_ settings: EvidenceSettings, program: String, reports: [String] = []) {
    self.reports = reports
    self.settings = settings
    self.program = program
  }

  func run() async throws -> BenchSection {
    let scratch = try ScratchDirectory(in: settings.directory)
    defer { scratch.remove() }
    let log = try SealedLog(settings, in: scratch.path + "/log")
    var section = BenchSection(
      name: "audit",
      settings: [
        .count("events", settings.events), .count("accounts", settings.accounts),
        .count("batch_events", settings.batch), .count("segments", log.segments.count),
        .count("file_bytes", Int(log.fileByteCount)), .flag("random_ids", settings.hasRandomIDs),
        .text("load", settings.load.rawValue), .count("runs", settings.runs),
      ])
    let usual: [Limit] = Self.limits.filter { reports.isEmpty || reports.contains($0.command[0]) }
    let optional: [Limit] =
      (reports.contains("effects") ? Self.effects : [])
      + (reports.contains("period") ? Self.periods : [])
    for limit in usual + optional {
      let name = limit.command.joined(separator: " ")
      let words: [String] = limit.command.flatMap { $0 == Self.hour ? Self.hour(of: log) : [$0] }
      var times: [Double] = []
      var byteCount = 0
      for run in 1...settings.runs {
        Terminal.progress("audit: \(name), run \(run) of \(settings.runs) …")
        let start = ContinuousClock.now
        let result = try await ChildProcess.run(
          program, words + [log.directory], within: .seconds(3600))
        times.append((ContinuousClock.now - start).seconds)
        byteCount = max(byteCount, result.residentByteCountMax)
        // 6: the hashes are right, and there are no signatures to check.
        guard result.exitCode == 0 || result.exitCode == 6 else {
          throw CommandFailure(.refused, "\(program) \(name) failed: \(result.output)")
        }
      }
      let time = Spread(times)
      section.results.append([
        .text("report", name), .real("seconds", time.median, decimals: 2),
        .real("min", time.min, decimals: 2), .real("max", time.max, decimals: 2),
        .real("limit_seconds", limit.seconds * Double(settings.events) / 10_000_000, decimals: 2),
        .count("resident_mb", byteCount / 1_000_000),
        .count("limit_mb", limit.byteCount / 1_000_000),
      ])
    }
    section.notes.append(
      "Medians, and the most resident memory of a run. The limits are for a compact load. Those "
        + "of time grow with the log, those of memory do not.")
    return section
  }
}
