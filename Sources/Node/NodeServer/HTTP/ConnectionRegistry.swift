import NIOCore
import NIOHTTP1
import NodeAPI
import Synchronization

/// The open connections of clients.
///
/// At the limit, new connections replace those that have been idle the longest. Clients that do not
/// read their answers are limited too, because each keeps an answer in memory. A request that is
/// still in progress after its connection was closed counts as a busy connection.
final class ConnectionRegistry: Sendable {
  /// State of a connection that other threads may read. Times are nanoseconds of a monotonic clock,
  /// 0 for none.
  final class Entry: Sendable {
    let channel: any Channel
    /// When the connection became idle; 0 while a request is in progress.
    let idleSince = Atomic<Int64>(now())
    /// Since when an answer waits for the client to read it.
    let stalledSince = Atomic<Int64>(0)

    init(_ channel: any Channel) { self.channel = channel }
  }

  /// Number of connections with an unread answer above which the oldest of them are closed.
  private static let stalledCountMax = 64
  /// Time that every client has to begin reading an answer, nanoseconds. Within it the limit above
  /// does not close the connection.
  private static let stalledNanosecondsMin: Int64 = 1_000_000_000

  private let connectionCountMax: Int
  private let entries = Mutex<[ObjectIdentifier: Entry]>([:])
  private let abandonedCount = Atomic(0)

  /// A registry for at most this many connections.
  init(connectionsMax: Int) { connectionCountMax = connectionsMax }

  static func now() -> Int64 { Int64(NIODeadline.now().uptimeNanoseconds) }

  /// Adds a connection. Above the limit, closes idle ones. If all others are busy, the new
  /// connection itself is closed.
  func add(_ entry: Entry) {
    let idle = entries.withLock { entries -> [Entry] in
      entries[ObjectIdentifier(entry)] = entry
      let count = entries.count + abandonedCount.load(ordering: .relaxed)
      guard count > connectionCountMax else { return [] }
      // Closes more than necessary, because each search examines all connections.
      let idle = Self.longest(entries.values, count: 1 + connectionCountMax / 64) {
        // A client that does not read its answer counts as idle.
        max($0.idleSince.load(ordering: .relaxed), $0.stalledSince.load(ordering: .relaxed))
      }
      for entry in idle { entries[ObjectIdentifier(entry)] = nil }
      return idle
    }
    for entry in idle { entry.channel.close(promise: nil) }
  }

  func remove(_ entry: Entry) { entries.withLock { $0[ObjectIdentifier(entry)] = nil } }

  /// Called when a connection is closed while the node works on its request.
  func requestAbandoned() { abandonedCount.add(1, ordering: .relaxed) }

  func abandonedRequestEnded() { abandonedCount.subtract(1, ordering: .relaxed) }

  /// Called when an answer waits for its client to read. Above the limit, closes the connections
  /// that have waited the longest.
  func stalled() {
    let limit = Self.now() - Self.stalledNanosecondsMin
    let stalled = entries.withLock { entries -> [Entry] in
      let stalled = entries.values.filter { $0.stalledSince.load(ordering: .relaxed) != 0 }
      guard stalled.count > Self.stalledCountMax else { return [] }
      return Self.longest(stalled, count: stalled.count - Self.stalledCountMax) {
        $0.stalledSince.load(ordering: .relaxed)
      }.filter { (1..<limit).contains($0.stalledSince.load(ordering: .relaxed)) }
    }
    for entry in stalled { entry.channel.close(promise: nil) }
  }

  /// The entries with the earliest times. Entries without a time are ignored.
  private static func longest(
    _ entries: some Collection<Entry>, count: Int, _ time: (Entry) -> Int64
  ) -> [Entry] {
    let timed = entries.map { (entry: $0, time: time($0)) }.filter { $0.time != 0 }
    return timed.sorted { $0.time < $1.time }.prefix(count).map(\.entry)
  }
}

/// The event that the client of a stream has read nothing for a while.
struct ReaderStalled {}

/// Handler of one connection.
///
/// It adds TLS, keeps the connection's entry in the registry up to date, and closes the connection
/// if its client is idle for long or stops reading an answer.
final class ConnectionHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias InboundOut = HTTPServerRequestPart

  private let registry: ConnectionRegistry
  private let tls: HTTPTLS?
  /// Time within which a client must read some bytes of its answer.
  private let stallLimit: TimeAmount
  /// Time after which an idle connection is closed.
  private let idleLimit: TimeAmount
  private var entry: ConnectionRegistry.Entry?
  /// Number of complete requests without an answer. Negative if an answer was sent before its
  /// request ended.
  private var unansweredCount = 0
  private var stallTimer: Scheduled<Void>?
  private var idleTimer: Scheduled<Void>?
  /// Number of requests whose header was read and whose answer is not written.
  private var requestCount = 0
  private var isClientNoted = false
  /// Whether the answer is a stream that has not been told of a stall.
  private var isStreaming = false

  init(
    _ registry: ConnectionRegistry, _ tls: HTTPTLS?, stallLimit: TimeAmount, idleLimit: TimeAmount
  ) {
    self.registry = registry
    self.tls = tls
    self.stallLimit = stallLimit
    self.idleLimit = idleLimit
  }

  func handlerAdded(context: ChannelHandlerContext) {
    do { try tls?.protect(context.pipeline.syncOperations) } catch { context.close(promise: nil) }
  }

  func channelActive(context: ChannelHandlerContext) {
    let entry = ConnectionRegistry.Entry(context.channel)
    self.entry = entry
    closeWhenIdle(context.channel, after: idleLimit)
    context.fireChannelActive()
    registry.add(entry)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    tls?.count(error)
    context.fireErrorCaught(error)
  }

  func handlerRemoved(context: ChannelHandlerContext) { forget() }

  func channelInactive(context: ChannelHandlerContext) {
    forget()
    context.fireChannelInactive()
  }

  /// Closes the connection if no header of a request arrives for the idle limit.
  private func closeWhenIdle(_ channel: any Channel, after delay: TimeAmount) {
    idleTimer = channel.eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in
      guard let entry else { return }
      var left = idleLimit
      if requestCount == 0 {
        let idle = ConnectionRegistry.now() - entry.idleSince.load(ordering: .relaxed)
        left = idleLimit - .nanoseconds(idle)
        if left <= .zero { return channel.close(promise: nil) }
      }
      closeWhenIdle(channel, after: left)
    }
  }

  private func forget() {
    stallTimer?.cancel()
    idleTimer?.cancel()
    if let entry {
      registry.remove(entry)
      tls?.clients?.forget(entry.channel)
    }
    (entry, stallTimer, idleTimer) = (nil, nil, nil)
  }

  /// Called by ``RequestHandler`` with each part that arrives.
  func received(_ part: HTTPServerRequestPart, _ context: ChannelHandlerContext) {
    switch part {
    case .head:
      requestCount += 1
      if let clients = tls?.clients, !isClientNoted {
        isClientNoted = true
        clients.note(context.channel)
      }
    case .body: break
    case .end:
      // A request counts as in progress only when it is complete. Otherwise a client that never
      // sends its body would keep a connection from being closed as idle.
      unansweredCount += 1
      if unansweredCount > 0 { entry?.idleSince.store(0, ordering: .relaxed) }
    }
  }

  func responseBegan(_ answer: HTTPAnswer) {
    isStreaming = answer.contentType == RequestHeaders.eventsType
  }

  func responseEnded() {
    requestCount -= 1
    unansweredCount -= 1
    if unansweredCount <= 0 { entry?.idleSince.store(ConnectionRegistry.now(), ordering: .relaxed) }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable {
      entry?.stalledSince.store(0, ordering: .relaxed)
      stallTimer?.cancel()
      stallTimer = nil
    } else {
      entry?.stalledSince.store(ConnectionRegistry.now(), ordering: .relaxed)
      registry.stalled()
      let unread = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
      watch(context, unread: unread ?? .max)
    }
    context.fireChannelWritabilityChanged()
  }

  /// Closes the connection if none of the `unread` bytes are sent within a limit. A stream is ended
  /// first, and its client has the idle limit to read why.
  private func watch(_ context: ChannelHandlerContext, unread: Int, limit: TimeAmount? = nil) {
    stallTimer = context.eventLoop.assumeIsolated().scheduleTask(in: limit ?? stallLimit) {
      [self] in
      let left = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
      if let left, left < unread { return watch(context, unread: left) }
      guard exchange(&isStreaming, with: false) else { return context.close(promise: nil) }
      context.fireUserInboundEventTriggered(ReaderStalled())
      watch(context, unread: unread, limit: idleLimit)
    }
  }
}
