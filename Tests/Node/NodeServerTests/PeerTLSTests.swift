import Bytes
import Certificates
import Foundation
import Logging
import NodeRuntime
import Replica
import SegmentLog
import Synchronization
import Telemetry
import Testing
import X509

@testable import NodeAPI
@testable import NodeServer

/// Collects log lines.
private final class LogLines: LogHandler, Sendable {
  private let lines = Mutex("")
  var text: String { lines.withLock { $0 } }

  var metadata: Logger.Metadata {
    get { [:] }
    set {}
  }
  var logLevel: Logger.Level {
    get { .info }
    set {}
  }

  subscript(metadataKey _: String) -> Logger.Metadata.Value? {
    get { nil }
    set {}
  }

  func log(event: LogEvent) {
    lines.withLock { $0 += "\(event.message) \(event.metadata ?? [:])\n" }
  }
}

/// Certificates of a cluster in a temporary directory.
private final class CertificateLab: Sendable {
  let directory = NSTemporaryDirectory() + "syncpay-tls-\(UUID().uuidString)"
  let authority: CertificateAuthority
  private let now = Int64(Date().timeIntervalSince1970)

  init() throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    authority = try CertificateAuthority(
      cluster: "syncpay", name: "peers", validity: now - 1000 * day...now + 1000 * day)
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  /// The TLS side of a node whose certificate is for `party`, valid during these days from now.
  func tls(
    _ party: CertificateParty, days: ClosedRange<Int64> = -1...1,
    by issuer: CertificateAuthority? = nil, trusting roots: [CertificateAuthority]? = nil,
    isRequired: Bool = true, appending appended: String = ""
  ) throws -> PeerTLS {
    let pair = try (issuer ?? authority).issue(
      party, validity: now + days.lowerBound * day...now + days.upperBound * day)
    let trusted = path()
    let files = TLSFiles(certificate: path(), key: path(), authorities: trusted)
    try write(pair.certificatePEM + appended, files.certificate)
    try write(pair.keyPEM, files.key)
    try write((roots ?? [authority]).map(\.own.certificatePEM).joined(), trusted)
    return PeerTLS(
      try TLSIdentity(files), isRequired: isRequired, cluster: "syncpay",
      clock: CorrectedClock(HostClock(), unsynchronizedSeconds: 7 * day))
  }

  func write(_ text: String, _ path: String) throws {
    try text.write(toFile: path, atomically: true, encoding: .utf8)
  }

  private func path() -> String { directory + "/\(UUID().uuidString).pem" }
}

private let day: Int64 = 86_400

/// Connections between nodes with TLS, over real sockets.
@Suite struct PeerTLSTests {
  private static func node(_ number: UInt16, of cluster: String = "syncpay") -> CertificateParty {
    .node(cluster: cluster, number: number)
  }

  /// A certificate, or its absence, with which node 2 tries to connect to node 1.
  enum Trial: CaseIterable {
    case valid, expiredWithinTheError, withoutTLS, otherAuthority, otherCluster, otherNumber, client
    case expired, notYetValid

    /// Part of the line that node 1 logs; nil if it accepts the connection.
    var refusal: String? {
      switch self {
      case .valid, .expiredWithinTheError: nil
      case .withoutTLS: "the other side does not use TLS"
      case .otherAuthority: "no trusted CA has issued the certificate"
      case .otherCluster, .otherNumber, .client: "its certificate does not identify it as that node"
      case .expired: "the certificate expired at"
      case .notYetValid: "the certificate is not valid before"
      }
    }

    fileprivate func tls(_ lab: CertificateLab) throws -> PeerTLS? {
      switch self {
      case .valid: try lab.tls(node(2))
      case .expiredWithinTheError: try lab.tls(node(2), days: -90 ... -6)
      case .withoutTLS: nil
      case .otherAuthority: try lab.tls(node(2), by: try CertificateLab().authority)
      case .otherCluster: try lab.tls(node(2, of: "other"))
      case .otherNumber: try lab.tls(node(3))
      case .client: try lab.tls(.client(cluster: "syncpay", name: "2"))
      case .expired: try lab.tls(node(2), days: -90 ... -8)
      case .notYetValid: try lab.tls(node(2), days: 8...90)
      }
    }
  }

  @Test(.timeLimit(.minutes(10)), arguments: Trial.allCases)
  func `only a member's valid certificate is accepted`(trial: Trial) async throws {
    let lab = try CertificateLab()
    let lines = LogLines()
    let counters = NodeCounters()
    let cluster = ClusterID(name: "syncpay")
    let first = try await SilentPeer(
      NodeID(1), directoryID: 11, cluster: cluster, tls: lab.tls(Self.node(1)), counters: counters,
      logger: Logger(label: "test", factory: { _ in lines }))
    let second = try await SilentPeer(
      NodeID(2), directoryID: 22, cluster: cluster,
      members: [(NodeID(1), try #require(HostPort("127.0.0.1:\(first.port)")))],
      tls: try trial.tls(lab))
    if let refusal = trial.refusal {
      try await eventually("node 1 logs: \(refusal); it logs: \(lines.text)") {
        lines.text.contains(refusal)
      }
      #expect(first.heard.connectionCount == 0 && second.heard.connectionCount == 0)
      #expect(counters.authenticationFailures.all["peer_certificate"] ?? 0 > 0)
    } else {
      try await eventually("they connect; node 1 logs: \(lines.text)") {
        second.say(to: NodeID(1))
        return first.heard.messageCount > 0
      }
    }
    for peer in [first, second] { try await peer.stop() }
  }

  /// Each further certificate multiplies the orders in which they may form a chain.
  @Test(.timeLimit(.minutes(10))) func `a long chain is refused before it is verified`()
    async throws
  {
    let lab = try CertificateLab()
    let lines = LogLines()
    let others = try (0..<12).map { _ in try CertificateLab().authority.own.certificatePEM }
      .joined()
    let first = try await SilentPeer(
      NodeID(1), directoryID: 11, cluster: ClusterID(name: "syncpay"), tls: lab.tls(Self.node(1)),
      logger: Logger(label: "test", factory: { _ in lines }))
    let second = try await SilentPeer(
      NodeID(2), directoryID: 22, cluster: ClusterID(name: "syncpay"),
      members: [(NodeID(1), try #require(HostPort("127.0.0.1:\(first.port)")))],
      tls: try lab.tls(Self.node(2), appending: others))
    try await eventually("node 1 refuses it: \(lines.text)") {
      lines.text.contains("too many certificates were presented")
    }
    #expect(first.heard.connectionCount == 0)
    for peer in [first, second] { try await peer.stop() }
  }

  @Test(.timeLimit(.minutes(10)), arguments: [(true, false), (false, true), (false, false)])
  func `while a cluster is changed to TLS, nodes with and without it connect`(
    firstHasTLS: Bool, secondHasTLS: Bool
  ) async throws {
    let lab = try CertificateLab()
    let cluster = ClusterID(name: "syncpay")
    let ports = [try freePort(), try freePort()]
    let members = try ports.enumerated().map { number, port in
      (id: NodeID(UInt16(number + 1)), address: try #require(HostPort("127.0.0.1:\(port)")))
    }
    func peer(_ number: UInt16, _ hasTLS: Bool) async throws -> SilentPeer {
      try await SilentPeer(
        NodeID(number), directoryID: UInt64(number) * 11, cluster: cluster,
        port: ports[Int(number) - 1], members: members,
        tls: hasTLS ? try lab.tls(Self.node(number), isRequired: false) : nil)
    }
    let first = try await peer(1, firstHasTLS)
    let second = try await peer(2, secondHasTLS)
    try await eventually("both receive messages") {
      first.say(to: NodeID(2))
      second.say(to: NodeID(1))
      return first.heard.messageCount > 0 && second.heard.messageCount > 0
    }
    for peer in [first, second] { try await peer.stop() }
  }

  @Test(.timeLimit(.minutes(10)))
  func
    `new files are used at once, and an authority that is not trusted any more ends connections`()
    async throws
  {
    let lab = try CertificateLab()
    let next = try CertificateLab().authority
    let cluster = ClusterID(name: "syncpay")
    let tls = try lab.tls(Self.node(1), trusting: [lab.authority, next])
    let first = try await SilentPeer(NodeID(1), directoryID: 11, cluster: cluster, tls: tls)
    let second = try await SilentPeer(
      NodeID(2), directoryID: 22, cluster: cluster,
      members: [(NodeID(1), try #require(HostPort("127.0.0.1:\(first.port)")))],
      tls: lab.tls(Self.node(2)))
    try await eventually("they connect") {
      first.heard.connectionCount == 1 && second.heard.connectionCount == 1
    }
    #expect(try !tls.identity.reload())
    // A file that cannot be used changes nothing.
    let trusted = try #require(tls.identity.files.authorities)
    try lab.write("", trusted)
    #expect(throws: TLSFileProblem.self) { try tls.identity.reload() }
    first.reviewCertificates()
    try await Task.sleep(for: .milliseconds(300))
    #expect(!first.heard.wasLost)
    try lab.write(next.own.certificatePEM, trusted)
    #expect(try tls.identity.reload())
    first.reviewCertificates()
    try await eventually("the connection is closed") { first.heard.wasLost && second.heard.wasLost }
    #expect(second.heard.refusedConnection == 1)
    for peer in [first, second] { try await peer.stop() }
  }
}
