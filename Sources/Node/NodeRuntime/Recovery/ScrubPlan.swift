package import Bytes
package import Replica
package import SegmentLog

/// Selects the sealed segment to check.
package enum ScrubTarget: Hashable, Sendable {
  /// The first segment that begins after this batch.
  case after(LogIndex)
  /// The segment with this id.
  case segment(SegmentID)
}

/// Schedules the checks of a running node's sealed segments, and requests damaged batches from
/// other nodes.
///
/// Data on a disk can change while it is not read (latent sector errors, bit rot). The scrub finds
/// such damage while other nodes still have good copies (Bairavasundaram et al., "An analysis of
/// latent sector errors in disk drives", SIGMETRICS '07). Damage that a reader reports is checked
/// first. Pure: the caller carries out the orders and reports their results. At most one order is
/// pending.
package struct ScrubPlan: Sendable {
  /// What the caller must do now.
  package enum Order: Sendable {
    /// Check this segment; report with ``checked(_:at:)`` or ``failed(_:in:at:)``.
    case check(ScrubTarget)
    /// Request batches from a node. Pass its answer to ``received(_:from:at:)``.
    case ask(BatchesRequest, NodeID)
    /// Write these batches; report with ``repaired(_:at:)`` or ``failed(_:in:at:)``.
    case restore([Batch])
  }

  /// An event for the operator.
  package enum Note: Sendable {
    /// Bytes of a sealed segment differ from those that were written.
    case damaged(DamagedStretch)
    /// A segment is in an archive that is not mounted.
    case outOfReach(SegmentID)
    /// A segment is fully repaired.
    case repaired(SegmentID)
    /// No connected node has an undamaged copy of this batch. It will be requested again at
    /// intervals.
    case noCopy(LogIndex, SegmentID)
    /// A file could not be read or written. The operation will be retried.
    case failed(LogError)
  }

  private enum State {
    case resting
    case working(ScrubTarget)
    case asking(ScrubFinding)
  }

  /// A node that does not answer within this time counts as unable to help, nanoseconds.
  private static let patienceNanoseconds: Int64 = 2_000_000_000
  /// Delay before the first retry of a failed repair, nanoseconds. Each later delay is twice as
  /// long, up to ``retryNanosecondsMax``.
  private static let retryNanoseconds: Int64 = 10_000_000_000
  private static let retryNanosecondsMax: Int64 = 640_000_000_000

  /// A segment to check outside the regular pass.
  private struct Suspect {
    let segment: SegmentID
    var due: Int64
    /// Time of the last attempt; `nil` if there was none.
    var tried: Int64?
    /// Delay before the next retry if the repair fails, nanoseconds.
    var wait: Int64
  }

  /// Average read rate of the regular pass, bytes per second. 0 disables the pass: only damage that
  /// a reader reports is checked.
  package let bytesPerSecond: UInt64
  /// Pause between two passes through the whole log, nanoseconds.
  package let pauseNanoseconds: Int64
  private var state = State.resting
  /// The last batch that the current pass has checked. `due` is the time of the next check.
  private var position: LogIndex
  private var due: Int64
  private var connected: [NodeID] = []
  /// The node that was asked for the missing batches, and when. `refused`: the nodes that could not
  /// help.
  private var asked: (peer: NodeID, at: Int64)?
  private var refused: Set<NodeID> = []
  /// Segments with damage that a reader reported, and segments whose repair failed.
  private var suspects: [Suspect] = []
  /// Retry delay of the segment in progress if its repair fails, nanoseconds.
  private var wait = Self.retryNanoseconds
  private var notes: [Note] = []
  /// Segments with known damage, ascending.
  package private(set) var damaged: [SegmentID] = []
  /// Number of segments checked since the start.
  package private(set) var checkedCount = 0
  /// Number of segments repaired since the start.
  package private(set) var repairedCount = 0
  /// Number of completed passes since the start.
  package private(set) var passCount = 0

  /// Creates a plan whose first pass begins after `position`. If every start began at the log's
  /// start, the end of a long log might never be checked.
  package init(
    bytesPerSecond: UInt64, pauseNanoseconds: Int64, position: LogIndex = .zero, at now: Int64
  ) {
    self.bytesPerSecond = bytesPerSecond
    self.pauseNanoseconds = pauseNanoseconds
    self.position = position
    due = now
  }

  /// The next order, if one is due. `now` is any monotonic clock, nanoseconds.
  package mutating func tick(at now: Int64) -> Order? {
    switch state {
    case .working: return nil
    case .resting:
      if let place = suspects.firstIndex(where: { $0.due <= now }) {
        let suspect = suspects.remove(at: place)
        wait = suspect.wait
        return check(.segment(suspect.segment))
      }
      guard bytesPerSecond > 0, now >= due else { return nil }
      wait = Self.retryNanoseconds
      return check(.after(position))
    case .asking(let finding):
      if let asked {
        guard now - asked.at >= Self.patienceNanoseconds else { return nil }
        refused.insert(asked.peer)
      }
      return ask(finding, at: now)
    }
  }

  /// Reports that a reader found damage in a segment.
  package mutating func suspect(_ segment: SegmentID) {
    if case .asking(let finding) = state, finding.segment == segment { return }
    // A segment with known damage waits for its next retry.
    guard !suspects.contains(where: { $0.segment == segment }) else { return }
    suspects.append(
      Suspect(segment: segment, due: .min, tried: nil, wait: Self.retryNanoseconds))
  }

  /// Reports that a connection to the peer was established or broke.
  package mutating func setConnected(_ peer: NodeID, _ isConnected: Bool) {
    connected.removeAll { $0 == peer }
    if isConnected {
      connected.append(peer)
      // The peer may have batches that the other nodes lacked.
      for place in suspects.indices {
        let soon = (suspects[place].tried ?? .min / 2) + Self.retryNanoseconds
        suspects[place].due = min(suspects[place].due, soon)
      }
    }
    guard asked?.peer == peer else { return }
    asked = nil
    refused.insert(peer)
  }

  /// Returns the events since the last call.
  package mutating func takeNotes() -> [Note] {
    defer { notes.removeAll() }
    return notes
  }

  /// Reports the result of a check; `nil` if there is no such segment.
  package mutating func checked(_ finding: ScrubFinding?, at now: Int64) {
    guard case .working(let target) = state else { preconditionFailure("no check is pending") }
    guard let finding else {
      state = .resting
      guard case .after = target else { return }
      passCount += 1
      position = .zero
      due = now + pauseNanoseconds
      return
    }
    if finding.isOutOfReach {
      notes.append(.outOfReach(finding.segment))
    } else {
      checkedCount += 1
    }
    if case .after = target {
      position = finding.last
      let seconds = Double(finding.byteCount) / Double(max(bytesPerSecond, 1))
      due = now + Int64(seconds * 1e9)
    }
    if !finding.isOutOfReach, !finding.stretches.isEmpty, noteDamaged(finding.segment) {
      notes += finding.stretches.map(Note.damaged)
    }
    refused.removeAll()
    go(on: finding, at: now)
  }

  /// Reports the result of writing batches.
  package mutating func repaired(_ finding: ScrubFinding, at now: Int64) {
    if finding.fits { refused.removeAll() }
    go(on: finding, at: now)
  }

  /// Reports that checking a segment or writing to it failed. The segment counts as damaged and is
  /// retried. The pass continues after it.
  package mutating func failed(_ error: LogError, in segment: SealedSegment, at now: Int64) {
    notes.append(.failed(error))
    if case .working(.after) = state {
      position = segment.lastIndex
      // This delay keeps a disk that fails completely from filling the operator's log.
      due = now + Self.patienceNanoseconds
    }
    noteDamaged(segment.id)
    retry(segment.id, at: now)
    state = .resting
  }

  /// Returns whether the segment was not yet known to be damaged.
  @discardableResult
  private mutating func noteDamaged(_ segment: SegmentID) -> Bool {
    guard !damaged.contains(segment) else { return false }
    damaged.append(segment)
    damaged.sort()
    return true
  }

  /// Handles a node's answer to a request for batches.
  package mutating func received(
    _ answer: BatchesAnswer, from peer: NodeID, at now: Int64
  ) -> Order? {
    guard case .asking(let finding) = state, asked?.peer == peer,
      finding.missing?.first == answer.range.lowerBound
    else { return nil }
    asked = nil
    // Do not ask the same node again, because its batches may not fit.
    refused.insert(peer)
    guard answer.problem == nil else { return ask(finding, at: now) }
    state = .working(.segment(finding.segment))
    return .restore(answer.batches)
  }

  private mutating func check(_ target: ScrubTarget) -> Order {
    state = .working(target)
    return .check(target)
  }

  private mutating func go(on finding: ScrubFinding, at now: Int64) {
    asked = nil
    guard finding.missing == nil else {
      state = .asking(finding)
      return
    }
    if !finding.isOutOfReach, let place = damaged.firstIndex(of: finding.segment) {
      damaged.remove(at: place)
      repairedCount += 1
      notes.append(.repaired(finding.segment))
    }
    state = .resting
  }

  private mutating func ask(_ finding: ScrubFinding, at now: Int64) -> Order? {
    guard let missing = finding.missing else { preconditionFailure("no batch is missing") }
    guard let peer = connected.first(where: { !refused.contains($0) }) else {
      notes.append(.noCopy(missing.first, finding.segment))
      retry(finding.segment, at: now)
      state = .resting
      asked = nil
      return nil
    }
    // Move the node to the end of the list, so that the next request goes to another node.
    connected.removeAll { $0 == peer }
    connected.append(peer)
    asked = (peer, now)
    return .ask(missing, peer)
  }

  private mutating func retry(_ segment: SegmentID, at now: Int64) {
    suspects.removeAll { $0.segment == segment }
    suspects.append(
      Suspect(
        segment: segment, due: now + wait, tried: now,
        wait: min(2 * wait, Self.retryNanosecondsMax)))
  }
}
