import NIOCore
import NIOHTTP1

/// Finds out whether a client that has ended its side of the connection still waits for its
/// response.
///
/// TCP shows no difference between such a client and one that has gone, until data is sent: a
/// closed socket then resets the connection. Every response begins with the `H` of `HTTP`, so this
/// handler sends that byte at once, and takes it out of the response.
final class ClientProbe: ChannelOutboundHandler {
  typealias OutboundIn = IOData
  typealias OutboundOut = IOData

  private var isAhead: Bool = true

  /// Precondition: the next bytes of the connection are the beginning of a response.
  static func begin(on channel: any Channel) {
    let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
    guard (try? pipeline.handler(type: ClientProbe.self)) == nil,
      let encoder = try? pipeline.handler(type: HTTPResponseEncoder.self)
    else { return }
    try? pipeline.addHandler(ClientProbe(), position: .before(encoder))
  }

  func handlerAdded(context: ChannelHandlerContext) {
    context.writeAndFlush(wrapOutboundOut(.byteBuffer(ByteBuffer(string: "H"))), promise: nil)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard isAhead, case .byteBuffer(var bytes) = unwrapOutboundIn(data), bytes.readableBytes > 0
    else { return context.write(data, promise: promise) }
    isAhead = false
    bytes.moveReaderIndex(forwardBy: 1)
    context.write(wrapOutboundOut(.byteBuffer(bytes)), promise: promise)
  }
}
