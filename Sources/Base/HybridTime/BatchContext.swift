package import Bytes

/// What the ledger knows of a batch besides its records. It is equal on all nodes and in an audit.
package struct BatchContext: Hashable, Sendable {
  /// The sequence of the first event.
  package let firstSequence: EventSequence
  /// The number of events.
  package let count: UInt64
  /// The hash that covers the records.
  package let hash: Digest256
  /// The leader's timestamp when it closed the batch.
  package let stamp: Stamp
  /// Whether the batch is the first of a segment.
  package let startsSegment: Bool
  /// The earliest corrected time of its events, in nanoseconds since 1970.
  package let correctedMin: Int64

  /// Creates a context from its parts.
  package init(
    firstSequence: EventSequence, count: UInt64, hash: Digest256, stamp: Stamp,
    startsSegment: Bool = false, correctedMin: Int64? = nil
  ) {
    self.correctedMin = correctedMin ?? stamp.correctedNanoseconds
    self.firstSequence = firstSequence
    self.count = count
    self.hash = hash
    self.stamp = stamp
    self.startsSegment = startsSegment
  }
}
