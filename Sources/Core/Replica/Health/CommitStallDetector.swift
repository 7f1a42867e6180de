import Bytes

/// Detects when logged batches are not committed, and when committed batches are not applied on
/// this node.
struct CommitStallDetector {
  /// The commit index, and the last tick at which it changed or at which nothing was uncommitted.
  private var moved = (tick: 0, index: LogIndex.zero)
  /// Highest commit index that a leader has reported, or that this node has failed to apply.
  private var announced = LogIndex.zero
  /// The index that must be applied now, and the one that must be applied after the next check.
  private var (due, dueNext) = (LogIndex.zero, LogIndex.zero)

  /// If entries stay uncommitted longer than this, payments are refused, because otherwise they
  /// would end in doubt.
  private static let stalledTicks = 200
  /// Ticks between two checks. What a leader reported as committed at least this long ago must be
  /// applied here.
  private static let dueTicks = 100

  /// Records a commit index that this node must soon have applied.
  mutating func record(_ commit: LogIndex) { announced = max(announced, commit) }

  /// Processes one tick. `commit` is this log's commit index and `last` its last index.
  mutating func tick(_ tick: Int, commit: LogIndex, last: LogIndex) {
    if commit != moved.index || commit == last { moved = (tick, commit) }
    if tick.isMultiple(of: Self.dueTicks) { (due, dueNext) = (dueNext, announced) }
  }

  /// Whether the commit index has not moved for too long although there are uncommitted entries.
  func isStalled(tick: Int) -> Bool { tick - moved.tick > Self.stalledTicks }

  /// The number of committed batches that this node has not applied, if some of them were committed
  /// more than a second ago; otherwise nil.
  func missing(applied: LogIndex) -> UInt64? {
    applied < due ? announced.rawValue - applied.rawValue : nil
  }
}
