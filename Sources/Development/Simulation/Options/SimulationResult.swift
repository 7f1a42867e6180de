/// Counters of one simulated world, or the sum of many.
package struct SimulationStatistics: Sendable {
  /// Virtual time, nanoseconds.
  package var virtualNanoseconds: Int64 = 0
  /// Processed events of all kinds.
  package var eventCount = 0
  /// Peer messages sent.
  package var messageCount = 0
  /// Payments that clients started.
  package var operationCount = 0
  /// Payments answered as applied or as duplicate.
  package var acknowledgedCount = 0
  /// Look-ups by transaction id.
  package var lookupCount = 0
  /// Granted linearizable reads.
  package var readCount = 0
  /// Completed operator requests.
  package var operatorCount = 0
  /// Committed batches.
  package var committedBatches = 0
  /// Won elections.
  package var electionCount = 0
  /// Closed segments.
  package var segmentCount = 0
  /// Clock readings whose bound was compared with true time.
  package var boundChecks = 0
  /// Reads from segment files for followers that were behind.
  package var catchUpReads = 0
  /// Checkpoints signed by a majority, counted once per node that holds them.
  package var checkpointCount = 0
  /// Audits of the disks after crashes.
  package var auditCount = 0
  /// Searches for old payments in files.
  package var searchCount = 0
  /// Ledger snapshots written.
  package var snapshotCount = 0
  /// Starts from a snapshot.
  package var snapshotStarts = 0
  /// Snapshots that were rejected, at a start or when the next one was built.
  package var snapshotsPassedOver = 0
  /// Sealed segments that running nodes repaired.
  package var scrubbedSegments = 0
  /// Committed configurations that differ from the previous one.
  package var memberChangeCount = 0
  /// Nodes that started under a new number.
  package var newNodeCount = 0
  /// Worlds at whose end a majority lost its disks.
  package var lostMajorityCount = 0
  /// Worlds at whose end a majority was restored from a backup.
  package var restoreCount: Int = 0
  /// Nodes that then knew that they were outdated.
  package var outdatedCount: Int = 0
  /// Connections refused because of an unexpected data directory id.
  package var storesRefused = 0
  /// Machines that were taken back to the earlier version.
  package var takenBackCount = 0
  /// Raises of the feature level by a node that started with a log.
  package var levelRaiseCount = 0
  /// Calls that were refused because a member could not follow the level that they need.
  package var notUpgradedCount = 0
  /// Acknowledged payments that need the present feature level.
  package var newPaymentCount = 0
  /// Started processes, including the first one of each host.
  package var startCount = 0
  /// Starts that failed because of a disk error and were retried.
  package var failedStarts = 0
  /// Damaged batches that only later batches certify, not the hard state.
  package var unvouchedDamageCount = 0
  /// Started repairs of damaged logs with batches from other nodes.
  package var repairCount = 0
  /// Hosts that cannot start again because of damage.
  package var lostHosts = 0
  /// Disk operations that failed because of an injected fault.
  package var diskFaultHits = 0
  /// Faults by kind, in the order of ``FaultKind/allCases``.
  package var faults = [Int](repeating: 0, count: FaultKind.allCases.count)
  /// Longest time from the end of the faults until the cluster settled, nanoseconds.
  package var settledAfterMax: Int64 = 0
  /// Breakages of a settled cluster.
  package var breakageCount: Int = 0
  /// Leaders that have begun to give up their role because of a stall.
  package var resignationCount: Int = 0
  /// Longest time from a breakage until payments were known to go on, nanoseconds.
  package var resumedAfterMax: Int64 = 0

  /// All counters at zero.
  package init() {}

  /// Counts one fault.
  mutating func count(_ kind: FaultKind) {
    if let position = FaultKind.allCases.firstIndex(of: kind) { faults[position] += 1 }
  }

  /// Adds the counters of another world.
  package mutating func add(_ other: SimulationStatistics) {
    virtualNanoseconds += other.virtualNanoseconds
    eventCount += other.eventCount
    messageCount += other.messageCount
    operationCount += other.operationCount
    acknowledgedCount += other.acknowledgedCount
    lookupCount += other.lookupCount
    readCount += other.readCount
    operatorCount += other.operatorCount
    committedBatches += other.committedBatches
    electionCount += other.electionCount
    segmentCount += other.segmentCount
    boundChecks += other.boundChecks
    catchUpReads += other.catchUpReads
    checkpointCount += other.checkpointCount
    auditCount += other.auditCount
    searchCount += other.searchCount
    snapshotCount += other.snapshotCount
    snapshotStarts += other.snapshotStarts
    snapshotsPassedOver += other.snapshotsPassedOver
    scrubbedSegments += other.scrubbedSegments
    startCount += other.startCount
    memberChangeCount += other.memberChangeCount
    newNodeCount += other.newNodeCount
    lostMajorityCount += other.lostMajorityCount
    restoreCount += other.restoreCount
    outdatedCount += other.outdatedCount
    storesRefused += other.storesRefused
    takenBackCount += other.takenBackCount
    levelRaiseCount += other.levelRaiseCount
    notUpgradedCount += other.notUpgradedCount
    newPaymentCount += other.newPaymentCount
    unvouchedDamageCount += other.unvouchedDamageCount
    failedStarts += other.failedStarts
    lostHosts += other.lostHosts
    repairCount += other.repairCount
    diskFaultHits += other.diskFaultHits
    for position in faults.indices { faults[position] += other.faults[position] }
    settledAfterMax = max(settledAfterMax, other.settledAfterMax)
    breakageCount += other.breakageCount
    resignationCount += other.resignationCount
    resumedAfterMax = max(resumedAfterMax, other.resumedAfterMax)
  }

  /// The counters as lines of text.
  package var lines: [String] {
    let counts = zip(FaultKind.allCases, faults).filter { $0.1 > 0 }
      .map { "\($0.0.rawValue) \($0.1)" }.joined(separator: ", ")
    return [
      "virtual time \(virtualNanoseconds / Span.second) s, \(eventCount) events, "
        + "\(messageCount) messages, \(startCount) starts",
      "\(operationCount) payments, \(acknowledgedCount) acknowledged, \(lookupCount) look-ups, "
        + "\(readCount) linearizable reads, \(operatorCount) operator requests, "
        + "\(committedBatches) batches, \(segmentCount) segments, \(electionCount) elections, "
        + "\(catchUpReads) catch-up reads",
      "\(boundChecks) clock bounds compared with true time; \(snapshotCount) snapshots, "
        + "\(snapshotStarts) starts from a snapshot, \(snapshotsPassedOver) snapshots rejected; "
        + "\(checkpointCount) signed checkpoints; \(auditCount) audits after crashes; "
        + "\(searchCount) searches for old payments",
      "faults: \(counts.isEmpty ? "none" : counts); \(diskFaultHits) disk operations failed, "
        + "\(failedStarts) starts failed, \(repairCount) repairs, "
        + "\(scrubbedSegments) segments repaired by running nodes, "
        + "\(lostHosts) hosts lost to damage, "
        + "\(unvouchedDamageCount) batches damaged beyond the recorded commit index",
      "\(memberChangeCount) membership changes, \(newNodeCount) nodes under new numbers, "
        + "\(lostMajorityCount) lost majorities, "
        + "\(storesRefused) connections refused from nodes that lost their disks",
      "\(restoreCount) majorities restored from a backup, \(outdatedCount) nodes outdated",
      "\(levelRaiseCount) feature levels raised after an upgrade, \(takenBackCount) nodes taken "
        + "back; payments that need the new level: \(newPaymentCount) acknowledged, "
        + "\(notUpgradedCount) refused for a member",
      "\(breakageCount) breakages, after which payments went on within "
        + "\(resumedAfterMax / Span.millisecond) ms; \(resignationCount) stalled leaders resigned",
      "settled within \(settledAfterMax / Span.millisecond) ms after the faults",
    ]
  }
}

/// Result of one simulated world.
package struct SimulationResult: Sendable {
  /// The options drawn from the seed.
  package let options: SimulationOptions
  /// The first violated property, or nil if all held.
  package let violation: Violation?
  /// Hash of all events. Identical for every run with the same options.
  package let traceHash: UInt64
  /// Lines of the trace; empty if the trace was not kept.
  package let trace: [String]
  /// Counters of the run.
  package let statistics: SimulationStatistics
  /// All files of all nodes (`node1/log/…`) after a violation; otherwise empty.
  package let files: [(path: String, bytes: [UInt8])]
}
