import Bytes
import Synchronization

/// Caches the first entry of the result pages that binary searches have visited, so that later
/// searches read only their last few pages. Any thread may use it.
final class PageStarts: Sendable {
  /// The first entry of a page.
  struct Start: Sendable {
    let key: Int
    let number: UInt64
    let sequence: EventSequence
  }

  private struct Place: Hashable {
    /// A part of the segment's digest, which identifies the segment.
    let mark: UInt64
    let page: UInt64
  }

  /// The cache is emptied when it has this many entries, which take about 3 MB.
  private static let countMax = 49_000

  private let starts = Mutex<[Place: Start]>([:])

  /// Returns the start of a page; `read` gives it unless it is known.
  func start(
    of page: UInt64, in segment: SegmentFacts, read: () throws(DerivedFileProblem) -> Start?
  ) throws(DerivedFileProblem) -> Start? {
    let place = Place(
      mark: segment.digest.withBytes { $0.loadUnaligned(as: UInt64.self) }, page: page)
    if let known = starts.withLock({ $0[place] }) { return known }
    let found = try read()
    starts.withLock { starts in
      if starts.count >= Self.countMax { starts.removeAll(keepingCapacity: true) }
      starts[place] = found
    }
    return found
  }
}
