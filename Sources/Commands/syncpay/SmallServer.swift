import CommandKit
import NIOCore
import NIOHTTP1
import NIOPosix

/// A command's HTTP server for short texts. It has one thread, so each request is answered before
/// the next one.
struct SmallServer {
  struct Answer {
    let status: Int
    let text: String
    let type: String

    init(_ status: Int, _ text: String, type: String = "text/plain; charset=utf-8") {
      (self.status, self.text, self.type) = (
        status, text.hasSuffix("\n") ? text : text + "\n", type
      )
    }
  }

  /// The path has no query.
  typealias Respond = @Sendable (_ method: String, _ path: String, _ body: String) -> Answer

  let address: NodeAddress

  /// `option`: the one that has given the address.
  init(_ text: String, option: String) throws(CommandFailure) {
    guard let address = NodeAddress(typed: text), !text.contains("/"), text.contains(":"),
      !address.isSocket
    else { throw CommandFailure(.usage, "\(option) must be HOST:PORT.") }
    self.address = address
  }

  func listen(bodyByteCountMax: Int = 0, _ respond: @escaping Respond) async throws(CommandFailure)
    -> any Channel
  {
    let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.configureHTTPServerPipeline()
          try channel.pipeline.syncOperations.addHandlers([
            NIOHTTPServerRequestAggregator(maxContentLength: bodyByteCountMax),
            IdleStateHandler(readTimeout: .seconds(90)), Handler(respond),
          ])
        }
      }
    guard let channel = try? await bootstrap.bind(host: address.host, port: address.port).get()
    else {
      throw CommandFailure(.refused, "\(address.authority) is in use, or no address of this host.")
    }
    return channel
  }
}

/// Answers the requests of one connection.
private final class Handler: ChannelInboundHandler {
  typealias InboundIn = NIOHTTPServerRequestFull
  typealias OutboundOut = HTTPServerResponsePart

  private let respond: SmallServer.Respond

  init(_ respond: @escaping SmallServer.Respond) { self.respond = respond }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let request = unwrapInboundIn(data)
    let answer = respond(
      request.head.method.rawValue, String(request.head.uri.prefix { $0 != "?" }),
      request.body.map { String(buffer: $0) } ?? "")
    let body = ByteBuffer(string: answer.text)
    let head = HTTPResponseHead(
      version: request.head.version, status: HTTPResponseStatus(statusCode: answer.status),
      headers: ["content-type": answer.type, "content-length": "\(body.readableBytes)"])
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
    context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    if !request.head.isKeepAlive { context.close(promise: nil) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
