package import LedgerRecords
package import Bytes
import Synchronization

/// Names of the cluster's nodes, from the log. They are the same on every node.
///
/// Former members keep their names, because the payments that they received stay in the log.
package final class MemberNames: Sendable {
  private let names = Mutex<[NodeID: String]>([:])

  /// Creates the names of these members. If a node is listed twice, its last name counts.
  package init(_ members: [ClusterMember] = []) { set(members) }

  /// Updates the names from the log's list of members.
  package func set(_ members: [ClusterMember]) {
    names.withLock { names in
      for member in members { names[member.id] = member.displayName }
    }
  }

  /// The name of a node; `node` and its number if the log has no name for it.
  package func name(of node: NodeID) -> String {
    names.withLock { $0[node] } ?? ClusterMember(id: node).displayName
  }

  /// All nodes that have or had this name. A new node may have the name of a former one.
  package func nodes(named name: String) -> Set<NodeID> {
    names.withLock { names in Set(names.filter { $0.value == name }.keys) }
  }

  /// All names, in the order of the nodes' numbers.
  package var all: [String] {
    names.withLock { names in names.sorted { $0.key < $1.key }.map(\.value) }
  }
}
