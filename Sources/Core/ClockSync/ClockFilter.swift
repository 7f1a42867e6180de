/// Estimate of a source's clock at one time, from its samples.
package struct ClockEstimate: Hashable, Sendable {
  /// Source − local monotonic clock, nanoseconds.
  package var offsetNanoseconds: Int64
  /// Error bound of the offset at that time, ± nanoseconds.
  package var errorNanoseconds: Int64
  /// Rate of the source relative to the local monotonic clock, parts per billion; positive if it
  /// runs faster.
  package var ratePartsPerBillion: Int64
  /// Error bound of the rate, ± parts per billion. It holds under the same assumptions as the
  /// offset's.
  package var rateErrorPartsPerBillion: Int64
  /// Round-trip time of the newest sample, nanoseconds.
  package var delayNanoseconds: Int64
  /// Time of the newest sample, monotonic nanoseconds.
  package var monotonicNanoseconds: Int64
}

/// The most recent samples of one source, up to 64 (RFC 5905 §10 keeps eight).
///
/// The RFC selects the sample with the least delay. ``ClockFit`` uses all samples: it fits a line
/// and computes the interval that must contain the true offset. If the intervals of an old and a
/// new sample do not overlap, the remote clock was set in between or drifted by more than its
/// allowance; path asymmetry cannot cause this. The old sample is then dropped, so the filter
/// follows a clock that was set after one exchange.
package struct ClockFilter: Hashable, Sendable {
  /// Maximum number of samples of one source.
  package static let sampleCountMax = 64
  /// A sample is a spike if it is more than this many deviations from the line (RFC 5905 §10,
  /// SGATE).
  package static let spikeGate: Int64 = 3
  /// Minimum number of samples before a sample can be classified as a spike.
  private static let spikeCountMin = 4
  private static let deviationMin: Int64 = 1_000
  /// Typical change of a rate between two samples, parts per billion: chrony's value
  /// (maxclockerror). It is far below the guaranteed limit (``ClockFit/Limits/wander``).
  private static let wanderUsual: Int64 = 1_000

  /// Which clock of the remote an estimate is about. A peer reports two: its raw and its corrected
  /// clock.
  package enum Role: Hashable, Sendable {
    /// The remote's own clock: a time server's clock or a peer's raw clock.
    case raw
    /// A peer's corrected clock. Used only if the peer's own time servers determine it.
    case external
  }

  /// A sample, and whether it is an isolated spike.
  private struct Entry: Hashable {
    var sample: ClockSample
    var isSpike: Bool
  }

  /// Maximum number of samples kept, 1 to ``sampleCountMax``.
  private let countMax: Int
  /// Oldest first. Invariant: at most `countMax` entries, in the order they were taken.
  private var entries: [Entry] = []
  /// Fits of the samples, updated with each new sample.
  private var rawFit: ClockFit?
  private var externalFit: ClockFit?
  /// Number of samples dropped because newer ones contradicted them.
  package private(set) var contradictionCount = 0
  /// Number of samples classified as isolated spikes.
  package private(set) var spikeCount = 0

  /// Creates an empty filter.
  package init(countMax: Int = sampleCountMax) {
    precondition((1...Self.sampleCountMax).contains(countMax))
    self.countMax = countMax
  }

  /// The samples, oldest first.
  package var samples: [ClockSample] { entries.map(\.sample) }
  /// The newest sample.
  package var newest: ClockSample? { entries.last?.sample }

  /// Adds a sample. `limits` apply between the remote and the local clock, `external` between true
  /// time and the local clock. Throws ``ClockSampleRefusal/outOfOrder`` if the sample is older than
  /// the newest one.
  package mutating func insert(
    _ sample: ClockSample, _ limits: ClockFit.Limits, external: ClockFit.Limits
  ) throws(ClockSampleRefusal) {
    if let newest, sample.monotonicNanoseconds < newest.monotonicNanoseconds {
      throw .outOfOrder
    }
    let count = entries.count
    entries.removeAll { Self.contradict($0.sample, sample, rate: limits.rateMax) }
    let isContradiction = entries.count < count
    contradictionCount += count - entries.count
    if entries.count == countMax { entries.removeFirst() }
    let isSpike = !isContradiction && isSpike(sample, limits)
    entries.append(Entry(sample: sample, isSpike: isSpike))
    refit(limits, external)
  }

  /// Drops all samples. Called after a disruption, which makes them invalid.
  package mutating func removeAll() {
    entries.removeAll(keepingCapacity: true)
    (rawFit, externalFit) = (nil, nil)
  }

  /// The fit for a role, or `nil` without samples for it.
  package func fit(_ role: Role) -> ClockFit? {
    switch role {
    case .raw: rawFit
    case .external: externalFit
    }
  }

  /// The estimate for a role at a monotonic time, or `nil` without samples for it.
  package func estimate(role: Role, atMonotonic now: Int64) -> ClockEstimate? {
    fit(role)?.estimate(atMonotonic: now)
  }

  /// Popcorn suppression: the first sample that is too far from the line is marked as a spike and
  /// does not change the estimate. A second one in the same direction shows that the clock has
  /// moved; then both count.
  private mutating func isSpike(_ sample: ClockSample, _ limits: ClockFit.Limits) -> Bool {
    guard entries.count >= Self.spikeCountMin, let fit = rawFit else { return false }
    let expected = fit.estimate(atMonotonic: sample.monotonicNanoseconds)
    let off = sample.offsetNanoseconds - expected.offsetNanoseconds
    let age = sample.monotonicNanoseconds - fit.monotonic
    // Likely drift of the line since the fit.
    let rate = fit.rateDeviation + Self.wanderUsual
    let gate =
      Self.spikeGate * max(fit.deviation, Self.deviationMin)
      + Self.spikeGate * PartsPerBillion.roundedUp(age, rate: rate)
    guard off.magnitude > UInt64(gate) else { return false }
    if let last = entries.last, last.isSpike {
      let lastOff = last.sample.offsetNanoseconds - expected.offsetNanoseconds
      if (lastOff > 0) == (off > 0) {
        entries[entries.count - 1].isSpike = false
        return false
      }
    }
    spikeCount += 1
    return true
  }

  private mutating func refit(_ limits: ClockFit.Limits, _ external: ClockFit.Limits) {
    let points = points(.raw, limits)
    let fit = ClockFit(points, limits)
    rawFit = fit
    // A sample that contradicts the newer ones is never consistent again, so it is dropped.
    contradictionCount += points.count - fit.consistentCount
    entries.removeFirst(points.count - fit.consistentCount)
    let externals = self.points(.external, external)
    externalFit = externals.isEmpty ? nil : ClockFit(externals, external)
  }

  private func points(_ role: Role, _ limits: ClockFit.Limits) -> [ClockPoint] {
    entries.compactMap { entry in
      entry.sample.remote(role).map { shift, remoteError in
        ClockPoint(
          monotonic: entry.sample.monotonicNanoseconds,
          offset: entry.sample.offsetNanoseconds + shift,
          error: entry.sample.errorNanoseconds(
            atMonotonic: entry.sample.monotonicNanoseconds, remoteError: remoteError,
            rate: limits.rateMax),
          delay: entry.sample.delayNanoseconds, isSpike: entry.isSpike)
      }
    }
  }

  private static func contradict(
    _ old: ClockSample, _ new: ClockSample, rate: Int64
  ) -> Bool {
    let now = new.monotonicNanoseconds
    let reach =
      old.errorNanoseconds(
        atMonotonic: now, remoteError: old.remoteErrorNanoseconds, rate: rate)
      + new.errorNanoseconds(
        atMonotonic: now, remoteError: new.remoteErrorNanoseconds, rate: rate)
    return (old.offsetNanoseconds - new.offsetNanoseconds).magnitude > UInt64(reach)
  }
}

extension ClockSample {
  /// The value to add to the offset, and the remote's own error, for a role.
  fileprivate func remote(_ role: ClockFilter.Role) -> (shift: Int64, error: Int64)? {
    switch role {
    case .raw: return (0, remoteErrorNanoseconds)
    case .external:
      guard let claim, claim.isExternal,
        claim.boundNanoseconds <= ClockSample.errorNanosecondsMax
      else { return nil }
      return (claim.correctionNanoseconds, claim.boundNanoseconds)
    }
  }
}
