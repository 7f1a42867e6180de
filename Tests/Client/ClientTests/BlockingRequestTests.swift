import Foundation
import NIOCore
import NIOPosix
import Testing

@testable import SyncpayClient

@Suite struct BlockingRequestTests {
  /// Responds before it has the body. If the path is not 0, it closes after so many microseconds.
  final class HastyServer: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let text = String(buffer: unwrapInboundIn(data))
      guard let delay = text.firstMatch(of: /PUT .(\d+)/).flatMap({ UInt32($0.1) }) else { return }
      let response = ByteBuffer(string: "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
      context.writeAndFlush(wrapOutboundOut(response), promise: nil)
      guard delay > 0 else { return }
      usleep(delay)
      context.close(promise: nil)
    }
  }

  static func occupy(_ loop: any EventLoop, turns: Int) {
    loop.execute {
      usleep(500)
      if turns > 0 { occupy(loop, turns: turns - 1) }
    }
  }

  /// Uploads twice on each connection, while an event loop is busy, so that another overtakes it.
  static func upload(count: Int, to address: NodeAddress) throws -> Set<Int> {
    let loops = Array(MultiThreadedEventLoopGroup.singleton.makeIterator())
    let statuses = try (0..<count).flatMap { number in
      let client = try NodeClient(tls: ClientTLSFiles())
      defer { client.closeBlocking() }
      // On a busy host a connection may time out, which is not the subject here.
      return [0, 100 + number % 20 * 100].compactMap { delay in
        if delay > 0 { occupy(loops[number / 3 % loops.count], turns: 10) }
        let request = NodeRequest(method: "PUT", path: "/\(delay)", body: [1, 2, 3])
        return try? client.sendBlocking(request, to: address, within: .seconds(60), byteCountMax: 9)
          .status
      }
    }
    return Set(statuses)
  }

  @Test func `a connection that closes right after the response to an upload is no crash`()
    async throws
  {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let server = try await ServerBootstrap(group: group)
      .childChannelInitializer { $0.pipeline.addHandler(HastyServer()) }
      .bind(host: "127.0.0.1", port: 0).get()
    let address = try #require(NodeAddress(typed: "127.0.0.1:\(server.localAddress?.port ?? 0)"))
    let statuses = try await withCheckedThrowingContinuation { done in
      Thread.detachNewThread {
        done.resume(with: Result { try Self.upload(count: 100, to: address) })
      }
    }
    #expect(statuses == [200])
    try await group.shutdownGracefully()
  }
}
