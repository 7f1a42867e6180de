import TerminalKit
import ArgumentParser
import Audit
import Backups
import CommandKit
import HostFiles
import Reports

/// `syncpay-audit archive`.
struct ArchiveCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "archive",
    abstract: "Copy sealed segments to an archive, with stronger compression.",
    discussion: Help.text(
      example: "syncpay-audit archive data/node1 /mnt/archive/payments",
      """
      Hashes and proofs do not change, because they cover the uncompressed records. Each segment \
      is verified while it is read, written to a temporary file, synced to disk, and read again \
      byte by byte. Only then does it get its final name. An interrupted run continues where it \
      stopped. The log itself is not changed, and unsealed segments are omitted. The archive can \
      be read like any log.

      Exit status: 0 all sealed segments are in the archive, 2 a file could not be read or written.

      More examples:
        syncpay-audit verify /mnt/archive/payments
      """,
      page: "Outputs"))

  @Argument(help: ArgumentHelp("A node's data directory.", valueName: "dir"))
  var directory: String

  @Argument(help: ArgumentHelp("The archive's directory; created if it does not exist."))
  var archive: String

  @Option(help: "LZ4 compression level, 1 to 12: higher is smaller and slower.")
  var level = 12

  @Option(help: "Output format: table, json, csv or html.")
  var format = ReportFormat.table

  @OptionGroup var text: TextOptions

  func validate() throws {
    guard (1...12).contains(level) else {
      throw ValidationError("--level is from 1 to 12.")
    }
  }

  func run() throws {
    try attach(directory)
    let token = Interruption.onEnd { [archive] in
      ArchiveReport.abandon(archive, in: hostFiles)
    }
    defer { Interruption.forget(token) }
    let report = try syncpay_audit.run { () throws(AuditError) in
      try ArchiveReport(
        directory, into: archive, level: level, in: hostFiles, meter: Terminal.meter())
    }
    Terminal.endProgress()
    try text.write(report, as: format)
  }
}
