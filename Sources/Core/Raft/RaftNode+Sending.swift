package import Bytes

/// What a leader sends, and how much at once (thesis §10.2.1).
extension RaftNode {
  /// Sends a heartbeat to all members. Its commit index is limited to what the member is known to
  /// hold.
  func sendHeartbeats(_ leader: inout LeaderState, into effects: inout [RaftEffect]) {
    leader.round += 1
    leader.ticksSinceHeartbeat = 0
    noteRound(&leader)
    guard maySpeak(leader) else { return }
    for (position, peer) in voterSet.ids.enumerated() where position != voterSet.ownPosition {
      if leader.progress[position].awaitedRound == nil {
        leader.progress[position].awaitedRound = SentRound(round: leader.round, tick: leader.ticks)
        leader.progress[position].awaitedByteCount = leader.progress[position].window.byteCount
      }
      let held = min(leader.progress[position].match, commit)
      leader.progress[position].commitSent = max(leader.progress[position].commitSent, held)
      effects.append(
        .send(.heartbeatRequest(term: term, commit: held, round: leader.round), to: peer))
    }
  }

  /// For `ticks`, sends each new commit index at once to this member, or to all if it is nil.
  /// Otherwise members receive it with the next entries or on the next tick, which saves a message
  /// and its answer.
  package mutating func hurryCommits(to member: NodeID?, ticks: Int) {
    guard var leader = takeLeader() else { return }
    for (position, id) in voterSet.ids.enumerated() where member == nil || id == member {
      leader.progress[position].urgentTicks = ticks
    }
    state = .leader(leader)
  }

  /// Sends entries that wait for room, and the new commit index to the members that need it at
  /// once. `before`: the commit index until now.
  func sendCommit(
    _ leader: inout LeaderState, after before: LogIndex, into effects: inout [RaftEffect]
  ) {
    // After a change of members, this leader may leave at once.
    let changesMembers = memberships.current.index > before
    for position in leader.progress.indices where position != voterSet.ownPosition {
      let isUrgent = changesMembers || leader.progress[position].urgentTicks > 0
      sendAppends(&leader, to: position, evenIfEmpty: isUrgent, into: &effects)
    }
  }

  /// Sends the commit index to all members that do not know it.
  func sendLateCommits(_ leader: inout LeaderState, into effects: inout [RaftEffect]) {
    for position in leader.progress.indices
    where position != voterSet.ownPosition && leader.progress[position].commitSent < commit {
      sendAppends(&leader, to: position, evenIfEmpty: true, into: &effects)
    }
  }

  /// Sends the follower at `position` all entries that its flow control allows. If there is nothing
  /// to send and `evenIfEmpty` is true, sends an append without entries.
  func sendAppends(
    _ leader: inout LeaderState, to position: Int, evenIfEmpty: Bool,
    into effects: inout [RaftEffect]
  ) {
    guard maySpeak(leader) else { return }
    switch leader.progress[position].flow {
    case .probe(isPaused: true): return
    case .probe(isPaused: false):
      let next: LogIndex = leader.progress[position].next
      let isRepeated: Bool =
        leader.progress[position].hasProbedWithEntries
        && !configuration.canary.contains(.repeatsProbes)
      let count: Int = isRepeated ? 0 : countToSend(to: position, from: next)
      guard count > 0 || evenIfEmpty else { return }
      if count > 0 { leader.progress[position].hasProbedWithEntries = true }
      leader.progress[position].flow = .probe(isPaused: true)
      sendAppend(&leader, count: count, to: position, into: &effects)
    case .replicate:
      var needsEmpty: Bool = evenIfEmpty
      while !leader.progress[position].isLoading {
        let next: LogIndex = leader.progress[position].next
        let count: Int = countToSend(to: position, from: next)
        guard count > 0, hasRoom(leader.progress[position], for: count) else { break }
        needsEmpty = false
        sendAppend(&leader, count: count, to: position, into: &effects)
        if configuration.inFlightByteCountMax == nil {
          leader.progress[position].noteSent(through: next.advanced(by: count - 1), byteCount: 0)
        } else {
          leader.progress[position].isLoading = true
        }
      }
      // If the unanswered appends were lost, the member refuses this one.
      if needsEmpty, !leader.progress[position].isLoading {
        sendAppend(&leader, count: 0, to: position, into: &effects)
      }
    }
  }

  private func hasRoom(_ progress: Progress, for count: Int) -> Bool {
    let isUnlimited: Bool = configuration.canary.contains(.ignoresBytesInFlight)
    return progress.hasRoom(
      isLong: count == configuration.entriesPerMessageMax,
      byteCountMax: isUnlimited ? .max : configuration.inFlightByteCountMax ?? .max)
  }

  /// Records how much of an append the caller has sent, and sends the next one if there is room.
  mutating func sent(
    _ request: AppendRequest, byteCount: Int, to peer: NodeID, into effects: inout [RaftEffect]
  ) {
    guard request.term == term, let position = voterSet.position(of: peer),
      var leader = takeLeader()
    else { return }
    defer { state = .leader(leader) }
    // The leader may have gone back to another entry while the caller was reading.
    guard leader.progress[position].isLoading,
      leader.progress[position].next == request.previous.index.next
    else { return }
    leader.progress[position].noteSent(through: request.lastIndex, byteCount: byteCount)
    sendAppends(&leader, to: position, evenIfEmpty: false, into: &effects)
  }

  /// Whether this node's term is durable. If it were not, the node could lead the same term again
  /// after a crash, with other entries. The term is durable if other nodes voted. A single voter
  /// leads without asking, so it sends nothing to its learners until its first entry of the term is
  /// durable.
  private func maySpeak(_ leader: LeaderState) -> Bool {
    !voterSet.isAlone || durable >= leader.firstOfTerm
  }

  /// The last entry to send to the member at `position`. Learners receive committed entries only:
  /// every possible leader has these. With others, a learner could later refuse its vote to the
  /// only node that can win, because a node may count a learner as a voter before the learner does.
  func lastToSend(to position: Int) -> LogIndex {
    voterSet.isVoter(position) ? last.index : commit
  }

  /// The number of entries from `next` on that go into one message to the member at `position`.
  private func countToSend(to position: Int, from next: LogIndex) -> Int {
    let end = lastToSend(to: position)
    guard next <= end else { return 0 }
    return Int(min(end.rawValue - next.rawValue + 1, UInt64(configuration.entriesPerMessageMax)))
  }

  /// Sends the follower at `position` one append with its next `count` entries.
  private func sendAppend(
    _ leader: inout LeaderState, count: Int, to position: Int, into effects: inout [RaftEffect]
  ) {
    let next = leader.progress[position].next
    leader.progress[position].commitSent = commit
    guard let previousTerm = log.term(at: next.previous) else {
      preconditionFailure("the log holds what was sent")
    }
    let request = AppendRequest(
      term: term, previous: EntryID(index: next.previous, term: previousTerm), commit: commit,
      entryTerms: log.terms(from: next, count: count))
    let peer = voterSet.ids[position]
    effects.append(
      count > 0 ? .sendEntries(request, to: peer) : .send(.appendRequest(request), to: peer))
  }
}
