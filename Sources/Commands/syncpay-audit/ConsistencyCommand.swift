import ArgumentParser
import TerminalKit
import Audit
import HostFiles
import Reports

/// `syncpay-audit consistency`.
struct ConsistencyCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "consistency",
    abstract: "Check that a newer signed checkpoint only extends an older one.",
    discussion: Help.text(
      example: "syncpay-audit consistency old.checkpoint proof.txt --policy trusted.txt",
      """
      Takes an older checkpoint, and a node's proof that leads from its size to the newest \
      checkpoint (GET /v1/consistency?from=SIZE; an add-checkpoint request of C2SP tlog-witness). \
      No log is needed: with a saved checkpoint you can check at any later time that nothing \
      before it was changed or removed.

      If members have changed since the policy was saved, --succession gives the signed changes \
      that lead to the current members.

      Exit status: 0 consistent, 1 not consistent, 2 a file could not be read, 4 fewer signatures \
      than the policy requires, 5 the policy is out of date and no signed membership changes \
      connect it to the members who signed, 7 the checkpoints belong to another log than the \
      policy.

      To get its input files:
        curl -s http://127.0.0.1:5001/v1/checkpoint > old.checkpoint
        curl -s "http://127.0.0.1:5001/v1/consistency?from=$(sed -n 2p old.checkpoint)" > proof.txt
      """,
      page: "Audit"))

  @Argument(help: "The older checkpoint.")
  var old: String

  @Argument(help: "The proof, which contains the newer checkpoint.")
  var proof: String

  @OptionGroup var trust: ProofOptions

  func run() throws {
    _ = try trust.show { () throws(AuditError) in
      try ConsistencyReport(
        from: old, proofPath: proof, policyPath: trust.policy, successionPaths: trust.succession,
        in: GivenFiles())
    }
  }
}
