import Bytes
package import Raft
package import SegmentLog

/// Splits an append request into frames of at most ``PeerFrame/byteCountMax`` bytes.
///
/// Splitting is safe: each part names the entry before its first one, like a separate request.
package struct AppendParts: Sequence, IteratorProtocol {
  private let request: AppendRequest
  private let batches: [Batch]
  private var position = 0
  private var isDone = false

  /// Most bytes of batches in one part. The rest of the frame is for its other fields.
  package static let byteCountMax = PeerFrame.byteCountMax - (64 << 10)

  /// Most bytes of uncompressed records in one part. Some batches compress very well; the limit
  /// bounds the memory that the receiver needs to open them.
  package static let recordsByteCountMax = 32 << 20

  /// Splits a request whose batches are in memory. `batches` may be only the first of those that
  /// the request names.
  package init(request: AppendRequest, batches: [Batch]) {
    self.request = request
    self.batches = batches
  }

  /// How many of the first batches fit into one frame; at least one unless `batches` is empty.
  package static func countInOneFrame(_ batches: ArraySlice<Batch>) -> Int {
    var (count, byteCount, recordsByteCount) = (0, 0, 0)
    for batch in batches.prefix(PeerFrame.entryCountMax) {
      byteCount += batch.bytes.count + 4
      recordsByteCount += batch.header.recordsByteCount
      let isWithin = byteCount <= byteCountMax && recordsByteCount <= recordsByteCountMax
      guard isWithin || count == 0 else { break }
      count += 1
    }
    return count
  }

  /// Returns the next part, in order. A request without entries has one part.
  package mutating func next() -> (request: AppendRequest, batches: [Batch])? {
    guard !isDone else { return nil }
    let start = position
    position += Self.countInOneFrame(batches[position...])
    isDone = position == batches.count
    var part = request
    if start > 0 {
      let header = batches[start - 1].header
      part.previous = EntryID(index: header.index, term: header.term)
    }
    part.entryTerms = batches[start..<position].map(\.header.term)
    return (part, Array(batches[start..<position]))
  }
}
