/// How the connections between nodes are protected.
package enum PeerProtection: String, Sendable {
  /// They are not encrypted. Nodes prove their keys to each other, but others can read and change
  /// what they send.
  case none
  /// With TLS if both nodes have a certificate, otherwise without.
  case optional
  /// Only with TLS and a certificate on both sides.
  case required
}
