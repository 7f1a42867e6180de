import CommandKit
import TerminalKit
import ArgumentParser
import Audit
import Backups
import Buckets
import ClockAudit
import HostFiles
import Reports

/// Reads nodes' data directories and verifies what happened.
@main
struct SyncpayAudit: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpay-audit",
    abstract: "Rebuild timelines and ledgers from syncpay's log segments, and verify them.",
    discussion: Help.text(
      example: "syncpay-audit verify data/node1 data/node2 data/node3",
      """
      DIR is a node's data directory, a copy of one, a directory of segments, or a backup, which \
      may be s3://BUCKET/PREFIX. Nodes may be running, and nothing is changed. Specify the \
      directories of all voters to compare them, and to read corrupted batches from another copy.

      Exit status: 0 correct, 1 corrupted or conflicting, 2 unreadable, 3 truncated, 4 too few \
      signatures, 5 outdated trust policy, 6 signatures not checked, 7 another log, 8 an error \
      bound is contradicted, 9 written by a newer version, 12 something was lost, 64 invalid \
      command line. A report that needs a corrupted batch ends with 2.
      """,
      page: "Outputs"),
    version: "\(Provenance.versionLine) \(CommandLineTool.buildDetails)",
    subcommands: [
      TimelineCommand.self, LedgerCommand.self, SkewCommand.self, VerifyCommand.self,
      VerifyReceiptCommand.self, ConsistencyCommand.self, ReplayCommand.self, ArchiveCommand.self,
      FindCommand.self, ExplainCommand.self, DiffCommand.self, MeasurementsCommand.self,
      StatementCommand.self,
      TrialBalanceCommand.self,
      ExportCommand.self,
      SegmentCommand.self, CheckpointsCommand.self,
    ])
}

extension SyncpayAudit {
  static func main() async {
    // A timeline has the lowest limit of memory. After parsing it is too late to set this.
    if CommandLine.arguments.dropFirst().first == "timeline" { HostMemory.useOneHeap() }
    await CommandLineTool.main(Self.self)
  }
}

/// The logs that most commands read.
struct LogArguments: ParsableArguments {
  @Argument(
    help: ArgumentHelp(
      "Data directories of one or several nodes, or s3://BUCKET/PREFIX.", valueName: "dir"))
  var directories: [String]

  /// Opens the nodes' logs.
  func open(showsProgress: Bool = true) throws -> AgreedLog<AuditFiles> {
    try openLogs(directories, showsProgress: showsProgress)
  }

  /// Answers a question about a few events from as little of the logs as it needs. Returns nil if
  /// that meets any damage or error. The caller then opens the whole logs, which can replace
  /// damaged batches and name the place of a fault.
  func skim<Answer>(
    showsProgress: Bool = true, _ question: (AgreedLog<AuditFiles>) throws(AuditError) -> Answer
  ) -> (answer: Answer, log: AgreedLog<AuditFiles>)? {
    // Each pass over a bucket would download its segments again.
    guard !directories.contains(where: BucketURL.isMeant),
      directories.allSatisfy({ (try? BucketHistory.requireNoDownload(at: $0)) != nil }),
      let log = try? AgreedLog(
        directories, in: hostFiles, isInUse: DirectoryLock.isHeld,
        skimming: NodeSnapshots(hostFiles)), log.isIntact
    else { return nil }
    if showsProgress { log.meter = Terminal.meter() }
    defer { Terminal.endProgress() }
    HostMemory.keepFreed()
    guard let answer = try? question(log), log.isIntact else { return nil }
    if log.isSandbox { noteSandbox() }
    return (answer, log)
  }
}

/// Opens the logs of some nodes.
///
/// `showsProgress` must be false if the report is written while the log is read. Progress is then
/// shown only if the report goes to a file.
func openLogs(_ directories: [String], showsProgress: Bool = true) throws -> AgreedLog<AuditFiles> {
  for directory in directories { try attach(directory) }
  let log = try run { () throws(AuditError) in
    try AgreedLog(
      directories, in: hostFiles, isInUse: DirectoryLock.isHeld, meter: Terminal.meter("surveyed"))
  }
  Terminal.endProgress()
  if log.isSandbox { noteSandbox() }
  if showsProgress || Terminal.isOutputAFile { log.meter = Terminal.meter() }
  return log
}

/// How a report is written.
struct TextOptions: ParsableArguments {
  @Flag(help: "In CSV, do not escape cells that begin with = + - or @.")
  var rawText = false

  /// A writer for standard output.
  func writer() -> BufferedOutput {
    let writer = Terminal.writer()
    writer.isTextRaw = rawText
    return writer
  }

  /// Writes a report to standard output.
  func write(_ report: some Report, as format: ReportFormat) throws {
    if format == .csv,
      report.sections.contains(where: { $0.sentences.contains(Provenance.sandboxNote) })
    {
      noteSandbox()
    }
    try run { () throws(AuditError) in try report.write(format, to: writer()) }
  }
}

/// Options that most commands share.
struct SharedOptions: ParsableArguments {
  @OptionGroup var log: LogArguments

  @Option(help: "Output format: table, json, csv (the first table) or html.")
  var format = ReportFormat.table

  @OptionGroup var text: TextOptions

  /// The nodes' data directories.
  var directories: [String] { log.directories }

  /// Opens the nodes' logs.
  func open() throws -> AgreedLog<AuditFiles> { try log.open() }
}

extension ReportFormat: ExpressibleByArgument {}

/// The output formats of commands that write their rows while they read.
enum RowFormat: String, CaseIterable, ExpressibleByArgument {
  case table, json, csv

  /// The same format of a report.
  var report: ReportFormat {
    switch self {
    case .table: .table
    case .json: .json
    case .csv: .csv
    }
  }
}

extension TimelineOrder: ExpressibleByArgument {}

/// Runs an audit. If the reader closes the output, the command ends without a message. Other errors
/// are printed and end it with their ``Audit/AuditError/status``.
func run<T>(_ body: () throws(AuditError) -> T) throws -> T {
  HostMemory.keepFreed()
  do {
    return try body()
  } catch {
    if case .output(.closed) = error { throw ExitCode.success }
    Terminal.complain(error.description)
    throw ExitCode(error.status)
  }
}

extension ExitCode {
  /// The exit code of a status.
  init(_ status: AuditStatus) { self.init(status.rawValue) }
}

/// Prints the notes about an opened log.
func printNotes(_ log: AgreedLog<AuditFiles>) {
  Terminal.endProgress()
  for note in log.notes { Terminal.complain("note: \(note)") }
}

/// Replaces a file that the user has named. An error is printed, and ends the command.
func writeFile(_ bytes: [UInt8], to path: String) throws {
  do { try Interruption.deferred { try Files.replace(path, with: bytes) } } catch {
    Terminal.complain("\(path) cannot be written: \(Files.reason(of: error))")
    throw ExitCode(AuditStatus.unreadable)
  }
}
