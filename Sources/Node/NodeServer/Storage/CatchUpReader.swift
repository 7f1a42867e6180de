import Bytes
import HostFiles
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Reads batches from the disk for followers that need older batches than memory holds.
///
/// It uses its own thread, below the priority of payments: if these wait for the follower, the
/// processors are free. Requests of each peer are processed one at a time and in order, so the sent
/// batches have no gaps.
///
/// `@unchecked Sendable`: `queues` is used on `loop` only; every job returns there.
final class CatchUpReader<FileSystem: LogFileSystem>: @unchecked Sendable {
  private struct Queue {
    /// The request that is being read.
    var current: AppendRequest?
    var waiting: [AppendRequest] = []
  }

  /// Maximum number of waiting requests for one peer. Further ones are dropped: consensus asks
  /// again after the follower's next answer.
  private static var waitingMax: Int { 4 }

  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let reader: LogReader<FileSystem>
  private let transport: PeerTransport
  private let logger: Logger
  private let met: @Sendable (LogError) -> Void
  private var queues: [NodeID: Queue] = [:]

  /// Creates a reader. `pool` must be started and have one thread. `met` receives all read errors.
  init(
    loop: any EventLoop, pool: NIOThreadPool, reader: LogReader<FileSystem>,
    transport: PeerTransport, logger: Logger, met: @escaping @Sendable (LogError) -> Void
  ) {
    self.loop = loop
    self.pool = pool
    self.reader = reader
    self.transport = transport
    self.logger = logger
    self.met = met
  }

  /// Reads and sends all entries of a request. On the loop.
  func readAndSend(_ request: AppendRequest, to peer: NodeID) {
    var queue = queues[peer, default: Queue()]
    // Requests of earlier terms are obsolete.
    queue.waiting.removeAll { $0.term != request.term || $0.previous == request.previous }
    // The same request comes again if reading takes long.
    let isBeingRead =
      queue.current.map { $0.term == request.term && $0.previous == request.previous } ?? false
    if !isBeingRead, queue.waiting.count < Self.waitingMax { queue.waiting.append(request) }
    queues[peer] = queue
    readNext(peer)
  }

  private func readNext(_ peer: NodeID) {
    guard var queue = queues[peer], queue.current == nil, !queue.waiting.isEmpty else { return }
    let request = queue.waiting.removeFirst()
    queue.current = request
    queues[peer] = queue
    pool.submit { [self] state in
      if case .active = state { read(request, for: peer) }
      loop.execute {
        self.queues[peer]?.current = nil
        self.readNext(peer)
      }
    }
  }

  /// Reads and sends batches for a node with a damaged log, as many as fit one frame. On the loop.
  func readAndSend(_ request: BatchesRequest, ends: LogEnds, to peer: NodeID) {
    pool.submit { [self] state in
      guard case .active = state else { return }
      let answer = read(request, ends)
      loop.execute {
        self.transport.send(.batches(answer), to: peer)
        self.transport.flush()
      }
    }
  }

  /// On the pool.
  private func read(_ request: BatchesRequest, _ ends: LogEnds) -> BatchesAnswer {
    HostThread.giveWay()
    return reader.answer(request, ends: ends) { error in
      logger.error(
        "cannot read the log for a peer that is repairing its own",
        metadata: ["error": "\(error.sentence)"])
      met(error)
    }
  }

  /// On the pool.
  private func read(_ request: AppendRequest, for peer: NodeID) {
    HostThread.giveWay()
    var pieces = CatchUpBatches(request, reader: reader)
    do {
      while let piece = try pieces.next() { send(piece.request, piece.batches, to: peer) }
    } catch {
      logger.error(
        "cannot read the log for a peer",
        metadata: ["peer": "\(peer.rawValue)", "error": "\(error.sentence)"])
      met(error)
    }
  }

  private func send(_ request: AppendRequest, _ batches: [Batch], to peer: NodeID) {
    loop.execute {
      for part in AppendParts(request: request, batches: batches) {
        self.transport.send(.append(part.request, batches: part.batches), to: peer)
      }
      self.transport.flush()
    }
  }
}
