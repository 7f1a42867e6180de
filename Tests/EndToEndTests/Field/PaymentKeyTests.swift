import Testing

extension EndToEnd {
  /// Payments as clients of other payment services write them.
  @Suite struct PaymentKeys {
    @Test func `keys in another spelling are read, and others are listed`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = try cluster.waitForLeader()
        let body = #"{"transactionId":"t","Sender":"a","receiver":"b","AMOUNT":5,"Currency":"JPY"}"#
        for isRepeated in [false, true] {
          let answer = try node.post(body).json
          #expect(answer["currency"].string == "JPY" && answer["transaction_id"].string == "t")
          #expect(answer["event", "duplicate"].bool == isRepeated)
          #expect(answer["ignored_fields"].array.isEmpty)
        }
        let odd = #"{"sender":"a","Sender":"x","receiver":"b","amount":5,"order_id":"7"}"#
        let one = try node.post(odd).json
        #expect(one["sender"].string == "a" && one["currency"].string == "USD")
        #expect(one["ignored_fields"].array.map(\.string) == ["Sender", "order_id"])
        let twice = #"{"sender":"a","receiver":"b","amount":5,"Currency":"JPY","CURRENCY":"EUR"}"#
        #expect(try node.post(twice).status == 400)
      }
    }

    @Test func `a request with an Idempotency-Key is paid once`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = try cluster.waitForLeader()
        func send(_ body: String, _ keys: String..., to path: String = "/pay") throws -> HTTPReply {
          try HTTPConnection(node.endpoint, timeoutMilliseconds: 8000).request(
            "POST", path, body: Array(body.utf8), headers: keys.map { "Idempotency-Key: \($0)" })
        }
        let body = #"{"sender":"a","receiver":"b","amount":1}"#
        for key in ["k", "\"k\""] {
          #expect(try send(body, key).json["transaction_id"].string == "k")
          let list = try send("[\(body),\(body)]", key, to: "/v1/payments").json.array
          #expect(list.map { $0["transaction_id"].string } == ["k#1", "k#2"])
        }
        for refused in [try send(body, "a b"), try send(body, "x", "y")] {
          #expect(refused.status == 400 && refused.json["field"].string == "Idempotency-Key")
        }
        let own = #"{"transaction_id":"own","sender":"a","receiver":"b","amount":1}"#
        #expect(try send(own, "a b").json["transaction_id"].string == "own")
        #expect(try node.balances()["b"] == "4.00")
      }
    }
  }
}
