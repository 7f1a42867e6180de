import Bytes
import SegmentLog

/// Consecutive whole batches of one log.
package struct LogStretch: Sendable {
  /// Index of the first batch.
  let firstIndex: LogIndex
  /// The previous hash in the first batch's header.
  let previousHash: Digest256
  /// One position for each batch, contiguous from ``firstIndex``.
  private(set) var places: BatchPlaces
  /// Largest commit index in a header. The cluster's log was committed up to there.
  private(set) var commit: LogIndex

  var lastIndex: LogIndex { LogIndex(firstIndex.rawValue + UInt64(places.count) - 1) }

  /// A stretch that begins with the batch of this header.
  init(_ header: BatchHeader, _ places: BatchPlaces = BatchPlaces()) {
    firstIndex = header.index
    previousHash = header.previousHash
    commit = header.commit
    self.places = places
  }

  /// Whether a batch follows the last one.
  func isContinued(by header: BatchHeader) -> Bool {
    header.index == lastIndex.next && header.previousHash == places.last?.hash
  }

  /// Appends the next batch.
  mutating func append(_ header: BatchHeader, _ place: BatchPlace, in segment: ScannedSegment) {
    commit = max(commit, header.commit)
    places.append(place, byteCount: header.batchByteCount, in: segment)
  }

  /// The position of the batch at `index`, and the hash of the batch before it.
  func place(_ index: LogIndex) -> (place: BatchPlace, previousHash: Digest256)? {
    guard index >= firstIndex, index <= lastIndex else { return nil }
    let position = Int(index.rawValue - firstIndex.rawValue)
    guard let place = places[position],
      let previous = position == 0 ? previousHash : places[position - 1]?.hash
    else { return nil }
    return (place, previous)
  }
}
