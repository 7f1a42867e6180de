import NIOCore

/// Closes a connection in two steps after its last response (RFC 9112 §9.6).
///
/// If bytes arrive at a closed socket, the kernel resets the connection, and the client loses the
/// part of the response that it has not read. So the node first ends only its own direction, and
/// discards what arrives until the client closes or the time is up.
final class LingeringClose: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private static let limit = TimeAmount.seconds(5)

  private var timer: Scheduled<Void>?

  /// Precondition: it is called on the channel's event loop, and everything written has been sent.
  static func begin(on channel: any Channel) {
    channel.eventLoop.assertInEventLoop()
    channel.close(mode: .output, promise: nil)
    do { try channel.pipeline.syncOperations.addHandler(Self(), position: .first) } catch {
      channel.close(promise: nil)
    }
  }

  func handlerAdded(context: ChannelHandlerContext) {
    timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.limit) {
      context.close(promise: nil)
    }
    context.read()
  }

  func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {}

  func channelReadComplete(context: ChannelHandlerContext) { context.read() }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    switch event {
    case ChannelEvent.inputClosed, is ChannelShouldQuiesceEvent: context.close(promise: nil)
    default: context.fireUserInboundEventTriggered(event)
    }
  }
}
