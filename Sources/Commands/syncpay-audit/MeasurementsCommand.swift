import Buckets
import ArgumentParser
import TerminalKit
import Audit
import ClockAudit
import HostFiles

/// `syncpay-audit measurements`.
struct MeasurementsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "measurements",
    abstract: "Show the raw clock measurements in a node's journal.",
    discussion: Help.text(
      example: "syncpay-audit measurements data/node1 --format json",
      """
      Lists each response of another node, a time server or the kernel as it was received: how far \
      the source's clock was ahead of the node's own raw clock, the round-trip time, and the error \
      that the source reported for itself. The node computed its corrected time from these \
      measurements. The journal is the directory journal/ next to log/; `verify` checks its hashes \
      too.
      """,
      page: "Nodes"))

  @Argument(help: ArgumentHelp("A node's data directory.", valueName: "dir"))
  var directory: String

  @Option(help: "Output format: table, json or csv.")
  var format = RowFormat.table

  @OptionGroup var text: TextOptions

  @Flag(
    help: "JSON: add a last line with version, inputs and digests. Tables always have it.")
  var provenance = false

  func run() throws {
    guard !BucketURL.isMeant(by: directory) else {
      throw ValidationError("A backup has no journal: specify a node's data directory.")
    }
    try syncpay_audit.run { () throws(AuditError) in
      let source = try LogSource(directory, in: hostFiles)
      // If the directory contains no journal/, it is taken as the journal itself.
      let log = try AgreedLog([source.journal ?? source.log], in: hostFiles)
      if log.isSandbox { noteSandbox() }
      try log.writeMeasurements(
        format.report, to: text.writer(), showsProvenance: provenance || format == .table)
    }
  }
}
