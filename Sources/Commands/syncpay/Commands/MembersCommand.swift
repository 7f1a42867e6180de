import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import LedgerRecords
import PlainText

/// `syncpay members`: shows and changes the members of the cluster.
struct MembersCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "members",
    abstract: "Show and change the members of the cluster.",
    discussion: Help.text(
      example: "syncpay members list",
      """
      Every change is an event in the log, agreed by a majority. A new node joins as a learner: it \
      receives the log, but has no vote. When it has caught up, it can be promoted to a voter. A \
      node's number is never used twice: a node that lost its disk returns under a new number.

      Any node accepts the request and forwards it to the leader. The request is repeated until \
      --timeout while there is no leader, an earlier change is in progress, or the learner has not \
      caught up.

      Exit codes: 0 done; 1 refused, with the cluster's reason; 2 no node could be reached, or it \
      is not known whether the request was carried out; 64 invalid command line.
      """,
      page: "Maintain"),
    subcommands: [
      MembersList.self, MembersAdd.self, MembersPromote.self, MembersDemote.self,
      MembersRemove.self, MembersReplace.self, MembersRotateKey.self,
    ],
    defaultSubcommand: MembersList.self)
}

/// A member on the command line, by number or by name.
enum MemberReference: ExpressibleByArgument, Equatable, Sendable {
  case number(MemberNumber)
  case name(String)

  init?(argument: String) {
    if Int(argument) != nil {
      guard let number = MemberNumber(argument: argument) else { return nil }
      self = .number(number)
    } else {
      guard !argument.isEmpty, ClusterMember.isText(argument) else { return nil }
      self = .name(argument)
    }
  }

  /// The member's number, according to an answer to `GET /v1/members`.
  ///
  /// - Throws: `CommandFailure` if no member, or more than one, has the name.
  func number(in members: [MemberResponse]) throws(CommandFailure) -> MemberNumber {
    switch self {
    case .number(let number): return number
    case .name(let name):
      let numbers = members.filter { $0.name == name }.compactMap {
        MemberNumber(argument: "\($0.id)")
      }
      guard let number = numbers.first else {
        let known = members.map(\.name).joined(separator: ", ")
        throw CommandFailure(
          .refused, "no member is called '\(name)'; there are: \(known).".printable)
      }
      guard numbers.count == 1 else {
        throw CommandFailure(
          .refused, "\(numbers.count) members are called '\(name)'; specify the number.".printable)
      }
      return number
    }
  }
}

extension NodeOptions {

  /// Carries out an action on a member, and prints the `result`.
  fileprivate func change(_ member: MemberReference, _ action: String, then result: String)
    async throws
  {
    let number = try await resolve(member)
    try await carryOut(.members(action, [("id", number.json)]), "node \(number.value) \(result)")
  }

  /// The member's number. Asks the cluster only for a name.
  func resolve(_ member: MemberReference) async throws -> MemberNumber {
    if case .number(let number) = member { return number }
    let list: MembersResponse = try await look("/v1/members")
    return try member.number(in: list.members)
  }
}

/// A node's number on the command line.
struct MemberNumber: ExpressibleByArgument, Equatable, Sendable {
  /// The largest possible node number.
  static let max = 1023

  let value: Int

  init?(argument: String) {
    guard let value = Int(argument), (1...Self.max).contains(value) else { return nil }
    self.value = value
  }

  var json: JSONDocument { .number(String(value)) }
}

extension NodeRequest {
  /// `POST /v1/members`.
  static func members(_ action: String, _ fields: [(String, JSONDocument?)]) -> NodeRequest {
    .post("/v1/members", JSONDocument(present: [("action", .string(action))] + fields))
  }
}

/// `syncpay members list`.
struct MembersList: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "list",
    abstract: "Show the members, their roles and how much of the log each has.",
    discussion: Help.text(
      example: "syncpay members list",
      """
      Roles: voter, learner, and outgoing for a voter that leaves while the change is in progress. \
      MATCH is the highest index known to be on the node's disk; LAG is the number of batches that \
      it lacks. Only the leader knows them, so it is queried if it can be reached.

      With --format json: the node's complete response to GET /v1/members.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let found: WithJSON<MembersResponse> = try await nodes.look("/v1/members")
    guard nodes.format == .table else { return Terminal.data(found.json.description) }
    let list: MembersResponse = found.value
    Terminal.show(Self.table(list))
    Terminal.note(FeatureLevels(log: list.featureLevel, members: list.members).sentence)
    if list.changing { Terminal.note("A change of voters is under way.") }
    if list.leader == nil { Terminal.note("No leader is known.") }
  }

  static func table(_ list: MembersResponse) -> TextTable {
    var table = TextTable([
      .init("id", .right), .init("name"), .init("role"), .init("state"), .init("match", .right),
      .init("lag", .right), .init("peer"), .init("client"),
    ])
    for member in list.members {
      table.add([
        "\(member.id)", member.name, member.role + (member.id == list.leaderID ? ", leader" : ""),
        member.health, member.matchIndex.cell, member.lagBatches.cell, member.peer.cell,
        member.client.cell,
      ])
    }
    return table
  }
}

/// `syncpay members add`.
struct MembersAdd: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "add",
    abstract: "Add a new node as a learner.",
    discussion: Help.text(
      example: "syncpay members add 4 --peer 10.0.0.4:6001 --client 10.0.0.4:5001",
      """
      The node may be started before or after this command, with cluster.join = true, an empty \
      data directory, and a number greater than every number that was ever used in this cluster. \
      It receives the log from its first batch.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The new node's number.")
  var id: MemberNumber

  @Option(help: ArgumentHelp("Its address for the other nodes.", valueName: "host:port"))
  var peer: String

  @Option(help: ArgumentHelp("Its address for clients.", valueName: "host:port"))
  var client: String?

  var request: NodeRequest {
    .members(
      "add", [("id", id.json), ("peer", .string(peer)), ("client", client.map { .string($0) })])
  }

  func perform() async throws {
    try await nodes.carryOut(request, "node \(id.value) is a learner")
  }
}

/// `syncpay members promote`.
struct MembersPromote: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "promote",
    abstract: "Promote a learner that has caught up to a voter.",
    discussion: Help.text(
      example: "syncpay members promote 4 --timeout 600",
      """
      Repeats the request until --timeout while the learner has not caught up, so that a script \
      can add and promote a node in two lines.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The learner, by name or number.")
  var node: MemberReference

  func perform() async throws {
    try await nodes.change(node, "promote", then: "is a voter")
  }
}

/// `syncpay members demote`.
struct MembersDemote: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "demote",
    abstract: "Demote a voter to a learner.",
    discussion: Help.text(
      example: "syncpay members demote 4",
      "The node continues to receive the log and to serve clients, but has no vote.",
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The voter, by name or number.")
  var node: MemberReference

  func perform() async throws {
    try await nodes.change(node, "demote", then: "is a learner")
  }
}

/// `syncpay members remove`.
struct MembersRemove: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove",
    abstract: "Remove a node from the cluster, whatever its role.",
    discussion: Help.text(
      example: "syncpay members remove 3",
      """
      The leader can be removed too: it transfers the leadership when the change is committed. A \
      removed node keeps its files and accepts no more payments; stop it. Its number is never used \
      again.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The node, by name or number.")
  var node: MemberReference

  func perform() async throws {
    try await nodes.change(node, "remove", then: "is no longer a member")
  }
}

/// `syncpay members replace`.
struct MembersReplace: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "replace",
    abstract: "Replace a voter by a learner that has caught up.",
    discussion: Help.text(
      example: "syncpay members replace 3 --with 4",
      """
      This is a single change, so the number of voters stays the same throughout. The old node may \
      be down.
      """,
      page: "Maintain"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The voter that leaves, by name or number.")
  var node: MemberReference

  @Option(help: ArgumentHelp("The learner that replaces it, by name or number.", valueName: "node"))
  var with: MemberReference

  func perform() async throws {
    let (old, new) = (try await nodes.resolve(node), try await nodes.resolve(with))
    try await nodes.carryOut(
      .members("replace", [("id", old.json), ("with", new.json)]),
      "node \(new.value) is a voter and replaces node \(old.value)")
  }
}

/// `syncpay members rotate-key`.
struct MembersRotateKey: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate-key",
    abstract: "Give a member a new key for signing the log.",
    discussion: Help.text(
      example: "syncpay members rotate-key 3",
      """
      The node makes the key itself, so the request goes to that node: specify its URL or its \
      administration socket with --node if it is not found. From then on, only checkpoints that it \
      signs with the new key count. It deletes the old key when a majority has signed the change. \
      Earlier trust policies stay valid: the signed membership changes lead from them to the new \
      key.

      The key that identifies the node does not change. If it was stolen, replace the member.
      """,
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The member, by name or number.")
  var node: MemberReference

  func perform() async throws {
    try await nodes.change(node, "rotate_key", then: "signs with a new key")
  }
}
