package import Bytes
package import SegmentLog

/// The hard state of a node that wrote format 1: version 2 of the file `hardstate`.
package struct FormatOneHardState: Hashable, Sendable {
  /// The length of the file's four blocks.
  package static let byteCountMax = 4 * blockByteCount
  private static let blockByteCount = 4096
  private static let checkOffset = 480

  /// The cluster that the node belongs to.
  package let cluster: ClusterID
  /// Term, vote and the log's state. The file has neither the node's number nor its starts.
  package let state: HardState
  private let counter: UInt64

  /// Reads the valid block with the greatest counter. Returns nil if no block is valid.
  package init?(file: [UInt8]) {
    let copies = (0..<4).compactMap { block in
      let bytes = file.dropFirst(block * Self.blockByteCount)
      return Self(Array(bytes.prefix(Self.checkOffset + Digest256.byteCount)), slot: block / 2)
    }
    guard let newest = copies.max(by: { $0.counter < $1.counter }) else { return nil }
    self = newest
  }

  private init?(_ bytes: [UInt8], slot: Int) {
    guard bytes.count == Self.checkOffset + Digest256.byteCount,
      bytes.starts(with: Array("SPHS".utf8) + [2, 0]),
      Digest256Hasher.digest(bytes.span.bytes.extracting(first: Self.checkOffset))
        == bytes.digest(at: Self.checkOffset),
      let cluster = ClusterID(bytes: Array(bytes[16..<32]))
    else { return nil }
    let vote: UInt16 = bytes.integer(at: 6)
    let flags: UInt16 = bytes.integer(at: 48)
    counter = bytes.integer(at: 8)
    guard flags <= 1, counter % 2 == UInt64(slot) else { return nil }
    self.cluster = cluster
    state = HardState(
      term: Term(bytes.integer(at: 32)), vote: vote == 0 ? nil : NodeID(vote),
      knownDurable: LogIndex(bytes.integer(at: 40)), isTailSuspect: flags == 1,
      directoryID: bytes.integer(at: 56))
  }
}
