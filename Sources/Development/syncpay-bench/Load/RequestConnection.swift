import TerminalKit
import SyncpayClient
import NIOCore
import NIOPosix
import PlainText

/// A node's answer to a request.
struct RequestAnswer: Sendable {
  var status: Int
  var body: [UInt8]
  /// Whether the node closes the connection after this answer.
  var closes: Bool
}

/// A connection for one request at a time.
struct RequestConnection: Sendable {
  private let channel: any Channel

  /// The event loop that serves it.
  var loop: any EventLoop { channel.eventLoop }

  /// Connects to a node. Fails after 2 seconds.
  static func open(
    _ address: NodeAddress, on loop: any EventLoop
  ) async throws -> RequestConnection {
    try await opening(address, on: loop, within: .seconds(2)).get()
  }

  /// Begins to connect to a node.
  static func opening(
    _ address: NodeAddress, on loop: any EventLoop, within limit: TimeAmount
  ) -> EventLoopFuture<RequestConnection> {
    ClientBootstrap(group: loop)
      .connectTimeout(limit)
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try BenchTLS.protect(channel.pipeline.syncOperations, to: address)
          try channel.pipeline.syncOperations.addHandler(RequestHandler())
        }
      }
      .connect(host: address.host, port: address.port)
      .map { RequestConnection(channel: $0) }
  }

  /// Sends a request and waits for its answer. After an error, close the connection and do not
  /// reuse it.
  func ask(_ request: ByteBuffer, within limit: TimeAmount) async throws -> RequestAnswer {
    let answer = channel.eventLoop.makePromise(of: RequestAnswer.self)
    let question = Question(request: request, answer: answer, deadline: .now() + limit)
    channel.writeAndFlush(question).whenFailure { answer.fail($0) }
    return try await answer.futureResult.get()
  }

  /// Sends a request with a JSON body or none, and returns the answer's body. Throws unless its
  /// status is 200.
  func send(_ line: String, _ body: String = "") async throws -> String {
    let request =
      "\(line) HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\n"
      + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
    let answer = try await ask(ByteBuffer(string: request), within: .seconds(60))
    guard answer.status == 200 else {
      throw CommandFailure(.refused, "\(line) got the response \(answer.status).")
    }
    return String(decoding: answer.body, as: UTF8.self)
  }

  /// Closes the connection.
  func close() { channel.close(promise: nil) }
}

private struct Question: Sendable {
  let request: ByteBuffer
  let answer: EventLoopPromise<RequestAnswer>
  let deadline: NIODeadline
}

/// Sends requests and completes the promise of the current one.
private final class RequestHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = Question
  typealias OutboundOut = ByteBuffer

  private var answer: EventLoopPromise<RequestAnswer>?
  private var deadline = NIODeadline.distantFuture
  /// It outlasts a request, because cancelling one takes time for each other timer of the loop.
  private var timer: (at: NIODeadline, task: Scheduled<Void>)?
  private var received = ByteBuffer()

  func write(
    context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?
  ) {
    let question = unwrapOutboundIn(data)
    (answer, deadline) = (question.answer, question.deadline)
    watch(on: context.eventLoop)
    context.write(wrapOutboundOut(question.request), promise: promise)
  }

  /// Fails the current request at its deadline.
  private func watch(on loop: any EventLoop) {
    guard answer != nil, deadline < timer?.at ?? .distantFuture else { return }
    timer?.task.cancel()
    let task = loop.assumeIsolated().scheduleTask(deadline: deadline) {
      self.timer = nil
      if self.deadline <= .now() { self.fail(CommandFailure(.refused, "a node does not respond.")) }
      self.watch(on: loop)
    }
    timer = (deadline, task)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    if received.readableBytes == 0 { swap(&received, &bytes) } else { received.writeBuffer(&bytes) }
    do {
      guard let head = try ResponseHead.parse(received) else { return }
      guard received.readableBytes >= head.byteCount else {
        received.reserveCapacity(minimumWritableBytes: head.byteCount - received.readableBytes)
        return
      }
      received.moveReaderIndex(forwardBy: head.headByteCount)
      let body = received.readBytes(length: head.bodyByteCount) ?? []
      // The channel may reuse a buffer that nobody else holds.
      if received.readableBytes == 0 { received = ByteBuffer() }
      answer?.succeed(RequestAnswer(status: head.status, body: body, closes: head.closes))
      answer = nil
    } catch {
      fail(error)
    }
  }

  func channelInactive(context: ChannelHandlerContext) {
    timer.take()?.task.cancel()
    fail(CommandFailure(.refused, "a node closed the connection without a response."))
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    fail(error)
    context.close(promise: nil)
  }

  private func fail(_ error: any Error) {
    answer?.fail(error)
    answer = nil
  }
}
