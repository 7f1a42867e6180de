package import Bytes
package import HybridTime

extension TimeModel {
  /// The distance in the log's time between the batches that are read, in nanoseconds.
  private static let samplingNanoseconds: Int64 = 500_000_000
  /// The most batches that are read for that.
  private static let sampleCountMax: Int = 2048

  /// The model of a log that is too long to be read for one question. It has all steps, but only
  /// the contradictions among some batches within a minute of `time`.
  ///
  /// `read` returns the batch that has an event, and the timestamps of operations in it.
  package init<E: Error>(
    near time: Int64, in events: ClosedRange<EventSequence>, loneNode: NodeID?,
    read: (EventSequence) throws(E) -> (batch: StampedEvents, operations: [Stamp])
  ) throws(E) {
    typealias Sample = (batch: StampedEvents, operations: [Stamp])
    let steps: [EraStep] = try EraStep.all(in: events) { sequence throws(E) in
      try read(sequence).batch
    }
    self.init(loneNode: loneNode, steps: steps)
    let near: ClosedRange<Int64> = (time...time).widened(by: Self.flightNanosecondsMax)
    var low: Sample = try read(events.lowerBound)
    take(batch: low.batch.stamp, operations: low.operations)
    var ahead: [Sample] = [try read(events.upperBound)]
    var readCount: Int = 0
    while let high = ahead.last {
      if readCount < Self.sampleCountMax, Self.hasMore(low.batch.stamp, high.batch.stamp, near),
        let middle = EraStep.middle(between: low.batch, and: high.batch)
      {
        readCount += 1
        ahead.append(try read(middle))
      } else {
        low = ahead.removeLast()
        take(batch: low.batch.stamp, operations: low.operations)
      }
    }
  }

  /// Whether another batch between two should be read.
  private static func hasMore(_ low: Stamp, _ high: Stamp, _ near: ClosedRange<Int64>) -> Bool {
    guard low.hybrid.era == high.hybrid.era else { return true }
    // Hybrid time stands still while corrected time is behind it.
    let from: Int64 = min(
      low.hybrid.wallNanoseconds, low.correctedNanoseconds, high.correctedNanoseconds)
    let to: Int64 = max(from, high.hybrid.wallNanoseconds)
    let distance: Int64 = max(
      high.hybrid.wallNanoseconds.minus(low.hybrid.wallNanoseconds),
      high.correctedNanoseconds.minus(low.correctedNanoseconds))
    return near.overlaps(from...to) && distance > samplingNanoseconds
  }
}
