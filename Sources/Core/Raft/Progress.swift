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
  /// The last index of each unanswered append. Invariant: empty while probing.
  var window: InFlightWindow
  /// The last entry that the current probe has carried; nil if it has carried none. Those entries
  /// may still be on their way, so the probe is repeated without them. Invariant: nil while
  /// replicating.
  var probedThrough: LogIndex?
  /// Heartbeats that the member answered since it last acknowledged entries.
  private(set) var quietRounds = 0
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
    probedThrough = nil
    window.removeAll()
  }

  /// Records that the member holds everything up to `index`. Returns false if `index` is lower than
  /// what was already known.
  mutating func accept(upTo index: LogIndex) -> Bool {
    guard index >= match else { return false }
    match = index
    quietRounds = 0
    window.remove(upTo: index)
    switch flow {
    case .probe:
      // A long probe arrives in parts. If the rest is lost, the member refuses the next append. If
      // only a repetition without entries has arrived, all of it is lost.
      let probed: LogIndex = probedThrough.take() ?? .zero
      let sent: LogIndex = index >= next ? max(index, probed) : index
      if sent > index { window.add(sent) }
      next = sent.next
      flow = .replicate
    case .replicate: next = max(next, index.next)
    }
    return true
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
    switch flow {
    case .probe: flow = .probe(isPaused: false)
    case .replicate:
      quietRounds += 1
      if window.isFull { window.removeFirst() }
    }
  }

  /// Most unanswered appends of full length. A member that needs such appends is far behind, and
  /// its entries are read from disk. More appends would only queue there, and later ones would
  /// arrive too early.
  static let longAppendsMax = 4
  /// After this many answered heartbeats without an acknowledgement, the unanswered appends may be
  /// lost. The limit is high because reading them from a busy disk takes long, and sending again
  /// too early means reading everything again.
  private static let quietRoundsMax = 200

  /// Whether another append may be sent now. `isLong`: it has the maximum number of entries.
  func hasRoom(isLong: Bool) -> Bool {
    !window.isFull && !(isLong && window.count >= Self.longAppendsMax)
  }

  /// Whether to check if the last long appends arrived. Returns true once per ``quietRoundsMax``
  /// answered heartbeats without an acknowledgement.
  mutating func isDoubtful() -> Bool {
    guard quietRounds >= Self.quietRoundsMax else { return false }
    quietRounds = 0
    return true
  }
}

/// A ring buffer with the last index of each unanswered append, oldest first. Allocates once.
struct InFlightWindow: Hashable, Sendable {
  private var slots: [LogIndex]
  private var start = 0
  /// Number of unanswered appends. Invariant: at most the capacity.
  private(set) var count = 0

  init(capacity: Int) { slots = [LogIndex](repeating: .zero, count: capacity) }

  var isFull: Bool { count == slots.count }

  /// Adds an append that ends at `index`. Precondition: not full.
  mutating func add(_ index: LogIndex) {
    precondition(!isFull, "the window is full")
    slots[(start + count) % slots.count] = index
    count += 1
  }

  /// Removes the appends that end at or before `index`: they arrived.
  mutating func remove(upTo index: LogIndex) {
    while count > 0 && slots[start] <= index { removeFirst() }
  }

  /// Removes the oldest. Precondition: not empty.
  mutating func removeFirst() {
    precondition(count > 0, "the window is empty")
    start = (start + 1) % slots.count
    count -= 1
  }

  mutating func removeAll() {
    start = 0
    count = 0
  }
}
