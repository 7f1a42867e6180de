import ArgumentParser
import SyncpayClient
import Bytes
import PlainText
import NIOCore
import Testing

@testable import syncpay_bench

@Suite struct `Payment requests` {
  private let address = NodeAddress(host: "127.0.0.1", port: 5_001)

  private func bodies(_ workload: Workload, count: Int, stream: UInt64? = nil) throws
    -> [[String: Any]]
  {
    var requests = workload.requests(to: address, as: .single, stream: stream)
    return try (0..<count).map { _ in
      let parts = String(buffer: requests.next()).split(separator: "\r\n\r\n", maxSplits: 1)
      #expect(parts[0].hasPrefix("POST /payment HTTP/1.1\r\nHost: 127.0.0.1:5001\r\n"))
      #expect(parts[0].hasSuffix("Content-Length: \(parts[1].utf8.count)"))
      return try object(Array(parts[1].utf8))
    }
  }

  @Test(arguments: PaymentLoad.allCases)
  func `each request is valid HTTP, between two of the load's accounts`(_ load: PaymentLoad) throws
  {
    let all = try bodies(Workload(load, accounts: 3, seed: 1), count: 100, stream: 1)
    for side in ["sender", "receiver"] {
      #expect(Set(all.compactMap { $0[side] as? String }) == Set((0..<3).map(load.name)))
    }
    for body in all {
      #expect(body["sender"] as? String != body["receiver"] as? String)
      #expect((body["transaction_id"] as? String)?.count == (load == .real ? 36 : 30))
    }
  }

  @Test func `single payments are sent like those of the client libraries`() throws {
    let form = try HTTPCommand.parse([]).form
    var requests = Workload(.real, accounts: 3, seed: 1).requests(to: address, as: form)
    let parts = String(buffer: requests.next()).split(separator: "\r\n\r\n")
    #expect(parts[0].hasPrefix("POST /v1/operations HTTP/1.1"))
    #expect(parts[1].first == "[" && parts[1].last == "]")
    #expect(try object(Array(parts[1].utf8.dropFirst().dropLast()))["type"] as? String == "payment")
  }

  @Test(arguments: [
    (#"[{"type":"payment","status":"applied"}]"#, 200), (#"[{"code":"outcome_unknown"}]"#, 503),
    (#"[{"type":"payment","status":"rejected"}]"#, 409),
  ])
  func `only an applied element counts as acknowledged`(body: String, status: Int) {
    let answer = RequestAnswer(status: 200, body: Array(body.utf8), closes: false)
    #expect(BatchForm.operation.status(of: answer) == status)
  }

  @Test(arguments: PaymentLoad.allCases)
  func `ids repeat only in the same stream`(_ load: PaymentLoad) throws {
    let workload = Workload(load, accounts: 1_000, seed: 1)
    let ids = try [nil, nil, 1, 2, 2].flatMap { stream in
      try bodies(workload, count: 200, stream: stream).compactMap {
        $0["transaction_id"] as? String
      }
    }
    #expect(ids.count == 5 * 200 && Set(ids).count == 4 * 200)
  }
}

@Suite struct `Response heads` {
  private func parse(_ text: String) throws(ResponseProblem) -> ResponseHead? {
    try ResponseHead.parse(ByteBuffer(string: text))
  }

  @Test func `a head is parsed once it is complete, and field names ignore case`() throws {
    let text =
      "HTTP/1.1 503 Service Unavailable\r\nserver: x\r\ncontent-LENGTH: 12\r\n"
      + "Connection: Close\r\n\r\n"
    let count = text.utf8.count
    #expect(
      try parse(text + "{}")
        == ResponseHead(status: 503, headByteCount: count, bodyByteCount: 12, closes: true))
    for length in 0..<count {
      #expect(try ResponseHead.parse(ByteBuffer(bytes: text.utf8.prefix(length))) == nil)
    }
  }

  // RFC 9112 §6.3: without a length, a body ends only when the connection is closed.
  @Test(arguments: [
    "HTTP/1.1 200 OK\r\n\r\n", "HTTP/1.1 2x0 OK\r\nContent-Length: 1\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", "ICY 200 OK\r\nContent-Length: 1\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: 9999999999\r\n\r\n",
    "HTTP/1.1 200 OK\nContent-Length: 1\n\n",
  ])
  func `a response without a valid status and length is refused`(_ text: String) {
    #expect(throws: ResponseProblem.self) { try parse(text) }
  }

  @Test func `a head without an end is refused at the size limit`() {
    #expect(throws: ResponseProblem.self) {
      try parse("HTTP/1.1 200 OK\r\n" + String(repeating: "a: b\r\n", count: 5_000))
    }
  }
}

@Suite struct `Node states` {
  @Test func `are parsed from the status document in any field order`() throws {
    let text = #"""
      {"node_id":"node1","clock":{"term":9},"is_leader":true,"leader":"node1","term":4,\#
      "transaction_count":42,"peer_health":{}}
      """#
    let state = try #require(NodeState(json: Array(text.utf8)))
    #expect(state.isLeader && state.hasLeader)
    #expect((state.term, state.transactionCount) == (4, 42))
  }

  @Test(arguments: ["", "[]", "{}", #"{"is_leader":true}"#, "nonsense"])
  func `are nil for any other document`(_ text: String) {
    #expect(NodeState(json: Array(text.utf8)) == nil)
  }
}

// MARK: - JSON for the tests

/// The members of a JSON object, with numbers as `Int` or `Double`.
func object(_ json: [UInt8]) throws -> [String: Any] {
  let bytes = json.span.bytes
  var scanner = JSONScanner(bytes)
  let value = try tree(try scanner.value(in: bytes), &scanner, bytes)
  try scanner.finish(in: bytes)
  return try #require(value as? [String: Any])
}

private func tree(
  _ value: JSONValue, _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
) throws -> Any {
  switch value {
  case .object:
    var members: [String: Any] = [:]
    while let key = try scanner.member(in: bytes) {
      let value = try scanner.value(in: bytes)
      members[key.text(in: bytes)] = try tree(value, &scanner, bytes)
    }
    return members
  case .array:
    var elements: [Any] = []
    while try scanner.element(in: bytes) {
      let value = try scanner.value(in: bytes)
      elements.append(try tree(value, &scanner, bytes))
    }
    return elements
  case .string(let string): return string.text(in: bytes)
  case .number(let number):
    let text = String(decoding: number.text(in: bytes), as: UTF8.self)
    return try Int(text) ?? #require(Double(text))
  case .boolean(let flag): return flag
  case .null: return ()
  }
}

extension [String: Any] {
  /// The value of a member as `Double`, also for an integer.
  func number(_ name: String) throws -> Double {
    if let whole = self[name] as? Int { return Double(whole) }
    return try #require(self[name] as? Double)
  }
}
