import Bytes
import Synchronization

/// Keeps files of results open, because a customer's entries usually lie in as many segments. Any
/// thread may use it.
final class OpenResultsFiles: Sendable {
  /// The maximum number of open files. A segment's number gives its slot, so this many successive
  /// segments never displace each other.
  static let countMax: Int = 64

  private let slots = Mutex([ResultsFile?](repeating: nil, count: countMax))

  /// Returns the open file of a segment, unless it has been removed, replaced or cut since.
  func file(of segment: SegmentFacts) -> ResultsFile? {
    guard let file = slots.withLock({ $0[segment.number % Self.countMax] }),
      file.segment.digest == segment.digest
    else { return nil }
    if file.isCurrent { return file }
    keep(nil, of: segment)
    return nil
  }

  /// Keeps the file of a segment open, or with nil closes it.
  func keep(_ file: ResultsFile?, of segment: SegmentFacts) {
    // The displaced file is closed after the lock is released.
    _ = slots.withLock { exchange(&$0[segment.number % Self.countMax], with: file) }
  }
}
