import LedgerRecords
import Bytes
import HybridTime
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Replica
import SegmentLog

/// Writes this node's journal, `journal/` beside `log/`: answers of clock sources, when its batches
/// arrived and were committed, refused payments, elections, health. It has the same segment format
/// as the log, is readable by the same tools, and is not replicated.
///
/// Records are collected for some seconds, then written as one batch and made durable. A crash
/// loses the last seconds. After an error the journal is not written until the next start. The node
/// continues, because the journal is evidence of time and not of money.
///
/// `@unchecked Sendable`: everything is used on `loop` only, except `writer`, which one job at a
/// time uses on the pool.
final class JournalService: @unchecked Sendable {
  private static let flushSeconds: Int64 = 5
  /// Size of waiting records above which the journal is written at once.
  private static let flushByteCount = 64 << 10
  /// Maximum size of records that wait to be written. Further records are dropped and counted.
  private static let waitingByteCountMax = 512 << 10
  /// Maximum number of refused payments that are recorded individually between two flushes, and of
  /// refused changes of the cluster for each client. Further ones are only counted.
  private static let refusedCountMax = 100
  private static let refusedCountMaxOfClient = 5
  /// Maximum number of marks of the log's progress in one group of records.
  private static let markCountMax = 512

  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let logger: Logger
  private let node: NodeID
  private let writer: JournalWriter
  private var waiting = JournalBatch()
  private var progress: LogProgress?
  private var lostCount: UInt64 = 0
  private struct Refused: Hashable {
    let topic: NodeEvent.Topic
    /// The client's address; empty for payments.
    let client: String
    var limit: Int { client.isEmpty ? refusedCountMax : refusedCountMaxOfClient }
  }

  /// Number of refusals since the last flush, of at most ``refusedCountMax`` clients.
  private var refusedCounts: [Refused: Int] = [:]
  private var isWriting = false
  private var hasFailed = false
  private var task: RepeatedTask?
  /// Set while the node stops. Fulfilled when everything is written.
  private var idle: EventLoopPromise<Void>?
  /// Whether writing is paused because the disk is short of space.
  var isHeld = false

  /// Creates a journal; nil if the settings disable it. `pool` must be started.
  init?(
    _ settings: NodeSettings, loop: any EventLoop, pool: NIOThreadPool, logger: Logger
  ) {
    guard settings.keepsJournal else { return nil }
    self.loop = loop
    self.pool = pool
    self.logger = logger
    node = settings.id
    writer = JournalWriter(
      directory: settings.dataDirectory + "/journal", cluster: settings.replica.cluster,
      byteCountMax: UInt64(settings[.journalMegabytes]) << 20)
  }

  /// Records the start of the node, and then writes regularly. On the loop.
  func start(_ reading: ClockReading, lastIndex: LogIndex) {
    take(.started, reading, number: lastIndex.rawValue)
    flush()
    task = loop.scheduleRepeatedTask(
      initialDelay: .seconds(Self.flushSeconds), delay: .seconds(Self.flushSeconds)
    ) { _ in self.flush() }
  }

  /// Records the stop of the node and writes all waiting records. The future succeeds when they are
  /// durable. On the loop.
  func stop(_ reading: ClockReading) -> EventLoopFuture<Void> {
    take(.stopped, reading)
    task?.cancel()
    let promise = loop.makePromise(of: Void.self)
    idle = promise
    flush()
    if !isWriting { finish() }
    return promise.futureResult
  }

  private func finish() {
    idle?.succeed()
    idle = nil
  }

  /// Records a note of the node, if it belongs in the journal. `reading`: clock reading for its
  /// stamp. On the loop.
  func take(_ note: NodeNote, _ reading: @autoclosure () -> ClockReading) {
    switch note {
    case .clockMeasured(let measurement): take(.clockMeasurement(measurement))
    case .logWentOn(let mark, let position): take(mark, from: position)
    case .replica, .peerHealth, .clock, .cosigning:
      guard let nodeEvent = NodeEvent(note, Stamp(reading(), of: node)) else { return }
      take(.nodeEvent(nodeEvent))
    }
  }

  /// Records something that this node refused. On the loop.
  func refused(
    _ topic: NodeEvent.Topic, _ id: TransactionID? = nil, of client: String = "",
    because reason: String, _ reading: @autoclosure () -> ClockReading
  ) {
    var refused = Refused(topic: topic, client: client)
    if refusedCounts[refused] == nil, refusedCounts.count >= Self.refusedCountMax {
      refused = Refused(topic: topic, client: "other clients")
    }
    let count = refusedCounts[refused, default: 0] + 1
    refusedCounts[refused] = count
    guard count <= refused.limit else { return }
    let word = client.isEmpty ? reason : "\(reason), \(client)"
    take(
      .nodeEvent(NodeEvent(stamp: Stamp(reading(), of: node), topic: topic, id: id, word: word)))
  }

  /// Records an event of this node. On the loop.
  private func take(
    _ topic: NodeEvent.Topic, _ reading: ClockReading, number: UInt64 = 0, word: String = ""
  ) {
    take(
      .nodeEvent(
        NodeEvent(
          stamp: Stamp(reading, of: node), topic: topic, number: number, word: word)))
  }

  private func take(_ event: JournalEvent) {
    guard !hasFailed else { return }
    // Earlier progress of the log is recorded before this event.
    if case .nodeEvent = event { endProgress() }
    guard waiting.byteCount < Self.waitingByteCountMax else {
      lostCount += 1
      return
    }
    if lostCount > 0, case .nodeEvent(let nodeEvent) = event {
      let count = lostCount
      lostCount = 0
      waiting.append(
        .nodeEvent(NodeEvent(stamp: nodeEvent.stamp, topic: .lost, number: count)))
    }
    waiting.append(event)
    if waiting.byteCount > Self.flushByteCount { flush() }
  }

  private func take(_ mark: ProgressMark, from position: ReachedIndices) {
    guard !hasFailed else { return }
    var taken = progress ?? LogProgress(node: node, start: position, marks: [])
    progress = nil
    taken.marks.append(mark)
    progress = taken
    if taken.marks.count >= Self.markCountMax { endProgress() }
  }

  /// Converts the collected progress marks into records.
  private func endProgress() {
    guard let ended = progress else { return }
    progress = nil
    guard waiting.byteCount < Self.waitingByteCountMax else {
      lostCount += UInt64(ended.marks.count)
      return
    }
    waiting.append(.logProgress(ended))
    if waiting.byteCount > Self.flushByteCount { flush() }
  }

  /// Records the numbers of refusals that were not recorded individually.
  private func endRefusals() {
    for (refused, count) in refusedCounts.sorted(by: { $0.key.client < $1.key.client })
    where count > refused.limit {
      guard let newest = waiting.newest else { return }
      let word = refused.client.isEmpty ? "more, not named" : "more of \(refused.client)"
      waiting.append(
        .nodeEvent(
          NodeEvent(
            stamp: newest, topic: refused.topic, number: UInt64(count - refused.limit), word: word))
      )
    }
    refusedCounts = [:]
  }

  private func flush() {
    guard !isWriting, !hasFailed else { return }
    if isHeld, idle == nil { return }
    endProgress()
    endRefusals()
    guard !isWriting, !waiting.isEmpty else { return }
    isWriting = true
    let batch = waiting
    waiting = JournalBatch()
    pool.submit { [loop, writer, logger] state in
      guard case .active = state else { return }
      let isFirst = writer.setAside == nil
      let result = Result { () throws(LogError) in try writer.write(batch) }
      if let path = writer.setAside, isFirst {
        logger.error(
          "the journal was changed on disk; it was renamed, and a new one begun",
          metadata: ["directory": "\(path)"])
      }
      loop.execute { self.written(result) }
    }
  }

  private func written(_ result: Result<Void, LogError>) {
    isWriting = false
    if case .failure(let error) = result { fail(error) }
    guard idle != nil else { return }
    flush()
    if !isWriting { finish() }
  }

  private func fail(_ error: LogError) {
    hasFailed = true
    logger.error(
      "the journal cannot be written; the node continues without it",
      metadata: ["error": "\(error.sentence)"])
  }
}
