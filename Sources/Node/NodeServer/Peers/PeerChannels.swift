import NIOCore
import NIOPosix
import NodeAPI

/// Creates all network channels between nodes: listeners, outgoing connections and connection
/// tests. It also adds TLS to them.
struct PeerChannels: Sendable {
  /// The event loop of all channels. It is the node's own loop.
  let loop: any EventLoop
  /// Nil if connections are not encrypted.
  var tls: PeerTLS?

  private static let connectTimeout = TimeAmount.seconds(1)

  /// Listens for peers. `accept` adds a connection to each channel before any data is read.
  func listen(
    at address: HostPort, _ accept: @escaping @Sendable (any Channel) throws -> PeerConnection?
  ) -> EventLoopFuture<any Channel> {
    ServerBootstrap(group: loop)
      .serverChannelOption(.backlog, value: 64)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .pausingAfterAcceptErrors()
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let connection = try accept(channel)
          guard let tls else { return }
          func protect(_ channel: any Channel) throws {
            let certificate = try tls.protect(channel, isDialled: false)
            connection?.certificate = certificate
          }
          guard !tls.isRequired else { return try protect(channel) }
          let detector = TLSDetector { try protect($0) }
          try channel.pipeline.syncOperations.addHandler(detector, position: .first)
        }
      }
      .bind(host: address.host, port: address.port)
  }

  /// Connects to a peer. `prepare` adds a connection to the channel for each address that the host
  /// name resolves to. `isPlain`: without TLS, although this node has a certificate. `patience`:
  /// the time to wait for the name server; a later answer serves the next attempt.
  func dial(
    _ address: HostPort, isPlain: Bool = false, patience: TimeAmount = .milliseconds(500),
    _ prepare: @escaping @Sendable (any Channel) throws -> PeerConnection? = { _ in nil }
  ) -> EventLoopFuture<any Channel> {
    HostNames.addresses(of: address, on: loop, patience: patience).flatMap { resolved in
      connect(address, resolved, isPlain: isPlain, prepare)
    }
  }

  private func connect(
    _ address: HostPort, _ resolved: [SocketAddress], isPlain: Bool,
    _ prepare: @escaping @Sendable (any Channel) throws -> PeerConnection?
  ) -> EventLoopFuture<any Channel> {
    ClientBootstrap(group: loop)
      .resolver(ResolvedAddresses(addresses: resolved, loop: loop))
      .connectTimeout(Self.connectTimeout)
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          guard let connection = try prepare(channel), let tls, !isPlain else { return }
          connection.certificate = try tls.protect(channel, isDialled: true)
        }
      }
      .connect(host: address.host, port: address.port)
  }

  /// Whether the address accepts connections.
  func isListening(at address: HostPort) async -> Bool {
    guard let channel = try? await dial(address, patience: .seconds(30)).get() else { return false }
    try? await channel.close()
    return true
  }
}
