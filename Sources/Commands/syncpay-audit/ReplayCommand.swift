import ArgumentParser
import TerminalKit
import Audit
import Bytes

/// `syncpay-audit replay`.
struct ReplayCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replay",
    abstract: "Rebuild the ledger as a node does when it starts, and print its digest.",
    discussion: Help.text(
      example: "syncpay-audit replay data/node1",
      """
      The digest equals that of a running node that has applied the same index. Without --at-index \
      the replay ends at the last batch that is certainly committed.

      More examples:
        syncpay-audit replay data/node1 --at-index 1200 --format json
      """,
      page: "Outputs"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Replay up to and including this batch.")
  var atIndex: UInt64?

  func run() throws {
    let log = try shared.open()
    defer { printNotes(log) }
    try syncpay_audit.run { () throws(AuditError) in
      let summary = try log.replaySummary(through: atIndex.map { LogIndex($0) })
      try log.report(summary).write(shared.format, to: shared.text.writer())
    }
  }
}
