package import LedgerRecords
package import Bytes
package import Telemetry

/// Identity of a node. It does not change while the node runs, except for the names in the log.
package struct NodeIdentity: Sendable {
  /// The node's number.
  package var id: NodeID
  /// The cluster's name.
  package var clusterName: String
  /// Limits for payments.
  package var rules: PaymentRules
  /// Most payments in one request.
  package var requestPaymentsMax = SubmittedRecords.countMax
  /// Most requests to the feed at a time.
  package var feedReadersMax = 256
  /// The node's settings, as JSON.
  package var settings = Array("{}".utf8)
  /// How connections with the other nodes are protected.
  package var peerProtection = PeerProtection.none
  /// Whether it serves the console.
  package var hasConsole = true
  /// Whether it has an `archive.directory`.
  package var hasArchive = false
  /// The setting `cluster.may_found`.
  package var mayFound = true
  /// Whether its ledger is a sandbox.
  package var isSandbox: Bool = false
  /// Who can reach it.
  package var exposure = ExaminedNode.Exposure()
  /// Names of all nodes, including this one.
  package var names: MemberNames

  /// Creates an identity from its parts.
  package init(
    id: NodeID, clusterName: String, rules: PaymentRules, names: MemberNames
  ) {
    self.id = id
    self.clusterName = clusterName
    self.rules = rules
    self.names = names
  }

  /// This node's name: `node_id` in answers.
  package var name: String { names.name(of: id) }

  /// The name of a node.
  package func name(of node: NodeID) -> String { names.name(of: node) }
}
