import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import PlainText

/// `syncpay status`: every node in a table.
struct StatusCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Show the state of all nodes.",
    discussion: Help.text(
      example: "syncpay status --node http://127.0.0.1:5001",
      """
      One row per node: its role and term, the leader that it knows, how far its log is committed \
      and applied, its clock's status with the reference of the error bound (cluster or external), \
      the clock's correction and error bound, and its peers. One node's address is enough: the \
      other nodes are found through it. A node that does not respond is shown with the reason.

      Exit codes: 0 a majority of the voters responds and knows a leader, and payments are \
      accepted; 1 otherwise; 2 no node responds.
      """,
      page: "Troubleshoot"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let (view, reports) = try await nodes.withClient { client in
      try await NodeReport.members(of: nodes, client)
    }
    switch nodes.format {
    case .table: Terminal.show(NodeReport.table(reports))
    case .json: for report in reports { Terminal.data(report.json.description) }
    }
    let newest = reports.compactMap(\.status?.value).max { $0.appliedIndex < $1.appliedIndex }
    if nodes.format == .table, let newest {
      Terminal.note(FeatureLevels(log: newest.featureLevel, members: newest.members).sentence)
    }
    for report in reports {
      guard let reason = report.refusal?.reason else { continue }
      Terminal.note("\(report.name) accepts no payments: \(reason)".printable)
    }
    if reports.contains(where: { $0.status?.value.sandbox == true }) {
      Terminal.note("This ledger is a sandbox.")
    }
    try Self.evaluate(reports, view)
  }

  static func evaluate(_ reports: [NodeReport], _ view: ClusterView) throws(CommandFailure) {
    guard reports.contains(where: \.isReachable) else {
      throw CommandFailure(.unreachable, "no node responds.")
    }
    let voters = view.members.filter(\.isVoter)
    guard !voters.isEmpty else {
      throw CommandFailure(.refused, "the responding node is not a member of a cluster yet.")
    }
    let asked = reports.filter { report in
      report.isReachable && voters.contains { $0.key == report.key && $0.name == report.name }
    }
    let serving = asked.filter(\.isServing).count
    let paying = asked.filter(\.isReady).map(\.name.printable).joined(separator: ", ")
    guard serving * 2 > voters.count else {
      guard view.denyingCount == 0 else {
        throw CommandFailure(
          .refused,
          "no majority can be confirmed without credentials for the other members; set "
            + "SYNCPAY_API_KEY.")
      }
      let lack =
        asked.count * 2 > voters.count
        ? "\(serving) of \(voters.count) voters know a leader"
        : "\(asked.count) of \(voters.count) voters respond"
      let doubt = paying.isEmpty ? "" : " No majority confirms that \(paying) can accept payments."
      throw CommandFailure(.refused, "only \(lack); payments need a majority.\(doubt)")
    }
    guard !paying.isEmpty else { throw CommandFailure(.refused, "no voter accepts payments.") }
  }
}

extension NodeReport {
  /// Asks all members of the cluster that the addresses belong to. The reports include members that
  /// do not answer, and all other given addresses.
  static func members(
    of options: NodeOptions, _ client: NodeClient
  ) async throws(CommandFailure) -> (ClusterView, [NodeReport]) {
    let timeout = min(options.timeoutDuration, .seconds(5))
    let view = try await options.reach(client)
    var reports = await all(of: view.nodes, client: client, within: timeout)
    // A balancer may pass each request to another node, so its address stands for no single one.
    let keys = Set(reports.compactMap(\.key))
    let unasked = view.members.filter { !keys.contains($0.key ?? "") }.compactMap { member in
      member.url.flatMap { NodeAddress(typed: $0, name: member.name) }
    }.filter { node in
      view.refusals[node.url] == nil && !view.nodes.contains { $0.url == node.url }
        && !view.silent.contains { $0.node.url == node.url }
    }
    reports += await all(of: unasked, client: client, within: min(timeout, .seconds(1)))
      .filter { report in
        // After a restore without keys, the members no longer include an old node's key.
        report.refusal?.code == "outdated"
          || view.members.contains { $0.key != nil && $0.key == report.key }
      }
    var shown: Set<String> = []
    reports = reports.filter { $0.key.map { shown.insert($0).inserted } ?? true }
    addMissing(of: view, to: &reports)
    // A default address that is no member's, as in a cluster of one node, is not worth a row.
    let showsSilent: Bool = !options.usesDefaults || view.members.isEmpty
    // A given address may belong to such a member.
    for (node, reason) in view.silent
    where showsSilent && !reports.contains(where: { $0.address.url == node.url }) {
      reports.append(NodeReport(address: node, reason: reason))
    }
    for place in reports.indices where view.starting.contains(reports[place].address.url) {
      reports[place].isStarting = true
    }
    return (view, reports)
  }

  /// Adds a report for each member that did not answer.
  ///
  /// A node can answer at a member's address with another key: it was restored without its key, or
  /// another node runs there. Then its own report gets a remark, and the member no second report.
  static func addMissing(of view: ClusterView, to reports: inout [NodeReport]) {
    let answering = Set(reports.compactMap(\.key))
    let keys = Set(view.members.compactMap(\.key))
    for member in view.members where !answering.contains(member.key ?? "") {
      let url = member.url.flatMap { NodeAddress(typed: $0) }?.url
      let stranger = reports.firstIndex { report in
        report.isReachable && !keys.contains(report.key ?? "")
          && (report.address.url == url || report.name == member.name)
      }
      if let stranger {
        // The list of members may lack the key of a new node.
        if member.key != nil {
          reports[stranger].remark = "its key differs from that of member \(member.name)"
        }
        continue
      }
      let reason =
        if let url {
          view.otherKeys.contains(url)
            ? "a node with another key responds at \(url)"
            : "does not respond at \(url)" + (view.refusals[url].map { ": \($0)" } ?? "")
        } else {
          "its address is not known"
        }
      reports.append(
        NodeReport(
          address: NodeAddress(url: url ?? "-", name: member.name), reason: reason))
    }
  }

  static func table(_ reports: [NodeReport]) -> TextTable {
    var table = TextTable(
      [
        .init("node"), .init("role"), .init("term", .right), .init("leader"),
        .init("commit", .right), .init("applied", .right), .init("movements", .right),
        .init("clock"), .init("correction", .right), .init("bound", .right), .init("payments"),
        .init("peers"),
      ])
    for report in reports { table.add(report.row) }
    return table
  }

  private var row: [String] {
    guard isReachable else {
      return [address.name, "unreachable"] + Array(repeating: "-", count: 9) + [reason]
    }
    return [
      name, role, term.cell, leader ?? "none", (status?.value.commitIndex).cell, applied.cell,
      (status?.value.movementCount ?? health?.value.movementCount).cell,
      clock.map { "\($0.status) (\($0.reference))" }.cell,
      ClockUnits.time(clock?.correction, signed: true),
      clock.map { "± " + ClockUnits.bound($0.bound) }.cell, refusal?.code ?? "taken",
      remark.isEmpty ? peers : isLimited ? remark : "\(peers); \(remark)",
    ]
  }

  /// `2 up`, or `1 up, node3 down`.
  private var peers: String {
    let all: [String: PeerResponse] = status?.value.peerHealth ?? [:]
    let others: [String] = all.filter { !$1.healthy }.map { "\($0) \($1.status)" }.sorted()
    return (["\(all.count - others.count) up"] + others).joined(separator: ", ")
  }

  fileprivate var json: JSONDocument {
    [
      "node": .string(name),
      "url": .string(address.url),
      "reachable": .bool(isReachable),
      "reason": reason.isEmpty ? (remark.isEmpty ? .null : .string(remark)) : .string(reason),
      "status": status?.json ?? health?.json ?? .null,
      "health": health?.json ?? .null,
    ]
  }
}
