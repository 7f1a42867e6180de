import Foundation
import Testing

extension TestNode {
  /// All events of the feed that match a query, from all its pages.
  func events(_ query: String = "", key: String? = nil) throws -> [JSON] {
    var events = [JSON]()
    var after = "0"
    while true {
      let page = try send("GET /v1/events?after=\(after)&\(query)", key: key)
      try #require(page.status == 200, "\(page)")
      guard !page.json["events"].array.isEmpty else { return events }
      events += page.json["events"].array
      after = page.json.words("next")
    }
  }

  /// Makes operations of all types, with repetitions and rejections. Returns the first answers.
  @discardableResult
  func operateMany(_ name: String, rounds: Int) throws -> [JSON] {
    let operations = (0..<rounds).flatMap { round in
      let id = "\(name)\(round)"
      let one = "u/\(round % 7)"
      let two = "s/\(round % 3)"
      let pay = "'sender':'\(one)','receiver':'\(two)','amount':'\(round + 1).25'"
      let fee = "{'type':'payment','sender':'\(two)','receiver':'fees','amount':1}"
      return [
        "'type':'open_account','account':'\(one)','transaction_id':'\(id)o'",
        "'type':'payment',\(pay),'reference':'a\\\\b; é','transaction_id':'\(id)p'",
        "'type':'payment',\(pay),'balancing':'receiver','transaction_id':'\(id)b'",
        "'type':'hold',\(pay),'metadata':{'k':'\\u0000\\n'},'transaction_id':'\(id)h'",
        "'type':'group','transaction_id':'\(id)g','operations':"
          + "[{'type':'capture','hold':'\(id)h','amount':1,'final':false},\(fee),\(fee)]",
        "'type':'void','hold':'\(id)h','transaction_id':'\(id)v'",
        "'type':'refund','payment':'\(id)g','transaction_id':'\(id)r'",
        "'type':'refund','payment':'\(id)g','transaction_id':'\(id)s'",
      ].map { "{\($0)}" }
    }
    let body = "[" + (operations + operations.prefix(8)).joined(separator: ",") + "]"
    let answers = try send("POST /v1/operations", body).json.array
    try #require(answers.count == operations.count + 8 && answers[1].words("code") == "applied")
    return answers.filter { $0["duplicate"].bool == false }
  }
}

/// Server-sent events, as curl receives them.
private struct Subscriber {
  let process: ChildProcess
  let path: String

  init(_ node: TestNode, _ query: String, headers: [String] = []) throws {
    path = node.data + ".stream-" + UUID().uuidString
    let fields = (["Accept: text/event-stream"] + headers).flatMap { ["-H", $0] }
    let url = "http://127.0.0.1:\(node.httpPort)/v1/events?\(query)"
    process = try ChildProcess(
      "/usr/bin/env", ["curl", "-sN", "--noproxy", "*", url] + fields, log: path)
    try eventually("the stream has begun") { [self] in !events.isEmpty }
  }

  var events: [(id: String, name: String, data: JSON)] {
    let text = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
    return text.components(separatedBy: "\n\n").dropLast().map { event in
      func field(_ name: String) -> String {
        String(
          event.split(separator: "\n").first { $0.hasPrefix(name) }?.dropFirst(name.count + 2) ?? ""
        )
      }
      return (field("id"), field("event"), (try? JSON(field("data"))) ?? .null)
    }
  }

  var operations: [JSON] { events.filter(\.name.isEmpty).map(\.data) }
}

extension EndToEnd {
  /// `GET /v1/events`.
  @Suite struct Feed {
    @Test func `the events are the answers, in order, at any node and from any position`()
      async throws
    {
      try await withCluster(["segment.bytes_max": 65536]) { cluster in
        var answers: [JSON] = []
        for part in 0..<16 { answers += try cluster.nodes[0].operateMany("a\(part)-", rounds: 40) }
        let node = cluster.nodes[1]
        #expect(try node.events() == answers)
        #expect(try cluster.nodes[2].events("limit=37") == answers)
        #expect(try !node.sealedSegments().isEmpty)
        for place in stride(from: 3, to: answers.count - 9, by: 411) {
          let after = answers[place]["event"].words("sequence")
          let page = try node.send("GET /v1/events?after=\(after)&limit=9").json
          #expect(page["events"].array == Array(answers[(place + 1)...].prefix(9)))
        }
        #expect(
          try node.events("type=void,refund&prefix=u/3&limit=20")
            == answers.filter { answer in
              // Each round has one user, and its second refund is rejected.
              let round = Int(answer.words("transaction_id").drop { $0 != "-" }.filter(\.isNumber))
              return ["void", "refund"].contains(answer.words("type")) && round.map { $0 % 7 } == 3
            })
        let refund = try #require(try node.events("type=refund&entries=false").first)
        #expect(
          refund["entries"].array.isEmpty
            && refund["steps"].array.map { $0.words("sender", "amount") }
              == ["fees 1.00", "fees 1.00", "s/0 1.00"]
        )
        let problems = try ["type=pay", "after=-1", "wait=61", "after=999999"].map {
          try node.send("GET /v1/events?\($0)").json.words("code", "field")
        }
        #expect(
          problems == [
            "parameter_invalid type", "parameter_invalid after", "parameter_invalid wait",
            "after_beyond_log after",
          ])
      }
    }

    @Test func `a long poll ends with an expiry, or when its time is up`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = cluster.nodes[0]
        try node.send("POST /v1/holds", payment("h", "a", "b", "3", ",'timeout_seconds':1"))
        let page = try node.get("/v1/events?type=expiry&wait=30", timeoutMilliseconds: 40_000).json
        let expiry = try #require(page["events"].array.first)
        #expect(expiry.words("type", "status", "hold", "amount") == "expiry applied h 3.00")
        #expect(
          expiry["entries"].array.map { $0.words("number", "held_out") } == ["2 0.00", "2 0.00"])
        let idle = try node.send("GET /v1/events?after=end&wait=1").json
        #expect(idle["events"] == .array([]) && Int(idle.words("next")) ?? 0 >= 2)
      }
    }

    @Test func `a stream that resumes at another node misses nothing and repeats nothing`()
      async throws
    {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        let others = cluster.nodes.filter { $0 !== leader }
        let first = try Subscriber(others[0], "")
        let idle = try Subscriber(leader, "prefix=none")
        defer { idle.process.end() }
        var answers = try leader.operateMany("a", rounds: 20)
        try eventually("it has events") { !first.operations.isEmpty }
        others[0].kill()
        _ = try first.process.wait()
        answers += try leader.operateMany("b", rounds: 20)
        let id = try #require(first.events.last).id
        let second = try Subscriber(others[1], "after=0", headers: ["Last-Event-ID: \(id)"])
        try eventually("it has all") { second.operations.last == answers.last }
        #expect(first.operations + second.operations == answers)

        let last = try #require(Int(answers[answers.count - 1]["event"].words("sequence")))
        try eventually("progress passes all") {
          Int(idle.events.last?.data.words("next") ?? "") ?? 0 >= last
        }
        #expect(
          idle.events.allSatisfy { $0.name == "progress" && $0.data.words("position") == $0.id })
        try eventually("there is a watermark") {
          idle.events.last?.data["watermark"]["wall"].string != nil
        }
        others[1].signal(SIGTERM)
        _ = try second.process.wait()
        #expect(second.events.last?.data.words("code") == "stopping")
        // The leader is alone now.
        _ = try idle.process.wait(seconds: 40)
        #expect(idle.events.last?.data.words("code") == "read_unconfirmed")
      }
    }

    @Test func `readers are limited, and a slow one is cut with a reason`() async throws {
      try await withCluster(nodes: 1, ["http.feed_readers_max": 1]) { cluster in
        let node = cluster.nodes[0]
        for part in 0..<4 { try node.operateMany("a\(part)-", rounds: 400) }
        let slow = try HTTPConnection(node.endpoint)
        try slow.send("GET /v1/events HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n")
        func has(_ line: String) throws -> Bool { try node.get("/metrics").body.contains(line) }
        try eventually("it reads") { try has("syncpay_feed_readers 1") }
        #expect(try node.get("/v1/events").json.words("code") == "overloaded")
        try eventually("it is cut", seconds: 60) { try has("syncpay_feed_slow_readers_total 1") }
        #expect(try node.get("/v1/events?limit=1").status == 200)
        let last = try slow.rest().suffix(20_000).components(separatedBy: "\n\n").suffix(3)
        #expect(last.first?.hasSuffix("]}") == true && last.joined().contains("reader_too_slow"))
      }
    }

    @Test func `a reader sees what its rules allow, until its key is revoked`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let node = cluster.nodes[0]
        try node.start(node.authenticationFlags.map { $0.replacing("required", with: "optional") })
        let rules = ["read:events=u/1", "read:events=u/2", "read:balance=u/2"]
        try eventually("it has rules") {
          try run("syncpay", ["access", "set", "app"] + rules + node.socketOption).status == 0
        }
        let key = try node.syncpay("keys", "create", "app", at: node.socketOption)
        let answers = try node.operateMany("a", rounds: 14)
        let seen = try node.events("limit=3", key: key)
        #expect(
          seen.count == 4 * 8
            && seen.allSatisfy { "\($0)".contains(/u\/[12]/) || $0.words("type") == "refund" })
        #expect(
          seen.flatMap { $0["entries"].array }
            == answers.flatMap { $0["entries"].array }.filter { $0.words("account") == "u/2" })
        #expect(
          try node.send("GET /v1/events?prefix=s/", key: key).json.words("code")
            == "account_not_allowed")
        #expect(
          try node.send("GET /v1/events?prefix=u/", key: key).json["rights"]
            == JSON(#"{"events":["u/1\n","u/1/","u/2\n","u/2/"],"entries":["u/2\n","u/2/"]}"#))
        let stream = try Subscriber(node, "after=end", headers: ["Authorization: Bearer \(key)"])
        try node.syncpay("access", "set", "app", at: node.socketOption)
        _ = try stream.process.wait()
        #expect(stream.events.last?.data.words("code") == "api_key_invalid")
      }
    }
  }
}
