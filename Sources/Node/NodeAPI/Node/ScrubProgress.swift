package import SegmentLog

/// Progress of the scrub: the regular check of the sealed segments.
package struct ScrubProgress: Hashable, Sendable {
  /// Segments known to be damaged now.
  package var damaged: [SegmentID] = []
  /// Number of segments checked since the start.
  package var checkedCount = 0
  /// Number of segments repaired since the start.
  package var repairedCount = 0
  /// Number of complete passes through the log since the start.
  package var passCount = 0
  /// End of the last complete pass by the system clock, nanoseconds since 1970; nil if none since
  /// the start.
  package var lastPassNanoseconds: Int64?

  /// The progress before the first check.
  package init() {}
}
