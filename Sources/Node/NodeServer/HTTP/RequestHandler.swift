import NIOCore
import NIOHTTP1
import NodeAPI
import Synchronization

/// Reads the requests of one connection, lets the node answer them, and writes the answers.
///
/// It runs on the connection's event loop, where each request also starts: a short one without a
/// task, and any other in a task. SwiftNIO's parser precedes it. Requests that arrive before the
/// present one is answered wait (RFC 9112 §9.3.2).
final class RequestHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundIn = Never

  /// What a task has found out.
  private enum TaskResult: Sendable {
    case admission(RequestFacts, RequestParty)
    case answer(HTTPAnswer)
    case piece([UInt8], isLast: Bool)
  }

  /// What arrives while a request waits for its answer.
  private enum Input {
    case part(HTTPServerRequestPart)
    case malformed(HTTPProblem)
    case end
  }

  /// Number of request bytes that are discarded after the last answer of a connection. The client
  /// then receives the answer and not a reset (RFC 9112 §9.6). Some clients send the whole body
  /// before they read.
  private static let lingerByteCountMax = 32 << 20

  private let responder: HTTPResponder
  private let registry: ConnectionRegistry
  private let writer: ResponseWriter
  // These two get each part from here, because unwrapping it in the pipeline is a dynamic cast.
  private let deadline: RequestDeadlineHandler
  private let connection: ConnectionHandler
  private let executor: LoopExecutor
  private var context: ChannelHandlerContext?
  /// The present request; nil between requests.
  private var exchange: HTTPExchange?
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
  private var task: Task<Void, Never>?
  /// Whether the node works on the present request, with or without a task.
  private var isWorking: Bool = false
  private var endOfWork: EventLoopPromise<Void>?

  init(
    _ responder: HTTPResponder, _ registry: ConnectionRegistry, _ writer: ResponseWriter,
    _ deadline: RequestDeadlineHandler, _ connection: ConnectionHandler, on loop: any EventLoop
  ) {
    (self.responder, self.registry) = (responder, registry)
    (self.writer, self.deadline, self.connection) = (writer, deadline, connection)
    executor = LoopExecutor(loop)
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    (self.context, stream, unsent, unwritten) = (nil, nil, nil, [])
    if isReading { task?.cancel() }
    endWaiting()
    // A request counts in the limits until its work ends. Otherwise a client that resets its
    // connections could leave any number of requests behind.
    if isWorking { registry.requestAbandoned() } else { dropExchange() }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let part: HTTPServerRequestPart = unwrapInboundIn(data)
    deadline.received(part)
    connection.received(part, context)
    accept(.part(part))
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
    switch error as? HTTPParserError {
    case nil: context.close(promise: nil)
    case .headerOverflow?: accept(.malformed(responder.headTooLong))
    default: accept(.malformed(.malformed))
    }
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
    case .malformed(let problem): endMalformed(problem)
    case .end: endInput()
    }
  }

  private func endMalformed(_ problem: HTTPProblem) {
    switch exchange?.step {
    case nil, .admission, .body, .refusal:
      guard !closes || exchange != nil else { return }
      dropExchange()
      closes = true
      write(HTTPAnswer(problem))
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
    let sent = writer.sent() ?? context.eventLoop.makeSucceededVoidFuture()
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
    let facts = RequestFacts(head, isSandbox: responder.node.identity.isSandbox)
    let hasLongBody = facts.hasLongBody(over: responder.bodyByteCountMax)
    closes = !facts.isKeptAlive
    exchange = HTTPExchange(facts)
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
    guard let exchange else { return }
    let bytes = exchange.takeBody()
    (exchange.party, exchange.facts, exchange.step) = (party, facts, .body)
    if case .failure = facts.target {
      closes = closes || !exchange.isRead
      answer()
    } else {
      if facts.expectsContinue, bytes.readableBytes == 0, !exchange.isRead {
        writer.sendContinue()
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
    guard let exchange, case .success(let target) = exchange.facts.target else { return }
    let limit = responder.byteCountMax(of: target.endpoint)
    if exchange.body.readableBytes > limit {
      exchange.facts.target = .failure(.bodyTooLarge(limit: limit))
      exchange.body = ByteBuffer()
      closes = true
      answer()
    } else if exchange.body.readableBytes > responder.bodyByteCountMax, !exchange.isLong {
      if responder.batches.enter() {
        exchange.isLong = true
      } else {
        exchange.body = ByteBuffer()
        exchange.step = .refusal(.tooManyBatches)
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
    guard let given = exchange?.facts, let channel = context?.channel else { return }
    work { [responder] in
      var facts = given
      let party = await responder.admit(&facts, on: channel)
      return .admission(facts, party)
    }
  }

  /// Lets the node answer the present request.
  private func answer() {
    guard let exchange, let channel = context?.channel else { return }
    exchange.step = .answer
    let (party, body) = (exchange.party, exchange.takeBody())
    let bound = NIOLoopBound(self, eventLoop: executor.loop)
    isWorking = responder.beginShort(exchange.facts, body: body, on: channel) { result in
      let handler = bound.value
      guard handler.endWork() else { return }
      switch result {
      case .response(let answer): handler.write(answer)
      case .task(let rest): handler.work { .answer(await rest()) }
      }
    }
    guard !isWorking else { return }
    work { [responder, facts = exchange.facts] in
      .answer(await responder.answer(facts, from: party, body: body, on: channel))
    }
  }

  /// Notes that the node's work has ended. Returns false if the connection was closed meanwhile.
  private func endWork() -> Bool {
    (task, isWorking) = (nil, false)
    guard context == nil else { return true }
    dropExchange()
    registry.abandonedRequestEnded()
    endOfWork.take()?.succeed()
    return false
  }

  /// Completes when the node no longer works for this connection, which must be closed.
  func workEnded() -> EventLoopFuture<Void> {
    if isWorking { endOfWork = executor.loop.makePromise() }
    return endOfWork?.futureResult ?? executor.loop.makeSucceededVoidFuture()
  }

  /// Starts a task on the event loop for the present request.
  private func work(_ body: @escaping @Sendable () async -> TaskResult) {
    let bound = NIOLoopBound(self, eventLoop: executor.loop)
    isWorking = true
    task = Task(executorPreference: executor) {
      let result = await body()
      let handler = bound.value
      guard handler.endWork() else { return }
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
    guard context != nil else { return }
    leaveLimit()
    hasResponded = true
    var isHead = writer.isHeadRequest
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
    connection.responseBegan(answer)
    writer.begin(
      answer, id: id, date: responder.date,
      connection: closes ? "close" : isOldVersion ? "keep-alive" : nil,
      isChunked: answer.stream != nil && !isOldVersion && !isHead)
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
        return writer.flush()
      }
      let piece = unwritten.prefix(ResponseWriter.pieceByteCountMax)
      unwritten = unwritten.dropFirst(piece.count)
      while unwritten.isEmpty, let next = pieces.popLast() { unwritten = next[...] }
      writer.write(piece)
    }
    (unwritten, unsent) = ([], nil)
    if let stream {
      writer.flush()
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
    connection.responseEnded()
    writer.flush(isLast: true)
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
      writer.write(ArraySlice(":\n\n".utf8))
      writer.flush()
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
