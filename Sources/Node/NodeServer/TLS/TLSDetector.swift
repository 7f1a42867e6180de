import NIOCore

/// Decides by the first bytes whether an accepted connection uses TLS.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer

  private let onPlain: ((ChannelHandlerContext) -> Void)?
  private let addTLS: (any Channel) throws -> Void
  private var first = ByteBuffer()
  private var isRefused = false

  /// `addTLS` adds TLS to the beginning of the channel's pipeline. `onPlain` refuses a connection
  /// without TLS, and closes it; nil if such connections are allowed.
  init(
    onPlain: ((ChannelHandlerContext) -> Void)? = nil,
    addTLS: @escaping (any Channel) throws -> Void
  ) {
    self.onPlain = onPlain
    self.addTLS = addTLS
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isRefused else { return }
    var received = unwrapInboundIn(data)
    first.writeBuffer(&received)
    guard let start = first.getBytes(at: first.readerIndex, length: 3) else { return }
    do {
      // Record type 22, handshake, and version 3.1 or later (RFC 8446 §5.1). No HTTP request begins
      // like this, and in a frame of the peer protocol these bytes would be a length that no
      // greeting has.
      if start[0] == 22, start[1] == 3, start[2] > 0 {
        try addTLS(context.channel)
      } else if let onPlain {
        isRefused = true
        return onPlain(context)
      }
      let (pipeline, first) = (context.pipeline, first)
      context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
      pipeline.fireChannelRead(first)
    } catch {
      context.close(promise: nil)
    }
  }
}
