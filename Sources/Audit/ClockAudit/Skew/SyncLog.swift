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
    /// Corrected time was stepped by this amount, nanoseconds. The system clock was not set.
    case correction(nanoseconds: Int64)
    /// The system clock moved by this amount against corrected time, nanoseconds. Nothing shows
    /// which of the two has stepped.
    case jump(nanoseconds: Int64)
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

  /// A jump of the correction by more than this is a step of one of the two clocks, nanoseconds.
  /// Nodes use the same limit.
  static let stepThreshold: Int64 = 50_000_000

  private var last: SkewSample?
  /// The gap that has not ended.
  private var open: (start: Int64, paymentCount: Int, boundMax: Int64)?

  /// By the node's journal: how far the system clock was set when each epoch began, nanoseconds.
  private var hostSteps: [UInt32: Int64] = [:]
  /// How fast the correction can change without a step, parts per billion.
  private var partingMax: Int64 = 0

  /// See ``StampPass/predecessors``.
  private var predecessors: [UInt64: SkewSample] = [:]

  /// An empty log.
  init(
    hostSteps: [UInt32: Int64] = [:], predecessors: [UInt64: SkewSample] = [:],
    _ limits: AuditedClockLimits = AuditedClockLimits()
  ) {
    (self.hostSteps, self.predecessors, partingMax) = (hostSteps, predecessors, limits.partingMax)
  }

  /// The logs of several nodes in one.
  init(_ logs: [SyncLog]) {
    events = logs.flatMap(\.events).sorted { ($0.time, $0.node) < ($1.time, $1.node) }
    gaps = logs.flatMap(\.gaps).sorted { ($0.start, $0.node) < ($1.start, $1.node) }
  }

  /// Takes the next stamp of one node, in the order in which the node made them.
  mutating func take(_ sample: SkewSample) {
    if sample.epoch != last?.epoch, let before = predecessors[sample.sequence] { last = before }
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
    if let step = step(from: last, to: sample) { return step }
    if sample.epoch == last.epoch, sample.status == last.status { return nil }
    return sample.status == ClockStatus.disrupted.rawValue ? .pause : .state
  }

  /// Which clock has stepped between two stamps; nil if none has.
  private func step(from last: SkewSample, to sample: SkewSample) -> SyncEvent.Kind? {
    let jump: Int64 = sample.offset &- last.offset
    let elapsed: UInt64 = min(
      (sample.raw &- last.raw).magnitude, (sample.corrected &- last.corrected).magnitude)
    let drifted: Int128 = Int128(elapsed) * Int128(partingMax) / 1_000_000_000
    guard Int128(jump.magnitude) > Int128(Self.stepThreshold) + drifted else { return nil }
    let epochs: UInt32 = sample.epoch &- last.epoch
    // A restart skips many epochs, and an epoch can end before the journal has a reading of it.
    if (1...16).contains(epochs), hostSteps[sample.epoch] != nil, hostSteps[last.epoch] != nil {
      let set: Int64 = (1...epochs).reduce(0) { $0 &+ (hostSteps[last.epoch &+ $1] ?? 0) }
      if set != 0 { return .step(nanoseconds: set) }
      return .correction(nanoseconds: 0 &- jump)
    }
    // A better measurement moves corrected time within the bounds, which proves no step.
    let isMeasured: Bool = jump.magnitude <= last.bound.magnitude + sample.bound.magnitude
    if isMeasured, last.isComparable, sample.isComparable { return nil }
    // A node calls its clock disrupted when the system clock jumps against the monotonic one, and
    // begins an epoch when it steps corrected time.
    if sample.status == ClockStatus.disrupted.rawValue || epochs == 0 && last.isDisciplined {
      return .step(nanoseconds: jump)
    }
    return last.isDisciplined && sample.isDisciplined ? .jump(nanoseconds: jump) : nil
  }
}

extension [ClockAnchor] {
  /// For each epoch with a reading, how far the system clock has jumped against the monotonic one
  /// at its start, nanoseconds. The first epoch after a restart is left out, since that is unknown.
  var hostSteps: [UInt32: Int64] {
    var steps: [UInt32: Int64] = [:]
    // A node writes the readings of the log's progress later than those of its clock sources.
    let anchors: [ClockAnchor] = sorted {
      ($0.process, $0.monotonic) < ($1.process, $1.monotonic)
    }
    for (before, anchor) in zip(anchors, anchors.dropFirst()) where before.process == anchor.process
    {
      let jump: Int64 =
        (anchor.moment.raw &- anchor.monotonic) &- (before.moment.raw &- before.monotonic)
      let isStep: Bool = jump.magnitude > UInt64(SyncLog.stepThreshold)
      // A reading may show the jump just before the node begins the next epoch.
      let isEarly: Bool = isStep && anchor.moment.epoch == before.moment.epoch
      steps[anchor.moment.epoch &+ (isEarly ? 1 : 0), default: 0] &+= isStep ? jump : 0
    }
    return steps
  }
}
