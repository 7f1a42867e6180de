import LedgerRecords
import Bytes
import HostFiles
import HybridTime
import Ledger
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import DerivedFiles
import Replica
import SegmentLog
import Synchronization

/// Gets missing and corrupted results files again while the node serves: from a peer, or else by a
/// replay of the log. It also sends these files to peers.
final class ResultsRepair: ResultsRestorer {
  /// The time that a peer has for each part.
  private static let answerLimit = TimeAmount.seconds(3)
  /// The maximum number of parts of a file: 4 GiB.
  private static let partCountMax: UInt32 = 1 << 14
  /// The time after which the peers are asked again, a failed replay begins again, and an idle one
  /// ends.
  private static let retryInterval = Duration.seconds(10)

  private let files: DerivedFileDirectory<PosixFileSystem>
  private let reader: LogReader<PosixFileSystem>
  private let configuration: ReplicaConfiguration
  /// Where a replay has its own files.
  private let directory: String
  private let counters: NodeCounters
  private let transport: PeerTransport
  private let pools: (own: NIOThreadPool, sending: NIOThreadPool)
  private let logger: Logger
  private let met: @Sendable (LogError) -> Void
  private let state = Mutex(State())
  private let replay = Mutex<ResultsReplay<PosixFileSystem>?>(nil)
  /// When the replay writes its next snapshot.
  private let saveTime = Mutex(ContinuousClock.now)

  private struct State {
    /// The missing files, keyed by their first events. Each has the time at which the peers are
    /// next asked for it.
    var lost: [EventSequence: (results: LostResults, due: ContinuousClock.Instant)] = [:]
    var peers: Set<NodeID> = []
    var question: (part: ResultsPart, peer: NodeID, answer: EventLoopPromise<[UInt8]>)?
    var task: Task<Void, Never>?
    var isStopped = false
  }

  /// The pools must be started. `met` is called with a replay's errors of the log.
  init(
    _ files: DerivedFileDirectory<PosixFileSystem>, reader: LogReader<PosixFileSystem>,
    _ settings: NodeSettings, transport: PeerTransport,
    pools: (own: NIOThreadPool, sending: NIOThreadPool),
    counters: NodeCounters, logger: Logger, met: @escaping @Sendable (LogError) -> Void
  ) {
    self.files = files
    self.reader = reader
    self.counters = counters
    configuration = settings.replica
    directory = settings.dataDirectory + "/replay"
    self.transport = transport
    self.pools = pools
    self.logger = logger
    self.met = met
    files.restorer = self
  }

  /// Whether a file is being restored.
  var isBusy: Bool { state.withLock { !$0.lost.isEmpty } }

  /// The number of the files that are not restored yet.
  var lostCount: Int { state.withLock { $0.lost.count } }

  /// Restores the files that were missing at the start.
  func start(with missing: [LostResults]) {
    guard let first = missing.first else {
      return ResultsReplay.discard(directory, in: PosixFileSystem())
    }
    logger.warning(
      "files in results/ are missing; they are restored in the background",
      metadata: name(first).merging(["count": "\(missing.count)"]) { $1 })
    counters.foundDamage(in: .results)
    state.withLock { state in
      for lost in missing { state.lost[lost.events.lowerBound] = (lost, .now) }
      state.task = state.task ?? Task.detached { await self.run() }
    }
  }

  func restore(_ lost: LostResults) {
    let isNew = state.withLock { state in
      guard !state.isStopped, state.lost[lost.events.lowerBound] == nil else { return false }
      state.lost[lost.events.lowerBound] = (lost, .now)
      if state.task == nil { state.task = Task.detached { await self.run() } }
      return true
    }
    guard isNew else { return }
    logger.error("the results of a segment cannot be read", metadata: name(lost))
    counters.foundDamage(in: .results)
  }

  /// Stops the repair, and returns when all its work has ended.
  func stop() async {
    let task = state.withLock { state in
      state.isStopped = true
      return state.task
    }
    task?.cancel()
    state.withLock { $0.question }?.answer.succeed([])
    await task?.value
    files.restorer = nil
  }

  private func name(_ lost: LostResults) -> Logger.Metadata {
    ["file": "\(files.name(lost.events))"]
  }

  private func run() async {
    // A reader that meets one missing file often meets the next one, so a replay waits for that.
    var idleEnd = ContinuousClock.now
    while !Task.isCancelled {
      let now = ContinuousClock.now
      let due = state.withLock { $0.lost.values.filter { $0.due <= now } }
      for (lost, _) in due where !Task.isCancelled { await fetch(lost) }
      if isBusy {
        await advanceReplay()
        idleEnd = .now + Self.retryInterval
      } else if .now < idleEnd {
        try? await Task.sleep(for: .milliseconds(10))
      } else {
        replay.withLock { $0 = nil }
        ResultsReplay.discard(directory, in: PosixFileSystem())
        let isOver = state.withLock { state in
          if state.lost.isEmpty { state.task = nil }
          return state.task == nil
        }
        if isOver { return }
      }
    }
  }

  /// Ends the repair of a file if that is whole.
  private func finish(_ lost: LostResults, by source: String) async -> Bool {
    let checked: Void? = try? await pools.own.runBelowPayments { [files] in
      try lost.check(files.open(lost.events))
    }
    guard checked != nil else { return false }
    state.withLock { $0.lost[lost.events.lowerBound] = nil }
    logger.notice(
      "the results of a segment are restored",
      metadata: name(lost).merging(["by": "\(source)"]) { $1 })
    return true
  }

  // MARK: Replay

  private func advanceReplay() async {
    let now = ContinuousClock.now
    let waiting = state.withLock { $0.lost.values.filter { $0.due > now }.map(\.results) }
    guard let first = waiting.map(\.events.lowerBound).min() else { return }
    do {
      let written = try await pools.own.runBelowPayments { try self.advanceReplay(toward: first) }
      for lost in waiting where lost.events.upperBound <= written {
        guard await finish(lost, by: "a replay") else { throw DerivedFileProblem.damaged }
      }
    } catch {
      guard !Task.isCancelled else { return }
      if case ResultsReplay<PosixFileSystem>.Failure.log(let damage) = error { met(damage) }
      replay.withLock { $0 = nil }
      logger.error("a replay could not restore results", metadata: ["reason": "\(error)"])
      try? await Task.sleep(for: Self.retryInterval)
    }
  }

  /// Begins again if the replay has passed `event`. Returns the last event with results.
  private func advanceReplay(toward event: EventSequence) throws -> EventSequence {
    try replay.withLock { present in
      if present?.writtenThrough ?? event >= event {
        present = nil
        present = ResultsReplay(
          PosixFileSystem(), directory: directory, toward: event, reader: reader, results: files,
          configuration: configuration)
        saveTime.withLock { $0 = .now + .seconds(1) }
      }
      try present?.advance()
      let start = ContinuousClock.now
      if start >= saveTime.withLock({ $0 }), present?.writtenThrough ?? event < event {
        present?.save()
        saveTime.withLock { $0 = .now + max((.now - start) * 10, .seconds(1)) }
      }
      return present?.writtenThrough ?? .zero
    }
  }

  // MARK: Peers

  /// Records that a connection to a peer was established or closed.
  func setConnected(_ peer: NodeID, _ isConnected: Bool) {
    state.withLock { state in
      if isConnected { state.peers.insert(peer) } else { state.peers.remove(peer) }
      // The peer may have the files.
      if isConnected { state.lost = state.lost.mapValues { ($0.results, .now) } }
    }
  }

  private func fetch(_ lost: LostResults) async {
    // The failure may have passed.
    if await finish(lost, by: "a second read") { return }
    let peers = state.withLock { $0.peers }
    for peer in peers.sorted() where !Task.isCancelled {
      do { try await copy(lost, from: peer) } catch {
        try? await pools.own.runBelowPayments { [files] in files.remove(lost.events) }
        continue
      }
      if await finish(lost, by: "node \(peer.rawValue)") { return }
    }
    state.withLock { state in
      // With many lost files, the replay must not starve.
      let retryInterval = Self.retryInterval * (1 + state.lost.count / 16)
      if state.peers.isSubset(of: peers) {
        state.lost[lost.events.lowerBound]?.due = .now + retryInterval
      }
    }
  }

  /// Throws unless the peer's file has these results.
  private func copy(_ lost: LostResults, from peer: NodeID) async throws {
    let file = try await pools.own.runBelowPayments { [files] in try files.create(lost.events) }
    for number in 0..<Self.partCountMax {
      let part = ResultsPart(of: lost.events, number: number)
      let bytes = await fetchPart(peer, for: part)
      try await pools.own.runBelowPayments {
        try bytes.withUnsafeBytes { try file.write($0, at: part.offset) }
      }
      if bytes.count < ResultsPart.byteCount { break }
    }
    try await pools.own.runBelowPayments { [files] in
      try lost.check(file)
      try file.sync()
      try files.complete(lost.events)
    }
  }

  /// Returns the bytes of a part, or none if the peer does not respond in time.
  private func fetchPart(_ peer: NodeID, for part: ResultsPart) async -> [UInt8] {
    guard !Task.isCancelled else { return [] }
    let answer = transport.loop.makePromise(of: [UInt8].self)
    let timer = transport.loop.scheduleTask(in: Self.answerLimit) { answer.succeed([]) }
    defer { timer.cancel() }
    state.withLock { $0.question = (part, peer, answer) }
    defer { state.withLock { $0.question = nil } }
    transport.sendLater(.resultsRequest(part), to: peer)
    return (try? await answer.futureResult.get()) ?? []
  }

  /// Takes a peer's response.
  func received(_ part: ResultsPart, _ bytes: [UInt8], from peer: NodeID) {
    guard let question = state.withLock({ $0.question }), question.part == part,
      question.peer == peer
    else { return }
    question.answer.succeed(bytes)
  }

  /// Answers a peer's request, without blocking.
  func send(_ part: ResultsPart, to peer: NodeID) {
    pools.sending.submit { [files, transport] state in
      guard case .active = state else { return }
      HostThread.giveWay()
      func read() throws -> [UInt8] {
        let file = try files.open(part.events)
        let rest = max(try file.size(), part.offset) - part.offset
        var bytes = [UInt8](repeating: 0, count: Int(min(rest, UInt64(ResultsPart.byteCount))))
        try bytes.withUnsafeMutableBytes { try file.read(at: part.offset, into: $0) }
        return bytes
      }
      transport.sendLater(.results(part, (try? read()) ?? []), to: peer)
    }
  }
}
