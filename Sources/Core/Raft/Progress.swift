package import Bytes

/// How a leader sends entries to one follower.
package enum ProgressFlow: Hashable, Sendable {
  /// The leader does not know the last entry that both logs share, so it sends one append at a
  /// time. `isPaused`: one append is unanswered.
  case probe(isPaused: Bool)
  /// The follower keeps up: the leader sends appends without waiting for answers, up to the window.
  case replicate
}

/// Replication status of one member, for status pages.
package struct PeerProgress: Hashable, Sendable {
  /// The member's node number.
  package let id: NodeID
  /// Highest index that the member is known to hold durably.
  package let match: LogIndex
  /// Index of the next entry to send.
  package let next: LogIndex
  /// How entries are sent to it.
  package let flow: ProgressFlow
  /// Number of unanswered appends with entries.
  package let inFlightMessages: Int
  /// The sum of their sizes, as the caller has reported them.
  package let inFlightByteCount: Int
  /// Ticks since the last message from the member.
  package let ticksSilent: Int
}

/// A leader's replication state for one member.
struct Progress: Hashable, Sendable {
  /// Highest index that the member is known to hold durably. Invariant: `match < next`.
  var match: LogIndex
  /// Index of the next entry to send.
  var next: LogIndex
  /// How entries are sent to it. Starts with a probe.
  var flow = ProgressFlow.probe(isPaused: false)
  /// The unanswered appends. Invariant: empty while probing.
  var window: InFlightWindow
  /// Whether the current probe has carried entries. They may still be on their way, so the probe is
  /// repeated without them. Invariant: false while replicating.
  var hasProbedWithEntries: Bool = false
  /// Whether the caller has yet to report how much it has sent of the entries from `next` on.
  /// Invariant: false while probing.
  var isLoading: Bool = false
  /// Ticks since the last message from the member.
  var ticksSilent = 0
  /// Highest commit index that was sent to the member.
  var commitSent = LogIndex.zero
  /// Ticks for which the member receives each new commit index at once.
  var urgentTicks = 0
  /// Latest heartbeat round that the member answered.
  var roundHeard: UInt64 = 0
  /// 1 + the leader's tick at which that round was sent; 0 if it was too long ago or no round was
  /// answered.
  var roundSent: UInt64 = 0
  /// A round that the member has not answered yet, and the leader's tick at which it was sent. No
  /// later round takes its place before it is answered.
  var awaitedRound: SentRound?
  /// The most bytes of appends that were unanswered while that round was awaited.
  var awaitedByteCount: Int = 0
  /// Whether the round that was awaited before took longer than a link may.
  var wasSlow: Bool = false

  init(match: LogIndex, next: LogIndex, inFlightMessagesMax: Int) {
    self.match = match
    self.next = next
    window = InFlightWindow(capacity: inFlightMessagesMax)
  }

  /// Returns to sending one append at a time, starting at `next`.
  mutating func probe(from next: LogIndex) {
    self.next = next
    match = min(match, next.previous)
    flow = .probe(isPaused: false)
    hasProbedWithEntries = false
    isLoading = false
    window.removeAll()
  }

  /// Records that the member holds everything up to `index`. Returns false if `index` is lower than
  /// what was already known.
  mutating func accept(upTo index: LogIndex) -> Bool {
    guard index >= match else { return false }
    match = index
    window.remove(upTo: index)
    if flow != .replicate || index >= next {
      next = index.next
      flow = .replicate
      hasProbedWithEntries = false
      isLoading = false
    }
    return true
  }

  /// Records an append with the entries from `next` to `last`. Precondition: replicating.
  mutating func noteSent(through last: LogIndex, byteCount: Int) {
    precondition(flow == .replicate && last >= next, "an append continues the previous one")
    isLoading = false
    next = last.next
    window.add(last, byteCount: byteCount)
  }

  /// Whether a refusal of the append after `previous` is current, not late.
  ///
  /// While probing, it must answer the current probe. The follower may then even lack entries that
  /// it once acknowledged (its disk lost them); the leader sends them again. Only such a refusal
  /// lowers `match`, which is safe: it delays commits.
  func isCurrentRefusal(previous: LogIndex) -> Bool {
    switch flow {
    case .probe: previous == next.previous
    case .replicate: previous > match && previous < next
    }
  }

  /// Handles the answer to a heartbeat, after which an unanswered append may be lost.
  mutating func resume() {
    if flow != .replicate { flow = .probe(isPaused: false) }
  }

  /// Most unanswered appends of full length. A member that needs such appends is far behind. More
  /// of them would only delay the heartbeats on its link.
  static let longAppendsMax = 4

  /// Whether the unanswered appends leave room for another one. `isLong`: it has the maximum number
  /// of entries.
  func hasRoom(isLong: Bool, byteCountMax: Int) -> Bool {
    !window.isFull && window.byteCount < byteCountMax
      && !(isLong && window.count >= Self.longAppendsMax)
  }
}

/// A ring buffer with the unanswered appends, oldest first. Allocates once.
struct InFlightWindow: Hashable, Sendable {
  private struct Append: Hashable {
    var last: LogIndex = .zero
    var byteCount: Int = 0
  }

  private var slots: [Append]
  private var start = 0
  /// Number of unanswered appends. Invariant: at most the capacity.
  private(set) var count = 0
  /// The sum of their sizes.
  private(set) var byteCount: Int = 0

  init(capacity: Int) { slots = [Append](repeating: Append(), count: capacity) }

  var isFull: Bool { count == slots.count }

  /// Adds an append that ends at `index`. Precondition: not full.
  mutating func add(_ index: LogIndex, byteCount: Int) {
    precondition(!isFull, "the window is full")
    slots[(start + count) % slots.count] = Append(last: index, byteCount: byteCount)
    count += 1
    self.byteCount += byteCount
  }

  /// Removes the appends that end at or before `index`: they arrived.
  mutating func remove(upTo index: LogIndex) {
    while count > 0 && slots[start].last <= index {
      byteCount -= slots[start].byteCount
      start = (start + 1) % slots.count
      count -= 1
    }
  }

  mutating func removeAll() {
    start = 0
    count = 0
    byteCount = 0
  }
}
