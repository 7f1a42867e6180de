package import Bytes
package import HybridTime

/// A change of a node's clock synchronization, according to its stamps.
package struct SyncEvent: Hashable, Sendable {
  /// The kind of change.
  package enum Kind: Hashable, Sendable {
    /// A new status, or a new epoch with the same status.
    case state
    /// The system clock was set by this amount, nanoseconds. The correction jumped, corrected time
    /// did not.
    case step(nanoseconds: Int64)
    /// The node or its host was paused: the status is disrupted, but no step is visible.
    case pause
  }

  /// The node.
  package let node: NodeID
  /// Time of the first stamp after the change, corrected nanoseconds since 1970.
  package let time: Int64
  /// Time of the stamp before it; nil for the node's first stamp.
  package let previous: Int64?
  /// The kind of change.
  package let kind: Kind
  /// The clock's status from then on.
  package let status: ClockStatus
  /// The time that its bound refers to.
  package let reference: ClockReference
  /// The clock's epoch from then on.
  package let epoch: UInt32
  /// The bound at that time, nanoseconds: the result of the synchronization.
  package let bound: Int64
}

/// A period in which a node's clock was not synchronized.
package struct SyncGap: Hashable, Sendable {
  /// The node.
  package let node: NodeID
  /// Corrected time of the first stamp in the gap, nanoseconds since 1970.
  package let start: Int64
  /// Corrected time of the first stamp after the gap; nil if it lasts to the end of the log.
  package let end: Int64?
  /// Number of payments stamped in the gap.
  package let paymentCount: Int
  /// The largest bound in the gap, nanoseconds.
  package let boundMax: Int64
}

/// The log of clock synchronizations and their results, as the rules of FINRA's CAT require it,
/// derived from the stamps of a log.
package struct SyncLog: Sendable {
  /// Ordered by time.
  package private(set) var events: [SyncEvent] = []
  /// Ordered by start.
  package private(set) var gaps: [SyncGap] = []

  /// A jump of the correction by more than this is a step of the system clock, nanoseconds. Nodes
  /// use the same limit.
  private static let stepThreshold: Int64 = 50_000_000

  private var last: SkewSample?
  /// The gap that has not ended.
  private var open: (start: Int64, paymentCount: Int, boundMax: Int64)?

  /// An empty log.
  init() {}

  /// The logs of several nodes in one.
  init(_ logs: [SyncLog]) {
    events = logs.flatMap(\.events).sorted { ($0.time, $0.node) < ($1.time, $1.node) }
    gaps = logs.flatMap(\.gaps).sorted { ($0.start, $0.node) < ($1.start, $1.node) }
  }

  /// Takes the next stamp of one node, in the order in which the node made them.
  mutating func take(_ sample: SkewSample) {
    if let kind = change(sample) {
      events.append(
        SyncEvent(
          node: NodeID(sample.node), time: sample.corrected, previous: last?.corrected, kind: kind,
          status: ClockStatus(rawValue: sample.status) ?? .unsynchronized,
          reference: ClockReference(rawValue: sample.reference) ?? .local, epoch: sample.epoch,
          bound: sample.bound))
    }
    last = sample
    guard !sample.isSynchronized else { return endGap(sample.corrected) }
    var gap = open ?? (sample.corrected, 0, 0)
    if sample.isPayment { gap.paymentCount += 1 }
    gap.boundMax = max(gap.boundMax, sample.bound)
    open = gap
  }

  /// Ends a gap, if there is one. `end`: nil at the end of the log.
  mutating func endGap(_ end: Int64? = nil) {
    guard let open, let last else { return }
    gaps.append(
      SyncGap(
        node: NodeID(last.node), start: open.start, end: end, paymentCount: open.paymentCount,
        boundMax: open.boundMax))
    self.open = nil
  }

  /// What changed since the node's last stamp; nil if nothing did.
  private func change(_ sample: SkewSample) -> SyncEvent.Kind? {
    guard let last else { return .state }
    let jump = sample.correction &- last.correction
    if jump.magnitude > UInt64(Self.stepThreshold), last.isDisciplined {
      return .step(nanoseconds: 0 &- jump)
    }
    if sample.epoch == last.epoch, sample.status == last.status { return nil }
    return sample.status == ClockStatus.disrupted.rawValue ? .pause : .state
  }
}
