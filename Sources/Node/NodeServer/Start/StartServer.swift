import PlainText
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import NodeAPI

/// Reports a long start: in the log, and at the node's HTTP address until the node serves there.
/// `/livez` answers 200, and everything else 503 with the progress.
///
/// `@unchecked Sendable`: its variables are used on `loop` only.
final class StartServer: @unchecked Sendable {
  /// A shorter start is not worth it.
  private static let delay = TimeAmount.milliseconds(300)
  private static let connectionCountMax = 64

  private let loop: any EventLoop
  private let progress: StartProgress
  private let name: String
  private var opening: Scheduled<Void>?
  private var logging: RepeatedTask?
  private var listener: EventLoopFuture<any Channel>?
  private var connections: [any Channel] = []
  private var isClosed = false

  init(
    _ settings: NodeSettings, tls: HTTPTLS?, _ progress: StartProgress, loop: any EventLoop,
    logger: Logger
  ) {
    (self.loop, self.progress, name) = (loop, progress, settings.name)
    loop.execute { [self] in
      opening = loop.scheduleTask(in: Self.delay) { self.listen(settings.http, tls) }
      logging = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(10)) { _ in
        let report = progress.report
        var metadata: Logger.Metadata = ["stage": "\(report.stage.rawValue)"]
        metadata["percent"] = report.percent.map { "\($0)" }
        metadata["seconds_left"] = report.secondsLeft.map { "\($0)" }
        logger.notice("the node is starting", metadata: metadata)
      }
    }
  }

  /// If the address cannot be bound, the node's own server reports that.
  private func listen(_ http: HTTPServerConfiguration, _ tls: HTTPTLS?) {
    // A task that the loop has taken up for this turn runs even if it is cancelled.
    guard !isClosed else { return }
    listener = ServerBootstrap(group: loop)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .pausingAfterAcceptErrors()
      .childChannelInitializer { [self] channel in
        channel.eventLoop.makeCompletedFuture {
          connections.removeAll { !$0.isActive }
          if connections.count >= Self.connectionCountMax {
            connections.removeFirst().close(promise: nil)
          }
          connections.append(channel)
          let pipeline = channel.pipeline.syncOperations
          try pipeline.configureHTTPServerPipeline()
          try pipeline.addHandler(Handler(server: self))
          try tls?.protect(pipeline)
        }
      }.bind(host: http.host, port: http.port)
  }

  /// Returns when the address is free.
  func close() async { try? await closing().get() }

  /// Begins to close; done when the address is free.
  func closing() -> EventLoopFuture<Void> {
    loop.flatSubmit { [self] () -> EventLoopFuture<Void> in
      isClosed = true
      opening?.cancel()
      logging?.cancel()
      return (listener?.flatMap { $0.close() } ?? loop.makeSucceededVoidFuture()).always { _ in
        for connection in self.connections { connection.close(promise: nil) }
      }
    }
  }

  private func answer(to path: Substring) -> (HTTPResponseStatus, [UInt8]) {
    if path == "/livez" { return (.ok, (["status": "ok", "node_id": name] as JSONMembers).bytes) }
    let report = progress.report
    let body: JSONMembers = [
      "error": "This node is starting: \(report.text)", "code": "starting",
      "percent": report.percent, "seconds_left": report.secondsLeft, "source": HTTPProblem.source,
    ]
    return (.serviceUnavailable, body.bytes)
  }

  /// Answers one request, and closes the connection.
  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let server: StartServer
    private var request: HTTPRequestHead?

    init(server: StartServer) { self.server = server }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let part = unwrapInboundIn(data)
      if case .head(let head) = part { request = head }
      guard case .end = part, let request else { return }
      let (status, body) = server.answer(to: request.uri.prefix { $0 != "?" })
      var headers: HTTPHeaders = [
        "Content-Type": "application/json", "Content-Length": "\(body.count)",
        "Connection": "close",
      ]
      if status != .ok { headers.add(name: "Retry-After", value: "1") }
      let head = HTTPResponseHead(version: .http1_1, status: status, headers: headers)
      context.write(wrapOutboundOut(.head(head)), promise: nil)
      if request.method != .HEAD {
        context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: body)))), promise: nil)
      }
      context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
      context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
