import LedgerRecords
import Bytes
import Evidence
import Glibc
import HybridTime
import Logging
import NIOPosix
import Replica
import SegmentLog
import ServiceLifecycle
import Testing
import Trust

@testable import NodeAPI
@testable import NodeServer

/// Holds payments until the test releases them.
private struct HeldPayments: PaymentResource {
  var node = ScriptedNode()
  var arrived: AsyncStream<Void>.Continuation
  var release: AsyncStream<Void>

  func submit(_ records: SubmittedRecords, wantsEntries: Bool) async -> SubmissionAnswer {
    arrived.yield()
    for await _ in release {}
    return await node.submit(records, wantsEntries: wantsEntries)
  }

  func awaitPassed(_ stamp: Stamp) async -> Bool { true }
}

/// Starts a server on a free port, runs `body`, shuts the server down gracefully, and waits for its
/// end.
func withServer(
  _ node: NodeResources = ScriptedNode().resources,
  configure: (inout HTTPServerConfiguration) -> Void = { _ in },
  _ body: (_ port: Int, _ group: ServiceGroup) async throws -> Void
) async throws {
  var configuration = HTTPServerConfiguration()
  configuration.port = 0
  configure(&configuration)
  let (ports, found) = AsyncStream.makeStream(of: Int.self)
  let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
  let server = makeHTTPServer(
    configuration: configuration, node: node, logger: logger,
    onRunning: {
      found.yield($0)
      found.finish()
    })
  let group = ServiceGroup(configuration: .init(services: [server], logger: logger))
  try await withThrowingTaskGroup(of: Void.self) { tasks in
    tasks.addTask { try await group.run() }
    var port = 0
    for await running in ports { port = running }
    try await body(port, group)
    await group.triggerGracefulShutdown()
    try await tasks.waitForAll()
  }
}

private func request(
  _ method: String, _ target: String, _ fields: [String] = [], body: String? = nil
) -> String {
  var lines = ["\(method) \(target) HTTP/1.1", "Host: test"] + fields
  if let body { lines.append("Content-Length: \(body.utf8.count)") }
  return lines.joined(separator: "\r\n") + "\r\n\r\n" + (body ?? "")
}

private let json = "Content-Type: application/json"
private let good = #"{"amount":150.75,"sender":"alice","receiver":"bob"}"#

@Suite struct HTTPServerTests {
  @Test func `a connection serves many payments`() async throws {
    try await withServer { port, _ in
      let answers = try await blocking { () -> [RawConnection.Answer] in
        let connection = try #require(RawConnection(port: port))
        return (0..<3).compactMap { _ in
          connection.send(request("POST", "/payment", [json], body: good))
          return connection.answer()
        }
      }
      #expect(answers.map(\.status) == [200, 200, 200])
      #expect(answers[0].field("Content-Type") == "application/json")
      #expect(answers[0].field("Date") == "Mon, 23 Sep 2024 20:30:56 GMT")
      #expect(answers[0].body.contains(#""amount":150.75"#))
      // The node creates the ids, and each is different.
      #expect(Set(answers.map(\.body)).count == 3)
    }
  }

  @Test func `pipelined requests are answered in order`() async throws {  // RFC 9112 §9.3.2
    try await withServer { port, _ in
      let answers = try await blocking { () -> [Int] in
        let connection = try #require(RawConnection(port: port))
        var text = ""
        for _ in 0..<100 {
          text +=
            request("GET", "/ping") + request("POST", "/payment", [json], body: good)
            + request("GET", "/nowhere")
        }
        connection.send(text)
        return (0..<300).compactMap { _ in connection.answer()?.status }
      }
      #expect(answers == Array(repeating: [200, 200, 404], count: 100).flatMap { $0 })
    }
  }

  @Test func `a wrong request gets an error and keeps its connection`() async throws {
    try await withServer { port, _ in
      let answers = try await blocking { () -> [RawConnection.Answer] in
        let connection = try #require(RawConnection(port: port))
        let requests = [
          request(
            "POST", "/payment", ["Content-Type: application/x-www-form-urlencoded"], body: good),
          request("POST", "/payment", body: good), request("GET", "/payment"),
          request("POST", "/payment", [json], body: ""),
          request("POST", "/payment", [json], body: "{}"),
          request("GET", "/transactions?limit=x"), request("POST", "/nowhere", body: "x"),
        ]
        return requests.compactMap {
          connection.send($0)
          return connection.answer()
        }
      }
      #expect(answers.map(\.status) == [415, 415, 405, 400, 400, 400, 404])
      #expect(answers[0].body.contains("Content-Type: application/json"))
      #expect(answers[2].field("Allow") == "POST")
      #expect(answers[3].body.contains("body_empty"))
    }
  }

  @Test func `an operator's request is read like a payment: JSON within the limit`() async throws {
    try await withServer { port, _ in
      let answers = try await blocking { () -> [RawConnection.Answer] in
        let connection = try #require(RawConnection(port: port))
        let requests = [
          request("POST", "/v1/policy", [json], body: #"{"key":"retain.days","value":30}"#),
          request("PUT", "/v1/policy", [json], body: #"{"key":"retain.days","value":"30"}"#),
          request("POST", "/v1/members", body: #"{"action":"remove","id":3}"#),
          request("POST", "/v1/members", [json], body: #"{"action":"remove","id":3}"#),
          request("POST", "/v1/leader", [json], body: "{}"), request("DELETE", "/v1/leader"),
          request("POST", "/v1/leader", [json, "Content-Length: 70000"]),
        ]
        return requests.compactMap {
          connection.send($0)
          return connection.answer()
        }
      }
      #expect(answers.map(\.status) == [200, 200, 415, 200, 200, 405, 413])
      #expect(answers[0].body == #"{"status":"done","index":77,"node_id":"node1"}"#)
      #expect(answers[5].field("Allow") == "GET, HEAD, POST")
    }
  }

  @Test func `a malformed request is answered in JSON`() async throws {
    try await withServer { port, _ in
      let long = "X-Long: " + String(repeating: "x", count: 20_000)
      for text in [
        "rubbish\r\n\r\n", "GET /ping HTTP/1.1\r\nno colon\r\n\r\n", "\u{16}\u{3}\u{1}\r\n\r\n",
        request("GET", "/ping", [long]),
        request("GET", "/v1/accounts?account=\(long.suffix(17_000))"),
        request("POST", "/payment", [json, "Content-Length: -1"]),
      ] {
        let answer = try await blocking { () -> RawConnection.Answer? in
          let connection = try #require(RawConnection(port: port))
          connection.send(text)
          return connection.answer()
        }
        #expect(answer?.status == 400, "\(text.prefix(40))")
        #expect(answer?.body.contains("request_malformed") == true, "\(text.prefix(40))")
        #expect(answer?.body.contains("longer than 16384 bytes") == (text.count > 16_384))
        #expect(answer?.field("Content-Type") == "application/json")
      }
    }
  }

  @Test func `new connections replace idle ones, and not busy ones`() async throws {
    let (arrivals, arrived) = AsyncStream.makeStream(of: Void.self)
    let (release, releasing) = AsyncStream.makeStream(of: Void.self)
    let held = HeldPayments(arrived: arrived, release: release)
    try await withServer(held.node.resources(payments: held), configure: { $0.connectionsMax = 32 })
    { port, _ in
      async let paid = blocking { () -> Int? in
        let connection = try #require(RawConnection(port: port))
        connection.send(request("POST", "/payment", [json], body: good))
        return connection.answer()?.status
      }
      for await _ in arrivals { break }
      let statuses = try await blocking { () -> [Int?] in
        // Open connections, far more than the limit.
        let silent = try (0..<100).map { _ in try #require(RawConnection(port: port)) }
        defer { withExtendedLifetime(silent) {} }
        return try (0..<3).map { _ in
          let connection = try #require(RawConnection(port: port))
          connection.send(request("GET", "/livez"))
          return connection.answer()?.status
        }
      }
      #expect(statuses == [200, 200, 200])
      releasing.finish()
      #expect(try await paid == 200)
    }
  }

  @Test(arguments: [false, true])
  func `a request counts in the limits after its client has reset the connection`(isLong: Bool)
    async throws
  {
    let (arrivals, arrived) = AsyncStream.makeStream(of: Void.self)
    let (release, releasing) = AsyncStream.makeStream(of: Void.self)
    let held = HeldPayments(arrived: arrived, release: release)
    let padding = String(repeating: " ", count: isLong ? 70_000 : 0)
    let payment = request("POST", "/v1/payments", [json], body: "[\(padding)\(good)]")
    try await withServer(
      held.node.resources(payments: held),
      configure: { ($0.connectionsMax, $0.batchRequestsMax) = (16, 2) }
    ) { port, _ in
      try await blocking {
        for _ in 0..<100 {
          let connection = try #require(RawConnection(port: port))
          connection.resetWhenClosed()
          connection.send(payment)
          withExtendedLifetime(connection) { _ = usleep(10_000) }
        }
      }
      arrived.finish()
      let count = await arrivals.reduce(0) { count, _ in count + 1 }
      // A new connection may be accepted at the moment when an old one is closed.
      #expect(count <= (isLong ? 2 : 2 * 16))

      releasing.finish()
      let isServedAgain = try await blocking {
        try (0..<3000).contains { _ in
          usleep(10_000)
          let connection = try #require(RawConnection(port: port))
          connection.send(payment)
          return connection.answer()?.status == 200
        }
      }
      #expect(isServedAgain)
    }
  }

  @Test func `a client that never reads its answers is disconnected`() async throws {
    var node = ScriptedNode()
    node.identity.settings = [UInt8](repeating: 0x20, count: 8 << 20)
    try await withServer(node.resources, configure: { $0.requestNanosecondsMax = 300_000_000 }) {
      port, _ in
      let isLetGo = try await blocking { () -> Bool in
        let connection = try #require(RawConnection(port: port))
        connection.send(request("GET", "/config"))
        // Data that the kernel has already buffered still arrives before the end.
        return connection.isCutOff(afterSeconds: 3, of: 8 << 20)
      }
      #expect(isLetGo)
    }
  }

  @Test func `a body over the limit is refused before it is sent`() async throws {
    try await withServer { port, _ in
      let (answer, ended) = try await blocking { () -> (RawConnection.Answer?, Bool) in
        let connection = try #require(RawConnection(port: port))
        connection.send(request("POST", "/payment", [json, "Content-Length: 65537"]))
        let answer = connection.answer()
        // The client still receives the answer although it sends the complete body.
        connection.send(String(repeating: "x", count: 65_537))
        return (answer, connection.ends())
      }
      #expect(answer?.status == 413)
      #expect(answer?.field("Connection") == "close")
      #expect(ended)
    }
  }

  @Test func `a chunked body is read up to the limit`() async throws {
    // The rest of the body is never sent.
    try await withServer(configure: { $0.requestNanosecondsMax = 2_000_000_000 }) { port, _ in
      let statuses = try await blocking { () -> [Int?] in
        let connection = try #require(RawConnection(port: port))
        let head = request("POST", "/payment", [json, "Transfer-Encoding: chunked"])
        let half = good.utf8.count / 2
        let parts = [good.prefix(half), good.dropFirst(half)].map {
          String($0.utf8.count, radix: 16) + "\r\n" + $0 + "\r\n"
        }
        connection.send(head + parts.joined() + "0\r\n\r\n")
        let first = connection.answer()?.status
        connection.send(head)
        for _ in 0..<20 {
          connection.send("2000\r\n" + String(repeating: " ", count: 8192) + "\r\n")
        }
        return [first, connection.answer()?.status, connection.ends() ? 0 : 1]
      }
      #expect(statuses == [200, 413, 0])
    }
  }

  @Test func `a client may wait before it sends its body`() async throws {  // RFC 9110 §10.1.1
    try await withServer { port, _ in
      let statuses = try await blocking { () -> [Int?] in
        let connection = try #require(RawConnection(port: port))
        connection.send(
          request(
            "POST", "/payment",
            [json, "Expect: 100-continue", "Content-Length: \(good.utf8.count)"]))
        let first = connection.answer(hasBody: false)?.status
        connection.send(good)
        return [first, connection.answer()?.status]
      }
      #expect(statuses == [100, 200])
    }
  }

  @Test func `a client that sends no more still gets its answer`() async throws {
    try await withServer { port, _ in
      let statuses = try await blocking { () -> [Int?] in
        try [
          request("POST", "/payment", [json], body: good),
          request("POST", "/payment", [json, "Connection: close"], body: good)
            + request("GET", "/ping"),
          "GET /livez HTTP/1.0\r\n\r\n",
        ].flatMap { text in
          let connection = try #require(RawConnection(port: port))
          connection.send(text)
          connection.endOutput()
          return [connection.answer()?.status, connection.ends() ? 0 : 1]
        }
      }
      #expect(statuses == [200, 0, 200, 0, 200, 0])
    }
  }

  @Test func `a request target may name the server`() async throws {  // RFC 9112 §3.2.2
    try await withServer { port, _ in
      let statuses = try await blocking { () -> [Int?] in
        let connection = try #require(RawConnection(port: port))
        return ["http://test/ping", "HTTP://test:80/ping?x", "http://test", "*"].map {
          connection.send(request("GET", $0))
          return connection.answer()?.status
        }
      }
      #expect(statuses == [200, 200, 404, 404])
    }
  }

  @Test func `HEAD has the header of GET and no body`() async throws {  // RFC 9110 §9.3.2
    try await withServer { port, _ in
      let (head, next) = try await blocking { () -> (RawConnection.Answer?, Int?) in
        let connection = try #require(RawConnection(port: port))
        connection.send(request("HEAD", "/ping"))
        let head = connection.answer(hasBody: false)
        connection.send(request("GET", "/ping"))
        return (head, connection.answer()?.status)
      }
      #expect(head?.status == 200)
      #expect(head?.field("Content-Length") == "33")
      #expect(next == 200)
    }
  }

  @Test func `the response to a malformed HEAD has no body`() async throws {
    try await withServer { port, _ in
      let found = try await blocking { () -> [Int?] in
        try [false, true].map { waitsForBody in
          let connection = try #require(RawConnection(port: port))
          connection.send(request("GET", "/ping"))
          _ = connection.answer()
          connection.send("\r\nHEAD /ping HTTP/1.1\r\nno colon\r\n\r\n")
          return connection.answer(hasBody: waitsForBody)?.status
        }
      }
      #expect(found == [400, nil])
    }
  }

  @Test func `a malformed request ends only its own connection`() async throws {
    try await withServer { port, _ in
      let status = try await blocking { () -> Int? in
        for text in [
          "\u{0}\u{1}\u{2}\r\n\r\n", "GET\r\n\r\n", "GET / HTTP/9.9\r\n\r\n",
          "POST /payment HTTP/1.1\r\nContent-Length: -5\r\n\r\n",
          "GET /ping HTTP/1.1\r\nX: " + String(repeating: "y", count: 40_000) + "\r\n\r\n",
        ] {
          let bad = try #require(RawConnection(port: port))
          bad.send(text)
          #expect(bad.ends())
        }
        let connection = try #require(RawConnection(port: port))
        connection.send(request("GET", "/ping"))
        return connection.answer()?.status
      }
      #expect(status == 200)
    }
  }

  @Test func `requests that never end are closed, headers and bodies`() async throws {
    try await withServer(configure: {
      $0.idleNanosecondsMax = 300_000_000
      $0.requestNanosecondsMax = 300_000_000
    }) { port, _ in
      let ended = try await blocking { () -> [Bool] in
        let texts = [
          "", "GET /ping HTT", request("POST", "/payment", [json, "Content-Length: 9"]),
        ]
        return try texts.map {
          let connection = try #require(RawConnection(port: port))
          connection.send($0)
          return connection.ends()
        }
      }
      #expect(ended == [true, true, true])
    }
  }

  @Test func `a connection with a very slow body is closed`() async throws {
    try await withServer(configure: { $0.requestNanosecondsMax = 300_000_000 }) { port, _ in
      let taken = try await blocking { () -> Int in
        let connection = try #require(RawConnection(port: port))
        connection.send(request("POST", "/payment", [json, "Content-Length: 60000"]))
        // At one byte each 20 ms the body would take twenty minutes.
        for count in 0..<60_000 {
          usleep(20_000)
          connection.send(" ")
          if count % 25 == 24, connection.isClosed { return count }
        }
        return 60_000
      }
      #expect(taken < 60_000)
    }
  }

  @Test func `graceful shutdown answers requests in flight and closes the rest`() async throws {
    let (arrivals, arrived) = AsyncStream.makeStream(of: Void.self)
    let (release, gate) = AsyncStream.makeStream(of: Void.self)
    let held = HeldPayments(arrived: arrived, release: release)
    try await withServer(held.node.resources(payments: held)) { port, group in
      async let statuses = blocking { () -> [Int?] in
        let idle = try #require(RawConnection(port: port))
        idle.send(request("GET", "/ping"))
        let ping = idle.answer()?.status
        let connection = try #require(RawConnection(port: port))
        connection.send(request("POST", "/payment", [json], body: good))
        let paid = connection.answer()?.status
        return [ping, paid, idle.ends() ? 0 : 1, connection.ends() ? 0 : 1]
      }
      for await _ in arrivals { break }
      await group.triggerGracefulShutdown()
      gate.finish()
      let all = try await statuses
      #expect(all == [200, 200, 0, 0])
    }
  }

  @Test func `connections are kept below the limit of open files`() {
    var configuration = HTTPServerConfiguration()
    configuration.connectionsMax = 8192
    #expect(configuration.connectionsMaxWithinDescriptors(1024) == 768)
    #expect(configuration.connectionsMaxWithinDescriptors(100) == 16)
    #expect(configuration.connectionsMaxWithinDescriptors(1 << 20) == 8192)
  }
}
