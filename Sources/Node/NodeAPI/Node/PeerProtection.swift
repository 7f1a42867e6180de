/// How the connections between nodes are protected.
package enum PeerProtection: String, Sendable {
  /// The connections are not encrypted. Nodes prove their keys to each other, but others can read
  /// and change what they send.
  case none
  /// A connection uses TLS if both nodes have a certificate.
  case optional
  /// Every connection must use TLS with a certificate on both sides.
  case required
}
