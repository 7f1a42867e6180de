/// The reference id in a node's NTP responses, by which other nodes detect timing loops.
///
/// RFC 5905 §7.3 uses addresses for that, but nodes may share one. So the id is made of the node's
/// data directory id. It begins with 253, so no client takes it for its own IPv4 address.
package enum NodeReferenceID {
  private static let prefix: UInt32 = 253

  /// Returns the id of the node with this data directory.
  package static func of(directoryID: UInt64) -> UInt32 {
    prefix << 24 | UInt32(truncatingIfNeeded: directoryID) & 0xff_ffff
  }

  /// Returns whether a sample's time may have come from this node. `members` are the directory ids
  /// of this node and its peers, whose time the peer protocol passes on without loops.
  ///
  /// Nodes of several clusters that follow each other raise their strata with every response, and
  /// stratum 16 means unsynchronized.
  package static func mayLoop(_ sample: ClockSample, members: [UInt64]) -> Bool {
    let id: UInt32 = sample.referenceID
    guard id >> 24 == prefix else { return false }
    return sample.stratum >= ClockDiscipline.stratumMax
      || members.contains { $0 != 0 && of(directoryID: $0) == id }
  }
}
