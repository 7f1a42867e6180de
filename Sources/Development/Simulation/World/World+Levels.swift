import LedgerRecords
import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Rolling upgrades: machines change their version while the world runs.
///
/// The last release is the current code with the base level. An operator takes a machine back only
/// while no log has a higher level. A leader may raise it in the next moment; the machine is then
/// refused until it is upgraded again, at the latest when the faults end.
extension World {
  /// Returns the features of a host's next process.
  func features(of host: SimulatedHost) -> FeatureSet {
    var features = FeatureSet()
    features.level = host.level
    features.trial = LevelSafety.trial
    if options.canary == .downMemberCounted { features.canary = .countsDownMembers }
    if options.canary == .levelNotAwaited { features.canary = .logsAboveLevel }
    return features
  }

  /// Returns an operator's next step in an upgrade. Returns false if there is none for this
  /// machine.
  func continueUpgrade(at host: SimulatedHost) -> Bool {
    if levelRandom.chance(options.levels.finalizePermille) {
      guard host.process != nil else { return false }
      ask(.raiseLevel(to: nil), at: host)
      return true
    }
    // Most steps go forward, so that many worlds reach the new level.
    let behind = hosts.filter { $0.level < FeatureLevel.current }
    let mayGoBack = checks.levels.highestLogged <= FeatureLevel.base
    if mayGoBack, host.level == FeatureLevel.current, levelRandom.chance(300) {
      statistics.takenBackCount += 1
      install(FeatureLevel.base, on: host)
      return true
    }
    guard !behind.isEmpty else { return false }
    install(FeatureLevel.current, on: levelRandom.pick(behind))
    return true
  }

  /// Upgrades the machines that cannot follow a log's level.
  func upgradeStragglers() {
    for host in hosts where host.level < checks.levels.highestLogged {
      install(FeatureLevel.current, on: host)
    }
  }

  /// Upgrades a machine whose repair has fetched batches of a level that it does not know. A real
  /// node does not start on such a log.
  func upgradeIfLogIsNewer(_ host: SimulatedHost) {
    guard host.level < checks.levels.highestLogged,
      host.log.contains(where: { $0.raisedLevel ?? 0 > host.level })
    else { return }
    install(FeatureLevel.current, on: host)
  }

  private func install(_ level: Int64, on host: SimulatedHost) {
    crash(host, losesPower: false, "stopped to change its version")
    host.level = level
    trace.note(now, "node \(host.id.rawValue) gets feature level \(level)")
  }

  /// Checks a batch that a node appends to its log.
  func checkLevel(of batch: Batch, at host: SimulatedHost) {
    check { () throws(Violation) in
      guard let (before, level) = try checks.levels.appends(batch, at: host) else { return }
      let members = host.log.reversed().lazy.compactMap(\.membershipChange).first?.members
      try checks.levels.raises(
        from: before, to: level, at: host, members: (members ?? host.configured).map(\.id))
      if before > FeatureLevel.first { statistics.levelRaiseCount += 1 }
    }
  }

  /// Returns whether a host's version knows these operations. If it does, they count as a request
  /// for the level that they need.
  func accepts(_ requests: [ClientOperation], at host: SimulatedHost) -> Bool {
    let needed = requests.map(\.simulatedLevel).max() ?? FeatureLevel.first
    guard needed <= host.level else { return false }
    checks.levels.request(needed)
    return true
  }

  /// Returns whether a host's version knows an operator's request. If it does, that counts as a
  /// request for the level that it needs.
  func accepts(_ request: OperatorRequest, at host: SimulatedHost) -> Bool {
    let needed = request == .raiseLevel(to: nil) ? FeatureLevel.current : request.featureLevel
    guard needed <= host.level else { return false }
    checks.levels.request(needed)
    return true
  }
}

extension ClientOperation {
  /// The level that the operation needs in a world, where one currency is an invented feature.
  var simulatedLevel: Int64 {
    payment()?.currency == LevelSafety.trialCurrency ? LevelSafety.trial.level : featureLevel
  }
}
