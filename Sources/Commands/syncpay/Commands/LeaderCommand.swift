import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import PlainText

/// `syncpay leader`: shows or changes the leader.
struct LeaderCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "leader",
    abstract: "Show the leader, or transfer the leadership.",
    discussion: Help.text(
      example: "syncpay leader show",
      """
      Exit codes: 0 done; 1 refused, with the cluster's reason, or no leader is known; 2 no node \
      could be reached, or it is not known whether the request was carried out; 64 invalid command \
      line.
      """,
      page: "Maintain"),
    subcommands: [LeaderShow.self, LeaderTransfer.self],
    defaultSubcommand: LeaderShow.self)
}

/// `syncpay leader show`.
struct LeaderShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show",
    abstract: "Show the leader and its term.",
    discussion: Help.text(
      example: "syncpay leader show",
      """
      The leader itself is queried if it can be reached.

      With --format json: the node's complete response to GET /v1/leader.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let found: WithJSON<LeaderResponse> = try await nodes.look("/v1/leader")
    if nodes.format == .json { Terminal.data(found.json.description) }
    guard let leader = found.value.leader, let number = found.value.leaderID else {
      throw CommandFailure(.refused, "no leader is known.")
    }
    guard nodes.format == .table else { return }
    Terminal.line("\(leader) (node \(number)) leads in term \(found.value.term)".printable)
  }
}

/// `syncpay leader transfer`.
struct LeaderTransfer: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "transfer",
    abstract: "Transfer the leadership to another voter.",
    discussion: Help.text(
      example: "syncpay leader transfer --to 2",
      """
      The new leader is the given node, or the one with the longest log. Payments wait during the \
      transfer, and none is lost. If the target is running, this takes much less time than an \
      election.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Option(help: ArgumentHelp("The new leader: a voter, by name or number.", valueName: "node"))
  var to: MemberReference?

  /// The request, with the number of the new leader if one was given.
  static func request(to number: MemberNumber?) -> NodeRequest {
    .post("/v1/leader", number.map { ["to": $0.json] } ?? [:])
  }

  func perform() async throws {
    guard let to else {
      return try await nodes.carryOut(Self.request(to: nil), "the leadership was transferred")
    }
    let number = try await nodes.resolve(to)
    try await nodes.carryOut(Self.request(to: number), "node \(number.value) leads")
  }
}
