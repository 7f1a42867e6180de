package import HybridTime

/// When a payment was made, as far as timestamps prove it.
///
/// The interval of a timestamp is a proof only if its clock was synchronized or in holdover, and
/// was measured against cluster time or a time server. Any other payment was made no later than its
/// batch was closed: if the batch's own timestamp is a proof, the end of that timestamp's interval
/// is the payment's latest time. There is then no earliest time, because the hybrid time rests on
/// the same clock as the timestamp. ``TimeModel`` adds what the rest of the log says.
package struct PaymentMoment: Hashable, Sendable {
  /// What proves ``latest``.
  package enum Proof: String, Sendable {
    /// The payment's own timestamp.
    case stamp
    /// The timestamp with which the leader closed the payment's batch.
    case batchStamp = "batch_stamp"
    /// The clock of a single node that has no time source.
    case ownClock = "own_clock"
    /// The order of the log, which contradicts the payment's timestamp.
    case logOrder = "log_order"
    /// Neither timestamp is a proof.
    case none
  }

  /// Lower limit of the payment's time, in nanoseconds since 1970, or nil if none is proven.
  package internal(set) var earliest: Int64?
  /// Upper limit of the payment's time, in nanoseconds since 1970, or nil if none is proven.
  package internal(set) var latest: Int64?
  /// The source of ``latest``.
  package internal(set) var proof: Proof
  /// The time scale of both limits, or nil if none is proven.
  package let reference: ClockReference?
  /// The timestamp with which the leader closed the payment's batch.
  package let batchStamp: Stamp

  /// The corrected time of a later step of the log's time, if that discredits its timestamps.
  var steppedAt: Int64?
  /// The corrected times between which it was then received. They are known even if no timestamp
  /// proves a time.
  package internal(set) var discredited: ClosedRange<Int64>?

  /// The hybrid time of the payment's batch, in nanoseconds since 1970, but not after such a step.
  /// Within an era it never goes back.
  package var logTime: Int64 { limited(batchStamp.hybrid.wallNanoseconds) }

  /// A time by the payment's clocks, but not after a step that came later in the log.
  package func limited(_ time: Int64) -> Int64 { min(time, steppedAt ?? .max) }

  /// Creates the moment of a payment with `stamp` in a batch that was closed at `batchStamp`.
  package init(_ stamp: Stamp, batchStamp: Stamp) {
    self.batchStamp = batchStamp
    if stamp.provesTime {
      earliest = stamp.earliestNanoseconds
      latest = stamp.latestNanoseconds
      proof = .stamp
      reference = stamp.reading.reference
    } else if batchStamp.provesTime {
      earliest = nil
      latest = batchStamp.latestNanoseconds
      proof = .batchStamp
      reference = batchStamp.reading.reference
    } else {
      earliest = nil
      latest = nil
      proof = .none
      reference = nil
    }
  }

  /// Whether the interval is that of the payment's own timestamp.
  package var isOwn: Bool { proof == .stamp || proof == .ownClock }

  mutating func limit(to times: ClosedRange<Int64>, by proof: Proof) {
    earliest = times.lowerBound
    latest = times.upperBound
    self.proof = proof
  }

  /// Returns whether the payment was made before or after `time`, in nanoseconds since 1970.
  package func certainty(at time: Int64) -> MomentCertainty {
    guard let latest else { return .undatable }
    if latest <= time { return .certain }
    if let earliest, earliest > time { return .after }
    return .astride
  }
}

/// Whether a payment was made before or after the requested time.
package enum MomentCertainty: String, Sendable {
  /// The payment was made at or before that time.
  case certain
  /// The payment was made after that time.
  case after
  /// That time lies within the payment's interval.
  case astride
  /// No timestamp proves anything about the payment's time.
  case undatable
}

extension Stamp {
  /// Whether the timestamp's interval proves something about the time of its reference.
  package var provesTime: Bool {
    reading.reference != .local && (reading.status == .synchronized || reading.status == .holdover)
  }
}
