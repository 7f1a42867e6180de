import Foundation
import Testing

extension EndToEnd {
  /// What clients may do: API keys and rules in a running cluster.
  @Suite struct Access {
    /// Sends a request with curl. Returns the answer's status and body.
    private func send(
      _ node: TestNode, _ path: String, key: String? = nil, _ body: String? = nil
    ) throws -> (status: Int, body: JSON) {
      var arguments = [
        "curl", "-sS", "-w", "\n%{http_code}", "http://127.0.0.1:\(node.httpPort)\(path)",
      ]
      if let key { arguments += ["-H", "Authorization: Bearer \(key)"] }
      if let body { arguments += ["-H", "Content-Type: application/json", "-d", body] }
      let result = try run("/usr/bin/env", arguments)
      try #require(result.status == 0, "\(result)")
      let lines = result.output.split(separator: "\n", omittingEmptySubsequences: false)
      let status = try #require(lines.last.flatMap { Int($0) })
      return (status, try JSON(lines.dropLast().joined(separator: "\n")))
    }

    /// An identity provider: OpenSSL signs its tokens.
    private struct Provider {
      let directory = NSTemporaryDirectory() + "syncpay-provider-\(UUID().uuidString)"
      var keys: String { directory + "/jwks.json" }

      init() throws {
        try FileManager.default.createDirectory(
          atPath: directory, withIntermediateDirectories: true)
        _ = try openssl("genrsa", "-out", "\(directory)/key", "2048")
        let modulus = try #require(
          try openssl("rsa", "-in", "\(directory)/key", "-noout", "-modulus")
            .trimmingCharacters(in: .newlines).split(separator: "=").last)
        let bytes = stride(from: 0, to: modulus.utf8.count, by: 2).compactMap {
          UInt8(modulus.dropFirst($0).prefix(2), radix: 16)
        }
        let key = #"{"kty":"RSA","alg":"RS256","kid":"1","n":"\#(text(Data(bytes)))","e":"AQAB"}"#
        try Data(#"{"keys":[\#(key)]}"#.utf8).write(to: URL(filePath: keys))
      }

      private func openssl(_ arguments: String...) throws -> String {
        let result = try run("/usr/bin/env", ["openssl"] + arguments)
        try #require(result.status == 0, "\(result)")
        return result.output
      }

      /// Base64url without padding (RFC 7515 §2).
      private func text(_ data: Data) -> String {
        data.base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
          .replacing("=", with: "")
      }

      func token(for subject: String, seconds: Int = 600) throws -> String {
        let end = Int(Date().timeIntervalSince1970) + seconds
        let claims = #"{"iss":"idp","sub":"\#(subject)","aud":["payments"],"exp":\#(end)}"#
        let signed = [#"{"alg":"RS256","kid":"1"}"#, claims].map { text(Data($0.utf8)) }
          .joined(separator: ".")
        let (input, output) = ("\(directory)/signed", "\(directory)/signature")
        try Data(signed.utf8).write(to: URL(filePath: input))
        _ = try openssl("dgst", "-sha256", "-sign", "\(directory)/key", "-out", output, input)
        return signed + "." + text(try Data(contentsOf: URL(filePath: output)))
      }
    }

    private func payment(_ id: String, from sender: String) -> String {
      #"{"amount":1,"sender":"\#(sender)","receiver":"bob","transaction_id":"\#(id)"}"#
    }

    @Test func `tokens of a node without a time source expire, also with the longest subject`()
      async throws
    {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let (node, provider) = (cluster.nodes[0], try Provider())
        defer { try? FileManager.default.removeItem(atPath: provider.directory) }
        try node.start(
          node.authenticationFlags + [
            "--set", "http.jwt_keys=\(provider.keys)", "--set", "http.jwt_issuer=idp",
            "--set", "http.jwt_audience=payments",
          ])
        let subject = String(repeating: "s", count: 255)
        try node.syncpay("access", "set", "jwt:" + subject, "pay", at: node.socketOption)
        let token = try provider.token(for: subject)
        for _ in 0..<2 { #expect(try node.pay("valid", key: token).status == 200) }
        let list = #"[{"transaction_id":"listed","sender":"a","receiver":"b","amount":1}]"#
        #expect(
          try node.ask("POST", "/v1/payments", list, key: token).body.contains("sequence"))
        #expect(try node.pay("old", key: provider.token(for: subject, seconds: -300)).status == 401)

        try Data(#"{"keys":[]}"#.utf8).write(to: URL(filePath: provider.keys))
        try eventually("the keys are revoked") { try node.pay("valid", key: token).status == 401 }
        node.kill()
        let timeline = try run("syncpay-audit", ["timeline", node.data, "--format", "json"])
        #expect(timeline.output.contains(#""principal":"jwt:\#(subject)""#), "\(timeline)")
        #expect(try SecondReader.read(node.data).output.ranges(of: subject).count == 3)
      }
    }

    @Test func `no read shows a client whether another's payment exists`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let node = cluster.nodes[0]
        try node.start(node.authenticationFlags)
        let local = node.socketOption
        try node.syncpay("access", "set", "bank", "pay", at: local)
        try node.syncpay(
          "access", "set", "shop", "pay=shop/", "read:events=shop/", "read:balance=shop/", at: local
        )
        let bank = try node.syncpay("keys", "create", "bank", at: local)
        let shop = try node.syncpay("keys", "create", "shop", at: local)
        #expect(try node.pay("applied", key: bank).status == 200)
        try node.syncpay("policy", "set", "accounts.overdraft", "no", at: local)
        #expect(try node.pay("rejected", key: bank).json["code"].string == "insufficient_funds")
        #expect(
          try node.pay("own", from: "shop/1", key: shop).json["code"].string == "insufficient_funds"
        )

        let page = SecondReader.repository + "/data/openapi.json"
        let routes = try String(contentsOfFile: page, encoding: .utf8)
          .matches(of: #/"(\S*\{\w+\}\S*)": ?\{\s*"get"/#).map { String($0.1) }
        try #require(routes.count >= 11)
        let targets =
          routes.map { $0.replacing(#/\{\w+\}/#, with: "NAME") } + [
            "/transactions/NAME?consistency=linearizable", "/transactions?account=NAME",
            "/get_ledger?account=NAME",
          ]
        for target in targets {
          func answer(_ name: String) throws -> String {
            let reply = try node.ask("GET", target.replacing("NAME", with: name), key: shop)
            return "\(reply.status) \(reply.body)".replacing(name, with: "NAME")
          }
          for name in ["applied", "rejected", "alice"] {
            #expect(try answer(name) == answer("absent"), "\(target)")
          }
        }
        #expect(try node.ask("GET", "/v1/payments/own/receipt", key: shop).status != 404)
      }
    }

    @Test func `a key allows what its principal's rules say, until it is revoked`() async throws {
      try await withCluster(isStarted: false) { cluster in
        func socket(_ node: TestNode) -> String { "/tmp/syncpay-\(node.httpPort).sock" }
        let provider = try Provider()
        defer {
          for node in cluster.nodes { unlink(socket(node)) }
          try? FileManager.default.removeItem(atPath: provider.directory)
        }
        for node in cluster.nodes {
          try node.start([
            "--set", "http.authentication=required", "--set", "admin.socket=\(socket(node))",
            "--set", "http.jwt_keys=\(provider.keys)", "--set", "http.jwt_issuer=idp",
            "--set", "http.jwt_audience=payments",
          ])
        }
        let node = cluster.nodes[0]
        let local = ["--node", "unix:\(socket(node))"]
        func syncpay(_ arguments: String...) throws -> String {
          let result = try run("syncpay", arguments + local)
          try #require(result.status == 0, "\(arguments): \(result)")
          return result.output.trimmingCharacters(in: .newlines)
        }
        _ = try eventually("a leader is known", seconds: 30) {
          try run("syncpay", ["access", "set", "shop", "pay=shop/", "read:events=shop/"] + local)
            .status == 0 ? () : nil
        }
        for number in 1...20 {
          _ = try syncpay("access", "set", "auditor", "audit", "read:balance=\(number)")
          #expect(try syncpay("access", "show").contains("read:balance=\(number)"))
        }
        _ = try syncpay("access", "set", "auditor", "audit", "read:balance")
        let (shop, auditor) = (
          try syncpay("keys", "create", "shop"),
          try syncpay("keys", "create", "auditor", "--days", "30")
        )
        #expect(try syncpay("keys", "list").contains("auditor"))
        #expect(try !syncpay("keys", "list").contains(shop))

        for node in cluster.nodes {
          let id = "order-\(node.number)"
          _ = try eventually("node \(node.number) knows the key", seconds: 30) {
            try send(node, "/payment", key: shop, payment(id, from: "shop/1")).status == 200
              ? () : nil
          }
          let missing = try send(node, "/payment", payment("x", from: "shop/1"))
          #expect(missing.status == 401 && missing.body["code"].string == "credentials_missing")
          let other = try send(node, "/payment", key: shop, payment("x", from: "bank"))
          #expect(other.status == 403 && other.body["code"].string == "account_not_allowed")
          let wrong = try send(node, "/payment", key: auditor, payment("x", from: "shop/1"))
          #expect(wrong.status == 403 && wrong.body["code"].string == "role_missing")
          #expect(
            try send(node, "/transactions/\(id)", key: shop).body["principal"].string == "shop")
          #expect(try send(node, "/transactions", key: shop).status == 403)
          let own = try send(node, "/transactions?account=shop/1", key: shop)
          #expect(own.status == 200 && own.body["total_count"].integer == nil)
          #expect(try send(node, "/get_ledger", key: shop).status == 403)
          #expect(try send(node, "/get_ledger", key: auditor).status == 200)
          #expect(try send(node, "/v1/log", key: auditor).status == 200)
          #expect(try send(node, "/v1/access", key: auditor).status == 403)
          #expect(try send(node, "/v1/access", "{}").status == 401)
          #expect(try node.get("/livez").status == 200)
        }
        _ = try syncpay("access", "set", "jwt:till-7", "pay=shop/")
        let token = try provider.token(for: "till-7")
        #expect(
          try send(node, "/payment", key: token, payment("token", from: "shop/1")).status == 200)
        #expect(
          try send(node, "/payment", key: token, payment("x", from: "bank")).body["code"].string
            == "account_not_allowed")
        for refused in [
          try provider.token(for: "till-7", seconds: -60), try Provider().token(for: "till-7"),
        ] {
          let answer = try send(node, "/payment", key: refused, payment("x", from: "shop/1"))
          #expect(answer.status == 401 && answer.body["code"].string == "token_refused")
        }

        _ = try syncpay("keys", "revoke", shop)
        for node in cluster.nodes {
          _ = try eventually("node \(node.number) refuses the revoked key", seconds: 10) {
            let answer = try send(node, "/payment", key: shop, payment("late", from: "shop/1"))
            return answer.body["code"].string == "api_key_invalid" ? () : nil
          }
        }

        for node in cluster.nodes { node.signal(SIGTERM) }
        for node in cluster.nodes { #expect(try node.wait() == 0) }
        let timeline = try run(
          "syncpay-audit", ["timeline", node.data, "--all", "--format", "json"])
        let events = try timeline.output.split(separator: "\n").map { try JSON(String($0)) }
        // The payment that was made until the key was refused may be there too.
        #expect((3...4).contains(events.count { $0["principal"].string == "shop" }))
        #expect(events.count { $0["principal"].string == "jwt:till-7" } == 1)
        #expect(events.count { $0["kind"].string == "access" } == 26)
        let journal = try run("syncpay-audit", ["timeline", node.data, "--journals"])
        #expect(
          journal.output.contains("(refused POST /v1/access: credentials_missing, 127.0.0.1)"),
          "\(journal)")
        let second = try SecondReader.read(node.data)
        #expect(
          second.status == 0 && second.output.contains("\"principal\": \"shop\""), "\(second)")
      }
    }
  }
}
