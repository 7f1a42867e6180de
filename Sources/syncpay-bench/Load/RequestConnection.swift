import CommandKit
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

  /// Connects to a node. Fails after 2 seconds.
  static func open(
    _ address: NodeAddress, on loop: any EventLoop
  ) async throws -> RequestConnection {
    let channel = try await ClientBootstrap(group: loop)
      .connectTimeout(.seconds(2))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try BenchTLS.protect(channel.pipeline.syncOperations, to: address)
          try channel.pipeline.syncOperations.addHandler(RequestHandler())
        }
      }
      .connect(host: address.host, port: address.port).get()
    return RequestConnection(channel: channel)
  }

  /// Sends a request and waits for its answer. After an error, close the connection and do not
  /// reuse it.
  func ask(_ request: ByteBuffer, within limit: TimeAmount) async throws -> RequestAnswer {
    let answer = channel.eventLoop.makePromise(of: RequestAnswer.self)
    let timeout = channel.eventLoop.scheduleTask(in: limit) {
      answer.fail(CommandFailure(.refused, "a node does not answer."))
    }
    defer { timeout.cancel() }
    channel.writeAndFlush(Question(request: request, answer: answer)).whenFailure {
      answer.fail($0)
    }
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
      throw CommandFailure(.refused, "\(line) was answered \(answer.status).")
    }
    return String(decoding: answer.body, as: UTF8.self)
  }

  /// Closes the connection.
  func close() { channel.close(promise: nil) }
}

private struct Question: Sendable {
  let request: ByteBuffer
  let answer: EventLoopPromise<RequestAnswer>
}

/// Sends requests and completes the promise of the current one.
private final class RequestHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = Question
  typealias OutboundOut = ByteBuffer

  private var answer: EventLoopPromise<RequestAnswer>?
  private var received = ByteBuffer()

  func write(
    context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?
  ) {
    let question = unwrapOutboundIn(data)
    answer = question.answer
    context.write(wrapOutboundOut(question.request), promise: promise)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    received.writeBuffer(&bytes)
    do {
      guard let head = try ResponseHead.parse(received) else { return }
      guard received.readableBytes >= head.byteCount else {
        received.reserveCapacity(minimumWritableBytes: head.byteCount - received.readableBytes)
        return
      }
      received.moveReaderIndex(forwardBy: head.headByteCount)
      let body = received.readBytes(length: head.bodyByteCount) ?? []
      received.discardReadBytes()
      answer?.succeed(RequestAnswer(status: head.status, body: body, closes: head.closes))
      answer = nil
    } catch {
      fail(error)
    }
  }

  func channelInactive(context: ChannelHandlerContext) {
    fail(CommandFailure(.refused, "a node closed the connection without an answer."))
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
