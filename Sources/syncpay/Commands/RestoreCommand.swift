import ArgumentParser
import Audit
import Backups
import Bytes
import CommandKit
import HostFiles
import SegmentLog

/// `syncpay restore`.
struct RestoreCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore",
    abstract: "Create a node's data directory from a backup.",
    discussion: """
      Checks every file of the backup, copies it, verifies every byte and hash of the copy, \
      replays the ledger, and compares it with the signed checkpoint. Only then does the data \
      directory get its final name. Until then it is DATA.partial.

      --policy states whose signatures count: use your own copy of the nodes' keys. Without it the \
      keys in the backup count, and whoever created or changed the backup may have chosen them.

      The restored node does not vote until it has an entry of a later leader, because the other \
      nodes may have acknowledged payments after the backup. A single node that is restored into a \
      running cluster therefore catches up by itself. But the cluster identifies a node by its \
      private key, which no backup contains: give a copy of DATA/evidence/key with --key, or add \
      the node again under a new number. To restore a whole cluster, restore every member from the \
      same backup, and start each once with 'syncpayd --vouch-for-log'. Lost keys are then \
      replaced by new ones, and old trust policies do not lead to the new keys.

      Exit codes: 0 restored; 1 the backup is unfinished, changed or does not match what was \
      signed, or needs 'syncpay upgrade' first; 9 a newer version wrote it; 64 invalid command line.

      Example: syncpay restore backups/monday --data run/node1/data --number 1 --policy trusted.txt
      """)

  @Argument(help: ArgumentHelp("The backup's directory.", valueName: "directory"))
  var backup: String

  @Option(
    help: ArgumentHelp("The node's data directory; must not exist yet.", valueName: "directory"))
  var data: String

  @Option(help: "The node's number.")
  var number: UInt16

  @Option(
    help: ArgumentHelp(
      "Trust policy: whose signatures count (C2SP tlog-policy).", valueName: "file"))
  var policy: String?

  @Option(
    help: ArgumentHelp("The node's private key, a copy of evidence/key.", valueName: "file"))
  var key: String?

  @Option(help: "Output format: table or json.")
  var format: OutputFormat = .table

  func perform() async throws {
    HostMemory.keepFreed()
    var random = SystemRandomNumberGenerator()
    do throws(BackupProblem) {
      let restored = try RestoredDirectory(
        backup, at: data, number: number, policyPath: policy, keyPath: key,
        newDirectoryID: UInt64.random(in: 1 ... .max, using: &random), in: GivenFiles(),
        meter: Terminal.meter("verified"))
      let signers = restored.log.confirmed.last?.signers.joined(separator: ", ") ?? "–"
      if format == .json {
        let result: JSONDocument = [
          "directory": .string(data), "events": .number("\(restored.log.eventCount)"),
          "last_index": .number("\(restored.log.lastIndex.rawValue)"),
          "signed_by": .string(signers),
        ]
        return Terminal.data(result.description)
      }
      Terminal.line(
        """
        \(data): \(restored.log.eventCount) events up to batch \
        \(restored.log.lastIndex.rawValue), replayed to the checkpoint that \(signers) signed.
        """)
      if policy == nil {
        Terminal.note(
          "The keys in the backup were trusted; give your own copy of the keys with --policy.")
      }
    } catch {
      throw CommandFailure(error.isOfNewerVersion ? .newerVersion : .refused, error.sentence)
    }
  }
}
