import Bytes
import Certificates
import Logging
import NIOCore
import NIOSSL
import NodeAPI
import NodeRuntime
import Raft
import Replica
import Synchronization
import X509

/// TLS 1.3 for the connections between nodes, with a certificate on both sides (RFC 8446).
///
/// A certificate says which node of which cluster the other side is. The log then decides whether
/// that node is a member (``NodeRuntime/PeerHandshake``).
final class PeerTLS: Sendable {
  let identity: TLSIdentity
  /// Whether connections without TLS are refused. Otherwise both kinds are used.
  let isRequired: Bool
  private let cluster: String
  private let clock: CorrectedClock

  /// Maximum number of certificates that a peer may present: its own and those of intermediate
  /// authorities. The verification tries all orders of them.
  private static let chainCountMax = 4

  /// Creates the TLS side of the peer connections.
  init(_ identity: TLSIdentity, isRequired: Bool, cluster: String, clock: CorrectedClock) {
    self.identity = identity
    self.isRequired = isRequired
    self.cluster = cluster
    self.clock = clock
  }

  /// The TLS side of a node with these settings; nil without a certificate. Throws if the files
  /// cannot be used, or if the certificate is not this node's.
  convenience init?(
    _ settings: NodeSettings, clock: CorrectedClock, logger: Logger
  ) throws(StartProblem) {
    if settings.isPeerInsecure {
      logger.warning("connections between nodes are allowed without TLS (peer.insecure)")
    }
    guard let files = settings.peerTLS else { return nil }
    let identity: TLSIdentity
    let own = CertificateParty.node(cluster: settings.clusterName, number: settings.id.rawValue)
    do throws(TLSFileProblem) { identity = try TLSIdentity(files, of: own) } catch {
      throw .certificate(error)
    }
    self.init(
      identity, isRequired: settings.peerProtection == .required, cluster: settings.clusterName,
      clock: clock)
  }

  /// Adds TLS to the beginning of a channel's pipeline, on its event loop. Data arrives only after
  /// the peer's certificate was accepted.
  func protect(_ channel: any Channel, isDialled: Bool) throws -> PeerCertificate {
    let content = identity.current
    let certificate = PeerCertificate(own: content.publicKeyHash)
    let callback: NIOSSLCustomVerificationCallback = { [self] presented, promise in
      // HAZARD: a certificate that cannot be decoded must not be skipped: the next one would count
      // as the peer's, and anybody may present that. Long chains take too long to verify.
      let isLong = presented.count > Self.chainCountMax
      let chain = isLong ? [] : presented.compactMap(Certificate.init)
      guard chain.count == presented.count else {
        certificate.refuse(isLong ? .chainTooLong : .malformed)
        return promise.succeed(.failed)
      }
      promise.completeWithTask { [self] in
        await verify(chain, of: certificate, isDialled: isDialled) ? .certificateVerified : .failed
      }
    }
    let handler: any ChannelHandler =
      isDialled
      ? try NIOSSLClientHandler(
        context: content.context, serverHostname: nil, customVerificationCallback: callback)
      : NIOSSLServerHandler(context: content.context, customVerificationCallback: callback)
    try channel.pipeline.syncOperations.addHandler(handler, position: .first)
    return certificate
  }

  /// Verifies the certificate that a peer has presented, by the authorities that are trusted now.
  /// Returns whether it is accepted.
  func verify(
    _ chain: [Certificate], of certificate: PeerCertificate, isDialled: Bool
  ) async -> Bool {
    do throws(CertificateRefusal) {
      let party = try await identity.current.verifier.verify(
        chain, at: clock.trueSeconds, for: isDialled ? .server : .client)
      certificate.accept(chain, nodeNumber(party))
      return true
    } catch {
      certificate.refuse(error)
      return false
    }
  }

  /// Verifies the certificate of an open connection again: it may have expired, or its authority
  /// may not be trusted any more.
  func isStillValid(_ certificate: PeerCertificate, isDialled: Bool) async -> Bool {
    await verify(certificate.chain, of: certificate, isDialled: isDialled)
  }

  /// The number of the node of this cluster that a certificate identifies.
  private func nodeNumber(_ party: CertificateParty) -> NodeID? {
    if case .node(cluster, let number) = party { NodeID(number) } else { nil }
  }
}

/// The certificates of one connection. The peer's is set when it has been verified.
final class PeerCertificate: Sendable {
  private struct State {
    var chain: [Certificate] = []
    var names: ChannelCertificates
    var refusal: CertificateRefusal?
  }

  private let state: Mutex<State>

  fileprivate init(own: Digest256) {
    state = Mutex(State(names: ChannelCertificates(own: own)))
  }

  fileprivate func accept(_ chain: [Certificate], _ node: NodeID?) {
    state.withLock { state in
      state.chain = chain
      state.names.peer = chain[0].publicKeyHash
      state.names.peerNode = node
    }
  }

  fileprivate func refuse(_ refusal: CertificateRefusal) {
    state.withLock { $0.refusal = refusal }
  }

  /// The certificate that the peer presented, then its intermediate authorities.
  var chain: [Certificate] { state.withLock { $0.chain } }
  /// What the greetings of this connection name.
  var names: ChannelCertificates { state.withLock { $0.names } }
  /// Why the peer's certificate was refused; nil if it was not.
  var refusal: CertificateRefusal? { state.withLock { $0.refusal } }
}

/// Why a connection with a peer failed in TLS.
struct TLSFailure: Hashable, Sendable {
  /// What happened, and what to do about it.
  let sentence: String

  /// Describes an error of a connection; nil if it has nothing to do with TLS.
  init?(_ error: any Error, _ certificate: PeerCertificate?) {
    if let refusal = certificate?.refusal {
      sentence = "this node refuses the peer's certificate: \(refusal)"
      return
    }
    let text = "\(error)"
    guard error is NIOSSLError || error is BoringSSLError, !text.contains("uncleanShutdown") else {
      return nil
    }
    sentence = Self.known.first { text.contains($0.part) }?.sentence ?? "TLS failed: \(text)"
  }

  /// Describes the refusal of a peer whose certificate is valid; nil if the refusal has another
  /// reason.
  init?(_ refusal: PeerRefusal) {
    guard [.otherCertificate, .certificateOfAnother].contains(refusal) else { return nil }
    sentence = "this node refuses the peer: \(refusal.finding)"
  }

  /// A plain connection that received a TLS alert as an answer.
  static let plainRefused = TLSFailure(
    sentence: "the peer accepts only connections with TLS: set peer.certificate, peer.key and"
      + " peer.ca")

  private init(sentence: String) { self.sentence = sentence }

  /// Parts of BoringSSL's error texts.
  private static let known: [(part: String, sentence: String)] = [
    (
      "DID_NOT_RETURN_A_CERTIFICATE", "the other side presented no certificate"
    ),
    (
      "ALERT_CERTIFICATE",
      "the peer refuses this node's certificate; the peer's log says why"
    ),
    ("CERTIFICATE_REQUIRED", "the peer requires a certificate"),
    ("ALERT_UNKNOWN_CA", "the peer does not trust the CA of this node's certificate"),
    ("HTTP_REQUEST", "an HTTP request arrived at the peer listener"),
    ("WRONG_VERSION_NUMBER", "the other side does not use TLS"),
    ("UNSUPPORTED_PROTOCOL", "the other side does not support TLS 1.3"),
    ("PROTOCOL_VERSION", "the other side does not support TLS 1.3"),
  ]
}
