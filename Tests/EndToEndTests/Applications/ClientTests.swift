import Foundation
import SyncpayClient
import SyncpayKit
import Testing

extension EndToEnd {
  /// The library `SyncpayClient`, and the commands that read the feed with it.
  @Suite struct Client {
    private func options(_ node: TestNode, seconds: Double = 30) -> LedgerClient.Options {
      var options = LedgerClient.Options(nodes: ["http://127.0.0.1:\(node.httpPort)"])
      options.timeout = .seconds(seconds)
      return options
    }

    private func kind(_ result: Result<LedgerEvent, ClientError>) -> String {
      switch result {
      case .success(let event): event.isDuplicate ? "again" : "applied"
      case .failure(.rejected(let event)): "rejected \(event.code)"
      case .failure(.refused(let status, let code, _)): "refused \(status) \(code)"
      case .failure(.inDoubt(let id, _)): "in doubt \(id)"
      case .failure(.unavailable): "unavailable"
      case .failure(.invalidOptions): "options"
      }
    }

    @Test func `every type of operation is made, and errors differ by their case`() async throws {
      try await withCluster { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold("30.50", from: "a/1", to: "b", timeoutSeconds: 999)
          let sale = LedgerOperation.group([
            .capture(hold.id, amount: 20, isFinal: false), .payment("0.10", from: "b", to: "fees"),
          ])
          let results = await client.send([
            .defineCurrency("PTS", decimals: 0), .openAccount("a/1", floor: .amount(-100)), hold,
            sale, .void(hold.id), .refund(sale.id, member: 0, amount: "0.01"), sale,
            .changeAccount("a/1", ceiling: .unlimited, state: .frozen, metadata: ["k": "é"]),
            .payment(1, from: "a/1", to: "b"), .payment("0.001", from: "c", to: "b"),
            .payment(nil, from: "b", to: "c", balancing: .sender).with(id: hold.id),
          ])
          #expect(
            results.map(kind) == repeatElement("applied", count: 6) + [
              "again", "applied", "rejected account_frozen", "refused 400 amount_too_precise",
              "refused 422 transaction_id_reused",
            ])
          let account = try await client.account("a/1")
          #expect(account?.sums.balance == "-19.99" && account?.metadata == ["k": "é"])
          #expect(try await client.account("nobody") == nil)
          #expect(try await client.operation("none") == nil)
          #expect(try await client.operation(sale.id)?.entries == results[3].get().entries)
          let policy = try await client.trustPolicy()
          #expect(try await client.receipt(sale.id, policy: policy).verified.signers.count >= 2)
          let other = try String(
            contentsOfFile: #filePath.components(separatedBy: "Tests/EndToEndTests")[0]
              + "data/tests/cluster/node1/evidence/policy", encoding: .utf8)
          await #expect(throws: ClientError.self) {
            try await client.receipt(sale.id, policy: other)
          }
        }
      }
    }

    @Test func `operations are dated, days are closed, and the books are read by date`()
      async throws
    {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let sale = LedgerOperation.payment(5, from: "a", to: "b").with(valueDate: "2021-11-30")
          #expect(
            try await client.send(sale).entries.map(\.valueDate) == ["2021-11-30", "2021-11-30"])
          #expect(try await client.closedThrough() == nil)
          let results = await client.send([
            .closePeriod(through: "2021-11-30"), sale.with(id: "late"),
            .payment(1, from: "a", to: "b"),
          ])
          #expect(results.map(kind) == ["applied", "rejected period_closed", "applied"])
          #expect(try await client.closedThrough() == "2021-11-30")
          #expect(try await client.balance(of: "b", on: "2021-11-30") == 5)
          let books = try await client.trialBalance(through: "2021-11-30")
          #expect(books.isFinal && books.rows.map(\.closing) == ["-5", "5"])
          #expect(books.totals.map(\.sent) == [5])
          let month = try await client.statement(of: "b", datedFrom: "2021-11-01", to: "2021-12-01")
          #expect(month.lines.map(\.date) == ["2021-11-30"])
        }
      }
    }

    @Test func `a hold is raised, and cleared from a blocked account`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold(5, from: "a", to: "b")
          let results = await client.send([
            hold, .adjustHold(hold.id, amount: 7), .blockSpending("a"),
            .capture(hold.id, amount: 9).forced(), .payment(1, from: "a", to: "b"),
          ])
          #expect(
            results.map(kind) == repeatElement("applied", count: 4) + ["rejected account_frozen"])
          let forced = try await client.operations(onlyForced: true).all
          #expect(forced.map(\.isForced) == [true])
        }
      }
    }

    @Test func `limits, annotations and filters reach the node`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold(5, from: "a/1", to: "b").forced()
          let results = await client.send([
            .openAccount("a/1").with(spendingLimit: .init(4, per: .month)), hold,
            .annotate(hold.id, metadata: ["case": "7"]), .payment(1, from: "b", to: "c"),
            .adjustHold(hold.id, amount: 3).with(expectedAmount: 4),
          ])
          #expect(
            results.map(kind) == repeatElement("applied", count: 4) + ["rejected amount_changed"])
          #expect(try await client.account("a/1")?.spendingLimit?.spent == 5)
          let found = try await client.operations(currency: "USD").matching(prefix: "a/", amount: 5)
            .all
          #expect(found.map(\.annotations) == [["case": "7"]])
          let overdrawn = try await client.accounts(currency: "USD").matching(balanceMax: -1).all
          #expect(overdrawn.map(\.name) == ["b"])
        }
      }
    }

    @Test func `a list without entries has the outcomes`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold(5, from: "a", to: "b")
          let results = await client.send([hold, hold, .void("none")], entries: false)
          let first = try results[0].get()
          let again = try results[1].get()
          #expect(first.type == "hold" && first.entries.isEmpty && !first.isDuplicate)
          #expect(again.isDuplicate && again.sequence == first.sequence)
          guard case .failure(.rejected(let event)) = results[2] else {
            Issue.record("the void is not rejected")
            return
          }
          #expect(event.type == "void" && event.code == "hold_unknown")
        }
      }
    }

    @Test func `lists and the feed go on when their node is killed`() async throws {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        try eventually("the members have addresses") {
          try leader.get("/v1/members").json["members"].array.allSatisfy { $0["client"] != .null }
        }
        try await LedgerClient.with(options(leader)) { client in
          let all = (0..<2500).map { _ in LedgerOperation.payment("0.01", from: "a", to: "b") }
          async let results = client.send(all)
          var ids: [String] = []
          for try await event in client.events(types: ["payment"]) {
            ids.append(event.transactionID)
            if ids.count == 10 { leader.kill() }
            if ids.count == all.count { break }
          }
          #expect(ids.sorted() == all.map(\.id).sorted())
          #expect(await Set(results.map(kind)).isSubset(of: ["applied", "again"]))
          #expect(try await client.account("b")?.sums.balance == 25)
        }
        let node = try #require(cluster.nodes.first { $0 !== leader })
        let lines = try node.syncpay("events").split(separator: "\n")
        #expect(try lines.map { try JSON(String($0)) } == node.events())
        try node.operateMany("x", rounds: 3)
        for form in ["csv", "ndjson"] {
          #expect(
            try node.syncpay("export", "--output", form)
              == node.syncpay("export", "--output", form, "--from", "2001-01-01"))
        }
      }
    }

    @Test func `every read has a typed call, and lists go over pages`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold(
            5, currency: "EUR", from: "shop", to: "..", timeoutSeconds: 999)
          let names = (1000..<2100).map { "w/\($0)" }
          let sales = names.map {
            LedgerOperation.payment(1, currency: "EUR", from: $0, to: "shop", reference: $0)
          }
          let events = try await client.send(sales + [hold, .group([hold]).with(id: "g")]).map {
            try $0.get()
          }
          #expect(try await client.accounts(prefix: "w/").all.map(\.name) == names)
          #expect(try await client.entries(of: "shop").all.map(\.number) == Array(1...1102))
          #expect(
            try await client.entries(of: "shop", isNewestFirst: true).all[0].sums.available == 1090)
          #expect(
            try await client.entries(of: "shop", reference: names[7]).all == [events[7].entries[1]])
          #expect(try await client.sums(of: "shop", after: events[9].sequence).balance == 10)
          #expect(try await client.balance(of: "shop", at: "2200-01-01").upperBound == 1100)
          let statement = try await client.statement(
            of: "shop", from: "2020-01-01", to: "2200-01-01")
          #expect(
            statement.opening == 0 && statement.closing == 1100
              && statement.lines[7].reference == names[7])
          #expect(try await client.totals(prefix: "w/").map(\.sums.sent) == [1100])
          #expect(try await client.branches().all.map(\.name) == ["..", "shop", "w/"])
          #expect(try await client.currencies().first { $0.code == "KWD" }?.decimals == 3)
          let holds = try await [
            client.hold(hold.id), client.hold("g", member: 0), client.hold("none"),
          ]
          #expect(try await client.holds(account: "shop").all + [nil] == holds)

          let void = LedgerOperation.void(hold.id)
          let trials = try await client.dryRun([void, .void(hold.id)])
          #expect(try trials.map { try $0.get().code } == ["applied", "hold_voided"])
          #expect(
            try await client.dryRun(void).entries.map(\.sums)
              == client.send(void).entries.map(\.sums))
          await #expect(throws: ClientError.self) {
            try await client.dryRun(.payment(1, from: "a", to: "a"))
          }
        }
      }
    }
  }
}

extension LedgerList {
  fileprivate var all: [Element] {
    get async throws { try await reduce(into: []) { $0.append($1) } }
  }
}
