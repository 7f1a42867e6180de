package import HybridTime

/// State of one source, for status pages.
package struct ClockSourceSnapshot: Hashable, Sendable {
  /// The source.
  package var source: ClockSource
  /// Server: its name from the configuration. Peer: `node<N>`. This host's own clock: `host`.
  package var name: String
  /// The source's raw clock − corrected time now, nanoseconds; `nil` without samples.
  package var offsetNanoseconds: Int64?
  /// Error bound of the offset, ± nanoseconds.
  package var errorNanoseconds: Int64
  /// Rate of the source's raw clock relative to the local monotonic clock, parts per billion;
  /// positive if it runs faster. `nil` without samples.
  package var ratePartsPerBillion: Int64?
  /// Round-trip time of the newest sample, nanoseconds.
  package var delayNanoseconds: Int64
  /// Weighted root mean square distance of the samples from their fitted line, nanoseconds.
  package var jitterNanoseconds: Int64
  /// Results of the last eight requests, one bit each: 1 if answered. The newest is the lowest bit.
  package var reach: UInt8
  /// Time of the last response, monotonic nanoseconds; `nil` if there was none.
  package var lastHeardMonotonicNanoseconds: Int64?
  /// Current interval between two requests, nanoseconds.
  package var pollIntervalNanoseconds: Int64
  /// Number of samples accepted since the start.
  package var sampleCount: Int
  /// Number of samples that the fitted line uses now.
  package var usedCount: Int
  /// Number of requests without a sample since the start.
  package var failureCount: Int
  /// Number of samples dropped because newer ones contradicted them.
  package var contradictionCount: Int
  /// Number of samples classified as isolated spikes.
  package var spikeCount: Int
  /// The last failure; `nil` if there was none.
  package var lastFailure: ClockFailure?
  /// How the last estimate classified the source.
  package var verdict: ClockVerdict
}

/// State of a node's clock, for status pages and clock reports.
package struct ClockSnapshot: Hashable, Sendable {
  /// The clock's reading: raw, correction, bound, epoch, status, reference.
  package var reading: ClockReading
  /// Rate of the raw clock relative to the reference, parts per billion; positive if the raw clock
  /// runs faster. `nil` if unknown.
  package var driftPartsPerBillion: Int64?
  /// Rate of corrected time relative to the host's monotonic clock, parts per billion; positive if
  /// corrected time runs faster.
  package var ratePartsPerBillion: Int64
  /// Growth rate of the bound between two estimates, parts per billion.
  package var boundGrowthPartsPerBillion: Int64
  /// Part of the last correction that is not yet slewed, nanoseconds.
  package var residualNanoseconds: Int64
  /// Whether the sources have agreed on a time at least once since the start.
  package var hasSynchronized: Bool
  /// Whether this node's own references (time servers or the kernel) contribute to its corrected
  /// time.
  package var isDirect: Bool
  /// Number of steps of the system clock detected since the start.
  package var stepCount: Int
  /// Size of the last step, nanoseconds.
  package var lastStepNanoseconds: Int64
  /// Number of pauses detected since the start.
  package var pauseCount: Int
  /// Age of the last estimate, nanoseconds; `nil` before the first one.
  package var estimateAgeNanoseconds: Int64?
  /// Time until the last estimate expires, nanoseconds; `nil` if there is no valid estimate.
  package var voidAfterNanoseconds: Int64?
  /// The host's clock, then the peers, then the servers, then the kernel.
  package var sources: [ClockSourceSnapshot]
}

extension ClockVerdict {
  /// The verdict's name in status tables.
  package var name: String {
    switch self {
    case .selected: "selected"
    case .falseticker: "falseticker"
    case .outlier: "outlier"
    case .notCombined: "not-combined"
    case .noMajority: "no-majority"
    case .superseded: "superseded"
    case .noQuorum: "no-quorum"
    case .disputed: "disputed"
    case .stale: "stale"
    case .unheard: "unheard"
    case .refused: "refused"
    case .settling: "settling"
    }
  }

  /// The reason for the verdict, as text for status pages.
  package var reason: String {
    switch self {
    case .selected: "decides the corrected time"
    case .falseticker(let away): "misses the majority's interval by \(Self.duration(away))"
    case .outlier(let away): "misses the cluster median's interval by \(Self.duration(away))"
    case .notCombined(let away):
      "correct, but \(Self.duration(away)) from the other sources' mean, "
        + "which is more than their noise"
    case .noMajority(let largest, let all): "only \(largest) of \(all) time sources agree"
    case .superseded: "not needed: time servers determine the time"
    case .noQuorum(_, 1): "this is the only node, so there is no other clock to compare with"
    case .noQuorum(let heard, let all): "only \(heard) of \(all) members respond"
    case .disputed(let apart):
      "the responding members' clocks are \(Self.duration(apart)) apart and none is in the middle:"
        + " correct the wrong clock, or start another member"
    case .stale(let age): "no response for \(Self.duration(age))"
    case .unheard: "no response since the start or the last disruption"
    case .refused(let code): "asked not to be polled: \(code)"
    case .settling: "waiting for the first responses of the other sources"
    }
  }
}

extension ClockFailure {
  /// Description of the failure for status tables.
  package var sentence: String {
    switch self {
    case .timeout: "no response in time"
    case .unreachable: "the request could not be sent"
    case .refused(let refusal): "response rejected: \(refusal.sentence)"
    case .sample(let refusal): "sample rejected: \(refusal.sentence)"
    case .kissOfDeath(let code): "asked for fewer or no requests: \(code)"
    case .duplicate: "it is the same server as another source"
    case .loop: "it is a member of this cluster, or its time may have come from this node"
    }
  }
}

extension NTPRefusal {
  fileprivate var sentence: String {
    switch self {
    case .malformed: "not an NTP packet"
    case .wrongMode: "not a server response"
    case .wrongVersion(let version): "unsupported NTP version \(version)"
    case .originMismatch: "it does not match the pending request"
    case .unsynchronized: "the source is not synchronized"
    case .missingTimestamp: "a timestamp is missing"
    case .rootDistanceTooLong: "the source is more than 16 s from its reference"
    case .sample(let refusal): refusal.sentence
    }
  }
}

extension ClockSampleRefusal {
  fileprivate var sentence: String {
    switch self {
    case .timeOutOfRange: "a timestamp is out of range"
    case .receivedBeforeSent: "received before it was sent"
    case .transmittedBeforeReceived: "transmitted before the request was received"
    case .negativeDelay: "the source held the request longer than the exchange took"
    case .delayTooLong: "the exchange took more than 4 s"
    case .errorOutOfRange: "the source's own error is out of range"
    case .outOfOrder: "a newer sample was already recorded"
    case .beforeDisruption: "the request was sent before the clock was disrupted"
    }
  }
}

extension ClockVerdict {
  /// Formats a duration in the largest unit in which it still has two digits.
  private static func duration(_ nanoseconds: Int64) -> String {
    let units: [(size: Int64, name: String)] = [
      (1_000_000_000, "s"), (1_000_000, "ms"), (1000, "µs"),
    ]
    let unit = units.first { (nanoseconds / $0.size).magnitude >= 10 } ?? (size: 1, name: "ns")
    return "\(nanoseconds / unit.size) \(unit.name)"
  }
}
