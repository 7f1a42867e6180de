import TerminalKit
import SyncpayClient
import ArgumentParser
import LedgerRecords
import ClusterKit
import Telemetry
import PlainText

/// `syncpay doctor`: checks a cluster, and says what to fix.
struct DoctorCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor",
    abstract: "Check a cluster, and say what to fix.",
    discussion: Help.text(
      example: "syncpay doctor",
      """
      Checks members, the links between them, versions, disks, flushes, whether each log \
      advances, clocks, certificates, who may use the nodes, the age of the last backup, the rules \
      of accounts, and the index. It needs the role operate, and writes nothing. With --format \
      json: one object for each finding, with check, level, node, finding, cure and section.

      Exit codes: 0 there is no problem; 1 there is one, or with --strict a warning; 2 no node \
      responds.
      """,
      page: "Troubleshoot"))

  @OptionGroup var nodes: NodeOptions

  @Flag(help: "Exit with status 1 for warnings too.")
  var strict = false

  func perform() async throws {
    let (findings, indexes) = try await nodes.withClient { client in
      var (examined, voterCount) = try await examine(client)
      // After an election, the old leader may not know of it for some seconds.
      for _ in 0..<2 where examined.count(where: \.isLeader) > 1 {
        try await Task.sleep(for: .seconds(2))
        (examined, voterCount) = try await examine(client)
      }
      let indexes = examined.compactMap { node in node.indexText.map { "\(node.name): \($0)" } }
      return (Diagnosis(examined, voterCount: voterCount).findings, indexes)
    }
    if nodes.format == .json {
      for finding in findings { Terminal.data(String(decoding: finding.json.bytes, as: UTF8.self)) }
    } else {
      show(findings, indexes: indexes)
    }
    let count = findings.count { strict || $0.isProblem }
    guard count == 0 else {
      throw CommandFailure(.refused, "\(ReportText.count(count, "thing")) to fix.")
    }
  }

  private func examine(_ client: NodeClient) async throws -> ([ExaminedNode], voterCount: Int) {
    let (reports, voterCount) = try await reports(client)
    let given = try nodes.addresses()
    let isLocal = given.allSatisfy(\.isSocket)
    var examined: [ExaminedNode] = []
    for report in reports {
      var node = await ExaminedNode(report, client)
      let isHeard = reports.contains {
        $0.status?.value.peerHealth[report.name]?.healthy == true
      }
      if report.isLimited, report.refusal == nil, isLocal {
        node.obstruction = report.remark
      } else if !report.isReachable, isHeard, isLocal {
        node.obstruction = report.reason
      }
      examined.append(node)
    }
    try await watchProgress(of: &examined, at: reports.map(\.address), client)
    return (examined, voterCount)
  }

  /// Gives the nodes that lack committed batches two seconds to apply one.
  private func watchProgress(
    of nodes: inout [ExaminedNode], at addresses: [NodeAddress], _ client: NodeClient
  ) async throws {
    let current: [Int] = nodes.indices.filter { !nodes[$0].isOutdated }
    let committed: Int = current.compactMap { nodes[$0].indexes?.committed }.max() ?? 0
    var still: [Int] = current.filter { nodes[$0].indexes?.applied ?? .max < committed }
    let end: ContinuousClock.Instant = .now + .seconds(2)
    while !still.isEmpty, .now < end {
      try await Task.sleep(for: .milliseconds(200))
      for place in still {
        let metrics: Answer? = try? await client.send(
          .get("/metrics"), to: addresses[place], within: .seconds(5))
        let applied: Int? = ExaminedNode("", metrics: metrics?.text ?? "").indexes?.applied
        if applied != nodes[place].indexes?.applied { still.removeAll { $0 == place } }
      }
    }
    for place in still {
      nodes[place].unappliedCount = nodes[place].indexes.map { committed - $0.applied }
    }
  }

  private func reports(_ client: NodeClient) async throws -> ([NodeReport], voterCount: Int) {
    do {
      let (view, reports) = try await NodeReport.members(of: nodes, client)
      guard reports.contains(where: \.isReachable) else { throw CommandFailure.silent(view) }
      return (reports, view.members.count(where: \.isVoter))
    } catch let error as CommandFailure where error.reason == .usage {
      // Other commands refuse nodes of two ledgers. If both have the same cluster name, the doctor
      // reports that instead.
      let reports = await NodeReport.all(
        of: try nodes.addresses(), client: client, within: .seconds(5))
      guard Set(reports.compactMap { $0.status?.value.cluster }).count == 1 else { throw error }
      let members = reports.map(\.members).first { !$0.isEmpty } ?? []
      return (reports, members.count { $0.role == "voter" })
    }
  }

  private func show(_ findings: [Finding], indexes: [String]) {
    for check in Finding.Check.allCases {
      let found = findings.filter { $0.check == check }
      if found.isEmpty { Terminal.line("ok       \(check)") }
      if found.isEmpty, check == .index {
        for line in indexes { Terminal.line("         " + line.printable) }
      }
      for finding in found {
        let place = finding.node.map { ", \($0)" } ?? ""
        Terminal.line("\(finding.level)  \(check)\(place): \(finding.text)".printable)
        Terminal.line("         \(finding.cure)")
        Terminal.line("         To read more, run: syncpay manual '\(finding.section)'")
      }
    }
  }
}

extension ExaminedNode {
  fileprivate init(_ report: NodeReport, _ client: NodeClient) async {
    guard report.isReachable else {
      self.init(report.name, silence: report.reason)
      isStarting = report.isStarting
      guard isStarting else { return }
      let answer: Answer? = try? await client.send(
        .get("/readyz"), to: report.address, within: .seconds(5))
      startStalledSeconds = answer?.body?["stalled_seconds"]?.integer
      return
    }
    func get(_ path: String) async -> Answer? {
      let answer = try? await client.send(.get(path), to: report.address, within: .seconds(5))
      return answer?.isSuccess == true ? answer : nil
    }
    self.init(report.name, metrics: await get("/metrics")?.text ?? "")
    refusal = report.refusal?.reason
    remark = report.remark
    isOutdated = report.refusal?.code == "outdated"
    // The certificates and keys of a sandbox expire by the real time.
    let time: Seconds? = report.status?.value.sandbox == true ? nil : report.health?.value.timestamp
    now = time.map { Double($0.nanoseconds) / 1e9 } ?? Double(PKICommand.now)
    if let status = report.status?.value {
      clock = (status.clock.status, status.clock.reference)
      timeServers = status.clock.sources.filter { $0.kind == "time_server" }.map(\.name)
      let own: Int? = status.members.first { $0.name == name }?.featureLevel
      hasEarlierLevel = own.map { status.featureLevel < $0 } ?? false
      // The status lists only the rules that were set.
      let names: [String] = AccountRules.keys.map(\.name)
      lenientRules = names.filter { status.policy[$0] ?? "yes" == "yes" }
      hasUnchosenRule = names.contains { status.policy[$0] == nil }
    }
    if let access: AccessFindingsResponse = try? await get("/v1/findings")?.body?.field("access") {
      hasPrincipals = access.hasPrincipals
      idlePermissions = access.idlePermissions
    }
    exposure = try? await get("/config")?.body.map(Exposure.init(settings:))
  }
}

extension ExaminedNode.Exposure {
  /// Reads the response to `GET /config`.
  fileprivate init(settings: JSONDocument) throws {
    let http: JSONDocument = try settings.field("http")
    let peer: JSONDocument = try settings.field("peer")
    func text(_ key: String) throws -> String { try http.field(key) as String? ?? "" }
    self.init()
    if !NodeAddress(host: try text("host"), port: 0).isLoopback {
      publicAddress = "\(try text("host")):\(try text("port"))"
    }
    authentication = try text("authentication")
    needsCredentials = try authentication == "required" || text("client_ca") != ""
    hasPlainClients = try text("certificate") == "" || http.field("insecure")
    hasPlainPeers = try peer.field("insecure")
  }
}
