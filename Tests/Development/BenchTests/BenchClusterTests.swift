import TerminalKit
import CommandKit
import Glibc
import NIOCore
import NIOPosix
import Testing

@testable import syncpay_bench

private let daemon = `The benchmarks`.daemon

@Suite(.enabled(if: daemon != nil, "syncpayd is not beside the tests; build it with swift build"))
struct BenchClusterTests {
  private let plan = BenchCluster.Plan(count: 1, daemon: daemon)
  private let group = MultiThreadedEventLoopGroup.singleton

  @Test func `nodes are in the benchmark's session, and end with it`() async throws {
    let pids = try await BenchCluster.running(plan, on: group) { nodes in
      #expect(nodes.pids.map(getsid) == [getsid(0)])
      return nodes.pids
    }
    #expect(!pids.contains(where: ProcessState.isRunning))
  }

  @Test func `a node that ends on its own fails the benchmark, with the end of its log`() async {
    var wrong = plan
    wrong.overrides = ["nothing=1"]
    let early = await #expect(throws: CommandFailure.self) {
      try await BenchCluster.running(wrong, on: group) { _ in }
    }
    #expect(early?.reason == .refused && early?.message.contains("no setting nothing") == true)
    let late = await #expect(throws: CommandFailure.self) {
      try await BenchCluster.running(plan, on: group) { nodes in
        let pid = try #require(nodes.pids.first)
        nodes.send(SIGKILL, to: 0)
        _ = try await ChildProcess.residentByteCountMax(untilEndOf: pid)
      }
    }
    #expect(late?.message.hasPrefix("node1 ended with exit status 137") == true)
  }

  @Test func `a key is admitted although no node leads at first`() async throws {
    let workload = Workload(.real, accounts: 2, seed: 1)
    try await duringElection { nodes in
      try await nodes.admit(#require(workload.key), rules: ["pay=customers/"])
      let connection = try await RequestConnection.open(nodes.addresses[0], on: group.next())
      defer { connection.close() }
      _ = try await connection.send("GET /v1/currencies?consistency=linearizable")
      let request = workload.read(from: nodes.addresses[0], consistency: "linearizable")
      // An unknown key would get 401.
      #expect(try await connection.ask(request, within: .seconds(60)).status == 403)
    }
  }

  @Test func `the leader is found although no node leads at first`() async throws {
    try await duringElection { nodes in
      let leader = try await nodes.leader(on: group)
      #expect(try await NodeState.ask(nodes.addresses[leader], on: group).isLeader)
    }
  }

  /// Calls `body` while the first of three nodes knows no leader, and the others are starting.
  private func duringElection(_ body: (BenchCluster) async throws -> Void) async throws {
    // A busy machine must not cause a further election.
    let timeouts = ["raft.election_milliseconds_min=2000", "raft.election_milliseconds_max=3000"]
    let three = BenchCluster.Plan(daemon: daemon, checksKeys: true, overrides: timeouts)
    try await BenchCluster.running(three, on: group) { nodes in
      for position in 1...2 { await nodes.kill(position) }
      while try await NodeState.ask(nodes.addresses[0], on: group).hasLeader {
        try await Task.sleep(for: .milliseconds(10))
      }
      for position in 1...2 { try await nodes.start(position) }
      try await body(nodes)
    }
  }

  /// The connection's timer is still that of the request before.
  @Test(arguments: [TimeAmount.hours(1), .seconds(2)])
  func `a request to a silent node fails at its own limit`(before: TimeAmount) async throws {
    try await BenchCluster.running(plan, on: group) { nodes in
      let request = ByteBuffer(string: "GET /health HTTP/1.1\r\nHost: bench\r\n\r\n")
      var connection = try await RequestConnection.open(nodes.addresses[0], on: group.next())
      while (try? await connection.ask(request, within: before)) == nil {
        connection.close()
        connection = try await RequestConnection.open(nodes.addresses[0], on: group.next())
      }
      defer { connection.close() }
      let start = ContinuousClock.now
      // The node waits for the rest of this request.
      let failure = await #expect(throws: CommandFailure.self) {
        try await connection.ask(ByteBuffer(string: "GET /hea"), within: .milliseconds(2500))
      }
      #expect(failure?.message == "a node does not respond.")
      #expect(.now - start >= .milliseconds(2500))
    }
  }
}
