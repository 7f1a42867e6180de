import Bytes
import CommandKit
import Evidence
import Glibc
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Replica
import SegmentLog
import Synchronization
import Testing
import Trust

@testable import NodeAPI
@testable import NodeServer

let quiet = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })

/// A free port of this host.
func freePort() throws -> Int { try LoopbackPorts.reserve(1)[0] }

/// Waits until `condition` holds, at most 20 seconds.
func eventually(_ what: String, _ condition: () -> Bool) async throws {
  for _ in 0..<2000 {
    if condition() { return }
    try await Task.sleep(for: .milliseconds(10))
  }
  throw TooLate(what: what)
}

/// Thrown when a condition does not hold in time.
private struct TooLate: Error { let what: String }

/// A peer that proves its identity over real connections, and sends nothing more.
final class SilentPeer: PeerTransportDelegate, Sendable {
  struct Heard {
    var connectionCount = 0
    var messageCount = 0
    /// Number of the first connection on which it was refused; nil if it was not.
    var refusedConnection: Int?
    var wasLost: Bool { lostCount > 0 }
    var lostCount = 0
  }

  let port: Int
  private let loop: any EventLoop
  private let transport: PeerTransport
  private let state = Mutex(Heard())

  var heard: Heard { state.withLock { $0 } }

  init(
    _ id: NodeID, directoryID: UInt64, cluster: ClusterID, port: Int? = nil,
    members: [(id: NodeID, address: HostPort)] = [], tls: PeerTLS? = nil,
    counters: NodeCounters = NodeCounters(), logger: Logger = quiet
  ) async throws {
    let port = try port ?? freePort()
    self.port = port
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    self.loop = loop
    let seed = [UInt8](repeating: UInt8(directoryID), count: NoteSigner.seedByteCount)
    let signer = try #require(NodeSigner(seed: seed, node: id, cluster: cluster))
    let transport = PeerTransport(
      loop: loop,
      credentials: PeerCredentials(
        cluster: cluster, node: id, directoryID: directoryID, start: 1,
        session: .random(in: 1 ... .max),
        signer: signer),
      members: members,
      bind: try #require(HostPort("127.0.0.1:\(port)")), tls: tls,
      silenceNanosecondsMax: .max, clock: HostClock(), logger: logger, counters: counters)
    self.transport = transport
    try await loop.flatSubmit {
      transport.delegate = self
      return transport.start()
    }.get()
  }

  func stop() async throws {
    try await loop.flatSubmit { self.transport.close() }.get()
  }

  /// Verifies the certificates of its connections again.
  func reviewCertificates() { loop.execute { self.transport.reviewCertificates() } }

  func say(to peer: NodeID) {
    loop.execute {
      self.transport.send(.digest(index: LogIndex(1), .zero), to: peer)
      self.transport.flush()
    }
  }

  var membersSequence: EventSequence { .zero }
  func admission(
    of peer: NodeID, _ identity: PeerIdentity, by steps: [SuccessionStep]
  ) -> PeerAdmission { .admitted }
  func succession(after sequence: EventSequence) -> [SuccessionStep] { [] }
  func isOldCopy(newerStart: UInt64, announced: PeerHistory?) {}
  func peerConnected(_ peer: NodeID, _ identity: PeerIdentity) {
    state.withLock { $0.connectionCount += 1 }
  }
  func peerLost(_ peer: NodeID) { state.withLock { $0.lostCount += 1 } }
  func peerSaid(_ message: PeerMessage, peer: NodeID, at time: HostTime) {
    state.withLock { state in
      state.messageCount += 1
      if case .refused = message, state.refusedConnection == nil {
        state.refusedConnection = state.connectionCount
      }
    }
  }
  func peersRead() {}
}
