import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime

/// Sends requests to NTP servers over UDP (RFC 5905). Each server has its own connected socket, so
/// the kernel drops datagrams from other addresses. If an address stays silent, the server's name
/// is resolved again and another of its addresses is used, as a pool needs (RFC 4330 §10).
///
/// `@unchecked Sendable`: everything after `init` happens on `loop`.
final class NTPClient: @unchecked Sendable {
  private let loop: any EventLoop
  private let servers: [HostPort]
  private let clock: HostClock
  private let logger: Logger
  private var channels: [UInt16: any Channel] = [:]
  /// Servers whose name is being resolved.
  private var resolving: Set<UInt16> = []
  /// Requests since each server's last answer.
  private var unanswered: [UInt16: Int] = [:]
  /// The addresses of each server that were tried in this round.
  private var tried: [UInt16: Set<SocketAddress>] = [:]
  private var isClosed = false
  /// Called on `loop` with each received datagram.
  var answered: ((UInt16, [UInt8], HostTime) -> Void)?

  /// Number of requests without an answer after which an address is given up.
  private static let unansweredCountMax = 2
  /// Time that a request waits for the name server. It lengthens the measured delay.
  private static let patience = TimeAmount.milliseconds(200)

  init(loop: any EventLoop, servers: [HostPort], clock: HostClock, logger: Logger) {
    self.loop = loop
    self.servers = servers
    self.clock = clock
    self.logger = logger
  }

  /// Sends a request. If the name cannot be resolved or the socket fails, the request is lost, and
  /// the next request tries again.
  func ask(_ server: UInt16, datagram: [UInt8]) {
    loop.preconditionInEventLoop()
    if unanswered[server, default: 0] >= Self.unansweredCountMax {
      channels.removeValue(forKey: server)?.close(promise: nil)
    }
    if let channel = channels[server], channel.isActive {
      send(datagram, on: channel, server)
      return
    }
    guard !isClosed, resolving.insert(server).inserted else { return }
    let address = servers[Int(server)]
    HostNames.addresses(of: address, on: loop, patience: Self.patience).flatMap { resolved in
      guard !self.isClosed else {
        return self.loop.makeFailedFuture(ChannelError.ioOnClosedChannel)
      }
      return DatagramBootstrap(group: self.loop)
        .channelInitializer { channel in
          channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(
              Receiver(client: self, server: server))
          }
        }
        .connect(to: self.choose(from: resolved, for: server))
    }.whenComplete { (result: Result<any Channel, any Error>) in
      self.resolving.remove(server)
      switch result {
      case .success(let channel):
        (self.channels[server], self.unanswered[server]) = (channel, 0)
        self.send(datagram, on: channel, server)
      case .failure(let error):
        self.logger.debug(
          "time server unreachable", metadata: ["server": "\(address)", "error": "\(error)"])
      }
    }
  }

  /// The first address that was not tried; if all were, the round begins again. Precondition:
  /// `addresses` is not empty.
  private func choose(from addresses: [SocketAddress], for server: UInt16) -> SocketAddress {
    var known = tried[server, default: []].intersection(addresses)
    let fresh = addresses.first { !known.contains($0) }
    if fresh == nil { known = [] }
    tried[server] = known.union([fresh ?? addresses[0]])
    return fresh ?? addresses[0]
  }

  func close() {
    isClosed = true
    for channel in channels.values { channel.close(promise: nil) }
  }

  private func send(_ datagram: [UInt8], on channel: any Channel, _ server: UInt16) {
    guard let remote = channel.remoteAddress else { return }
    let envelope = AddressedEnvelope(
      remoteAddress: remote, data: channel.allocator.buffer(bytes: datagram))
    unanswered[server, default: 0] += 1
    channel.writeAndFlush(envelope, promise: nil)
  }

  private final class Receiver: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    private let client: NTPClient
    private let server: UInt16

    init(client: NTPClient, server: UInt16) {
      self.client = client
      self.server = server
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let time = client.clock.now()
      let bytes = Array(unwrapInboundIn(data).data.readableBytesView)
      client.unanswered[server] = 0
      client.answered?(server, bytes, time)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      if client.channels[server] === context.channel {
        client.channels.removeValue(forKey: server)
      }
      context.close(promise: nil)
    }
  }
}
