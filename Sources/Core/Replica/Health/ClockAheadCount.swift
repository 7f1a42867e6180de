package import HybridTime

/// Counts events of another node that this node refused because their stamps were too far ahead of
/// its clock.
package struct ClockAheadCount: Hashable, Sendable {
  /// Number of refused events. An event that is sent again counts again.
  package private(set) var count: UInt64 = 0
  /// The greatest distance ahead of this node's clock, nanoseconds.
  package private(set) var aheadNanosecondsMax: Int64 = 0

  /// A count of 0.
  package init() {}

  /// Counts the refused events of one frame. `error` has the distance of the latest stamp in it.
  package mutating func take(_ eventCount: Int, _ error: HybridClockError) {
    count += UInt64(eventCount)
    switch error {
    case .remoteAhead(let nanoseconds, _):
      aheadNanosecondsMax = max(aheadNanosecondsMax, nanoseconds)
    }
  }
}
