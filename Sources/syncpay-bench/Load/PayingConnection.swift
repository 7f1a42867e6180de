import NIOCore

/// A connection that sends one payment at a time, each after the answer to the previous one. Use it
/// only on its event loop.
final class PayingConnection: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  let number: Int
  private let worker: LoadWorker
  /// Makes the next request.
  private let requests: () -> ByteBuffer
  private var received = ByteBuffer()
  private var context: ChannelHandlerContext?
  /// When the unanswered request was sent; nil if there is none.
  private var sentAt: NIODeadline?

  init(number: Int, worker: LoadWorker, requests: @escaping () -> ByteBuffer) {
    self.number = number
    self.worker = worker
    self.requests = requests
  }

  func channelActive(context: ChannelHandlerContext) {
    self.context = context
    worker.opened(self)
  }

  /// Sends the next payment.
  func pay() {
    guard let context else { return }
    let request = requests()
    sentAt = .now()
    context.writeAndFlush(wrapOutboundOut(request), promise: nil)
  }

  /// Closes the connection.
  func close() { context?.close(promise: nil) }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    if received.readableBytes == 0 { swap(&received, &bytes) } else { received.writeBuffer(&bytes) }
    do {
      while let head = try ResponseHead.parse(received), received.readableBytes >= head.byteCount {
        received.moveReaderIndex(forwardBy: head.byteCount)
        answered(head)
      }
    } catch {
      context.close(promise: nil)
    }
  }

  private func answered(_ head: ResponseHead) {
    guard let sentAt else { return close() }
    self.sentAt = nil
    worker.answered(status: head.status, after: .now() - sentAt)
    if worker.isRunning, !head.closes { pay() } else { close() }
  }

  func channelInactive(context: ChannelHandlerContext) {
    self.context = nil
    worker.closed(self, isInDoubt: sentAt != nil)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }
}
