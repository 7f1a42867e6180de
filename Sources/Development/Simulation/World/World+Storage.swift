import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension World {
  /// Starts the next group of storage work if none is in progress. Work that arrives meanwhile
  /// forms the next group.
  func runStorage(_ host: SimulatedHost) {
    guard let process = host.process, !process.isStoring, !process.environment.waiting.isEmpty
    else { return }
    process.isStoring = true
    process.current = process.environment.waiting
    process.environment.waiting = []
    let base = nodeRandom.span(30 * Span.microsecond...400 * Span.microsecond)
    schedule(
      .stored(host.position, life: host.life),
      in: base * host.diskSlowness + host.diskHang + host.diskDelay)
    host.diskHang = 0
  }

  /// The duration of a group is over: its file operations are carried out now, and the node
  /// receives the result.
  func finishStorage(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process, process.isStoring else { return }
    guard host.hungPart != .disk else {
      return schedule(.stored(host.position, life: life), in: Self.hangCheckInterval)
    }
    repairBeforeCut(host, process.current)
    if host.disk.faults.failsNextSync { host.disk.faults.tearsInOrder = !mayScatter(host) }
    do {
      let report = try process.performCurrent()
      noteStored(host, process.current)
      process.isStoring = false
      process.current = []
      act(host, life) { node, _ in node.stored(report) }
      sealed(report.sealed, at: host, life)
      runStorage(host)
    } catch {
      guard host.disk.takeHit() || host.disk.isDamaged else {
        return fail(
          "storage succeeds on a working disk", "node \(host.id.rawValue): \(error)")
      }
      // Storage work that failed half-way is not repeated when the process ends.
      process.isStoring = false
      host.mayBeTorn = true
      crash(host, losesPower: false, "storage failed: \(error)")
    }
  }

  private func noteStored(_ host: SimulatedHost, _ group: [StorageWork]) {
    for work in group {
      switch work {
      case .command(.append(let batches)):
        for batch in batches {
          host.durability.append(batch.header.hash)
          noteBatch(batch, at: host)
        }
      case .command(.truncate(let index)): host.durability.cut(from: index)
      case .command(.hardState(_, let commit, _)): host.vouched = commit
      case .command(.seal), .command(.indexInterval), .command(.startNumber), .release: break
      }
    }
    if host.process?.environment.waiting.isEmpty ?? true { host.durability.settled() }
  }

  /// Schedules a read from the segment files for a follower that needs batches no longer in memory.
  ///
  /// Reads for one peer run one at a time, as in `CatchUpReader` of NodeServer.
  func read(_ request: AppendRequest, for peer: NodeID, at host: SimulatedHost) {
    host.catchUps[peer, default: CatchUpQueue()].add(request)
    readNext(for: peer, at: host)
  }

  private func readNext(for peer: NodeID, at host: SimulatedHost) {
    guard let request = host.catchUps[peer]?.begin() else { return }
    schedule(
      .readDone(host.position, life: host.life, request, peer: peer),
      in: nodeRandom.span(50 * Span.microsecond...2 * Span.millisecond) * host.diskSlowness)
  }

  func finishRead(_ request: AppendRequest, for peer: NodeID, at host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process else { return }
    statistics.catchUpReads += 1
    var batches: [Batch] = []
    defer {
      host.catchUps[peer]?.end()
      act(host, life) { node, _ in node.loaded(request, batches, for: peer) }
      readNext(for: peer, at: host)
    }
    do {
      batches = try process.reader.batches(of: request, byteLimit: host.options.appendByteCountMax)
    } catch {
      trace.note(now, "node \(host.id.rawValue) cannot read batches for a peer: \(error)")
      met(error, at: host)
      guard host.disk.takeHit() || host.disk.isDamaged else {
        return fail(
          "reading succeeds on a working disk", "node \(host.id.rawValue): \(error)")
      }
    }
  }

  /// Schedules a read from the segment files for a node that repairs its log.
  func read(_ request: BatchesRequest, _ ends: LogEnds, for peer: NodeID, at host: SimulatedHost) {
    schedule(
      .rangeRead(host.position, life: host.life, request, ends, peer: peer),
      in: nodeRandom.span(50 * Span.microsecond...2 * Span.millisecond) * host.diskSlowness)
  }

  func finishRead(
    _ request: BatchesRequest, _ ends: LogEnds, for peer: NodeID, at host: SimulatedHost,
    _ life: Int
  ) {
    guard host.life == life, let process = host.process else { return }
    let answer = process.reader.answer(request, ends: ends) { met($0, at: host) }
    send(.batches(answer), from: host, to: peer)
  }
}
