import NIOCore
import NIOHTTP1

/// Closes a connection whose request body does not end in time. Otherwise a client that sends its
/// body byte by byte could keep the connection open without limit.
///
/// Slow headers are closed by the idle timeout, because it counts only complete headers. A request
/// that arrives in one read, as nearly all do, needs no timer.
final class RequestDeadlineHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias InboundOut = HTTPServerRequestPart

  /// Rate at which a long body must arrive, bytes per second.
  private static let byteRateMin = 64 << 10

  /// Maximum time from the end of the header to the end of a short body.
  private let limit: TimeAmount
  /// Bytes of the present request's body so far.
  private var byteCount = 0
  /// Whether a header was read whose body has not ended.
  private var isReading = false
  /// Set while a request is incomplete at the end of a read.
  private var timer: Scheduled<Void>?

  init(limit: TimeAmount) { self.limit = limit }

  /// Called by ``RequestHandler`` with each part that arrives.
  func received(_ part: HTTPServerRequestPart) {
    switch part {
    case .head:
      isReading = true
      byteCount = 0
    case .body(let part): byteCount += part.readableBytes
    case .end:
      isReading = false
      stop()
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    if isReading && timer == nil { wait(from: .now(), context) }
    context.fireChannelReadComplete()
  }

  /// The time that a body may take grows with the bytes that have arrived, not with those that were
  /// announced: a client that stops sending is closed soon.
  private func wait(from start: NIODeadline, _ context: ChannelHandlerContext) {
    timer = context.eventLoop.assumeIsolated().scheduleTask(deadline: end(from: start)) {
      // The timer is cancelled when the request ends, so this request is still incomplete.
      guard self.end(from: start) > .now() else { return context.close(promise: nil) }
      self.wait(from: start, context)
    }
  }

  private func end(from start: NIODeadline) -> NIODeadline {
    start + limit + .seconds(Int64(byteCount / Self.byteRateMin))
  }

  func handlerRemoved(context: ChannelHandlerContext) { stop() }

  func channelInactive(context: ChannelHandlerContext) {
    stop()
    context.fireChannelInactive()
  }

  private func stop() {
    timer?.cancel()
    timer = nil
  }
}
