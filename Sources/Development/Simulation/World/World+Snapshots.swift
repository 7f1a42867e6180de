import Ledger
import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Writes the ledger snapshots of a process, as `SnapshotQueue` of NodeServer does.
struct SimulatedSnapshots {
  var schedule: SnapshotSchedule
  let directory: SnapshotDirectory<SimulatedDisk>
  /// Whether a snapshot is due or being written.
  var isBusy = false
  /// The snapshot that is being written; nil while the ledger cannot give one.
  var image: StateImage?
}

/// Saves the progress of a start at random segments.
struct SimulatedReplay: ReplayMonitor {
  let world: World

  func begin(byteCount: UInt64) {}
  func advance(to byteCount: UInt64) {}
  var isSnapshotDue: Bool { world.nodeRandom.chance(100) }
  func end() {}

  func save(_ work: @escaping Saving) {
    _ = try? work { false }
  }
}

extension World {
  func snapshots(
    of host: SimulatedHost, lastSequence: EventSequence
  ) -> SimulatedSnapshots {
    SimulatedSnapshots(
      schedule: SnapshotSchedule(
        eventsMin: UInt64(host.options.snapshotEventsMin), lastSequence: lastSequence),
      directory: SnapshotDirectory(
        host.disk, dataDirectory: SimulatedHost.directory,
        clusterID: replicaConfiguration(host).cluster))
  }

  /// Segments are sealed and durable. If a snapshot is due, it is scheduled to finish later.
  func sealed(_ seals: [SegmentSeal], at host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process else { return }
    for seal in seals where process.snapshots.schedule.sealed(seal) {
      process.snapshots.isBusy = true
      beginSnapshot(host, life)
    }
  }

  /// Takes the ledger's image if it can give one, otherwise tries again later.
  private func beginSnapshot(_ host: SimulatedHost, _ life: Int) {
    guard let process = host.process else { return }
    process.snapshots.image = image(of: host, life)
    let span = nodeRandom.logarithmicSpan(200 * Span.microsecond...Span.second)
    schedule(.snapshotDue(host.position, life: life), in: span * min(host.diskSlowness, 10))
  }

  private func image(of host: SimulatedHost, _ life: Int) -> StateImage? {
    guard let process = host.process else { return nil }
    if let work = process.ledgerWork { return work.image() }
    guard let work = process.node.lendLedger() else { return nil }
    let image = work.image()
    act(host, life) { node, _ in node.applied(work) }
    return image
  }

  /// The duration of a snapshot is over: its file operations are carried out now, between those of
  /// the log.
  func finishSnapshot(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process, process.snapshots.isBusy else { return }
    guard let image = process.snapshots.image.take() else { return beginSnapshot(host, life) }
    process.snapshots.isBusy = false
    let hitCount = host.disk.hitCount
    do throws(SnapshotProblem) {
      let written = try process.snapshots.directory.write(image)
      process.snapshots.schedule.built(written)
      host.wrote(written.id)
      statistics.snapshotCount += 1
      trace.note(now, "node \(host.id.rawValue) has written snapshot \(written.id)")
    } catch {
      process.snapshots.schedule.built(nil)
      trace.note(now, "node \(host.id.rawValue) cannot write a snapshot: \(error)")
      // Count an injected fault only if it hit this operation. It must not excuse any other
      // failure.
      let isHit = host.disk.hitCount > hitCount && host.disk.takeHit()
      check { () throws(Violation) in
        guard isHit || host.disk.isDamaged else {
          throw Violation(
            "snapshots can be written to a working disk", "node \(host.id.rawValue): \(error)")
        }
      }
    }
  }

  /// Checks that each rejected snapshot was rejected for a reason that the simulation caused.
  func checkPassedOver(_ notes: [SnapshotNote], at host: SimulatedHost) {
    for note in notes {
      statistics.snapshotsPassedOver += 1
      trace.note(now, "node \(host.id.rawValue) rejects snapshot \(note.id): \(note.problem)")
      let isKnown =
        switch note.problem {
        // A crash can tear a footer. The snapshot then cannot be compared with the footer's
        // digests.
        case .segmentNotSealed: true
        case .otherHistory, .otherLedger: host.isSuspect
        case .file: true
        // A read of such a file failed, the disk lost it, or an earlier start removed it.
        case .idFilesMissing:
          host.hasDamagedIDs || host.disk.hitCount > 0 || host.passedOverSnapshots.contains(note.id)
        case .length, .notASnapshot, .unsupportedVersion, .digestMismatch, .otherCluster,
          .misnamed, .malformed, .givenUp:
          host.damagedSnapshots.contains(note.id)
        }
      check { () throws(Violation) in
        guard isKnown else {
          throw Violation(
            "an undamaged snapshot is accepted",
            "node \(host.id.rawValue) rejects snapshot \(note.id): \(note.problem)")
        }
      }
      host.passedOverSnapshots.insert(note.id)
    }
  }

  /// The process ends: the snapshot in progress is interrupted at a random operation.
  func cutSnapshot(_ host: SimulatedHost) {
    guard let process = host.process, let image = process.snapshots.image.take() else { return }
    process.snapshots.isBusy = false
    guard faultRandom.chance(700) else { return }
    host.disk.cutPower(
      afterOperations: Int(faultRandom.logarithmicSpan(1...200)) - 1)
    if let written = try? process.snapshots.directory.write(image) {
      host.wrote(written.id)
    }
    host.disk.powerOn()
  }

  /// Stops a process gracefully: its storage work finishes, then it writes a last snapshot if that
  /// saves the next start enough replay.
  func stopGracefully(_ host: SimulatedHost, _ life: Int) {
    var rounds = 0
    while host.life == life, host.process?.isStoring == true, rounds < 100 {
      finishStorage(host, life)
      rounds += 1
    }
    if host.process?.snapshots.image != nil { finishSnapshot(host, life) }
    guard host.life == life, let process = host.process,
      process.snapshots.schedule.stopping(EventSequence(process.progress.counts.events))
    else { return }
    process.snapshots.isBusy = true
    process.snapshots.image = image(of: host, life)
    // In 20 % of the cases the machine stops before the snapshot is written.
    guard host.process?.snapshots.image != nil, faultRandom.chance(800) else { return }
    finishSnapshot(host, life)
  }

  /// Changes bytes of a random snapshot or file of old transaction ids. Returns false if there is
  /// none.
  func damageSnapshot(_ host: SimulatedHost) -> Bool {
    let paths = host.disk.paths.filter { $0.hasSuffix(".snapshot") || $0.hasSuffix(".ids") }
    guard !paths.isEmpty else { return false }
    let path = faultRandom.pick(paths)
    guard let count = host.disk.bytes(path)?.count, count > 0 else { return false }
    if let id = SnapshotID(fileName: String(path.dropFirst(Self.snapshotDirectory.count + 1))) {
      host.damagedSnapshots.insert(id)
    } else {
      host.hasDamagedIDs = true
    }
    let start = faultRandom.number(0...count - 1)
    let length = faultRandom.pick([1, 16, 512])
    host.disk.corrupt(path, start..<start + length, isTold: false) { bytes, random in
      for position in bytes.indices { bytes[position] ^= UInt8(random.number(1...255)) }
    }
    return true
  }

  /// The snapshots on a host's disk.
  func snapshots(on host: SimulatedHost) -> [SnapshotID] {
    host.disk.paths.compactMap { SnapshotID(fileName: String($0.split(separator: "/").last ?? "")) }
  }

  private static let snapshotDirectory = SimulatedHost.directory + "/snapshots"

  /// Removes all snapshots, so that the next start reads the whole log.
  func removeSnapshots(_ host: SimulatedHost) {
    for path in host.disk.paths where path.hasPrefix(Self.snapshotDirectory) {
      try? host.disk.remove(path)
    }
    try? host.disk.syncDirectory(Self.snapshotDirectory)
  }
}
