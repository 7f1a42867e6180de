import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import PlainText

/// `syncpay access`: what each principal may do.
struct AccessCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "access",
    abstract: "Show and set what each client may do.",
    discussion: Help.text(
      example: "syncpay access set shop pay=shop/",
      """
      A principal is the name that a client authenticates as, with its certificate or its API key \
      ('syncpay keys'). Anything that no rule allows is denied. Once a principal exists, nodes \
      require credentials, unless http.authentication says otherwise. The first one comes from \
      'syncpay cluster init', or through a node's administration socket: --node unix:PATH.

      Exit codes: 0 done; 1 refused, with the cluster's reason; 2 no node could be reached, or it \
      is not known whether the request was carried out; 64 invalid command line.
      """,
      page: "Security"),
    subcommands: [AccessShow.self, AccessSet.self], defaultSubcommand: AccessShow.self)
}

/// `syncpay access show`.
struct AccessShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "List the principals and their rules.",
    discussion: Help.text(
      example: "syncpay access show",
      "With --format json: one object per principal, each on its own line.",
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    try await nodes.list(
      "principals", columns: ["principal", "rules"], empty: "No principal has any rules.")
  }
}

/// `syncpay access set`.
struct AccessSet: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "set",
    abstract: "Replace the rules of a principal.",
    discussion: Help.text(
      example: "syncpay access set shop pay=shop/ read:balance=shop/",
      """
      A rule is a role: pay, read:balance, read:events, accounts, open, capture, annotate, force, \
      audit, backup, operate, member, policy, access, metrics. The first seven may be limited to \
      accounts: pay=shop allows payments from 'shop' and from all accounts that begin with \
      'shop/', but not from 'shop2'. Without rules, the principal and its API keys are removed.
      """,
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The principal.")
  var principal: String

  @Argument(help: ArgumentHelp("The principal's rules, as ROLE or ROLE=PREFIX.", valueName: "rule"))
  var rules: [String] = []

  func perform() async throws {
    let request = NodeRequest.post(
      "/v1/access",
      [
        "action": "set", "principal": .string(principal),
        "rules": .array(rules.map { .string($0) }),
      ])
    let what = rules.isEmpty ? "nothing" : rules.joined(separator: ", ")
    let before: JSONDocument? = try? await nodes.look("/v1/access")
    try await nodes.carryOut(request, "\(principal) may \(what)".printable)
    guard before?["principals"]?.elements?.isEmpty == true, !rules.isEmpty else { return }
    Terminal.complain(
      "note: this is the first principal. From now on authentication is required at every node "
        + "that does not set http.authentication, so give each client a key: syncpay keys create")
  }
}

extension NodeOptions {
  /// Prints one of the lists of `GET /v1/access`.
  func list(_ name: String, columns: [String], empty: String) async throws {
    let body: JSONDocument = try await look("/v1/access")
    let elements: [JSONDocument] = try body.field(name)
    switch format {
    case .json: for element in elements { Terminal.data(element.description) }
    case .table:
      guard !elements.isEmpty else { return Terminal.line(empty) }
      var table = TextTable(columns.map { TextTable.Column($0) })
      for element in elements {
        table.add(
          try columns.map { column in
            let value: JSONDocument = try element.field(column)
            return (value.elements ?? [value]).map(\.cell).joined(separator: ", ").printable
          })
      }
      Terminal.show(table)
    }
  }
}
