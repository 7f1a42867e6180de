package import Bytes
package import HybridTime

/// What a log proves about the times of its events (<doc:0009-one-model-of-time>).
///
/// A timestamp proves its interval unless the log contradicts it. The model first takes the log's
/// batches, to find the contradictions, and then gives the interval of any event.
package struct TimeModel: Sendable {
  /// Timestamps that cannot all be right.
  package struct Contradiction: Sendable {
    fileprivate(set) var eras: ClosedRange<UInt32>
    /// It concerns the timestamps whose intervals touch these times, in nanoseconds since 1970.
    package fileprivate(set) var times: ClosedRange<Int64>
    /// By how much a bound was exceeded at least, in nanoseconds.
    package fileprivate(set) var nanoseconds: Int64
    /// The only node that it concerns; nil if the log does not show whose clock was wrong.
    package fileprivate(set) var node: NodeID?

    fileprivate mutating func join(_ other: Contradiction) {
      eras = eras.hull(other.eras)
      times = times.hull(other.times)
      nanoseconds = max(nanoseconds, other.nanoseconds)
      if node != other.node { node = nil }
    }
  }

  /// A node gives an operation up long before this many nanoseconds, and no setting lets hybrid
  /// time lead by more.
  package static let flightNanosecondsMax: Int64 = 60_000_000_000
  /// How much longer an operation is usually in flight than the lead of hybrid time shows.
  private static let leadAllowanceNanoseconds: Int64 = 50_000_000
  /// Beyond this number, the oldest contradictions are joined.
  private static let contradictionCountMax: Int = 256

  /// The only voter, if it has never had a time source. Its own clock then counts as right.
  package let loneNode: NodeID?
  package let steps: [EraStep]
  package private(set) var contradictions: [Contradiction] = []
  private var era: UInt32 = 0
  /// The latest time that a timestamp of this era proves to have passed.
  private var passedNanoseconds: Int64 = .min

  package init(loneNode: NodeID? = nil, steps: [EraStep] = []) {
    self.loneNode = loneNode
    self.steps = steps
  }

  /// The interval that a timestamp claims; nil if it claims none.
  func interval(of stamp: Stamp) -> ClosedRange<Int64>? {
    if stamp.provesTime { return stamp.earliestNanoseconds...stamp.latestNanoseconds }
    return stamp.node == loneNode ? stamp.correctedNanoseconds...stamp.correctedNanoseconds : nil
  }

  // MARK: Finding contradictions

  /// Takes a batch with the timestamps of its operations. Batches must come in the log's order, but
  /// any may be left out.
  package mutating func take(batch: Stamp, operations: some Sequence<Stamp>) {
    if batch.hybrid.era != era {
      era = batch.hybrid.era
      passedNanoseconds = .min
    }
    let closed: ClosedRange<Int64>? = witness(batch)
    for stamp in operations where stamp.hybrid.era == era {
      guard let own = witness(stamp), let closed, let lag = Self.lag(stamp, own, batch, closed)
      else { continue }
      note(own, by: lag, of: stamp.node)
    }
    // All that the log has up to here was received before this batch was closed.
    guard let closed, closed.upperBound < passedNanoseconds else { return }
    note(
      closed.upperBound...passedNanoseconds, by: passedNanoseconds.minus(closed.upperBound), of: nil
    )
  }

  /// By how much a timestamp is behind a time of which its node had already heard, if the leader's
  /// clock confirms that time; otherwise nil.
  private static func lag(
    _ stamp: Stamp, _ own: ClosedRange<Int64>, _ batch: Stamp, _ closed: ClosedRange<Int64>
  ) -> Int64? {
    let lag: Int64 = stamp.hybrid.wallNanoseconds.minus(own.upperBound)
    let lead: Int64 = max(0, batch.hybrid.wallNanoseconds.minus(closed.lowerBound))
    return lag.minus(lead) > leadAllowanceNanoseconds ? lag : nil
  }

  /// Returns the interval of a timestamp that may testify against others, and notes that its time
  /// has passed.
  private mutating func witness(_ stamp: Stamp) -> ClosedRange<Int64>? {
    guard let own = interval(of: stamp) else { return nil }
    // Hybrid time stays behind corrected time only if a majority of the clocks does.
    guard own.lowerBound <= stamp.hybrid.wallNanoseconds else {
      note(own, by: own.lowerBound.minus(stamp.hybrid.wallNanoseconds), of: stamp.node)
      return nil
    }
    passedNanoseconds = max(passedNanoseconds, own.lowerBound)
    return own
  }

  private mutating func note(_ times: ClosedRange<Int64>, by nanoseconds: Int64, of node: NodeID?) {
    let new = Contradiction(eras: era...era, times: times, nanoseconds: nanoseconds, node: node)
    if let place = contradictions.lastIndex(where: { $0.node == node }),
      contradictions[place].eras.contains(era),
      contradictions[place].times.overlaps(times.widened(by: Self.flightNanosecondsMax))
    {
      return contradictions[place].join(new)
    }
    contradictions.append(new)
    guard contradictions.count > Self.contradictionCountMax else { return }
    let oldest: Contradiction = contradictions.removeFirst()
    contradictions[0].join(oldest)
  }

  // MARK: Intervals

  /// How far a contradicted timestamp may be wrong, in nanoseconds; nil if it is not contradicted.
  private func margin(of stamp: Stamp, _ own: ClosedRange<Int64>) -> Int64? {
    let lead: Int64 = own.lowerBound.minus(stamp.hybrid.wallNanoseconds)
    var margin: Int64? = lead > 0 ? lead.plus(Self.flightNanosecondsMax) : nil
    for one in contradictions
    where one.times.overlaps(own) && one.eras.contains(stamp.hybrid.era)
      && one.node ?? stamp.node == stamp.node
    {
      margin = max(margin ?? 0, one.nanoseconds.plus(Self.flightNanosecondsMax))
    }
    return margin
  }

  /// When an event was received, by the clocks of its era. Within an era, that gives the order of
  /// events even if all clocks were ahead.
  package func momentInEra(of stamp: Stamp, batchStamp: Stamp) -> PaymentMoment {
    var moment = PaymentMoment(stamp, batchStamp: batchStamp)
    let closed: ClosedRange<Int64>? = interval(of: batchStamp)
    let batchMargin: Int64? = closed.flatMap { margin(of: batchStamp, $0) }
    guard let own = interval(of: stamp) else {
      moment.latest = moment.latest?.plus(batchMargin ?? 0)
      return moment
    }
    let ownMargin: Int64? = margin(of: stamp, own)
    // The model may not have taken this batch.
    let fitsBatch: Bool =
      stamp.hybrid.era == batchStamp.hybrid.era
      && closed.map {
        own.lowerBound <= $0.upperBound && Self.lag(stamp, own, batchStamp, $0) == nil
      } ?? true
    if ownMargin == nil, fitsBatch {
      if !stamp.provesTime { moment.limit(to: own, by: .ownClock) }
    } else if let closed, batchMargin == nil {
      moment.limit(
        to: closed.lowerBound.minus(Self.flightNanosecondsMax)...closed.upperBound, by: .logOrder)
    } else {
      moment.limit(to: own.widened(by: ownMargin ?? batchMargin ?? 0), by: .logOrder)
    }
    return moment
  }

  /// When an event was received.
  package func moment(of stamp: Stamp, batchStamp: Stamp) -> PaymentMoment {
    var moment: PaymentMoment = momentInEra(of: stamp, batchStamp: batchStamp)
    guard !steps.isEmpty else { return moment }
    for step in steps where step.discredits(batchStamp) {
      guard moment.latest != nil else { break }
      let earliest: Int64? = step.earliest(of: stamp) { interval(of: $0)?.lowerBound }
      moment.earliest = earliest.flatMap { limit in moment.earliest.map { min($0, limit) } }
      moment.latest = moment.latest.map { min($0, latest(of: step)) }
      moment.proof = .logOrder
    }
    moment.discredited = steps.interval(of: stamp, batchStamp: batchStamp)
    moment.steppedAt = steps.lazy.filter { $0.discredits(batchStamp) }.map(\.time).min()
    return moment
  }

  /// The latest time of all events that a step has discredited.
  private func latest(of step: EraStep) -> Int64 { interval(of: step.stamp)?.upperBound ?? .max }

  /// The certainty that all operations of a stretch have at `time`; nil if they may differ.
  func certainty(of stretch: TimeStretch, at time: Int64) -> MomentCertainty? {
    guard stretch.correctedMin <= stretch.correctedMax else { return stretch.certainty(at: time) }
    let times: ClosedRange<Int64> = stretch.correctedMin...stretch.correctedMax
    var certainty: MomentCertainty? = stretch.certainty(at: time)
    if loneNode != nil {
      certainty = times.upperBound <= time ? .certain : times.lowerBound > time ? .after : nil
    }
    let claimed: ClosedRange<Int64> = stretch.claimedTimes ?? times
    for one in contradictions where one.times.overlaps(claimed) {
      let margin: Int64 = one.nanoseconds.plus(2 * Self.flightNanosecondsMax)
      if one.times.widened(by: margin).contains(time) { certainty = nil }
    }
    for step in steps where step.events.overlaps(stretch.events) && certainty != .undatable {
      let earliest: Int64? =
        step.errorMax.map(claimed.lowerBound.minus)
        ?? step.lastRight.flatMap(interval(of:))?.lowerBound.minus(Self.flightNanosecondsMax)
      let isWithin: Bool = step.events.hull(stretch.events) == step.events
      if time >= latest(of: step), isWithin, loneNode != nil || stretch.isDatable {
        certainty = .certain
      } else if certainty == .after, time >= earliest ?? .min {
        certainty = nil
      }
    }
    return certainty
  }
}

extension ClosedRange {
  /// The smallest range that contains both.
  package func hull(_ other: ClosedRange) -> ClosedRange {
    Swift.min(lowerBound, other.lowerBound)...Swift.max(upperBound, other.upperBound)
  }
}

extension ClosedRange<Int64> {
  package func widened(by margin: Int64) -> ClosedRange<Int64> {
    lowerBound.minus(margin)...upperBound.plus(margin)
  }
}

/// Sums of times that end at the limits of the type, because a log can hold any time.
extension Int64 {
  package func plus(_ other: Int64) -> Int64 { Int64(clamping: Int128(self) + Int128(other)) }
  package func minus(_ other: Int64) -> Int64 { Int64(clamping: Int128(self) - Int128(other)) }
}
