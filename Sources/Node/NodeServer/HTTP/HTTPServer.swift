import Glibc
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import NodeAPI
import ServiceLifecycle

/// Creates the HTTP server. `run()` listens until graceful shutdown, which answers the requests in
/// flight and closes every connection.
///
/// - Parameters:
///   - configuration: Address and limits.
///   - tls: TLS for the connections; nil for plain HTTP.
///   - authenticator: Finds out who sent a request; nil if clients need no authentication.
///   - node: The node that answers.
///   - eventLoopGroup: Threads that read, answer and write.
///   - logger: For the server's own events, and for ``RequestLog``.
///   - onRunning: Called with the port when the server listens.
func makeHTTPServer(
  configuration: HTTPServerConfiguration, tls: HTTPTLS? = nil,
  authenticator: Authenticator? = nil, node: NodeResources,
  eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton, logger: Logger,
  onRunning: @escaping @Sendable (_ port: Int) async -> Void = { _ in }
) -> some Service {
  let responder = HTTPResponder(
    node: node, configuration: configuration, authenticator: authenticator,
    certificates: tls?.clients, logger: logger)
  let connectionsMax = configuration.connectionsMaxWithinDescriptors(descriptorLimit())
  if connectionsMax < configuration.connectionsMax {
    logger.warning(
      "fewer HTTP connections than configured: the limit of open files is low",
      metadata: ["connections_max": "\(connectionsMax)"])
  }
  return HTTPServer(
    responder: responder, registry: ConnectionRegistry(connectionsMax: connectionsMax), tls: tls,
    configuration: configuration, eventLoopGroup: eventLoopGroup, logger: logger,
    onRunning: onRunning)
}

/// Accepts connections, sets them up, and waits for their end.
private struct HTTPServer: Service {
  private struct Connection {
    let channel: any Channel
    let handler: NIOLoopBound<RequestHandler>
  }

  let responder: HTTPResponder
  let registry: ConnectionRegistry
  let tls: HTTPTLS?
  let configuration: HTTPServerConfiguration
  let eventLoopGroup: any EventLoopGroup
  let logger: Logger
  let onRunning: @Sendable (_ port: Int) async -> Void

  func run() async throws {
    let (connections, accepted) = AsyncStream.makeStream(of: Connection.self)
    let listener = try await listen(accepted)
    listener.closeFuture.whenComplete { _ in accepted.finish() }
    await withGracefulShutdownHandler {
      configuration.onListening?(listener)
      await onRunning(listener.localAddress?.port ?? configuration.port)
      await withDiscardingTaskGroup { group in
        for await connection in connections { group.addTask { await serve(connection) } }
        // Cancellation ends the loop too, and the listener is still open then.
        try? await listener.close()
      }
    } onGracefulShutdown: {
      listener.close(promise: nil)
    }
  }

  private func listen(_ accepted: AsyncStream<Connection>.Continuation) async throws -> any Channel
  {
    let bootstrap = ServerBootstrap(group: eventLoopGroup)
      .serverChannelOption(.backlog, value: Int32(clamping: configuration.backlog))
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .pausingAfterAcceptErrors(logger: logger)
      // A client may end its side of the connection after the request, and still read the response.
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          // The error closes a connection that arrives after the server has stopped accepting.
          if case .terminated = accepted.yield(try setUp(channel)) { throw CancellationError() }
        }
      }
    guard let path = configuration.socketPath else {
      if let socket = configuration.inheritedSocket {
        return try await bootstrap.withBoundSocket(socket).get()
      }
      return try await bootstrap.bind(host: configuration.host, port: configuration.port).get()
    }
    let listener =
      try await bootstrap.bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
    // Members of the node's group may connect, and others may not.
    chmod(path, 0o660)
    return listener
  }

  private func setUp(_ channel: any Channel) throws -> Connection {
    let pipeline = channel.pipeline.syncOperations
    var limits = NIOHTTPDecoderLimitConfiguration()
    limits.maxHeaderFieldSize = configuration.headerByteCountMax
    limits.maxHeaderListSize = configuration.headerByteCountMax
    limits.maxHeaderFieldCount = configuration.headerCountMax
    let parser = HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes, limitConfiguration: limits)
    let limit = TimeAmount.nanoseconds(configuration.requestNanosecondsMax)
    let (writer, deadline) = (ResponseWriter(), RequestDeadlineHandler(limit: limit))
    let connection = ConnectionHandler(
      registry, tls, stallLimit: limit, idleLimit: .nanoseconds(configuration.idleNanosecondsMax))
    let handler = RequestHandler(
      responder, registry, writer, deadline, connection, on: channel.eventLoop)
    try pipeline.addHandlers([writer, ByteToMessageHandler(parser), deadline, connection, handler])
    return Connection(
      channel: channel, handler: NIOLoopBound(handler, eventLoop: channel.eventLoop))
  }

  /// Returns when the connection is closed and the node does not work for it any more.
  private func serve(_ connection: Connection) async {
    let channel = connection.channel
    await withTaskCancellationHandler {
      await withGracefulShutdownHandler {
        try? await channel.closeFuture.get()
      } onGracefulShutdown: {
        channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
      }
    } onCancel: {
      channel.close(promise: nil)
    }
    try? await channel.eventLoop.flatSubmit { connection.handler.value.workEnded() }.get()
  }
}

extension HTTPServerConfiguration {
  /// The configured number of connections, reduced so that the reserve of file descriptors stays
  /// free. At least 16.
  func connectionsMaxWithinDescriptors(_ limit: Int) -> Int {
    max(16, min(connectionsMax, limit - Self.descriptorReserve))
  }
}

/// Raises this process's limit of open files to the system's maximum. Every connection is an open
/// file.
package func raiseDescriptorLimit() {
  let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
  var limits = rlimit()
  guard getrlimit(resource, &limits) == 0, limits.rlim_cur < limits.rlim_max else { return }
  limits.rlim_cur = limits.rlim_max
  _ = setrlimit(resource, &limits)
}

/// Number of open files that a node needs in addition to its clients' connections: for its log, its
/// peers and its readers.
private let ownDescriptorCount = 256

/// Error message if the limit of open files is too low for a node; nil if it is sufficient. A node
/// without free file descriptors would fail while it runs.
package var descriptorProblem: String? {
  let limit = descriptorLimit()
  guard limit < ownDescriptorCount else { return nil }
  return
    "the limit of open files is \(limit), and a node needs \(ownDescriptorCount) in addition to its"
    + " clients' connections: raise it (ulimit -n, or LimitNOFILE= of its unit)"
}

/// This process's limit of open files.
func descriptorLimit() -> Int {
  var limits = rlimit()
  guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limits) == 0 else { return 1024 }
  return Int(min(limits.rlim_cur, rlim_t(Int32.max)))
}
