import TerminalKit
import ClusterKit
import Testing

@testable import SyncpayClient
@testable import syncpay

@Suite struct `The last line of status` {
  /// `leaders`: the leader that each of three voters knows; "-" for none, nil for no answer.
  private func verdict(_ leaders: [String?]) throws -> String? {
    let reports = try zip(1..., leaders).map { number, leader in
      guard let leader else { return NodeReport(address: NodeAddress(url: "http://127.0.0.1:1")) }
      return try report(
        "node\(number)", key: "key\(number)", leader: leader == "-" ? nil : leader,
        refusal: leader == "-" ? "no_leader" : nil)
    }
    let voters = (1...3).map {
      ClusterView.Member(name: "node\($0)", isVoter: true, url: nil, key: "key\($0)")
    }
    do { try StatusCommand.evaluate(reports, ClusterView(members: voters)) } catch {
      return error.message
    }
    return nil
  }

  @Test func `it agrees with the rows and with the exit status`() throws {
    #expect(try verdict([nil, "node3", "node3"]) == nil)
    #expect(
      try verdict([nil, "-", "-"]) == "only 0 of 3 voters know a leader; payments need a majority.")
    #expect(
      try verdict([nil, "-", "node1"])
        == "only 1 of 3 voters know a leader; payments need a majority."
        + " No majority confirms that node3 can accept payments.")
    #expect(
      try verdict([nil, nil, "-"]) == "only 1 of 3 voters respond; payments need a majority.")
  }
}
