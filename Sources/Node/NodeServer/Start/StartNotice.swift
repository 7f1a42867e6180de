import Bytes
import NIOCore
import NodeAPI
import Replica
import Synchronization

/// Answers peers while the node reads its log. Without a response, empty nodes would count it as
/// down and start a new ledger, and `--force-new-cluster` would miss it.
final class StartNotice: Sendable {
  private static let connectionCountMax = 64
  private static let connectionTimeMax = TimeAmount.seconds(4)

  private let connectionCount = Atomic(0)

  /// Returns the listener. Returns nil if the address cannot be bound: the node's transport reports
  /// that.
  static func listen(at address: HostPort, _ channels: PeerChannels) async -> (any Channel)? {
    let notice = StartNotice()
    return try? await channels.listen(at: address) { channel in
      try notice.accept(channel)
      return nil
    }.get()
  }

  private func accept(_ channel: any Channel) throws {
    let count = connectionCount.add(1, ordering: .relaxed).newValue
    let time = count > Self.connectionCountMax ? .zero : Self.connectionTimeMax
    let timer = channel.eventLoop.scheduleTask(in: time) { channel.close(promise: nil) }
    channel.closeFuture.whenComplete { _ in
      timer.cancel()
      self.connectionCount.subtract(1, ordering: .relaxed)
    }
    try channel.pipeline.syncOperations.addHandler(Handler())
  }

  /// Refuses whatever arrives.
  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      var writer = ByteWriter(capacity: 16)
      PeerFrame.encode(GreetingFrame.refusal(.starting, nil), into: &writer)
      context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: writer.bytes)), promise: nil)
      context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
