import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import PlainText

/// `syncpay cluster finalize`: ends an upgrade.
struct ClusterFinalize: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "finalize",
    abstract: "Finish an upgrade by raising the log's feature level.",
    discussion: Help.text(
      example: "syncpay cluster finalize --node http://10.0.0.1:5001",
      """
      It works with any cluster, local or not. Until you run it, an upgraded node can go back to \
      its earlier version. Afterwards it cannot, and nodes of a lower level are refused. All \
      members must be upgraded and running; otherwise the refusal names one that is not. The \
      client needs the role policy. It is safe to repeat the command. 'syncpay status' shows the \
      levels.

      Exit codes: 0 done; 1 refused, with the cluster's reason; 2 no node could be reached, or it \
      is not known whether the request was carried out; 64 invalid command line.
      """,
      page: "Upgrading"))

  @OptionGroup var nodes: NodeOptions

  @Option(help: "The level; default: the highest that any member has.")
  var level: UInt16?

  func validate() throws {
    guard level != 0 else { throw ValidationError("--level must be at least 1.") }
  }

  var request: NodeRequest {
    .post("/v1/cluster/finalize", level.map { ["level": .number(String($0))] } ?? [:])
  }

  func perform() async throws {
    let answer = try await nodes.operate { try await $0.send(request) }
    nodes.show(done: answer, "the log has feature level \(answer.value.featureLevel.cell)")
  }
}

/// The feature levels of the log and of the members, as one node knows them.
struct FeatureLevels {
  let log: Int
  /// A member has no level if it does not reach that node.
  let members: [MemberResponse]

  /// The levels for display, with advice if the log's level can be raised.
  var sentence: String {
    let levels = members.map { "\($0.name) \($0.featureLevel.map { "\($0)" } ?? "unknown")" }
    let distinct = Set(members.map(\.featureLevel))
    let isDue = distinct.count == 1 && distinct.allSatisfy { $0 ?? 0 > log }
    return ("Feature levels: " + (["log \(log)"] + levels).joined(separator: ", ") + ".").printable
      + (isDue ? " To end the upgrade: syncpay cluster finalize." : "")
  }
}
