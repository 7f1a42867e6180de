import CommandKit
import Foundation
import Logging
import NIOCore
import NIOPosix
import Testing

@testable import NodeServer

@Suite struct StartServerTests {
  @Test func `a start that ends just as its server is due leaves the address free`() async throws {
    let port = try freePort()
    let flags = ["node.id=1", "node.data_directory=/nowhere", "http.port=\(port)"]
    let settings = try SettingsLoader(
      file: nil, environment: [:], flags: flags + ["cluster.members=1=127.0.0.1:1"]
    ).load()
    let logger = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let progress = StartProgress(writesSnapshots: false, logger: logger)
    let server = StartServer(settings, tls: nil, progress, loop: loop, logger: logger)
    // The loop is busy until both the closing and the opening are due.
    try await loop.flatSubmit {
      defer { Thread.sleep(forTimeInterval: 0.35) }
      return server.closing()
    }.get()
    // This task comes after whatever the opening has begun.
    try await loop.scheduleTask(in: .milliseconds(50)) {}.futureResult.get()
    #expect(LoopbackPorts.isFree(port))
  }
}
