import Bytes
import Raft

/// Linearizable reads on any node (thesis §6.4), and outcomes that wait like them.
///
/// This is the only place that lets a client rely on what this node has applied. A majority must
/// have confirmed the leader after the request arrived, and hashes must show that the applied log
/// is a prefix of that leader's. Otherwise it may be a history that a restore has abandoned.
extension Replica {
  /// Adds a client's read, or refuses it at once.
  mutating func read(token: UInt64, into effects: inout [ReplicaEffect]) {
    awaitConfirmation(.read(token: token), into: &effects)
  }

  /// Sends a client its results. `isProved`: a leader whose log equals this one has committed all
  /// outcomes among them since the request arrived, so they need no further confirmation.
  mutating func respond(
    _ answer: SubmissionAnswer, isProved: Bool, into effects: inout [ReplicaEffect]
  ) {
    guard !isProved, answer.results.contains(where: \.isOutcome),
      configuration.historyCanary != .confirmsRetriesAlone
    else { return effects.append(.settle(answer)) }
    awaitConfirmation(.outcomes(answer), into: &effects)
  }

  private mutating func awaitConfirmation(
    _ purpose: LinearizableReads.Purpose, into effects: inout [ReplicaEffect]
  ) {
    if reads.count >= configuration.pendingReadsMax {
      refuse(purpose, because: .overloaded, into: &effects)
    } else if let obstacle = historyObstacle ?? linkObstacle {
      refuse(purpose, because: obstacle, into: &effects)
    } else if let since = leaderlessSince, tick - since >= leaderlessTicksMax {
      refuse(purpose, because: .noLeader, into: &effects)
    } else {
      reads.add(purpose, tick: tick)
    }
  }

  /// Sends one read request to the leader for all reads that arrived since the last one.
  mutating func askForReads(ticksOverdue: Int) {
    guard reads.hasUnasked, raft.leader != nil else { return }
    let context = reads.ask(tick: tick)
    raft.step(.read(context: context, ticksOverdue: ticksOverdue), into: &raftEffects)
  }

  /// Answers the reads whose index has been applied, if the applied log is the leader's.
  mutating func answerReads(into effects: inout [ReplicaEffect]) {
    guard reads.count > 0 else { return }
    guard state.last.index <= matchedIndex, historyObstacle == nil else { return }
    for read in reads.takeReady(applied: state.last.index) {
      switch read.purpose {
      case .catchingUp where awaitsFirstRules: reads.add(.catchingUp, tick: tick)
      case .catchingUp: hasCaughtUp = true
      case .read(let token): effects.append(.answerRead(ReadAnswer(token: token, result: .granted)))
      case .outcomes(let answer): effects.append(.settle(answer))
      }
    }
  }

  /// Sends read requests again that are probably lost, and refuses reads that have waited too long.
  mutating func expireReads(into effects: inout [ReplicaEffect]) {
    guard reads.count > 0 else { return }
    let lost: Int = tick - configuration.raft.electionTicksMin
    if configuration.stallCanary == .dropsSlowReads { reads.giveUp(askedUpTo: lost) }
    reads.askOnceMore(ifAskedUpTo: lost)
    for read in reads.takeExpired(upTo: tick - configuration.readTicksMax) {
      refuse(read.purpose, because: .noLeader, into: &effects)
    }
  }

  private mutating func refuse(
    _ purpose: LinearizableReads.Purpose, because obstacle: PaymentObstacle,
    into effects: inout [ReplicaEffect]
  ) {
    switch purpose {
    case .catchingUp: reads.add(purpose, tick: tick)
    case .read(let token):
      let result: ReadResult = .refused(.unavailable(obstacle))
      effects.append(.answerRead(ReadAnswer(token: token, result: result)))
    case .outcomes(let answer):
      let results: [SubmissionResult] = answer.results.map(\.withoutConfirmation)
      effects.append(.settle(SubmissionAnswer(token: answer.token, results: results)))
    }
  }
}
