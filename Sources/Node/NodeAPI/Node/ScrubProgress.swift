package import SegmentLog

/// Progress of the scrub: the regular check of the sealed segments.
package struct ScrubProgress: Hashable, Sendable {
  /// Segments known to be corrupted now.
  package var damaged: [SegmentID] = []
  /// The number of segments checked since the start.
  package var checkedCount = 0
  /// The number of segments repaired since the start.
  package var repairedCount = 0
  /// The number of complete passes through the log since the start.
  package var passCount = 0
  /// The end of the last complete pass by the system clock, in nanoseconds since 1970, or nil if
  /// none since the start.
  package var lastPassNanoseconds: Int64?

  /// Creates the progress before the first check.
  package init() {}
}
