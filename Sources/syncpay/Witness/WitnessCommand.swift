import ArgumentParser
import CommandKit
import Evidence
import HostFiles
import NIOCore
import NIOHTTP1
import NIOPosix
import SegmentLog

/// `syncpay witness`: cosigns the checkpoints of one log.
struct WitnessCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "witness",
    abstract: "Cosign a cluster's checkpoints, and refuse a changed history.",
    discussion: """
      A witness of C2SP tlog-witness, for an auditor's own machine. It remembers the last \
      checkpoint, and cosigns a new one only if the log continues it. It sees no payments.

      At the start it prints the entry for the nodes' setting evidence.witnesses, and the line for \
      trust policies. A fork is reported on standard error, kept in the file 'fork' of its \
      directory, and makes GET /health answer 409. GET /checkpoint gives the last checkpoint.

      Example: syncpay witness --name audit.example.com --policy trusted.txt --state witness
      """)

  @Option(help: "The witness's name, which is part of its key.")
  var name: String

  @Option(
    help: ArgumentHelp(
      "The nodes' trust policy (GET /v1/trust-policy). It is read for each request.",
      valueName: "file"))
  var policy: String

  @Option(
    help: ArgumentHelp(
      "Signed changes of members since the policy (GET /v1/succession). Repeatable.",
      valueName: "file"))
  var succession: [String] = []

  @Option(help: ArgumentHelp("Where the key and the last checkpoint are.", valueName: "directory"))
  var state = "syncpay-witness"

  @Option(help: ArgumentHelp("Where to listen.", valueName: "host:port"))
  var listen = "127.0.0.1:7380"

  func perform() async throws {
    guard let address = NodeAddress(typed: listen), !listen.contains("/"), listen.contains(":")
    else { throw CommandFailure(.usage, "--listen must be HOST:PORT.") }
    try Files.makeDirectory(state)
    let lock: DirectoryLock
    do { lock = try DirectoryLock(state) } catch {
      let reason = DirectoryLock.isTaken(error) ? "another witness uses it" : "it cannot be written"
      throw CommandFailure(.refused, "\(state): \(reason).")
    }
    let witness = try Witness(name: name, directory: state, policy: policy, succession: succession)
    // With one thread, each request is judged and stored before the next one.
    let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.configureHTTPServerPipeline()
          try channel.pipeline.syncOperations.addHandlers([
            NIOHTTPServerRequestAggregator(maxContentLength: SignedNote.byteCountMax),
            IdleStateHandler(readTimeout: .seconds(90)), WitnessHandler(witness),
          ])
        }
      }
    guard let server = try? await bootstrap.bind(host: address.host, port: address.port).get()
    else { throw CommandFailure(.refused, "\(listen) is in use, or no address of this host.") }
    Terminal.data("For the nodes:  evidence.witnesses=\(address.url)#\(witness.key.description)")
    Terminal.data("For policies:   witness \(name) \(witness.key.description)")
    try await server.closeFuture.get()
    _ = consume lock
  }
}

/// Answers the requests of one connection.
private final class WitnessHandler: ChannelInboundHandler {
  typealias InboundIn = NIOHTTPServerRequestFull
  typealias OutboundOut = HTTPServerResponsePart

  private let witness: Witness

  init(_ witness: Witness) { self.witness = witness }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let request = unwrapInboundIn(data)
    let answer =
      switch (request.head.method, request.head.uri) {
      case (.POST, "/add-checkpoint"): witness.add(request.body.map { String(buffer: $0) } ?? "")
      case (.GET, "/checkpoint"): witness.checkpoint
      case (.GET, "/health"): witness.health
      default: Witness.Answer(404, "use POST /add-checkpoint, GET /checkpoint or GET /health")
      }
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
