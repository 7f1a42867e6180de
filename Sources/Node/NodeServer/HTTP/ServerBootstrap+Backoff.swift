import Logging
import NIOCore
import NIOPosix

extension ServerBootstrap {
  /// Makes the listener pause when it cannot accept a connection, for example because no file
  /// descriptor is free. The connection stays in the queue, so the event loop would otherwise spin.
  func pausingAfterAcceptErrors(logger: Logger? = nil) -> ServerBootstrap {
    serverChannelInitializer { $0.pipeline.addHandler(AcceptErrorHandler(logger: logger)) }
  }
}

/// SwiftNIO's `AcceptBackoffHandler` only delays the next read, but a failed one stays pending.
private final class AcceptErrorHandler: ChannelInboundHandler, Sendable {
  typealias InboundIn = Any

  private let logger: Logger?

  init(logger: Logger?) { self.logger = logger }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard error is IOError else { return context.fireErrorCaught(error) }
    logger?.warning("a connection was not accepted", metadata: ["error": "\(error)"])
    let listener = context.channel
    try? listener.syncOptions?.setOption(.autoRead, value: false)
    context.eventLoop.scheduleTask(in: .milliseconds(250)) {
      try listener.syncOptions?.setOption(.autoRead, value: true)
    }
  }
}
