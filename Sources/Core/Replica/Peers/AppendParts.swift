package import SegmentLog

/// Limits an append to a frame of at most ``PeerFrame/byteCountMax`` bytes. Consensus sends the
/// rest as further appends.
package enum AppendParts {
  /// Most bytes of batches in one part. The rest of the frame is for its other fields.
  package static let byteCountMax = PeerFrame.byteCountMax - (64 << 10)

  /// Most bytes of uncompressed records in one part. Some batches compress very well; the limit
  /// bounds the memory that the receiver needs to open them.
  package static let recordsByteCountMax = 32 << 20

  /// How many of the first batches fit into one frame and into `limit` bytes; at least one unless
  /// `batches` is empty.
  package static func countInOneFrame(_ batches: ArraySlice<Batch>, limit: Int = .max) -> Int {
    var (count, byteCount, recordsByteCount) = (0, 0, 0)
    for batch in batches.prefix(PeerFrame.entryCountMax) {
      byteCount += batch.bytes.count + 4
      recordsByteCount += batch.header.recordsByteCount
      let isWithin =
        byteCount <= min(limit, byteCountMax) && recordsByteCount <= recordsByteCountMax
      guard isWithin || count == 0 else { break }
      count += 1
    }
    return count
  }
}
