/// Why a request to a source gave no sample.
package enum ClockFailure: Error, Hashable, Sendable {
  /// No response arrived in time.
  case timeout
  /// The request could not be sent.
  case unreachable
  /// The response was rejected.
  case refused(NTPRefusal)
  /// The response was valid but its sample was rejected.
  case sample(ClockSampleRefusal)
  /// The source asked the client to poll less often or to stop.
  case kissOfDeath(KissCode)
  /// Another source is the same server.
  case duplicate
  /// The server's time may come from this node: it is a member, or at the end of a timing loop.
  case loop
}

/// A node's state for one source.
struct ClockSourceState: Hashable, Sendable {
  /// RATE responses increase a source's interval by at most this factor.
  static let slowdownMax: Int64 = 64

  let source: ClockSource
  let name: String
  let polling: ClockPolling
  /// Rate limits between the source's clock and the local clock.
  let limits: ClockFit.Limits
  /// Rate limits between true time and the local clock.
  let trueLimits: ClockFit.Limits
  var filter: ClockFilter
  /// Results of the last eight requests, 1 for answered, the newest in the lowest bit (RFC 5905
  /// §9.2).
  var reach: UInt8 = 0
  var lastHeardMonotonic: Int64?
  var nextPollMonotonic: Int64
  /// Remaining requests of the current burst.
  var burstLeft: Int
  /// Factor by which RATE responses have increased the shortest interval.
  var slowdown: Int64 = 1
  /// Interval between two requests without ``slowdown``, nanoseconds. Invariant: within the
  /// polling's limits.
  private(set) var pace: Int64
  /// Number of consecutive samples that allow a longer interval.
  private var patience = 0
  /// The interval doubles after this many such samples.
  private static let patienceCount = 4
  var refusedBy: KissCode?
  var sampleCount = 0
  var failureCount = 0
  var lastFailure: ClockFailure?
  var verdict = ClockVerdict.unheard
  /// Whether it is a duplicate or a loop, and so neither votes nor is waited for.
  private(set) var isSetAside: Bool = false
  /// The peer's last reported corrected time. It is kept after a disruption of this node, which
  /// moves neither the peer's clock nor the monotonic clock.
  private(set) var claimed: ClaimedTime?

  /// A peer's corrected time as the peer reported it.
  struct ClaimedTime: Hashable {
    /// The peer's corrected time − the local monotonic clock, nanoseconds.
    let offset: Int64
    /// Error bound of the offset from the exchange alone, ± nanoseconds.
    let error: Int64
    /// The peer's statement about its clock.
    let claim: PeerClockClaim
    /// When the response arrived, monotonic nanoseconds.
    let monotonic: Int64
  }

  init(
    source: ClockSource, name: String, polling: ClockPolling, limits: ClockFit.Limits,
    trueLimits: ClockFit.Limits, sampleCountMax: Int, monotonic: Int64
  ) {
    self.source = source
    self.name = name
    self.polling = polling
    self.limits = limits
    self.trueLimits = trueLimits
    filter = ClockFilter(countMax: sampleCountMax)
    nextPollMonotonic = monotonic
    burstLeft = polling.burstCount
    pace = polling.intervalNanosecondsMin
  }

  /// Interval between two requests, nanoseconds. RATE raises its lower limit; a longer `pace` is
  /// not changed.
  var intervalNanoseconds: Int64 { max(pace, polling.intervalNanosecondsMin * slowdown) }

  mutating func take(_ sample: ClockSample) throws(ClockSampleRefusal) {
    let contradictions = filter.contradictionCount
    try filter.insert(sample, limits, external: trueLimits)
    sampleCount += 1
    isSetAside = false
    reach = reach << 1 | 1
    lastHeardMonotonic = sample.monotonicNanoseconds
    if let claim = sample.claim {
      claimed = ClaimedTime(
        offset: sample.offsetNanoseconds + claim.correctionNanoseconds,
        error: sample.errorNanoseconds(
          atMonotonic: sample.monotonicNanoseconds, remoteError: 0, rate: limits.rateMax),
        claim: claim, monotonic: sample.monotonicNanoseconds)
    }
    adaptPace(to: sample, isContradicted: filter.contradictionCount > contradictions)
  }

  /// Doubles the interval while the age of a response adds less error than its network path, and
  /// halves it when the age adds more.
  private mutating func adaptPace(to sample: ClockSample, isContradicted: Bool) {
    guard burstLeft == 0,
      let fit = filter.fit(.external) ?? filter.fit(.raw)
    else { return }
    let growth = fit.estimate(atMonotonic: sample.monotonicNanoseconds).rateErrorPartsPerBillion
    let path = sample.errorNanoseconds(
      atMonotonic: sample.monotonicNanoseconds, remoteError: sample.remoteErrorNanoseconds,
      rate: limits.rateMax)
    if isContradicted || PartsPerBillion.truncated(pace, rate: growth) / 2 > path {
      pace =
        isContradicted
        ? polling.intervalNanosecondsMin : max(pace / 2, polling.intervalNanosecondsMin)
      patience = 0
      // The next request was scheduled with the old interval. With the new one, the source could be
      // stale before its response arrives.
      hurry(after: sample.monotonicNanoseconds)
    } else if PartsPerBillion.truncated(2 * pace, rate: growth) <= path {
      patience += 1
      guard patience >= Self.patienceCount else { return }
      pace = min(2 * pace, polling.intervalNanosecondsMax)
      patience = 0
    } else {
      patience = 0
    }
  }

  mutating func fail(_ failure: ClockFailure) {
    failureCount += 1
    lastFailure = failure
    reach <<= 1
    if failure == .duplicate || failure == .loop {
      isSetAside = true
      filter.removeAll()
    }
    guard case .kissOfDeath(let code) = failure else { return }
    if code.isFinal { refusedBy = code }
    if code == .rate {
      slowdown = min(slowdown * 2, Self.slowdownMax)
      burstLeft = 0
    }
  }

  /// Whether the source is due now. If so, schedules the next request.
  mutating func takeDuePoll(monotonic now: Int64) -> Bool {
    guard refusedBy == nil, now >= nextPollMonotonic else { return false }
    let isBurst = burstLeft > 0
    if isBurst { burstLeft -= 1 }
    nextPollMonotonic = now + (isBurst ? polling.burstIntervalNanoseconds : intervalNanoseconds)
    return true
  }

  /// Drops all samples and starts a new burst of requests.
  mutating func restart(monotonic now: Int64) {
    filter.removeAll()
    verdict = .unheard
    pace = polling.intervalNanosecondsMin
    patience = 0
    if slowdown == 1 {
      nextPollMonotonic = now
      burstLeft = polling.burstCount
    }
    hurry(after: now)
  }

  /// Makes the source due at once and starts a new burst.
  mutating func hasten(monotonic now: Int64) {
    guard refusedBy == nil, slowdown == 1, burstLeft == 0 || nextPollMonotonic > now else { return }
    nextPollMonotonic = min(nextPollMonotonic, now)
    burstLeft = polling.burstCount
  }

  /// Starts a new burst after at most one of its intervals: servers limit the rate of requests.
  mutating func beginBurst(monotonic now: Int64) {
    guard slowdown == 1 else { return }
    nextPollMonotonic = min(nextPollMonotonic, now + polling.burstIntervalNanoseconds)
    burstLeft = polling.burstCount
  }

  /// Moves the next request forward if it is more than one interval after `now`.
  private mutating func hurry(after now: Int64) {
    nextPollMonotonic = min(nextPollMonotonic, now + intervalNanoseconds)
  }

  /// Why the source is not usable now; `nil` if it is usable.
  func unusable(monotonic now: Int64, staleAfterPolls: Int64) -> ClockVerdict? {
    if let refusedBy { return .refused(refusedBy) }
    guard let newest = filter.newest else { return .unheard }
    let age = now - newest.monotonicNanoseconds
    return age > staleAfterPolls * intervalNanoseconds ? .stale(nanoseconds: age) : nil
  }

  func estimate(_ role: ClockFilter.Role, monotonic now: Int64) -> ClockEstimate? {
    switch (source, role) {
    case (.peer, .external):
      guard filter.newest?.claim?.isExternal == true else { return nil }
      return filter.estimate(role: role, atMonotonic: now)
    case (.peer, .raw), (.server, .raw), (.kernel, .raw):
      return filter.estimate(role: role, atMonotonic: now)
    case (.server, .external), (.kernel, .external), (.host, .raw), (.host, .external):
      return nil
    }
  }
}

extension ClockSourceState {
  /// The source's true time, if it can provide it: a reference, or a peer that is synchronized by
  /// its own references.
  func externalCandidate(monotonic now: Int64) -> ClockCandidate? {
    candidate(source.isReference ? .raw : .external, monotonic: now)
  }

  /// The source's raw clock, if it is a member of the cluster.
  func memberCandidate(monotonic now: Int64) -> ClockCandidate? {
    source.isReference ? nil : candidate(.raw, monotonic: now)
  }

  private func candidate(_ role: ClockFilter.Role, monotonic now: Int64) -> ClockCandidate? {
    estimate(role, monotonic: now).map {
      ClockCandidate(
        source: source, offsetNanoseconds: $0.offsetNanoseconds,
        errorNanoseconds: $0.errorNanoseconds, ratePartsPerBillion: $0.ratePartsPerBillion,
        rateErrorPartsPerBillion: $0.rateErrorPartsPerBillion,
        jitterNanoseconds: filter.fit(role)?.deviation ?? 0)
    }
  }
}
