import TerminalKit
import LedgerRecords
import ClusterKit
import PlainText
import Testing

@testable import SyncpayClient
@testable import syncpay

@Suite struct `Text for people` {
  @Test func `members and rules are tables`() throws {
    let members = try MembersResponse(
      reading: JSONDocument(
        parsing: """
          {"leader":"a","leader_id":1,"term":2,"changing":false,"feature_level":10,"members":[
           {"id":1,"name":"a","role":"voter","peer":"h:1","client":null,"health":"healthy",
            "match_index":9,"lag_batches":0,"public_key":null,"feature_level":10},
           {"id":12,"name":"b","role":"learner","peer":"h:2","client":"h:3","health":"down",
            "match_index":null,"lag_batches":null,"public_key":null,"feature_level":null}]}
          """))
    #expect(
      MembersList.table(members).lines() == [
        "id  name  role           state    match  lag  peer  client",
        " 1  a     voter, leader  healthy      9    0  h:1   -",
        "12  b     learner        down         -    -  h:2   h:3",
      ])
    let text = try JSONDocument(
      parsing:
        #"{"policy":[{"key":"retain.days","value":"30","set":true,"values":"days"},"#
        + #"{"key":"segment.bytes","value":null,"set":false,"values":"bytes"}]}"#)
    let policy = try RulesResponse(reading: text)
    #expect(
      PolicyGet.table(policy.policy).lines() == [
        "rule           value  set  values", "retain.days       30  yes  days",
        "segment.bytes      -  no   bytes",
      ])
    #expect(try policy.rule("retain.days").value == "30")
    #expect(throws: CommandFailure.self) { try policy.rule("retain") }
  }

  @Test func `queries are encoded by RFC 3986`() {
    #expect("al ice/ü&=".queryEncoded == "al%20ice%2F%C3%BC%26%3D")
    #expect("aZ09-._~".queryEncoded == "aZ09-._~")
    let request = NodeRequest.get("/transactions", [("limit", "5"), ("cursor", nil), ("a", "b c")])
    #expect(request.path == "/transactions?limit=5&a=b%20c")
  }

  @Test func `ids that clients make are all different, and sort by time`() {
    let ids = (0..<1_000).map { _ in TransactionID.random().text }
    #expect(Set(ids).count == 1_000)
    #expect(ids.allSatisfy { $0.hasPrefix("txn_01") && $0.count == 30 })
    #expect(ids[0].prefix(10) <= ids[999].prefix(10))
  }
}

@Suite struct `Answers of nodes` {
  @Test func `ledgers are compared exactly and must sum to zero`() {
    let rows: [LedgerTotals.Row] = [
      ("a", "USD", "-900000000000.01"), ("b", "USD", "900000000000.01"), ("c", "USD", "0.00"),
    ]
    let totals = LedgerTotals(rows)
    #expect(totals.sumsToZero)
    #expect(totals.balances.count == 2)
    #expect(totals == LedgerTotals(rows.dropLast() + []))
    let off: [LedgerTotals.Row] = rows.dropFirst() + [("a", "USD", "-900000000000")]
    #expect(!LedgerTotals(Array(off)).sumsToZero)
    #expect(!LedgerTotals(rows + [rows[2]]).sumsToZero)
  }

  @Test func `only some answers justify a retry`() {
    func answer(_ status: Int) -> Answer {
      Answer(status: status, body: nil, text: "", bytes: [], retryAfter: nil)
    }
    #expect([500, 502, 503, 504, 408, 429].allSatisfy { answer($0).isWorthRetrying })
    #expect([200, 400, 404, 405, 409, 413, 415, 422].allSatisfy { !answer($0).isWorthRetrying })
  }

  @Test func `pauses double up to the maximum and respect Retry-After`() {
    let policy = RetryPolicy()
    #expect(policy.pause(afterRound: 0, retryAfter: nil) == .milliseconds(50))
    #expect(policy.pause(afterRound: 2, retryAfter: nil) == .milliseconds(200))
    #expect(policy.pause(afterRound: 60, retryAfter: nil) == policy.backoffMax)
    #expect(policy.pause(afterRound: 0, retryAfter: .milliseconds(400)) == .milliseconds(400))
    #expect(policy.pause(afterRound: 0, retryAfter: .seconds(90)) == policy.backoffMax)
  }

  @Test func `status requires a majority`() throws {
    func evaluate(_ reports: [NodeReport], voters: Int = 3) throws {
      let members = (1...voters).map {
        ClusterView.Member(name: "node\($0)", isVoter: true, url: nil, key: "key of node\($0)")
      }
      try StatusCommand.evaluate(reports, ClusterView(members: members))
    }
    let up = try ["node1", "node2", "learner"].map { try report($0, key: "key of \($0)") }
    let leaderless = try report("node3", key: "key of node3", leader: nil)
    let down = NodeReport(address: NodeAddress(url: "http://x", name: "down"))
    try evaluate([up[0], up[1], down])
    #expect(throws: CommandFailure.self) { try evaluate([up[0], leaderless, down]) }
    // The result does not depend on which nodes were asked: one of five voters answers, and a
    // learner does not count.
    #expect(throws: CommandFailure.self) { try evaluate([up[0]], voters: 5) }
    #expect(throws: CommandFailure.self) { try evaluate([up[0], up[2]]) }
    // A node of another cluster with the same name, and a node that accepts no payments.
    let namesake = try report("node2", key: "other")
    #expect(throws: CommandFailure.self) { try evaluate([up[0], namesake]) }
    let full = try report("node1", key: "key of node1", refusal: "disk_full")
    #expect(throws: CommandFailure.self) { try evaluate([full], voters: 1) }
    #expect {
      try evaluate([down, down, down])
    } throws: {
      ($0 as? CommandFailure)?.reason == .unreachable
    }
    #expect(NodeReport.table([up[0], leaderless, down]).rows.count == 3)
  }

  @Test func `a node that answers with another key is listed once`() throws {
    let view = ClusterView(
      otherKeys: ["http://node3:1"],
      members: (1...4).map {
        ClusterView.Member(name: "node\($0)", isVoter: true, url: "node\($0):1", key: "\($0)")
      })
    var reports = [try report("node1", key: "1"), try report("node2", key: "new")]
    NodeReport.addMissing(of: view, to: &reports)
    #expect(reports.map(\.name) == ["node1", "node2", "node3", "node4"])
    #expect(reports.map(\.isReachable) == [true, true, false, false])
    #expect(reports.map(\.remark) == ["", "its key differs from that of member node2", "", ""])
    #expect(reports[2].reason == "a node with another key responds at http://node3:1")
    #expect(reports[3].reason == "does not respond at http://node4:1")
    #expect(NodeReport.table(reports).rows[0].contains("synchronized (cluster)"))
    // A member whose key the list does not have yet.
    let new = ClusterView(members: [
      ClusterView.Member(name: "node1", isVoter: true, url: "node1:1", key: nil)
    ])
    var alone = [try report("node1", key: "1")]
    NodeReport.addMissing(of: new, to: &alone)
    #expect(alone.count == 1 && alone[0].remark.isEmpty)
  }

  @Test func `a load sums to the planned total`() {
    let plan = DemoLoad(clients: 1, payments: 3, nodes: [], sender: "s", receivers: ["a", "b"])
    #expect((0..<3).map { plan.order($0).amount } == ["0.01", "0.38", "0.75"])
  }
}
