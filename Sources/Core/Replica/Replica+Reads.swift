import Bytes
import Raft

/// Linearizable reads on any node (thesis §6.4).
extension Replica {
  /// Adds a client's read, or refuses it at once.
  mutating func read(token: UInt64, into effects: inout [ReplicaEffect]) {
    if reads.count >= configuration.pendingReadsMax {
      return refuseRead(token, .unavailable(.overloaded), into: &effects)
    }
    if let since = leaderlessSince, tick - since >= leaderlessTicksMax {
      return refuseRead(token, .unavailable(.noLeader), into: &effects)
    }
    reads.add(token: token, tick: tick)
  }

  /// Sends one read request to the leader for all reads that arrived since the last one.
  mutating func askForReads(ticksOverdue: Int) {
    guard reads.hasUnasked, raft.leader != nil else { return }
    let context = reads.ask(tick: tick)
    raft.step(.read(context: context, ticksOverdue: ticksOverdue), into: &raftEffects)
  }

  /// Answers the reads whose index has been applied.
  mutating func answerReads(into effects: inout [ReplicaEffect]) {
    for read in reads.takeReady(applied: state.last.index) {
      guard let token = read.token else {
        hasCaughtUp = true
        continue
      }
      effects.append(.answerRead(ReadAnswer(token: token, result: .granted)))
    }
  }

  /// Sends read requests again that are probably lost, and refuses reads that have waited too long.
  mutating func expireReads(into effects: inout [ReplicaEffect]) {
    guard reads.count > 0 else { return }
    reads.giveUp(askedUpTo: tick - configuration.raft.electionTicksMin)
    for read in reads.takeExpired(upTo: tick - configuration.readTicksMax) {
      guard let token = read.token else {
        reads.add(token: nil, tick: tick)
        continue
      }
      refuseRead(token, .unavailable(.noLeader), into: &effects)
    }
  }

  private func refuseRead(
    _ token: UInt64, _ refusal: SubmissionRefusal, into effects: inout [ReplicaEffect]
  ) {
    effects.append(.answerRead(ReadAnswer(token: token, result: .refused(refusal))))
  }
}
