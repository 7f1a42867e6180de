import TerminalKit
import ArgumentParser
import Audit
import ClockAudit
import CommandKit
import Reports

/// `syncpay-audit skew`.
struct SkewCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "skew",
    abstract: "Show how far the nodes' clocks differed, and the effect on the order of payments.",
    discussion: Help.text(
      example: "syncpay-audit skew data/node1 data/node2 data/node3",
      """
      The report begins with a summary of which clocks were wrong, when and by how much, and how \
      many operations that affected. On a terminal, the tables follow only with --details. The \
      profiles are rts25-hft (100 us), rts25 (1 ms) and cat (50 ms).

      With --fail-on violation, the exit status is 8 if an error bound is contradicted or an \
      operation is not certainly within the tolerance. A wrong system clock alone is not a \
      violation.

      More examples:
        syncpay-audit skew data/node1 --profile rts25 --html skew.html
        syncpay-audit skew data/node1 --what-if node2=+250ms,drift=40ppm,jitter=2ms --effects raw
      """,
      page: "Outputs"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Only events at this time or later.", transform: time)
  var from: Int64?

  @OptionGroup var end: PeriodEnd

  @Option(
    help: "Only events of this time before the log's end: 15m, 1h, 7d.", transform: pastArgument)
  var past: Int64?

  @Flag(help: "Show the tables on a terminal too.")
  var details: Bool = false

  @Option(help: "Number of intervals in the table of offsets over time.")
  var buckets = 12

  @Option(help: "Number of affected payments listed.")
  var affected = 10

  @Flag(help: "Omit events that are not certainly committed.")
  var committedOnly = false

  @Option(
    help: "How far a timestamp may be from true time: 100us, 1ms, 50ms.",
    transform: toleranceArgument)
  var tolerance: ClockTolerance?

  @Option(
    help: "A named tolerance: \(ClockTolerance.profiles.map(\.name).joined(separator: ", ")).",
    transform: profileArgument)
  var profile: ClockTolerance?

  @Option(
    help: "Simulate a clock error: nodeN=OFFSET[,drift=Xppm][,jitter=D]; repeatable.",
    transform: skewArgument)
  var whatIf: [InjectedSkew] = []

  @Option(help: "Random seed for the jitter of --what-if.")
  var seed: UInt64 = 1

  @Option(help: "Also apply the operations in the order of this time: raw, corrected or hlc.")
  var effects: OrderOfEffects?

  @Option(help: "The nodes' setting time.slew_ppm_max.")
  var slewPpmMax: Int64 = 500

  @Option(help: "The nodes' setting time.frequency_error_ppm_max.")
  var frequencyErrorPpmMax: Int64 = 500

  @Option(help: "The nodes' setting time.drift_allowance_ppm.")
  var driftAllowancePpm: Int64 = 15

  @Option(
    help:
      "The memory limit for journals and --effects, in megabytes. Data beyond it is not analysed.")
  var memory = SkewOptions().heldByteCountMax / 1_000_000

  @Option(help: "Write the report as an HTML page to this file.")
  var html: String?

  @Option(
    help: "With 'violation', exit with status 8 if an error bound or the tolerance is violated.")
  var failOn: FailureCondition?

  @Option(
    help: ArgumentHelp(
      "A checkpoint that a witness has cosigned, besides those next to the logs; repeatable.",
      valueName: "file"))
  var checkpoint: [String] = []

  @Option(help: ArgumentHelp("Trust policy with the keys of the witnesses.", valueName: "file"))
  var policy: String?

  @OptionGroup var witness: WitnessOptions

  /// The corrected times that count; nil for the whole log.
  private func period() throws -> Range<Int64>? {
    let to: Int64? = try end.text.map(time)
    guard from != nil || to != nil else { return nil }
    guard from ?? .min < to ?? .max else { throw ValidationError("--from must be before the end.") }
    return (from ?? .min)..<(to ?? .max)
  }

  func validate() throws {
    guard try period() == nil || past == nil else {
      throw ValidationError("--past cannot be used with --from, --to or --through.")
    }
    guard (1...10_000).contains(buckets) else {
      throw ValidationError("--buckets must be between 1 and 10000.")
    }
    guard (1...10_000_000).contains(memory) else {
      throw ValidationError("--memory must be between 1 and 10000000.")
    }
    guard affected >= 0 else { throw ValidationError("--affected must not be negative.") }
    guard tolerance == nil || profile == nil else {
      throw ValidationError("Pass either --tolerance or --profile.")
    }
    guard
      [slewPpmMax, frequencyErrorPpmMax, driftAllowancePpm].allSatisfy({
        (1...100_000).contains($0)
      })
    else {
      throw ValidationError("The clock settings must be between 1 and 100000 ppm.")
    }
    guard Set(whatIf.map(\.node)).count == whatIf.count else {
      throw ValidationError("--what-if names a node twice.")
    }
  }

  func run() throws {
    var options = SkewOptions()
    options.period = try period()
    options.bucketCount = buckets
    options.affectedLimit = affected
    options.includesUncommitted = !committedOnly
    options.tolerance = tolerance ?? profile
    options.whatIf = whatIf
    options.effectsOf = effects?.order
    options.limits.slewMax = slewPpmMax * 1000
    options.limits.frequencyErrorMax = frequencyErrorPpmMax * 1000
    options.limits.drift = driftAllowancePpm * 1000
    options.seed = seed
    (options.checkpointPaths, options.policyPath) = (checkpoint, policy)
    options.witnessAllowance = witness.allowance
    options.heldByteCountMax = memory * 1_000_000
    options.measuresPlainPayments = shared.format == .json
    let log = try shared.open()
    defer { printNotes(log) }
    let report = try syncpay_audit.run { () throws(AuditError) in
      if let past {
        let start: Int64 = try log.time(beforeEnd: past)
        options.period = start..<Int64.max
      }
      return try log.skew(options)
    }
    if let html { try writeFile(Array(report.page.utf8), to: html) }
    if shared.format == .table, Terminal.width != nil, !details {
      try shared.text.write(report.brief, as: .table)
    } else {
      try shared.text.write(report, as: shared.format)
    }
    switch failOn {
    case .violation? where report.verdict.isViolation:
      throw ExitCode(AuditStatus.boundContradicted)
    case .violation?
    where !report.unreadJournals.isEmpty || !report.unusedCheckpoints.isEmpty
      || !report.coversPeriod:
      // A violation may be in the part that was not read.
      throw ExitCode(AuditStatus.unreadable)
    case .violation?, nil: break
    }
  }
}

/// The times by which `--effects` can order the payments.
enum OrderOfEffects: String, ExpressibleByArgument, CaseIterable {
  case raw, corrected, hlc

  var order: TimelineOrder {
    switch self {
    case .raw: .raw
    case .corrected: .corrected
    case .hlc: .hlc
    }
  }
}

/// Conditions under which `skew` exits with a status of its own.
enum FailureCondition: String, ExpressibleByArgument, CaseIterable {
  /// ``SkewVerdict/isViolation``.
  case violation
}

func toleranceArgument(_ text: String) throws -> ClockTolerance {
  guard let nanoseconds = DurationText.nanoseconds(text), nanoseconds > 0 else {
    throw ValidationError("\"\(text)\" is not a duration: write 100us, 1ms or 50ms.")
  }
  return ClockTolerance(name: text, nanoseconds: nanoseconds)
}

func profileArgument(_ text: String) throws -> ClockTolerance {
  guard let profile = ClockTolerance.profiles.first(where: { $0.name == text }) else {
    let names = ClockTolerance.profiles.map(\.name).joined(separator: ", ")
    throw ValidationError("There is no profile \"\(text)\"; there are \(names).")
  }
  return profile
}

private func skewArgument(_ text: String) throws -> InjectedSkew {
  guard let skew = InjectedSkew(text) else {
    throw ValidationError(
      "\"\(text)\" is not a clock error: write node2=+250ms,drift=40ppm,jitter=2ms. The units are"
        + " ns, us, ms and s, and the limit is 9000000s (104 days).")
  }
  return skew
}
