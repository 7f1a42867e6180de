import ArgumentParser
import TerminalKit
import CommandKit

/// Options that the commands on sealed logs share.
struct EvidenceOptions: ParsableArguments {
  @Option(help: "Number of payments in the log.")
  var events = EvidenceSettings().events

  @Option(help: "Number of accounts.")
  var accounts = EvidenceSettings().accounts

  @Option(help: "Payments per batch.")
  var batch = EvidenceSettings().batch

  @Option(name: .customLong("segment-bytes"), help: "Segments are closed at this size.")
  var segmentBytes = EvidenceSettings().segmentByteCount

  @Option(help: "Where the log is created; use the disk that the nodes will use.")
  var directory: String?

  func validate() throws {
    guard (1...1_000_000_000).contains(events), (2...999_999).contains(accounts),
      (1...8_192).contains(batch), (4_096...(1 << 30)).contains(segmentBytes)
    else { throw ValidationError("A number is out of range.") }
  }

  func settings(_ shared: SharedOptions) -> EvidenceSettings {
    var settings = shared.toy ? .toy : EvidenceSettings()
    if !shared.toy {
      settings.events = events
      settings.accounts = accounts
      settings.batch = batch
      settings.segmentByteCount = segmentBytes
    }
    settings.directory = directory
    settings.seed = shared.seed
    return settings
  }
}

/// `syncpay-bench verify`.
struct VerifyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify",
    abstract: "Measure the verification of a sealed log, next to SHA-256 and lz4 -t alone.",
    discussion: Help.text(
      example: "syncpay-bench verify",
      """
      Checks the same as syncpay-audit verify: every byte, every hash, the chain, the Merkle tree, \
      the index and the ledger's digests. Needs lz4.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions
  @OptionGroup var log: EvidenceOptions

  @Option(help: "Runs.")
  var runs = EvidenceSettings().runs

  func validate() throws {
    guard (1...100).contains(runs) else { throw ValidationError("--runs: 1 to 100.") }
  }

  func run() async throws {
    var settings = log.settings(shared)
    if !shared.toy { settings.runs = runs }
    let benchmark = VerifyBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}

/// `syncpay-bench audit`.
struct AuditCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "audit",
    abstract: "Measure the time and the memory of reports on a long log.",
    discussion: Help.text(
      example: "syncpay-bench audit --events 1000000 --batch 1",
      """
      Writes a log as a node does, and runs syncpay-audit ledger, verify, replay, timeline and \
      skew on it. A hundred million payments take 8 GB on disk, compact ones 4.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var events = 10_000_000

  @OptionGroup var payments: LoadOptions

  @Option(help: "Where the log is created.")
  var directory: String?

  @Option(help: "Payments in a batch.")
  var batch = EvidenceSettings().batch

  @Flag(help: "The ids of a compact load are random, and do not ascend with time.")
  var randomIds = false

  @Option(
    name: .customLong("report"),
    help: """
      Measure only this report; repeatable. Default: ledger, verify, replay, timeline, skew. \
      "effects" is skew with --effects, within the default memory and without a limit. \
      "period" is skew for a 24th of the log. "questions" replaces the others: it compares explain \
      and short timelines with ledger, in a node's directory and in a backup.
      """)
  var reports: [String] = []

  @Flag(help: "Log payments, holds, groups and refunds in equal numbers.")
  var checkouts: Bool = false

  @Option(help: "Runs of each report.")
  var runs = EvidenceSettings().runs

  @Option(help: "Path of syncpay-audit; default: next to this program.")
  var program: String?

  func validate() throws {
    guard (1...1_000_000_000).contains(events), (1...100).contains(runs), (1...8192).contains(batch)
    else { throw ValidationError("A number is out of range.") }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : EvidenceSettings()
    if !shared.toy {
      settings.events = events
      settings.accounts = Workload(payments.load, accounts: payments.accounts, seed: 0).accounts
      settings.batch = batch
      settings.segmentByteCount = BatchMaker.segmentByteCountMax
      settings.runs = runs
    }
    settings.directory = directory
    settings.seed = shared.seed
    (settings.load, settings.hasRandomIDs) = (payments.load, randomIds)
    let program = program ?? Files.sibling("syncpay-audit")
    settings.hasCheckouts = checkouts
    let benchmark = AuditBenchmark(settings, program: program, reports: reports)
    let questions = QuestionsBenchmark(settings, program: program)
    try await shared.report {
      try await MeasuredProgram.check(at: program)
      guard !reports.contains("questions") else {
        return [try await questions.run()]
      }
      return [try await benchmark.run()]
    }
  }
}

/// `syncpay-bench lookup`.
struct LookupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "lookup",
    abstract: "Measure look-ups of events in a sealed log, warm and cold, next to raw reads.",
    discussion: Help.text(
      example: "syncpay-bench lookup",
      """
      Looks up events by transaction id, by time and by account, as syncpay-audit find does. Only \
      the needed parts are read, and everything that is read is checked.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions
  @OptionGroup var log: EvidenceOptions

  @Option(help: "Number of look-ups of each kind.")
  var lookups = EvidenceSettings().lookups

  func validate() throws {
    guard (1...1_000_000).contains(lookups) else {
      throw ValidationError("--lookups: 1 to 1000000.")
    }
  }

  func run() async throws {
    var settings = log.settings(shared)
    if !shared.toy { settings.lookups = lookups }
    let benchmark = LookupBenchmark(settings)
    try await shared.report { [try benchmark.run()] }
  }
}
