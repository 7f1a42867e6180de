package import SyncpayClient

/// What a node reports about itself, or why it reports nothing.
package struct NodeReport: Sendable {
  /// Where the node was asked.
  package let address: NodeAddress
  /// The response to `GET /status`, or nil if there was no usable one.
  package var status: WithJSON<StatusResponse>?
  /// The response to `GET /health`.
  package var health: WithJSON<HealthResponse>?
  /// What a node shows of its cluster if it refuses to show this client its status.
  package var list: MembersResponse?
  /// Whether the node refuses to show this client its status.
  package var isLimited: Bool = false
  /// Why the node is not reachable.
  package var reason: String
  /// Whether the node has responded that it is still starting.
  package var isStarting: Bool = false
  /// What is wrong with a node that answers, or empty if nothing is.
  package var remark = ""

  /// Creates a report without any response.
  package init(address: NodeAddress, reason: String = "") {
    self.address = address
    self.reason = reason
  }

  /// The name that the node gives, or else that of its address.
  package var name: String { status?.value.nodeID ?? health?.value.nodeID ?? address.name }
  /// Whether the node answers.
  package var isReachable: Bool { status != nil || isLimited }
  /// Whether the node says that it leads.
  package var isLeader: Bool { status?.value.isLeader ?? health?.value.isLeader ?? false }
  /// The name of the leader that the node knows.
  package var leader: String? { status?.value.leader ?? list?.leader }
  /// The node's term, or nil if it does not say it.
  package var term: Int? { status?.value.term ?? list?.term }
  /// The last batch that the node has applied.
  package var applied: Int? { status?.value.appliedIndex }
  package var clock: ClockResponse? { status?.value.clock }
  /// The members that the node knows.
  package var members: [MemberResponse] { status?.value.members ?? list?.members ?? [] }
  /// Whether the node answers and knows a leader.
  package var isServing: Bool {
    isReachable && (isLeader || leader != nil || (isLimited && key == nil))
  }
  /// Why the node accepts no payments, or nil if it accepts them.
  package var refusal: RefusalResponse? {
    isLimited ? health?.value.paymentsRefused : status?.value.paymentsRefused
  }
  /// Whether the node accepts payments.
  package var isReady: Bool { isServing && refusal == nil }
  /// The node's public key, or nil if it is not a member.
  package var key: String? { members.first { $0.name == name }?.publicKey }

  /// The node's role in Raft, or `unreachable`.
  package var role: String {
    guard isReachable else { return "unreachable" }
    return status?.value.role ?? (isLeader ? "leader" : "follower")
  }

  /// Asks all nodes in parallel. The reports are in the order of the addresses.
  package static func all(
    of addresses: [NodeAddress], client: NodeClient, within timeout: Duration
  ) async -> [NodeReport] {
    await withTaskGroup { group in
      for (position, address) in addresses.enumerated() {
        group.addTask { (position, await one(of: address, client: client, within: timeout)) }
      }
      var reports: [Int: NodeReport] = [:]
      for await (position, report) in group { reports[position] = report }
      return addresses.indices.compactMap { reports[$0] }
    }
  }

  /// Asks one node.
  package static func one(
    of address: NodeAddress, client: NodeClient, within timeout: Duration
  ) async -> NodeReport {
    @Sendable func get<Value: Response>(_ path: String) async -> Value? {
      try? Value(reading: await client.send(.get(path), to: address, within: timeout).body ?? .null)
    }
    var report = NodeReport(address: address)
    do {
      async let health: WithJSON<HealthResponse>? = get("/health")
      let answer = try await client.send(.get("/status"), to: address, within: timeout)
      if [401, 403].contains(answer.status), let health = await health {
        report.health = health
        // Every principal may list the members. The list has the node's key and its leader.
        report.list = await get("/v1/members")
        report.isLimited = true
        report.remark = "shows only its health: this client needs the role operate"
      } else if answer.isSuccess {
        report.status = try .init(reading: answer.body ?? .null)
        report.health = await health
      } else {
        report.isStarting = answer.body?["code"] == "starting"
        report.reason = report.isStarting ? answer.sentence : "status \(answer.status)"
      }
    } catch { report.reason = (error as? NoAnswer)?.reason ?? "\(error)" }
    return report
  }
}
