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
/// of that size, and where the leader or its clock's epoch changed. Such a gap may also be an
/// outage of clocks that were already wrong, so it counts as the jump only if the leader ran on, or
/// if it matches the step closely. Without any gap, the clocks may always have been wrong.
///
/// HAZARD: an outage of wrong clocks that matches the step closely is taken for the jump, and the
/// timestamps before it count as right.
package struct EraStep: Sendable {
  /// The most batches that are read to find the gaps of all steps.
  private static let readCountMax: Int = 1 << 14
  /// A gap matches a step closely if it is longer by at most one part in so many.
  private static let matchDivisor: Int64 = 20

  /// The timestamp of the batch that began the era.
  package let stamp: Stamp
  /// The events before it that wrong clocks may have stamped.
  package let events: ClosedRange<EventSequence>
  /// How far the log's time went back, in nanoseconds.
  package let nanoseconds: Int64
  /// The timestamp of the last batch before those events; nil if they begin with the log.
  package let lastRight: Stamp?
  /// If a gap may be either the jump or an outage, it limits how late the timestamps are. This is
  /// that limit in nanoseconds. Invariant: it is nil if there is a ``lastRight``.
  let errorMax: Int64?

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
      let (right, errorMax) = try lastBeforeJump(
        of: size, from: first, through: before, notAfter: after.stamp, &readsLeft, read)
      let start: EventSequence = right?.events.upperBound.next ?? events.lowerBound
      steps.append(
        EraStep(
          stamp: after.stamp, events: start...before.events.upperBound, nanoseconds: size,
          lastRight: right?.stamp, errorMax: errorMax))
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

  /// Returns the last batch before a jump of about `size`, or else the ``errorMax``.
  private static func lastBeforeJump<E: Error>(
    of size: Int64, from first: StampedEvents, through last: StampedEvents, notAfter step: Stamp,
    _ readsLeft: inout Int, _ read: (EventSequence) throws(E) -> StampedEvents
  ) throws(E) -> (right: StampedEvents?, errorMax: Int64?) {
    // The first clock that jumps moves the log's time a little, and a majority moves it the rest.
    let gapMin = Int128(size - min(size / 2, 1_000_000_000))
    var open: [(low: StampedEvents, high: StampedEvents)] = [(first, last)]
    var errorMax: Int64?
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
        let gap: Int64 = to.wallNanoseconds.minus(from.wallNanoseconds)
        if high.stamp.isOfSameRun(as: low.stamp) || gap.minus(size) <= size / matchDivisor {
          return (low, nil)
        }
        errorMax = errorMax ?? gap.plus(TimeModel.flightNanosecondsMax)
      }
    }
    return (nil, errorMax)
  }
}

extension Stamp {
  /// Returns whether one process made both timestamps. A restart skips many epochs.
  fileprivate func isOfSameRun(as earlier: Stamp) -> Bool {
    node == earlier.node && reading.epoch &- earlier.reading.epoch <= 16
  }
}
