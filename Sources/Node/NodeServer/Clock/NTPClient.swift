import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime

/// Sends requests to NTP servers over UDP (RFC 5905). Each server has its own connected socket, so
/// the kernel drops datagrams from other addresses. If an address stays silent, the server's name
/// is resolved again and another of its addresses is used, as a pool needs (RFC 4330 §10).
/// No two servers use the same address, because it would then vote twice.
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
  /// The address that each server uses or has used last.
  private var chosen: [UInt16: SocketAddress] = [:]
  private var reportedDuplicates: Set<UInt16> = []
  private var isClosed = false
  /// Called on `loop` for each request that is not sent, because another server has its address.
  var duplicated: ((UInt16) -> Void)?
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
      guard let remote = self.choose(from: resolved, for: server) else {
        self.reportDuplicate(server)
        return self.loop.makeFailedFuture(ChannelError.operationUnsupported)
      }
      return DatagramBootstrap(group: self.loop)
        .channelInitializer { channel in
          channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(
              Receiver(client: self, server: server))
          }
        }
        .connect(to: remote)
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

  /// The first address that was not tried; if all were, the round begins again. Nil if other
  /// servers have all its addresses.
  private func choose(from found: [SocketAddress], for server: UInt16) -> SocketAddress? {
    let resolved: [SocketAddress] = found.map(Self.unmapped)
    chosen[server] = nil
    let addresses: [SocketAddress] = resolved.filter { !chosen.values.contains($0) }
    // With one address of each family, a name stands for one host and not for a pool.
    let isHost: Bool = Set(resolved.map(\.protocol)).count == Set(resolved).count
    guard let first = addresses.first, !isHost || addresses == resolved else { return nil }
    var known = tried[server, default: []].intersection(addresses)
    let fresh = addresses.first { !known.contains($0) }
    if fresh == nil { known = [] }
    tried[server] = known.union([fresh ?? first])
    chosen[server] = fresh ?? first
    return fresh ?? first
  }

  /// The IPv4 address that an IPv6 address stands for (RFC 4291 §2.5.5.2), or the address itself.
  private static func unmapped(_ address: SocketAddress) -> SocketAddress {
    let prefix: String = "::ffff:"
    guard let text = address.ipAddress, text.hasPrefix(prefix), let port = address.port else {
      return address
    }
    return (try? SocketAddress(ipAddress: String(text.dropFirst(prefix.count)), port: port))
      ?? address
  }

  private func reportDuplicate(_ server: UInt16) {
    // The request may still be on the caller's stack.
    loop.execute { self.duplicated?(server) }
    guard reportedDuplicates.insert(server).inserted else { return }
    logger.warning(
      "time.servers lists one server twice, and it counts once",
      metadata: ["server": "\(servers[Int(server)])"])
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
