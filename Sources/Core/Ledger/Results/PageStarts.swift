import Bytes
import Synchronization

/// How the pages begin that bisections of results have visited, so that the next one reads and
/// checks only its last few. Any thread may use it.
final class PageStarts: Sendable {
  /// The first entry of a page.
  struct Start: Sendable {
    let key: Int
    let number: UInt64
    let sequence: EventSequence
  }

  private struct Place: Hashable {
    /// Of the segment's digest.
    let mark: UInt64
    let page: UInt64
  }

  /// About 3 MB. Then all are dropped.
  private static let countMax = 49_000

  private let starts = Mutex<[Place: Start]>([:])

  /// The start of a page; `read` gives it unless it is known.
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
