import Logging
import NIOCore
import NIOSSL
import NodeAPI
import Telemetry

/// TLS 1.3 for the connections of clients (RFC 8446).
final class HTTPTLS: Sendable {
  let identity: TLSIdentity
  /// Nil if clients need no certificate.
  let clients: ClientCertificates?
  /// Whether connections without TLS are refused. Otherwise both kinds are served.
  private let isRequired: Bool
  private let counters: NodeCounters

  /// The TLS side of a node's HTTP listener; nil without a certificate. Throws if the files cannot
  /// be used.
  init?(
    _ settings: NodeSettings, clock: CorrectedClock, counters: NodeCounters
  ) throws(StartProblem) {
    guard let files = settings.httpTLS else { return nil }
    do throws(TLSFileProblem) { identity = try TLSIdentity(files) } catch {
      throw .certificate(error)
    }
    clients =
      files.authorities == nil
      ? nil : ClientCertificates(settings, identity, clock: clock, counters)
    isRequired = !settings.isHTTPInsecure
    self.counters = counters
  }

  /// Adds TLS to the beginning of a new connection's pipeline, on its event loop.
  func protect(_ pipeline: ChannelPipeline.SynchronousOperations) throws {
    let refuse: (ChannelHandlerContext) -> Void = { self.refuse($0) }
    let detector = TLSDetector(onPlain: isRequired ? refuse : nil) { channel in
      try channel.pipeline.syncOperations.addHandler(self.handler(channel), position: .first)
    }
    try pipeline.addHandler(detector, position: .first)
  }

  /// Accepts every certificate in the handshake: ``ClientCertificates`` verifies it later, so that
  /// the client receives the reason of a refusal.
  private func handler(_ channel: any Channel) -> NIOSSLServerHandler {
    let context = identity.current.context
    guard let clients else { return NIOSSLServerHandler(context: context) }
    return NIOSSLServerHandler(context: context) {
      [id = ObjectIdentifier(channel)] chain, promise in
      clients.note(intermediates: chain.dropFirst(), of: id)
      promise.succeed(.certificateVerified)
    }
  }

  /// Answers a request without TLS in the same form as every other error.
  private func refuse(_ context: ChannelHandlerContext) {
    countFailure()
    let problem = HTTPProblem.needsTLS
    let head =
      "HTTP/1.1 \(problem.status) Bad Request\r\ncontent-type: application/json\r\n"
      + "content-length: \(problem.body.count)\r\nconnection: close\r\n\r\n"
    let answer = ByteBuffer(bytes: Array(head.utf8) + problem.body)
    context.writeAndFlush(NIOAny(answer), promise: nil)
    // The rest of the request is still read and discarded. Otherwise the kernel would send a reset,
    // and the client might not see the answer.
    context.close(mode: .output, promise: nil)
    let channel = context.channel
    context.eventLoop.scheduleTask(in: Self.refusalLinger) { channel.close(promise: nil) }
  }

  private static let refusalLinger = TimeAmount.seconds(1)

  /// Counts a connection that failed in TLS. `error`: any error of a connection.
  func count(_ error: any Error) {
    if TLSFailure(error, nil) != nil { countFailure() }
  }

  private func countFailure() { counters.authenticationFailures.add("http_tls") }
}
