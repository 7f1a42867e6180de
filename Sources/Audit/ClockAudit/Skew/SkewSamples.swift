import Audit
package import Bytes
package import HybridTime
import Ledger
import SegmentLog

/// Options of a skew report.
package struct SkewOptions: Sendable {
  /// Number of parts into which the log's time is divided for the table over time.
  package var bucketCount = 12
  /// Maximum number of affected payments to list.
  package var affectedLimit = 10
  /// Whether to include batches that are not certainly committed.
  package var includesUncommitted = true

  /// If set, only events with these corrected times count, nanoseconds since 1970.
  package var period: Range<Int64>?
  /// If set, compare the payments' bounds with this tolerance.
  package var tolerance: ClockTolerance?
  /// Clock errors to inject, to show their effect on the order of payments.
  package var whatIf: [InjectedSkew] = []
  /// If set, show the ledger's differences if the payments were applied in the order of this time.
  package var effectsOf: TimelineOrder?
  /// The allowed errors of the nodes' clocks, used to narrow bounds.
  package var limits = AuditedClockLimits()
  /// Seed of the random numbers for ``whatIf``.
  package var seed: UInt64 = 1
  /// Memory for the nodes' journals, and for ``effectsOf``, bytes. What does not fit is left out,
  /// and the verdict says so.
  package var heldByteCountMax = 150_000_000
  /// Whether plain payments are also measured without the other operations, which takes a second
  /// pass over a log that has both. Only the JSON output has these figures.
  package var measuresPlainPayments: Bool = true
  /// Files of checkpoints that witnesses have cosigned, besides those next to the logs.
  package var checkpointPaths: [String] = []
  /// The file of a trust policy with the keys of the witnesses.
  package var policyPath: String?
  /// How far a witness's clock may be behind true time, nanoseconds.
  package var witnessAllowance: Int64 = WitnessClocks.allowanceDefault

  /// The defaults.
  package init() {}
}

/// One stamp of the log, in 64 bytes.
struct SkewSample: BitwiseCopyable, Comparable, Sendable {
  var moment: ClockMoment
  var sequence: UInt64
  /// Number of payments before it in the log.
  var place: Int
  /// Its position in the order of hybrid time, nanoseconds (``ContinuousHybridTime``).
  var hybrid: Int64
  var hybridLogical: UInt32
  var isPayment: Bool
  /// Whether a later step of the log's time has shown that its clock may have been ahead.
  var isDiscredited: Bool = false

  /// `hybrid`: its position in the order of hybrid time; by default its wall time.
  init(
    _ stamp: Stamp, sequence: EventSequence, place: Int = 0, hybrid: Int64? = nil, isPayment: Bool
  ) {
    moment = ClockMoment(stamp)
    self.sequence = sequence.rawValue
    self.place = place
    self.hybrid = hybrid ?? stamp.hybrid.wallNanoseconds
    hybridLogical = stamp.hybrid.logical
    self.isPayment = isPayment
  }

  /// The order in which a node made its stamps.
  static func < (one: SkewSample, other: SkewSample) -> Bool {
    if one.hybrid != other.hybrid { return one.hybrid < other.hybrid }
    if one.hybridLogical != other.hybridLogical { return one.hybridLogical < other.hybridLogical }
    return one.sequence < other.sequence
  }

  static func == (one: SkewSample, other: SkewSample) -> Bool { one.sequence == other.sequence }

  var raw: Int64 { moment.raw }
  var correction: Int64 { moment.correction }
  var bound: Int64 { moment.bound }
  var epoch: UInt32 { moment.epoch }
  var node: UInt16 { moment.node }
  var status: UInt8 { moment.status }
  var reference: UInt8 { moment.reference }
  var corrected: Int64 { moment.corrected }
  /// Raw clock − reference time, as far as the node knew it.
  var offset: Int64 { 0 &- correction }
  var isSynchronized: Bool { status == ClockStatus.synchronized.rawValue }
  var isExternal: Bool { reference == ClockReference.external.rawValue }
  /// Whether its interval may be compared with others of the same reference.
  var isComparable: Bool { moment.isComparable }
  /// Whether its interval proves when it was made.
  var provesOrder: Bool { isComparable && !isDiscredited }
  /// By how much the system clock was certainly wrong, nanoseconds; not positive if that is open.
  var provenError: Int64 { provesOrder ? Int64(clamping: correction.magnitude) &- bound : 0 }
  var isDisciplined: Bool { status != ClockStatus.unsynchronized.rawValue }

  /// Returns its corrected time, but not after a step that has discredited it.
  func time(after steps: [EraStep]) -> Int64 {
    isDiscredited ? steps.limited(corrected, at: EventSequence(sequence)) : corrected
  }
}

/// A node's stamps in one part of the log's time.
package struct SkewBucket: Hashable, Sendable {
  /// Start of the part, corrected time in nanoseconds since 1970.
  package let start: Int64
  /// Number of stamps.
  package let count: Int
  /// Raw clock − corrected time, nanoseconds.
  package let offset: Spread
  /// Bounds, nanoseconds.
  package let bound: Spread
  /// The statuses that occur, ordered by their numbers.
  package let statuses: [ClockStatus]
  /// First and last epoch.
  package let epochs: ClosedRange<UInt32>
}

/// One node's clock, according to its stamps.
package struct NodeSkew: Hashable, Sendable {
  /// The node.
  package let node: NodeID
  /// Number of stamps, including those of clock reports and beacons.
  package let count: Int
  /// Raw clock − corrected time, nanoseconds. Positive if the node's clock was ahead.
  package let offset: Spread
  /// Bounds, nanoseconds.
  package let bound: Spread
  /// How much faster the node's clock runs than corrected time, in parts per billion: the slope of
  /// offset over time between steps. Nil if there are fewer than three stamps or they span less
  /// than one second.
  package let driftPartsPerBillion: Int64?
  /// The largest error of that rate, if the clock's rate was constant.
  package let driftBoundPartsPerBillion: Int64?
  /// The same rate according to the node's last clock report; nil if there is none.
  package let reportedDriftPartsPerBillion: Int64?
  /// Number of stamps for each status that occurs.
  package let statuses: [ClockStatus: Int]
  /// Number of epochs that occur.
  package let epochCount: Int
  /// The node's stamps by part of the log's time.
  package let buckets: [SkewBucket]
}
