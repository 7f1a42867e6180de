import Certificates
import NIOCore
import NIOSSL
import NodeAPI
import NodeRuntime
import Synchronization
import Telemetry
import X509

/// The certificates that clients have presented, by connection.
///
/// They are verified when a request arrives, and again after some seconds. So a certificate that
/// expires, or whose authority is not trusted any more, is refused on open connections too, and the
/// client receives the reason as an answer.
final class ClientCertificates: Sendable {
  typealias Verdict = CertificateVerdict

  /// A certificate with its last verdict.
  private final class Presented: Sendable {
    /// Nil if it cannot be decoded.
    let certificate: Certificate?
    let intermediates: [Certificate]
    let last = Mutex<(verdict: Verdict, nanoseconds: Int64)?>(nil)

    init(_ certificate: Certificate?, intermediates: [Certificate]) {
      (self.certificate, self.intermediates) = (certificate, intermediates)
    }
  }

  private let identity: TLSIdentity
  private let cluster: String
  private let clock: CorrectedClock
  private let counters: NodeCounters
  private let presented = Mutex<[ObjectIdentifier: Presented]>([:])
  /// The intermediate authorities of connections whose handshake is under way.
  private let offered = Mutex<[ObjectIdentifier: [Certificate]]>([:])
  /// Those of accepted certificates. A resumed session has only the client's own certificate.
  private let accepted = Mutex<[Certificate: [Certificate]]>([:])

  /// Most intermediate authorities that are used. The verification tries all orders of them.
  private static let intermediateCountMax = 4
  /// Most certificates whose intermediate authorities are remembered.
  private static let acceptedCountMax = 10_000
  /// Time for which a verdict stays valid, nanoseconds.
  private static let ageNanosecondsMax: Int64 = 5_000_000_000

  init(
    _ settings: NodeSettings, _ identity: TLSIdentity, clock: CorrectedClock,
    _ counters: NodeCounters
  ) {
    self.identity = identity
    self.clock = clock
    self.counters = counters
    cluster = settings.clusterName
  }

  /// Remembers what a client has sent after its own certificate, during the TLS handshake.
  func note(intermediates: ArraySlice<NIOSSLCertificate>, of channel: ObjectIdentifier) {
    let decoded = intermediates.prefix(Self.intermediateCountMax).compactMap(Certificate.init)
    offered.withLock { $0[channel] = decoded }
  }

  /// Remembers the certificate of a connection, if its client has presented one. On the channel's
  /// event loop, after the TLS handshake.
  func note(_ channel: any Channel) {
    let handler = try? channel.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)
    guard let own = handler?.peerCertificate else { return }
    let (id, certificate) = (ObjectIdentifier(channel), Certificate(own))
    let intermediates =
      offered.withLock { $0.removeValue(forKey: id) }
      ?? certificate.flatMap { certificate in accepted.withLock { $0[certificate] } }
    presented.withLock { $0[id] = Presented(certificate, intermediates: intermediates ?? []) }
  }

  /// Forgets a closed connection.
  func forget(_ channel: any Channel) {
    offered.withLock { $0[ObjectIdentifier(channel)] = nil }
    presented.withLock { $0[ObjectIdentifier(channel)] = nil }
  }

  /// Whom the certificate of a connection identifies, or why it is refused; nil without one.
  func client(of channel: any Channel) async -> Verdict? {
    if let known = knownClient(of: channel) { return known }
    guard let presented = presented.withLock({ $0[ObjectIdentifier(channel)] }) else { return nil }
    let now = clock.host.now().monotonicNanoseconds
    let verdict = await verify(presented)
    if case .failure = verdict { counters.authenticationFailures.add("client_certificate") }
    presented.last.withLock { $0 = (verdict, now) }
    return verdict
  }

  /// The result of ``client(of:)``; the outer optional is nil if a verification is due.
  func knownClient(of channel: any Channel) -> Verdict?? {
    guard let presented = presented.withLock({ $0[ObjectIdentifier(channel)] }) else {
      return .some(nil)
    }
    guard let last = presented.last.withLock({ $0 }),
      clock.host.now().monotonicNanoseconds - last.nanoseconds < Self.ageNanosecondsMax
    else { return .none }
    return last.verdict
  }

  private func verify(_ presented: Presented) async -> Verdict {
    guard let certificate = presented.certificate else { return .failure(.malformed) }
    do throws(CertificateRefusal) {
      let party = try await identity.current.verifier.verify(
        [certificate] + presented.intermediates, at: clock.clientSeconds, for: .client)
      guard case .client(cluster, _) = party else { return .failure(.otherParty(party)) }
      accepted.withLock { accepted in
        guard !presented.intermediates.isEmpty else { return }
        if accepted.count >= Self.acceptedCountMax { accepted = [:] }
        accepted[certificate] = presented.intermediates
      }
      return .success(party)
    } catch {
      return .failure(error)
    }
  }
}

extension Certificate {
  /// Decodes a certificate of a handshake; nil if it is malformed.
  init?(_ presented: NIOSSLCertificate) {
    guard let der = try? presented.toDERBytes() else { return nil }
    self.init(der: der)
  }
}
