import NIOCore
import NIOHTTP1
import NodeAPI
import Synchronization

/// Reads the requests of one connection, lets the node answer them, and writes the answers.
///
/// It runs on the connection's event loop. A task on the same loop answers each request, so that no
/// request changes threads before it reaches the log. SwiftNIO's parser precedes it. Requests that
/// arrive before the present one is answered wait (RFC 9112 §9.3.2).
final class RequestHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundIn = HTTPServerResponsePart
  typealias OutboundOut = HTTPServerResponsePart

  /// A request, from its header to the end of its body and of its answer.
  private struct Exchange: Sendable {
    var facts: RequestFacts
    var step: Step
    let start = NIODeadline.now()
    /// Who sent it; nil until that is known.
    var party: RequestParty?
    var body = ByteBuffer()
    /// Whether the request was read to its end.
    var isRead = false
    /// Whether it counts in the limit of long requests.
    var isLong = false
    /// Number of bytes that were discarded.
    var skippedByteCount = 0
  }

  private enum Step: Sendable {
    /// The client is identified before its body is read.
    case admission
    /// The body is read.
    case body
    /// The body is discarded, and the problem is the answer. The client receives it only if its
    /// body is read.
    case refusal(HTTPProblem)
    /// The node works on the answer, or the client has no room for all of it yet.
    case answer
    /// The answer is written. What is left of the request is discarded.
    case rest
  }

  /// What a task has found out.
  private enum TaskResult: Sendable {
    case admission(RequestFacts, RequestParty)
    case answer(HTTPAnswer)
    case piece([UInt8], isLast: Bool)
  }

  /// What arrives while a request waits for its answer.
  private enum Input {
    case part(HTTPServerRequestPart)
    case malformed
    case end
  }

  /// Number of request bytes that are discarded after the last answer of a connection. The client
  /// then receives the answer and not a reset (RFC 9112 §9.6). Some clients send the whole body
  /// before they read.
  private static let lingerByteCountMax = 32 << 20
  /// Length of the pieces of a long answer, bytes. TLS keeps a buffer as long as the longest piece
  /// for as long as the connection is open.
  private static let pieceByteCountMax = 64 << 10

  private let responder: HTTPResponder
  private let registry: ConnectionRegistry
  private let executor: LoopExecutor
  private var context: ChannelHandlerContext?
  /// The present request; nil between requests.
  private var exchange: Exchange?
  /// The part of the answer that the client has no room for yet.
  private var unwritten: ArraySlice<UInt8> = []
  /// What follows ``unwritten``, the last piece first.
  private var pieces: [[UInt8]] = []
  /// What follows ``pieces``; nil if the answer ends there.
  private var stream: ResponseStream?
  /// Keeps ``unwritten`` in the budget of reads.
  private var unsent: UnsentBytes?
  /// Whether the answer goes on when the client has room for it.
  private var isWaitingForRoom = false
  /// Whether the connection is closed after the present answer.
  private var closes = false
  private var waiting = CircularBuffer<Input>(initialCapacity: 0)
  private var isReadHeld = false
  /// Whether no request may wait for new events, because the client is gone or the server stops.
  private var isWaitingOver = false
  /// Whether the client has ended its side of the connection. It may still read.
  private var isInputClosed = false
  /// Whether the parser has stopped after a request for another protocol. It would keep all further
  /// bytes in memory.
  private var hasLeftHTTP = false
  private var hasResponded = false
  /// Works on the present request; nil if none does.
  private(set) var task: Task<Void, Never>?

  init(_ responder: HTTPResponder, _ registry: ConnectionRegistry, on loop: any EventLoop) {
    self.responder = responder
    self.registry = registry
    executor = LoopExecutor(loop)
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    (self.context, stream, unsent, unwritten) = (nil, nil, nil, [])
    if isReading { task?.cancel() }
    endWaiting()
    // A request counts in the limits until its task ends. Otherwise a client that resets its
    // connections could leave any number of requests behind.
    if task == nil { dropExchange() } else { registry.requestAbandoned() }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    accept(.part(unwrapInboundIn(data)))
  }

  func read(context: ChannelHandlerContext) {
    isReadHeld = holdsReads
    if !isReadHeld { context.read() }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if isWaitingForRoom { writeBody() }
    context.fireChannelWritabilityChanged()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    switch event {
    case ChannelEvent.inputClosed:
      isInputClosed = true
      probeClient()
      accept(.end)
    case is ReaderStalled: cutStream()
    case is ChannelShouldQuiesceEvent:
      // The server stops. A request that has begun is still answered.
      closes = true
      waiting.removeAll()
      endWaiting()
      if exchange == nil { closeWhenSent() }
    default: context.fireUserInboundEventTriggered(event)
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    if error is HTTPParserError { accept(.malformed) } else { context.close(promise: nil) }
  }

  // MARK: Order

  /// Whether a further request would have to wait.
  private var isAnswering: Bool { exchange?.isRead ?? false }

  /// Whether no more is read for now, because it would have to wait in memory.
  private var holdsReads: Bool {
    if case .admission? = exchange?.step { return true }
    return !waiting.isEmpty || hasLeftHTTP
  }

  private func accept(_ input: Input) {
    if isAnswering || !waiting.isEmpty { waiting.append(input) } else { process(input) }
  }

  private func processWaiting() {
    while !isAnswering, let input = waiting.popFirst() { process(input) }
    if isReadHeld, !holdsReads {
      isReadHeld = false
      context?.read()
    }
  }

  private func process(_ input: Input) {
    switch input {
    // Requests after the last one are ignored.
    case .part(.head(let head)): if !closes { begin(head) }
    case .part(.body(let bytes)): take(bytes)
    case .part(.end): finishReading()
    case .malformed: endMalformed()
    case .end: endInput()
    }
  }

  private func endMalformed() {
    switch exchange?.step {
    case nil, .admission, .body, .refusal:
      guard !closes || exchange != nil else { return }
      dropExchange()
      closes = true
      write(HTTPAnswer(.malformed))
    case .answer, .rest: endInput()
    }
  }

  /// The client sends no more, and may still wait for its answer.
  private func endInput() {
    closes = true
    switch exchange?.step {
    case .answer: exchange?.isRead = true
    case .admission where exchange?.isRead == true: break
    case nil, .admission, .body, .refusal, .rest: closeWhenSent()
    }
  }

  /// Closes the connection after everything that was written is sent.
  private func closeWhenSent(mayLinger: Bool = true) {
    guard let context else { return }
    // TLS would hold the write below back until the handshake is complete.
    guard hasResponded else { return context.close(promise: nil) }
    let channel = context.channel
    // An empty write that skips the HTTP encoder is sent after all earlier ones.
    let pipeline = context.pipeline.syncOperations
    let encoder = try? pipeline.context(handlerType: HTTPResponseEncoder.self)
    let sent =
      encoder?.writeAndFlush(NIOAny(ByteBuffer())) ?? context.eventLoop.makeSucceededVoidFuture()
    sent.assumeIsolated().whenComplete { _ in
      if self.isWaitingOver || self.isInputClosed || !mayLinger {
        channel.close(promise: nil)
      } else {
        LingeringClose.begin(on: channel)
      }
    }
  }
}

/// Requests.
extension RequestHandler {
  private func begin(_ head: HTTPRequestHead) {
    let facts = RequestFacts(head)
    let hasLongBody = facts.hasLongBody(over: responder.bodyByteCountMax)
    closes = !facts.isKeptAlive
    exchange = Exchange(facts: facts, step: .body)
    if facts.ignoresBody(limit: responder.byteCountMax) {
      guard hasLongBody || facts.expectsContinue else { return }
      closes = true
      answer()
    } else if hasLongBody || facts.expectsContinue {
      exchange?.step = .admission
      admit()
    }
  }

  private func admitted(_ party: RequestParty, _ facts: RequestFacts) {
    guard let context, var exchange else { return }
    let bytes = exchange.body
    exchange.party = party
    exchange.facts = facts
    exchange.body = ByteBuffer()
    exchange.step = .body
    self.exchange = exchange
    if case .failure = facts.target {
      closes = closes || !exchange.isRead
      answer()
    } else {
      if facts.expectsContinue, bytes.readableBytes == 0, !exchange.isRead {
        let head = HTTPResponseHead(version: .http1_1, status: .continue)
        context.writeAndFlush(wrapOutboundOut(.head(head)), promise: nil)
      }
      take(bytes)
      if exchange.isRead { finishReading() }
    }
    processWaiting()
  }

  private func take(_ bytes: ByteBuffer) {
    switch exchange?.step {
    case nil: break
    case .admission: exchange?.body.writeImmutableBuffer(bytes)
    case .body:
      if exchange?.body.readableBytes == 0 {
        exchange?.body = bytes
      } else {
        exchange?.body.writeImmutableBuffer(bytes)
      }
      limitBody()
    case .refusal, .answer, .rest:
      exchange?.skippedByteCount += bytes.readableBytes
      if closes, case .rest? = exchange?.step,
        exchange?.skippedByteCount ?? 0 > Self.lingerByteCountMax
      {
        exchange = nil
        closeWhenSent(mayLinger: false)
      }
    }
  }

  /// Stops keeping a body that is too long, or for which there is no memory now.
  private func limitBody() {
    guard var exchange, case .success(let target) = exchange.facts.target else { return }
    let limit = responder.byteCountMax(of: target.endpoint)
    if exchange.body.readableBytes > limit {
      exchange.facts.target = .failure(.bodyTooLarge(limit: limit))
      exchange.body = ByteBuffer()
      self.exchange = exchange
      closes = true
      answer()
    } else if exchange.body.readableBytes > responder.bodyByteCountMax, !exchange.isLong {
      if responder.batches.enter() {
        self.exchange?.isLong = true
      } else {
        self.exchange?.body = ByteBuffer()
        self.exchange?.step = .refusal(.tooManyBatches)
      }
    }
  }

  private func finishReading() {
    exchange?.isRead = true
    if exchange?.facts.leavesHTTP == true { hasLeftHTTP = true }
    switch exchange?.step {
    case nil, .admission, .answer: break
    case .body: answer()
    case .refusal(let problem): write(HTTPAnswer(problem))
    case .rest:
      exchange = nil
      if closes { closeWhenSent() }
    }
  }

  private func leaveLimit() {
    if exchange?.isLong == true { responder.batches.leave() }
    exchange?.isLong = false
  }

  private func dropExchange() {
    leaveLimit()
    exchange = nil
  }
}

/// Answers.
extension RequestHandler {
  /// Identifies the client of the present request.
  private func admit() {
    guard let exchange, let channel = context?.channel else { return }
    work { [responder] in
      var facts = exchange.facts
      let party = await responder.admit(&facts, on: channel)
      return .admission(facts, party)
    }
  }

  /// Lets the node answer the present request.
  private func answer() {
    guard let exchange, let channel = context?.channel else { return }
    self.exchange?.step = .answer
    self.exchange?.body = ByteBuffer()
    work { [responder] in
      var facts = exchange.facts
      var party = exchange.party
      if party == nil { party = await responder.admit(&facts, on: channel) }
      return .answer(
        await responder.answer(facts, from: party ?? .anyone, body: exchange.body, on: channel))
    }
  }

  /// Starts a task on the event loop for the present request.
  private func work(_ body: @escaping @Sendable () async -> TaskResult) {
    let bound = NIOLoopBound(self, eventLoop: executor.loop)
    task = Task(executorPreference: executor) {
      let result = await body()
      let handler = bound.value
      handler.task = nil
      guard handler.context != nil else {
        handler.dropExchange()
        return handler.registry.abandonedRequestEnded()
      }
      switch result {
      case .admission(let facts, let party): handler.admitted(party, facts)
      case .answer(let answer): handler.write(answer)
      case .piece(let bytes, let isLast):
        handler.unwritten = bytes[...]
        if isLast { handler.stream = nil }
        handler.writeBody()
      }
    }
    if isWaitingOver { endWaiting() }
    if isInputClosed, stream == nil { probeClient() }
  }

  /// Writes the answer to the present request, or to one that cannot be read.
  private func write(_ answer: HTTPAnswer) {
    guard let context else { return }
    leaveLimit()
    hasResponded = true
    var isHead = false
    // HTTP/1.0 has no chunks: there the end of the connection ends a stream (RFC 9112 §6.3).
    let isOldVersion = exchange?.facts.isOldVersion == true
    closes = closes || answer.closes || isOldVersion && answer.stream != nil
    let id = responder.log.id(given: exchange?.facts.requestID)
    if let exchange {
      let (facts, now) = (exchange.facts, NIODeadline.now())
      let nanoseconds = (now - exchange.start).nanoseconds
      isHead = facts.method == "HEAD"
      responder.node.counters.answered(
        facts.route, facts.method, code: answer.status, nanoseconds: nanoseconds)
      responder.log.answered(
        id, facts, status: answer.status, nanoseconds: nanoseconds,
        end: Int64(now.uptimeNanoseconds))
    }
    var head = responder.head(of: answer, id: id, closes: closes)
    if !closes, isOldVersion { head.headers.add(name: "Connection", value: "keep-alive") }
    if answer.stream != nil, !isOldVersion, !isHead {
      head.headers.add(name: "Transfer-Encoding", value: "chunked")
    }
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    if !isHead {
      (unwritten, pieces, stream) = (answer.body[...], answer.pieces.reversed(), answer.stream)
      unsent = answer.unsent
    }
    exchange?.step = .answer
    writeBody()
  }

  private func writeBody() {
    guard let context else { return }
    isWaitingForRoom = false
    while !unwritten.isEmpty {
      guard context.channel.isWritable else {
        isWaitingForRoom = true
        return context.flush()
      }
      let piece = ByteBuffer(bytes: unwritten.prefix(Self.pieceByteCountMax))
      unwritten = unwritten.dropFirst(piece.readableBytes)
      while unwritten.isEmpty, let next = pieces.popLast() { unwritten = next[...] }
      context.write(wrapOutboundOut(.body(.byteBuffer(piece))), promise: nil)
    }
    (unwritten, unsent) = ([], nil)
    if let stream {
      context.flush()
      isWaitingForRoom = !context.channel.isWritable
      guard !isWaitingForRoom else { return }
      return work { [responder] in
        let piece = await responder.piece(of: stream)
        return .piece(piece.bytes, isLast: piece.isLast)
      }
    }
    // The next request arrives while the end is written.
    let isRead = exchange?.isRead ?? true
    if isRead { exchange = nil } else { exchange?.step = .rest }
    context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    if closes, isRead { closeWhenSent() } else { processWaiting() }
  }
}

/// Streams and long polls.
extension RequestHandler {
  /// Whether the node works on a request that changes nothing, and has not begun its response.
  private var isReading: Bool {
    task != nil && stream == nil && ["GET", "HEAD"].contains(exchange?.facts.method)
  }

  /// Sends a client whose input has ended something harmless. If it is gone, the connection is then
  /// reset, which ends the request.
  private func probeClient() {
    guard let context else { return }
    if isReading {
      ClientProbe.begin(on: context.channel)
    } else if case .events? = stream, unwritten.isEmpty {
      let comment: ByteBuffer = ByteBuffer(string: ":\n\n")
      context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(comment))), promise: nil)
    }
  }

  private func endWaiting() {
    isWaitingOver = true
    if exchange?.facts.mayWait == true { task?.cancel() }
  }

  /// Ends a stream whose reader takes nothing. If it reads again in time, it gets the rest of the
  /// present event and the reason.
  private func cutStream() {
    guard case .events? = stream, isWaitingForRoom else { return }
    let end = unwritten.firstRange(of: [0x0a, 0x0a])?.upperBound ?? unwritten.endIndex
    unwritten = ArraySlice(Array(unwritten[..<end]) + EventStream.end(.readerTooSlow))
    stream = nil
    responder.node.counters.slowReaderCount.add(1, ordering: .relaxed)
  }
}
