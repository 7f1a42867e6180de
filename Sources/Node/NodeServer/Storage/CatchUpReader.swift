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
/// processors are free.
///
/// `@unchecked Sendable`: `queues` and `loaded` are used on `loop` only; every job returns there.
final class CatchUpReader<FileSystem: LogFileSystem>: @unchecked Sendable {
  /// Receives the batches that were read for a follower. Set it before the first request.
  var loaded: ((AppendRequest, [Batch], NodeID) -> Void)?

  private let byteLimit: Int
  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let reader: LogReader<FileSystem>
  private let transport: PeerTransport
  private let logger: Logger
  private let met: @Sendable (LogError) -> Void
  private var queues: [NodeID: CatchUpQueue] = [:]

  /// Creates a reader. `pool` must be started and have one thread. `met` receives all read errors.
  init(
    loop: any EventLoop, pool: NIOThreadPool, reader: LogReader<FileSystem>, byteLimit: Int,
    transport: PeerTransport, logger: Logger, met: @escaping @Sendable (LogError) -> Void
  ) {
    self.loop = loop
    self.pool = pool
    self.reader = reader
    self.byteLimit = byteLimit
    self.transport = transport
    self.logger = logger
    self.met = met
  }

  /// Reads the first batches of a request. On the loop.
  func readAndSend(_ request: AppendRequest, to peer: NodeID) {
    queues[peer, default: CatchUpQueue()].add(request)
    readNext(peer)
  }

  private func readNext(_ peer: NodeID) {
    guard let request = queues[peer]?.begin() else { return }
    pool.submit { [self] state in
      guard case .active = state else { return }
      let batches: [Batch] = read(request, for: peer)
      loop.execute {
        self.queues[peer]?.end()
        self.loaded?(request, batches, peer)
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
  private func read(_ request: AppendRequest, for peer: NodeID) -> [Batch] {
    HostThread.giveWay()
    do {
      return try reader.batches(of: request, byteLimit: byteLimit)
    } catch {
      logger.error(
        "cannot read the log for a peer",
        metadata: ["peer": "\(peer.rawValue)", "error": "\(error.sentence)"])
      met(error)
      return []
    }
  }
}
