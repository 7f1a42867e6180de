import Foundation
import Testing

extension EndToEnd {
  /// Holds, groups and refunds in a running cluster.
  @Suite struct Holds {
    private static func id(_ id: String, _ rest: String = "") -> String {
      "{'transaction_id':'\(id)'\(rest)}"
    }

    private static func pay(_ from: String, _ to: String, _ amount: Int) -> String {
      "{'type':'payment','sender':'\(from)','receiver':'\(to)','amount':\(amount)}"
    }

    @Test func `every reader shows what holds, groups and refunds did`() async throws {
      try await withCluster { cluster in
        let node = cluster.nodes[0]
        let other = cluster.nodes[1]
        let sale = "[{'type':'capture','hold':'h','amount':30},\(Self.pay("shop", "fees", 2))]"
        let requests = [
          ("/v1/payments", payment("in", "bank", "ann", "100")),
          ("/v1/holds", payment("h", "ann", "shop", "40")),
          ("/v1/groups", Self.id("g", ",'reference':'order','operations':\(sale)")),
          ("/v1/payments/in/refund", Self.id("r", ",'amount':'5'")),
          ("/v1/payments/g/refund", Self.id("s")),
          ("/v1/holds/h/void", Self.id("v")),
          (
            "/v1/groups",
            Self.id("x", ",'operations':[\(Self.pay("a", "b", 1)),{'type':'refund','payment':'g'}]")
          ),
        ]
        var answers: [String] = []
        for (path, body) in requests {
          let dry = try other.send("POST \(path)?dry_run=true", body).json
          let first = try node.send("POST \(path)", body).json
          // Otherwise that node may log the repetition, and the reports would list it.
          try cluster.waitForAgreement()
          let again = try other.send("POST \(path)", body).json
          #expect(
            again["duplicate"].bool == true
              && again.without("duplicate") == first.without("duplicate"))
          let entries = [dry, first].map {
            $0["entries"].array.map { $0.words("account", "amount", "available") }.joined(
              separator: ", ")
          }
          #expect(entries[0] == entries[1] && dry["code"] == first["code"], "\(dry)")
          answers.append(first.words("code", "amount", "member") + ": " + entries[1])
        }
        #expect(
          answers.dropFirst() == [
            "applied 40.00 -: ann 0.00 60.00, shop 0.00 0.00",
            "applied - -: ann -30.00 70.00, shop 30.00 30.00, shop -2.00 28.00, fees 2.00 2.00",
            "applied 5.00 -: ann -5.00 65.00, bank 5.00 -95.00",
            "applied 32.00 -: fees -2.00 0.00, shop 2.00 30.00, shop -30.00 0.00, ann 30.00 95.00",
            "hold_captured - -: ", "above_refundable - 1: ",
          ])
        #expect(try other.send("GET /v1/accounts/a").status == 404)
        #expect(try other.send("GET /v1/operations/in").json.words("refunded") == "5.00")
        let hold = try other.send("GET /v1/holds/h").json
        #expect(
          hold.words("state", "amount", "captured", "remaining") == "captured 40.00 30.00 0.00")
        let entries = try other.all("entries", "/v1/accounts/shop/entries?limit=2")
        #expect(
          entries.map { $0.words("type", "member", "other_account", "held_in", "reference") } == [
            "hold - ann 40.00 -", "capture 0 ann 0.00 order", "payment 1 fees 0.00 order",
            "refund - fees 0.00 -", "refund - ann 0.00 -",
          ])
        let rows = ["in - bank", "g 0 ann", "g 1 shop", "r - ann", "s - fees", "s - shop"]
        func listed(_ query: String) throws -> [String] {
          try other.all("transactions", "/transactions?consistency=linearizable&\(query)")
            .map { $0.words("transaction_id", "member", "sender") }
        }
        #expect(
          try listed("limit=1&order=asc") == rows && listed("limit=3&order=desc") == rows.reversed()
        )
        #expect(try listed("account=fees&order=asc") == [rows[2], rows[4]])
        let ids = try other.syncpay("export").split(separator: "\n").map { $0.prefix { $0 != "," } }
        #expect(ids.dropFirst() == ["in", "g/0", "g/1", "r", "s", "s/1"])

        try cluster.waitForAgreement()
        // `find` reads one node, which stores its commit index a moment after the last batch.
        let copies: [String] = try eventually("one copy shows that all is committed") {
          let copies = try cluster.copies()
          let words = ["find", copies[0], "--status", "rejected", "--format", "json"]
          return try run("syncpay-audit", words).output.contains("\"x\"") ? copies : nil
        }
        func audit(_ arguments: String...) throws -> [JSON] {
          let result = try run("syncpay-audit", arguments + copies + ["--format", "json"])
          #expect(result.status == 0, "\(result)")
          return try result.output.split(separator: "\n").map { try JSON(String($0)) }
        }
        #expect(
          try audit("timeline", "--order", "log").map {
            $0.words("transaction_id", "member", "sender")
          } == rows + ["v - -", "x - -"])
        let types = try audit("timeline", "--account", "fees")
          .map { $0.words("transaction_id", "operation_type") }
        #expect(types == ["g payment", "s refund", "x -"])
        func found(_ options: String...) throws -> [String] {
          try run("syncpay-audit", ["find", copies[0], "--format", "json"] + options).output
            .split(separator: "\n").compactMap { try JSON(String($0))["transaction_id"].string }
        }
        #expect(try found("--account", "bank") == ["in", "r"])
        #expect(
          try found("--account", "ann", "--newest-first", "--limit", "4") == ["x", "v", "s", "r"])
        let postings = try audit("ledger", "--account", "shop").filter {
          $0["other_party"] != .null
        }
        #expect(postings.map { $0.words("balance") } == ["30.00", "28.00", "30.00", "0.00"])
        let reserved = hold.words("sequence")
        #expect(
          try audit("ledger", "--at", "event:" + reserved)[0]["accounts"].array.map {
            $0.words("account", "held_in", "held_out")
          } == ["ann 0.00 40.00", "bank 0.00 0.00", "shop 40.00 0.00"])
        #expect(try !audit("verify").isEmpty && !audit("skew", "--effects", "raw").isEmpty)
        guard SecondReader.python != nil else { return }
        let second = try SecondReader.read(copies[0])
        #expect(second.status == 0 && second.output.contains(#""amount": "3e1""#), "\(second)")
      }
    }

    @Test(arguments: [1, 3])
    func `a hold expires in an idle cluster, and a restart keeps everything`(nodeCount: Int)
      async throws
    {
      try await withCluster(nodes: nodeCount) { cluster in
        let node = cluster.nodes[0]
        try node.send("POST /v1/payments", payment("p", "bank", "ann", "9"))
        try node.send("POST /v1/payments/p/refund", Self.id("r", ",'amount':4"))
        try node.send(
          "POST /v1/holds", payment("long", "ann", "shop", "2", ",'timeout_seconds':9999"))
        try node.send(
          "POST /v1/holds", payment("short", "ann", "shop", "3", ",'timeout_seconds':1"))
        try eventually("the hold has expired") {
          try node.send("GET /v1/holds/short").json["state"].string == "expired"
        }
        let expires = try #require(try node.send("GET /v1/holds/short").json["expires"].string)
        let last = try #require(try node.all("entries", "/v1/accounts/ann/entries?limit=9").last)
        #expect(last.words("type", "transaction_id", "held_out") == "expiry short 2.00")
        #expect(last.words("time") >= expires)
        let metrics = try node.get("/metrics").body
        #expect(metrics.contains("syncpay_ledger_open_holds 1"))
        #expect(metrics.contains(#"syncpay_ledger_ended_holds_total{result="expired"} 1"#))
        node.kill()
        try cluster.restart(node)
        try eventually("the node reads") { try node.send("GET /v1/holds/long").status == 200 }
        #expect(
          try node.all("holds", "/v1/holds?account=shop").map { $0.words("hold") } == ["long"])
        try eventually("the node decides") {
          try node.send("POST /v1/holds/short/capture", Self.id("c")).json.words("code")
            == "hold_expired"
        }
        #expect(
          try node.send("POST /v1/payments/p/refund", Self.id("back")).json.words("amount")
            == "5.00")
      }
    }

    @Test func `a group from a file that is not JSON names the line, and sends nothing`() throws {
      let path = NSTemporaryDirectory() + "syncpay-group-\(UUID().uuidString)"
      defer { try? FileManager.default.removeItem(atPath: path) }
      for text in ["{\"a\":1}\r\n\r\n{\"a\":1,}", "[\n\n{\"a\":1},]"] {
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        let result = try run("syncpay", ["group", "--file", path])
        #expect(result.status == 1 && "\(result)".contains("is not JSON in line 3"), "\(result)")
      }
    }

    @Test func `of two rivals at different nodes exactly one wins`() async throws {
      try await withCluster { cluster in
        func codes(_ node: Int, _ body: (Int) -> String) throws -> [String] {
          let list = "[" + (0..<500).map(body).joined(separator: ",") + "]"
          return try cluster.nodes[node].send("POST /v1/operations", list).json.array.map {
            $0.words("code")
          }
        }
        for type in ["hold", "payment"] {
          let made = try codes(0) {
            payment("\(type)\($0)", "a\($0 % 7)", "shop", "5", ",'type':'\(type)'")
          }
          #expect(Set(made) == ["applied"])
        }
        for (types, field, losses) in [
          (["capture", "void"], "hold", ["hold_captured", "hold_voided"]),
          (["refund", "refund"], "payment", ["above_refundable"]),
        ] {
          @Sendable func rival(_ side: Int) throws -> [String] {
            try (0..<500).map { number in
              let body =
                "[{'type':'\(types[side])','\(field)':'\(field)\(number)',"
                + "'transaction_id':'\(field)-\(side)-\(number)'}]"
              return try cluster.nodes[side + 1].send("POST /v1/operations", body).json.array[0]
                .words("code")
            }
          }
          async let firsts = rival(0)
          async let seconds = rival(1)
          for (first, second) in zip(try await firsts, try await seconds) {
            #expect(
              first == "applied"
                ? losses.contains(second) : second == "applied" && losses.contains(first))
          }
        }
        let total = try cluster.nodes[0].send("GET /v1/totals").json["totals"].array
        #expect(total.map { $0.words("balance", "held_in", "held_out") } == ["0.00 0.00 0.00"])
      }
    }

    @Test func `a client learns nothing of holds and payments that it may not use`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let node = cluster.nodes[0]
        try node.start(node.authenticationFlags)
        func key(_ name: String, _ rules: String...) throws -> String {
          try eventually("\(name) has rules") {
            try run("syncpay", ["access", "set", name] + rules + node.socketOption).status == 0
          }
          return try node.syncpay("keys", "create", name, at: node.socketOption)
        }
        let payer = try key("payer", "pay=w/")
        let shop = try key("shop", "capture=s/", "read:events=s/")
        let rival = try key("rival", "capture=r/", "pay=r/", "read:events=r/")
        try node.send("POST /v1/holds", payment("h", "w/1", "s/1", "5"), key: payer)
        func code(_ line: String, _ id: String?, _ key: String) throws -> String {
          try node.send(line, id.map { Self.id($0) }, key: key).json.words("code", "sender")
        }
        #expect(try code("POST /v1/holds/h/capture?dry_run=true", "c", rival) == "hold_unknown -")
        #expect(try code("POST /v1/holds/h/void", "v", rival) == "hold_unknown -")
        #expect(try code("GET /v1/holds/h", nil, rival) == "hold_unknown -")
        #expect(try node.all("holds", "/v1/holds?limit=5", key: rival).isEmpty)
        #expect(try node.all("holds", "/v1/holds?limit=5", key: shop).count == 1)
        #expect(try code("POST /v1/holds/h/capture", "c", shop) == "applied w/1")
        #expect(try code("POST /v1/holds/h/capture", "c", payer) == "applied w/1")
        #expect(try code("POST /v1/holds/h/capture", "c", rival) == "hold_unknown -")
        #expect(try code("GET /v1/operations/c", nil, shop) == "applied w/1")
        #expect(try node.send("GET /v1/operations/c", key: rival).status == 404)
        #expect(try node.send("GET /v1/operations/v", key: rival).status == 200)
        #expect(try code("POST /v1/payments/c/refund", "r", payer) == "payment_unknown -")
        #expect(try code("POST /v1/payments/c/refund", "q", shop) == "role_missing -")

        try node.send("POST /v1/holds", payment("i", "w/1", "s/1", "5"), key: payer)
        func group(_ id: String, _ key: String, _ members: String...) throws -> String {
          let body = Self.id(id, ",'operations':[\(members.joined(separator: ","))]")
          return try node.send("POST /v1/groups", body, key: key).json.words("code", "member")
        }
        let own = Self.pay("r/1", "r/2", 1)
        let capture = "{'type':'capture','hold':'i'}"
        #expect(try group("g1", rival, own, capture) == "hold_unknown 1")
        #expect(try group("g2", rival, own, Self.pay("w/1", "r/1", 1)) == "account_not_allowed -")
        #expect(try group("g3", shop, capture, Self.pay("s/1", "r/1", 1)) == "role_missing -")
        #expect(
          try group("g4", shop, capture, "{'type':'refund','payment':'c'}") == "payment_unknown 1")
        #expect(try group("g5", shop, capture) == "applied -")
      }
    }
  }
}
