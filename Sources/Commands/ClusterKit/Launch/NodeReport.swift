package import SyncpayClient

/// What a node reports about itself, or why it reports nothing.
package struct NodeReport: Sendable {
  /// Where the node was asked.
  package let address: NodeAddress
  /// The response to `GET /status`, or nil if there was no usable one.
  package let status: JSONDocument?
  /// The response to `GET /health`.
  package let health: JSONDocument?
  /// Why `status` is missing.
  package let reason: String
  /// Whether the node has responded that it is still starting.
  package var isStarting: Bool = false
  /// What is wrong with a node that answers, or empty if nothing is.
  package var remark = ""

  /// Creates a report from its parts.
  package init(
    address: NodeAddress, status: JSONDocument?, health: JSONDocument?, reason: String = ""
  ) {
    self.address = address
    self.status = status
    self.health = health
    self.reason = reason
  }

  /// The name that the node gives, or else that of its address.
  package var name: String { status?["node_id"]?.text ?? address.name }
  /// Whether the node refuses to show this client its complete state. `status` is then its health.
  package var isLimited = false
  /// Whether the node answers.
  package var isReachable: Bool { status != nil }
  /// Whether the node says that it leads.
  package var isLeader: Bool { status?["is_leader"]?.bool == true }
  /// The name of the leader that the node knows.
  package var leader: String? { status?["leader"]?.text }
  /// The node's term, or 0 if it does not respond.
  package var term: Int { status?["term"]?.integer ?? 0 }
  /// The last batch that the node has applied.
  package var applied: Int? { status?["applied_index"]?.integer }
  /// Whether the node answers and knows a leader.
  package var isServing: Bool {
    isReachable && (isLeader || leader != nil || (isLimited && key == nil))
  }
  /// Why the node accepts no payments, or nil if it accepts them.
  package var refusal: JSONDocument? {
    let refusal = status?["payments_refused"] ?? .null
    return refusal == .null ? nil : refusal
  }
  /// Whether the node accepts payments.
  package var isReady: Bool { isServing && refusal == nil }
  /// The node's public key, or nil if it is not a member.
  package var key: String? {
    status?["members"]?.elements?.first { $0["name"]?.text == name }?["public_key"]?.text
  }

  /// The node's role in Raft, or `unreachable`.
  package var role: String {
    guard isReachable else { return "unreachable" }
    return status?["role"]?.text ?? (isLeader ? "leader" : "follower")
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
    do throws(NoAnswer) {
      async let health = try? client.send(.get("/health"), to: address, within: timeout)
      let answer = try await client.send(.get("/status"), to: address, within: timeout)
      if [401, 403].contains(answer.status), let health = await health?.body {
        // Every principal may list the members. The list has the node's key and its leader.
        let list = try? await client.send(.get("/v1/members"), to: address, within: timeout)
        let known = ["leader", "term", "members"].reduce(health) { known, name in
          list?.body?[name].map { known.setting([name], to: $0) } ?? known
        }
        var report = NodeReport(address: address, status: known, health: health)
        report.isLimited = true
        report.remark = "shows only its health: this client needs the role operate"
        return report
      }
      guard answer.isSuccess, let body = answer.body else {
        let isStarting: Bool = answer.body?["code"]?.text == "starting"
        var report = NodeReport(
          address: address, status: nil, health: nil,
          reason: isStarting ? answer.sentence : "status \(answer.status)")
        report.isStarting = isStarting
        return report
      }
      return NodeReport(address: address, status: body, health: await health?.body)
    } catch {
      return NodeReport(address: address, status: nil, health: nil, reason: error.reason)
    }
  }
}
