import PlainText

/// The cluster as reported by some of its nodes.
package struct ClusterView: Sendable {
  /// A member in the answer to `GET /v1/members`.
  package struct Member: Sendable {
    /// Its name.
    package let name: String
    /// Whether it votes.
    package let isVoter: Bool
    /// Its URL for clients; nil if it has not reported one.
    package let url: String?
    /// Its public key. It identifies the node, whatever its name and address.
    package let key: String?
  }

  /// Nodes that confirmed that they belong to this cluster, each once: first the given ones, then
  /// the members found through them.
  package var nodes: [NodeAddress] = []
  /// Given addresses that did not answer, with the reasons.
  package var silent: [(node: NodeAddress, reason: String)] = []
  /// Why a given node refuses this client's credentials; nil if none does.
  package var denial: String?
  /// Given addresses that belong to another cluster than the first node that answered.
  package var foreign: [NodeAddress] = []
  /// URLs of members at which a node with another key answered.
  package var otherKeys: Set<String> = []
  /// The number of members that were found through others, and refuse the client's credentials.
  package var denyingCount: Int = 0
  /// URLs of members that refused to answer, with the reasons.
  package var refusals: [String: String] = [:]
  /// The URLs of the nodes that have responded that they are still starting.
  package var starting: Set<String> = []
  /// Empty if no node answered.
  package var members: [Member] = []

  /// The cluster's name; nil if no node answered.
  package var name: String?

  /// The identity of its ledger; nil if no node has reported one.
  var ledger: String?
  /// Whether the nodes will report one later: their logs are empty.
  var isLedgerPending = false

  /// Whether both views have the same ledger, or else the same member.
  package func isSameCluster(as other: ClusterView) -> Bool {
    if let ledger, let other = other.ledger { return ledger == other }
    let keys = Set(other.members.compactMap(\.key))
    return members.contains { $0.key.map { keys.contains($0) } ?? false }
  }

  /// The message about given addresses of several clusters, or nil if they belong to one.
  package var mixture: String? {
    foreign.isEmpty
      ? nil
      : "the nodes belong to several clusters: \(nodes.first?.name ?? "-") is in another one than"
        + " \(foreign.map(\.name).joined(separator: ", "))."
  }

  /// Why no node was found, as text.
  package var silence: String {
    silent.map { "\($0.node.name): \($0.reason)" }.joined(separator: "; ")
  }
}

extension NodeClient {
  /// Finds the cluster of the given nodes. Asks them for the members, and then asks each member to
  /// confirm its identity: an address can lead this client to another host than it leads the nodes
  /// to, even to another cluster.
  package func cluster(from seeds: [NodeAddress], within limit: Duration) async -> ClusterView {
    // The time that the other nodes have after the first answer. A frozen node must leave time for
    // the request itself.
    let patience = min(.seconds(1), limit / 4)
    var view = ClusterView()
    var lists: [MemberList] = []
    // Only clients that use a loopback address can reach a node that listens on one.
    var isNear = false
    for (seed, answer) in zip(seeds, await self.lists(of: seeds, within: limit, patience)) {
      switch answer {
      case .failure(let error):
        view.silent.append((seed, error.reason))
        if error.cause == .starting { view.starting.insert(seed.url) }
        if error.isDenial { view.denial = view.denial ?? "\(seed.name): \(error.reason)" }
      case .success(let list) where lists.first.map({ !$0.isSameCluster(as: list) }) ?? false:
        view.foreign.append(seed)
      case .success(let list):
        isNear = isNear || seed.isLoopback
        if list.ownKey == nil || !lists.contains(where: { $0.ownKey == list.ownKey }) {
          var node = NodeAddress(url: seed.url, name: seed.name)
          node.ledger = list.ledger
          view.nodes.append(node)
        }
        lists.append(list)
      }
    }
    guard let newest = lists.max(by: { $0.index < $1.index }) else { return view }
    (view.members, view.name) = (newest.members, newest.cluster)
    view.ledger = lists.compactMap(\.ledger).first
    view.isLedgerPending = view.ledger == nil
    let known = Set(lists.compactMap(\.ownKey))
    var candidates: [(key: String, address: NodeAddress)] = []
    for member in newest.members {
      guard let key = member.key, !known.contains(key), let url = member.url,
        let address = NodeAddress(typed: url, name: member.name), isNear || !address.isLoopback
      else { continue }
      candidates.append((key, address))
    }
    // A node has answered, so the others have no more than the patience.
    let found = await self.lists(
      of: candidates.map(\.address), within: patience, patience)
    for (candidate, answer) in zip(candidates, found) {
      switch answer {
      case .failure(let error):
        view.refusals[candidate.address.url] = error.reason
        if error.isDenial { view.denyingCount += 1 }
        if error.cause == .starting { view.starting.insert(candidate.address.url) }
      case .success(let list) where list.ownKey == candidate.key:
        view.nodes.append(candidate.address)
        view.nodes[view.nodes.count - 1].ledger = list.ledger
      case .success:
        view.otherKeys.insert(candidate.address.url)
      }
    }
    return view
  }

  /// The member lists of several nodes, requested in parallel.
  private func lists(
    of nodes: [NodeAddress], within limit: Duration, _ patience: Duration
  ) async -> [Result<MemberList, NoAnswer>] {
    await withTaskGroup { group in
      for (position, node) in nodes.enumerated() {
        group.addTask { (position, await list(of: node, within: limit)) }
      }
      var lists = [Result<MemberList, NoAnswer>?](repeating: nil, count: nodes.count)
      var hasAnswer = false
      for await (position, list) in group {
        guard position >= 0 else {
          group.cancelAll()
          break
        }
        lists[position] = list
        if case .success = list, !hasAnswer {
          hasAnswer = true
          group.addTask {
            try? await Task.sleep(for: patience)
            return (-1, .failure(NoAnswer(reason: "")))
          }
        }
        if lists.allSatisfy({ $0 != nil }) { group.cancelAll() }
      }
      return lists.map { $0 ?? .failure(NoAnswer(reason: "no response in time")) }
    }
  }

  private func list(
    of node: NodeAddress, within limit: Duration
  ) async -> Result<MemberList, NoAnswer> {
    do throws(NoAnswer) {
      // Without the ledger: the caller compares it.
      let address = NodeAddress(url: node.url, name: node.name)
      let answer = try await send(.get("/v1/members"), to: address, within: limit)
      guard answer.isSuccess, let list = answer.body.flatMap(MemberList.init) else {
        let reason = answer.isOfNode ? answer.sentence : "no syncpay node responds there"
        let cause: NoAnswer.Cause = answer.body?["code"] == "starting" ? .starting : .other
        return .failure(NoAnswer(reason: reason, isDenial: answer.isDenial, cause: cause))
      }
      return .success(list)
    } catch {
      return .failure(error)
    }
  }
}

/// One node's answer to `GET /v1/members`.
private struct MemberList: Sendable {
  let cluster: String?
  let index: Int
  let members: [ClusterView.Member]
  /// The public key of the node that answered; nil if it reported none.
  let ownKey: String?
  /// Nil while the cluster has no ledger yet.
  let ledger: String?

  init?(_ body: JSONDocument) {
    guard let members = body["members"]?.elements, body["node_id"]?.text != nil else { return nil }
    cluster = body["cluster"]?.text
    index = body["index"]?.integer ?? 0
    self.members = members.compactMap(ClusterView.Member.init)
    ownKey = body["public_key"]?.text
    ledger = body["ledger"]?.text
  }

  /// False if the cluster names differ, or if both lists contain all keys and have none in common.
  /// A new node does not know all keys yet, so its list proves no difference.
  func isSameCluster(as other: MemberList) -> Bool {
    guard cluster == other.cluster else { return false }
    let isComplete = { (list: MemberList) in
      !list.members.isEmpty && list.members.allSatisfy { $0.key != nil }
    }
    guard isComplete(self), isComplete(other) else { return true }
    let keys = { (list: MemberList) in
      Set(list.members.compactMap(\.key) + [list.ownKey].compactMap(\.self))
    }
    return !keys(self).isDisjoint(with: keys(other))
  }
}

extension ClusterView.Member {
  fileprivate init?(_ member: JSONDocument) {
    guard let name = member["name"]?.text else { return nil }
    self.init(
      name: name, isVoter: member["role"]?.text == "voter", url: member["client"]?.text,
      key: member["public_key"]?.text)
  }
}
