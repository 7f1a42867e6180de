package import Bytes
package import HybridTime

/// A batch's timestamp, and the events of that batch.
package struct StampedEvents: Sendable {
  package let stamp: Stamp
  package let events: ClosedRange<EventSequence>

  /// Precondition: the batch has events.
  package init(_ batch: BatchContext) {
    precondition(batch.count > 0, "the batch has events")
    stamp = batch.stamp
    events = batch.firstSequence...EventSequence(batch.firstSequence.rawValue + batch.count - 1)
  }
}

/// A step of the log's time by `syncpay clock step`. The operator has thereby declared that the
/// clocks were ahead.
///
/// The log does not say since when. They can only have jumped ahead where the log's time has a gap
/// of that size, and where the leader or its clock's epoch changed. Without such a gap, they may
/// always have been wrong.
///
/// HAZARD: if the cluster was down for longer than the step while its clocks were already wrong,
/// that outage is taken for the jump, and the timestamps before it count as right.
package struct EraStep: Sendable {
  /// The most batches that are read to find the gaps of all steps.
  private static let readCountMax: Int = 1 << 14

  /// The timestamp of the batch that began the era.
  package let stamp: Stamp
  /// The events before it that wrong clocks may have stamped.
  package let events: ClosedRange<EventSequence>
  /// How far the log's time went back, in nanoseconds.
  package let nanoseconds: Int64
  /// The timestamp of the last batch before those events; nil if they begin with the log.
  package let lastRight: Stamp?

  /// Returns the steps of a log with these events, in order. `read` returns the batch that has an
  /// event. It is called only twice if the log has one era.
  package static func all<E: Error>(
    in events: ClosedRange<EventSequence>, read: (EventSequence) throws(E) -> StampedEvents
  ) throws(E) -> [EraStep] {
    let first: StampedEvents = try read(events.lowerBound)
    var last: StampedEvents = try read(events.upperBound)
    var steps: [EraStep] = []
    var readsLeft: Int = readCountMax
    while last.stamp.hybrid.era > first.stamp.hybrid.era {
      var before: StampedEvents = first
      var after: StampedEvents = last
      while let middle = middle(between: before, and: after) {
        let found: StampedEvents = try read(middle)
        if found.stamp.hybrid.era < last.stamp.hybrid.era { before = found } else { after = found }
      }
      let size = Int64(
        clamping: Int128(before.stamp.hybrid.wallNanoseconds)
          - Int128(after.stamp.hybrid.wallNanoseconds))
      let right: StampedEvents? = try lastBeforeJump(
        of: size, from: first, through: before, notAfter: after.stamp, &readsLeft, read)
      let start: EventSequence = right?.events.upperBound.next ?? events.lowerBound
      steps.append(
        EraStep(
          stamp: after.stamp, events: start...before.events.upperBound, nanoseconds: size,
          lastRight: right?.stamp))
      last = before
    }
    return steps.reversed()
  }

  /// An event in the middle between two batches; nil if they are neighbours.
  static func middle(between low: StampedEvents, and high: StampedEvents) -> EventSequence? {
    let from: UInt64 = low.events.upperBound.rawValue
    let to: UInt64 = high.events.lowerBound.rawValue
    return to > from + 1 ? EventSequence(from + (to - from) / 2) : nil
  }

  /// The last batch that a jump of about `size` may have followed.
  private static func lastBeforeJump<E: Error>(
    of size: Int64, from first: StampedEvents, through last: StampedEvents, notAfter step: Stamp,
    _ readsLeft: inout Int, _ read: (EventSequence) throws(E) -> StampedEvents
  ) throws(E) -> StampedEvents? {
    // The first clock that jumps moves the log's time a little, and a majority moves it the rest.
    let gapMin = Int128(size - min(size / 2, 1_000_000_000))
    var open: [(low: StampedEvents, high: StampedEvents)] = [(first, last)]
    while let (low, high) = open.popLast(), readsLeft > 0 {
      let from: HybridTimestamp = low.stamp.hybrid
      let to: HybridTimestamp = high.stamp.hybrid
      let isOneEra: Bool = from.era == to.era
      let mayHaveGap: Bool =
        Int128(to.wallNanoseconds) - Int128(from.wallNanoseconds) >= gapMin
        && from.wallNanoseconds <= step.hybrid.wallNanoseconds
      guard mayHaveGap || !isOneEra else { continue }
      if let middle = middle(between: low, and: high) {
        readsLeft -= 1
        let found: StampedEvents = try read(middle)
        open += [(low, found), (found, high)]
      } else if isOneEra,
        low.stamp.node != high.stamp.node || low.stamp.reading.epoch != high.stamp.reading.epoch
      {
        return low
      }
    }
    return nil
  }
}
