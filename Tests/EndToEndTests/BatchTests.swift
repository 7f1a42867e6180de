import BuildInfo
import Foundation
import Testing

/// A payment in the packed form, written from Formats.md and not with the node's code.
private struct PackedPayment {
  var id: UInt64
  /// The first bytes of the id. Ids ascend with time if these do.
  var time: UInt64 = 0x0707_0707_0707_0707
  var amount: UInt8 = 5
  var sender = "alice"
  var receiver = "bob"
  var currency = "USD"

  var bytes: [UInt8] {
    let id = withUnsafeBytes(of: (time.bigEndian, id.bigEndian)) { Array($0) }
    let names = [sender, receiver].flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
    let payment = [0, amount] + Array(currency.utf8) + id + names
    return [UInt8(payment.count), 0] + payment
  }
}

private func request(_ payments: [PackedPayment]) -> [UInt8] {
  let count = withUnsafeBytes(of: UInt32(payments.count).littleEndian) { Array($0) }
  return Array("SPB1".utf8) + count + payments.flatMap(\.bytes)
}

/// Code and event of each payment in an answer.
private func outcomes(_ reply: HTTPReply) throws -> [(code: UInt8, event: UInt64)] {
  try #require(reply.status == 200, "\(reply)")
  try #require(reply.bytes.starts(with: Array("SPB1".utf8)) && (reply.bytes.count - 8) % 9 == 0)
  return stride(from: 8, to: reply.bytes.count, by: 9).map { start in
    let event = reply.bytes[start + 1..<start + 9].reversed().reduce(0) { $0 << 8 | UInt64($1) }
    return (reply.bytes[start], event)
  }
}

/// Runs `syncpay` with time for full batches, which take long in a debug build or on a busy host.
private func runPatiently(_ arguments: [String]) throws -> CommandResult {
  try run("syncpay", arguments + ["--timeout", "90"], seconds: 300)
}

extension TestNode {
  fileprivate func pay(_ payments: [PackedPayment]) throws -> HTTPReply {
    try HTTPConnection(endpoint, timeoutMilliseconds: 8000).request(
      "POST", "/v1/payments", body: request(payments),
      contentType: "application/vnd.syncpay.batch")
  }
}

extension EndToEnd {
  /// Many payments in one request.
  @Suite struct Batches {
    @Test func `each payment of a request has its own outcome, also when it is sent again`()
      async throws
    {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        var payments = (1...300).map { PackedPayment(id: $0) }
        payments[10].currency = "XXX"
        payments[11].receiver = "alice"
        payments[12].amount = 0
        // The same payment twice in one request, and an id with other contents.
        payments[20].id = 5
        payments[21].id = 5
        payments[21].amount = 9
        let first = try outcomes(try cluster.nodes[1].pay(payments))
        #expect(first.count == 300)
        #expect([10, 11, 12].map { first[$0].code } == [128, 130, 128])
        #expect(first[20].code == 2 && first[20].event == first[4].event && first[21].code == 16)
        let rest = first.indices.filter { ![10, 11, 12, 20, 21].contains($0) }
        #expect(rest.allSatisfy { first[$0].code == 1 })
        #expect(Set(rest.map { first[$0].event }).count == rest.count)
        for node in cluster.nodes {
          let again = try outcomes(try node.pay(payments))
          #expect(rest.allSatisfy { again[$0].code == 2 && again[$0].event == first[$0].event })
          #expect(again[21].code == 16 && again[10].code == 128)
        }
        try cluster.waitForAgreement()
        #expect(try cluster.nodes[0].balances()["bob"] == "14.75")
        // An error names the payment, whichever field is wrong.
        let invalid = try cluster.nodes[0].post(
          #"[{"sender":5,"other":[1],"transaction_id":"t-1"}]"#, to: "/v1/payments")
        #expect(invalid.status == 200 && invalid.body.contains(#""transaction_id":"t-1""#))
        for (body, status) in [
          (Array("SPB2".utf8), 400), (request(payments).dropLast(), 400), (request([]), 400),
          ([], 400),
        ] as [([UInt8], Int)] {
          let reply = try HTTPConnection(cluster.nodes[0].endpoint, timeoutMilliseconds: 8000)
            .request(
              "POST", "/v1/payments", body: body, contentType: "application/vnd.syncpay.batch")
          #expect(reply.status == status && reply.json["error"].string != nil, "\(reply)")
        }
        #expect(try cluster.nodes[0].post("{}", to: "/v1/payments").status == 400)
      }
    }

    /// The node is alone, so nobody repairs its segment. A repeated payment in the log would stop
    /// its ledger for good.
    @Test func `old lists are answered from files, and are in doubt if these are damaged`()
      async throws
    {
      try await withCluster(nodes: 1, ["ledger.payments_in_memory": 1000]) { cluster in
        let node = try cluster.waitForLeader()
        var count: UInt64 = 0
        func fresh(_ added: UInt64) -> [PackedPayment] {
          defer { count += added }
          return (count..<count + added).map { PackedPayment(id: 1, time: $0 << 16) }
        }
        let lists = (0..<40).map { _ in fresh(1000) }
        let first = try lists.map { try outcomes(try node.pay($0)) }
        let oldest = try #require(
          try node.get("/transactions?limit=1").json["transactions"].array.first?["transaction_id"]
            .string)
        func loggedRepeats() throws -> Int {
          try run("syncpay-audit", ["timeline", node.data]).lines.count { $0.contains("duplicate") }
        }
        // Repeats are logged until their ids have moved to files, which new payments bring about.
        try eventually("one old payment among new ones is not logged again") {
          let before = try loggedRepeats()
          let again = try outcomes(try node.pay([lists[10][7]] + fresh(999)))
          try #require(again[0] == (2, first[10][7].event))
          try #require(again.dropFirst().allSatisfy { $0.code == 1 })
          return try loggedRepeats() == before
        }
        let before = try loggedRepeats()
        let again = try outcomes(try node.pay(lists[9]))
        #expect(again.allSatisfy { $0.code == 2 } && again.map(\.event) == first[9].map(\.event))
        #expect(try loggedRepeats() == before)
        let name = try #require(try node.sealedSegments().first)
        let file = try FileHandle(forUpdating: URL(filePath: node.data + "/log/" + name))
        try file.write(contentsOf: [UInt8](repeating: 1, count: node.segmentBytes(name).count))
        try file.close()
        #expect(try node.get("/transactions/\(oldest)").json["status"].string == "pending")
        try eventually("a reader's look-up has the damage reported") {
          node.status()?["scrub"]["segments_damaged"].array.isEmpty == false
        }
        #expect(try outcomes(try node.pay(lists[0])).allSatisfy { $0.code == 145 })
        // The search ends at the damage. New payments before it are made.
        let partly = try outcomes(try node.pay(fresh(64) + lists[0]))
        #expect(partly.map(\.code) == (0..<1064).map { $0 < 64 ? 1 : 145 })
        // One old id among many that do not ascend is searched for only when it is applied.
        _ = try node.pay([lists[0][0]] + (2...4000).map { PackedPayment(id: $0, time: 0) })
        try eventually("the node says that it cannot take payments") {
          let reply = try? node.get("/readyz")
          return reply?.status == 503 && reply?.body.contains("has yet to apply") == true
        }
      }
    }

    /// One submission of these payments would not fit into a batch of the log.
    @Test func `many payments with long names are made, whatever node gets them`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let (sender, receiver) = (
          String(repeating: "s", count: 50), String(repeating: "r", count: 50)
        )
        for (round, node) in cluster.nodes.enumerated() {
          let payments = (0..<8192).map {
            PackedPayment(id: UInt64(round * 10_000 + $0), sender: sender, receiver: receiver)
          }
          #expect(try outcomes(try node.pay(payments)).allSatisfy { $0.code == 1 })
        }
        try cluster.waitForAgreement()
        #expect(try cluster.nodes[0].balances()[receiver] == "1228.80")
      }
    }

    @Test func `a file is paid once, however often it is sent, and can be exported`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let nodes = cluster.nodes.flatMap { ["--node", "http://127.0.0.1:\($0.httpPort)"] }
        let file = cluster.nodes[0].data + "/payments.csv"
        let count = BuildMode.current == .release ? 20_000 : 9000
        let rows = (1...count).map { "p\($0),alice,\"bob, the \"\"best\"\"\",0.01" }
        let bad = ["bad1,alice,alice,1", "bad2,alice,bob,1.234"]
        let text = (["transaction_id,sender,receiver,amount"] + rows + bad).joined(
          separator: "\r\n")
        try Data(text.utf8).write(to: URL(filePath: file))
        let first = try runPatiently(["pay", "--file", file] + nodes)
        #expect(first.status == 1)
        #expect(first.hasPaid(count, refused: 2), "\(first)")
        #expect(first.output.contains("line \(count + 2), bad1: refused: "), "\(first)")
        let broken = file + ".broken"
        try Data("transaction_id,sender,receiver,amount\nq,a,b,1\nq2,a".utf8)
          .write(to: URL(filePath: broken))
        let partly = try run("syncpay", ["pay", "--file", broken] + nodes)
        #expect(partly.status == 64 && partly.errors.contains("Nothing was paid"), "\(partly)")
        let again = try runPatiently(["pay", "--file", file] + nodes)
        #expect(again.hasPaid(0, before: count, refused: 2), "\(again)")
        let exported = try runPatiently(["export"] + nodes)
        #expect(exported.status == 0 && exported.lines.count == count + 1, "\(exported.errors)")
        try Data(exported.output.utf8).write(to: URL(filePath: file))
        let copied = try runPatiently(["pay", "--file", file] + nodes)
        #expect(copied.hasPaid(0, before: count), "\(copied)")
        // The second implementation of the packed form means the same payments.
        if let python = SecondReader.python {
          let tool = SecondReader.repository + "/tools/checks/pay_batches.py"
          let packed = try run(
            python, [tool, "http://127.0.0.1:\(cluster.nodes[1].httpPort)", file])
          #expect(packed.status == 0, "\(packed.errors)")
          #expect(packed.lines.count { $0.contains("applied before") } == count)
        }
        #expect(try cluster.nodes[2].balances()["bob, the \"best\""] == "\(count / 100).00")
      }
    }

    @Test func `a node that hangs keeps no payment from the others`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let nodes = cluster.nodes.flatMap { ["--node", "http://127.0.0.1:\($0.httpPort)"] }
        let file = cluster.nodes[0].data + "/payments.csv"
        let count = BuildMode.current == .release ? 30_000 : 9000
        let rows = (1...count).map { "h\($0),alice,bob,0.01" }
        try Data((["transaction_id,sender,receiver,amount"] + rows).joined(separator: "\n").utf8)
          .write(to: URL(filePath: file))
        for hanging in cluster.nodes {
          try hanging.pause()
          defer { hanging.signal(SIGCONT) }
          let one = try run(
            "syncpay", ["pay", "--from", "a", "--to", "b", "--amount", "1"] + nodes)
          #expect(one.status == 0, "\(hanging.name): \(one)")
          // The hanging node uses up a share of the time limit, so that is only as long as needed.
          let limit = ["--timeout", BuildMode.current == .debug ? "60" : "20"]
          let all = try run("syncpay", ["pay", "--file", file] + limit + nodes, seconds: 300)
          #expect(all.status == 0, "\(hanging.name): \(all)")
        }
        #expect(try cluster.nodes[0].balances()["bob"] == "\(count / 100).00")
      }
    }

    @Test func `the payments of a file are made though nobody reads the output`() async throws {
      try await withCluster(nodes: 1) { cluster in
        _ = try cluster.waitForLeader()
        let file = cluster.nodes[0].data + "/payments.csv"
        let rows = (1...30_000).map { "n\($0),alice,bob,\($0 % 1000 == 0 ? "-1" : "0.01")" }
        try Data((["transaction_id,sender,receiver,amount"] + rows).joined(separator: "\n").utf8)
          .write(to: URL(filePath: file))
        let syncpay = try Binaries.path("syncpay")
        let node = "--timeout 90 --node http://127.0.0.1:\(cluster.nodes[0].httpPort)"
        let piped = try run(
          "/bin/bash",
          ["-c", "'\(syncpay)' pay --file '\(file)' \(node) | head -1; echo ${PIPESTATUS[0]}"],
          seconds: 300)
        #expect(piped.lines.last == "1", "\(piped)")
        #expect(piped.hasPaid(29970, refused: 30), "\(piped)")
        let full = try run(
          "/bin/bash", ["-c", "'\(syncpay)' pay --file '\(file)' \(node) > /dev/full"], seconds: 300
        )
        #expect(full.status == 1 && full.hasPaid(0, before: 29970, refused: 30), "\(full)")
        #expect(try cluster.nodes[0].balances()["bob"] == "299.70")
      }
    }

    /// Long references divide each request into several submissions.
    @Test func `the payments of a file are made in its order`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let nodes = cluster.nodes.flatMap { ["--node", "http://127.0.0.1:\($0.httpPort)"] }
        let funds = try run(
          "syncpay", ["pay", "--from", "mint", "--to", "a0", "--amount", "10000"] + nodes)
        try #require(funds.status == 0, "\(funds)")
        let policy = try run("syncpay", ["policy", "set", "accounts.overdraft", "no"] + nodes)
        try #require(policy.status == 0, "\(policy)")
        let file = cluster.nodes[0].data + "/chain.csv"
        let note = String(repeating: "n", count: 190)
        // Each account spends what it has just received.
        let rows = (0..<20_000).map { "c\($0),a\($0 / 5000),a\($0 / 5000 + 1),2,\(note)" }
        let header = "transaction_id,sender,receiver,amount,reference"
        try Data(([header] + rows).joined(separator: "\n").utf8).write(to: URL(filePath: file))
        let paid = try runPatiently(["pay", "--file", file] + nodes)
        #expect(paid.status == 0 && paid.hasPaid(20000), "\(paid.lines.suffix(3))")
        #expect(try cluster.nodes[1].balances()["a4"] == "10000.00")
      }
    }

    @Test func `ids stay with their payments when a file is corrected`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let nodes = cluster.nodes.flatMap { ["--node", "http://127.0.0.1:\($0.httpPort)"] }
        let file = cluster.nodes[0].data + "/salaries.csv"
        try Data("sender,receiver,amount\nfirm,firm,2\nfirm,ann,3\nfirm,ben,4\n".utf8)
          .write(to: URL(filePath: file))
        let without = try run("syncpay", ["pay", "--file", file] + nodes)
        #expect(without.status == 64 && without.errors.contains("--ids"), "\(without)")
        let first = try run("syncpay", ["pay", "--file", file, "--ids", "wage"] + nodes)
        #expect(first.status == 1 && first.hasPaid(2, refused: 1), "\(first)")
        let again = try run("syncpay", ["pay", "--file", file, "--ids", "wage"] + nodes)
        #expect(again.status == 64 && again.errors.contains("exists"), "\(again)")
        // The refused line is removed.
        let copy = file + ".with-ids"
        let lines = try String(contentsOfFile: copy, encoding: .utf8).split(separator: "\n")
        try #require(lines.count == 4 && lines[1].hasPrefix("wage-2,firm,firm"), "\(lines)")
        try Data((lines.prefix(1) + lines.dropFirst(2)).joined(separator: "\n").utf8)
          .write(to: URL(filePath: copy))
        let corrected = try run("syncpay", ["pay", "--file", copy] + nodes)
        #expect(corrected.hasPaid(0, before: 2), "\(corrected)")
        #expect(try cluster.nodes[0].balances()["ann"] == "3.00")
        // A payment that is added gets an id that no other one has.
        let more = cluster.nodes[0].data + "/bonus.csv"
        let rows = lines.prefix(1) + lines.dropFirst(2) + [",firm,ben,4,,"]
        try Data(rows.joined(separator: "\n").utf8).write(to: URL(filePath: more))
        let added = try run("syncpay", ["pay", "--file", more, "--ids", "wage"] + nodes)
        #expect(added.hasPaid(1, before: 2), "\(added)")
        #expect(try cluster.nodes[0].balances()["ben"] == "8.00")
        let latin = cluster.nodes[0].data + "/latin.csv"
        try Data(
          Array("transaction_id,sender,receiver,amount\nl-1,firm,Ren".utf8) + [0xe9, 0x2c, 0x31]
        )
        .write(to: URL(filePath: latin))
        let refused = try run("syncpay", ["pay", "--file", latin] + nodes)
        #expect(refused.status == 64 && refused.errors.contains("not UTF-8"), "\(refused)")
      }
    }

    @Test func `batches survive the death of leaders, and nothing is applied twice`() async throws {
      try await withCluster { cluster in
        let count = 8000
        for round in 0..<3 as Range<UInt64> {
          let payments = (0..<UInt64(count)).map { PackedPayment(id: round * 10_000 + $0) }
          let leader = try cluster.waitForLeader()
          let other = try #require(cluster.nodes.first { $0.number != leader.number })
          let target = round == 1 ? leader : other
          let sending = Task { try? target.pay(payments) }
          try await Task.sleep(for: .milliseconds(30 * Int(round + 1)))
          leader.kill()
          _ = await sending.value
          try cluster.restart(leader)
          // The client does not know what was applied, and sends everything again until it does.
          try eventually("round \(round) is applied", seconds: 60) {
            guard let reply = try? other.pay(payments), reply.status == 200 else { return false }
            return try outcomes(reply).allSatisfy { [1, 2].contains($0.code) }
          }
        }
        try cluster.waitForAgreement()
        for node in cluster.nodes {
          #expect(node.status()?["transaction_count"].integer == 3 * count)
        }
        let verified = try run("syncpay-audit", ["verify"] + cluster.nodes.map(\.data))
        #expect(verified.status == 0, "\(verified)")
      }
    }
  }
}
