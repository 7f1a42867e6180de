import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import LedgerRecords
import PlainText

/// `syncpay policy`: the rules that apply to all nodes.
struct PolicyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "policy",
    abstract: "Show and set the rules that apply to all nodes.",
    discussion: Help.text(
      example: "syncpay policy get",
      """
      Rules are events in the log, so all nodes have the same ones. A rule applies from its event \
      on.

      Exit codes: 0 done; 1 refused, with the cluster's reason; 2 no node could be reached, or it \
      is not known whether the request was carried out; 64 invalid command line.
      """,
      page: "Configuration"),
    subcommands: [
      PolicyGet.self, PolicySet.self, PolicySafe.self, PolicyStrict.self, PolicyLenient.self,
    ],
    defaultSubcommand: PolicyGet.self)
}

/// `syncpay policy get`.
struct PolicyGet: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "get",
    abstract: "Show one rule, or all rules.",
    discussion: Help.text(
      example: "syncpay policy get segment.bytes",
      """
      With a key: only its value. A rule that was never set has its default. If the default is \
      '-', each leader uses its own settings.

      With --format json: one object per rule, each on its own line.
      """,
      page: "Configuration"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The rule; default: all.")
  var key: String?

  func perform() async throws {
    let found: WithJSON<RulesResponse> = try await nodes.look("/v1/policy")
    let chosen: RuleResponse? = try key.map(found.value.rule)
    guard nodes.format == .json else {
      guard let chosen else { return Terminal.show(Self.table(found.value.policy)) }
      return Terminal.line(chosen.value.cell.printable)
    }
    let all: [WithJSON<RuleResponse>] = try found.json.field("policy")
    for rule in all where key ?? rule.value.key == rule.value.key {
      Terminal.data(rule.json.description)
    }
  }

  static func table(_ rules: [RuleResponse]) -> TextTable {
    var table = TextTable([.init("rule"), .init("value", .right), .init("set"), .init("values")])
    for rule in rules {
      table.add([rule.key, rule.value.cell, rule.set ? "yes" : "no", rule.values])
    }
    return table
  }
}

extension RulesResponse {
  func rule(_ key: String) throws(CommandFailure) -> RuleResponse {
    guard let rule = policy.first(where: { $0.key == key }) else {
      let known: String = policy.map(\.key).joined(separator: ", ")
      throw CommandFailure(.usage, "there is no rule '\(key.printable)'; there are: \(known).")
    }
    return rule
  }
}

/// `syncpay policy set`.
struct PolicySet: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "set",
    abstract: "Set a rule for all nodes.",
    discussion: Help.text(
      example: "syncpay policy set segment.bytes 8388608",
      "'syncpay policy get' lists the rules and their allowed values.",
      page: "Configuration"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The rule.")
  var key: String

  @Argument(help: "Its value: a number, or one of the listed names.")
  var value: String

  var request: NodeRequest {
    .post(
      "/v1/policy",
      [
        "key": .string(key), "value": .string(value),
      ])
  }

  func perform() async throws {
    try await nodes.carryOut(request, "\(key) is \(value)".printable)
    if key == PolicyKey.overdraft.name, ["no", "0"].contains(value) {
      await nodes.warnOfOverdrafts()
    }
  }
}
