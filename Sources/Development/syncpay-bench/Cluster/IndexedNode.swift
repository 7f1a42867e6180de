import TerminalKit
import SyncpayClient
import NIOCore
import NIOPosix
import PlainText

/// One node with a connection to it, for the benchmarks of its index.
struct IndexedNode: Sendable {
  private static let listCount = 5000

  let cluster: BenchCluster
  let connection: RequestConnection
  private let group: any EventLoopGroup

  /// Starts a node, and stops it after `body`.
  static func running<Value: Sendable>(
    daemon: String?, overrides: [String], _ body: (IndexedNode) async throws -> Value
  ) async throws -> Value {
    // The connection is idle for minutes while the index catches up.
    let settings: [String] = ["http.idle_seconds=3600"] + overrides
    let plan = BenchCluster.Plan(count: 1, daemon: daemon, overrides: settings)
    return try await withEventLoops(1) { group in
      try await BenchCluster.running(plan, on: group) { cluster in
        let connection = try await RequestConnection.open(cluster.addresses[0], on: group.next())
        defer { connection.close() }
        return try await body(IndexedNode(cluster: cluster, connection: connection, group: group))
      }
    }
  }

  /// Opens a second connection to the same node.
  func other() async throws -> IndexedNode {
    let connection = try await RequestConnection.open(cluster.addresses[0], on: group.next())
    return IndexedNode(cluster: cluster, connection: connection, group: group)
  }

  /// Submits the operations with these numbers in one batch request.
  func make(_ numbers: Range<Int>, _ operation: (Int) -> String) async throws {
    let list = "[" + numbers.map(operation).joined(separator: ",") + "]"
    let answer = try await connection.send("POST /v1/operations?entries=false", list)
    guard BatchRequests.count(of: #""status":"applied""#, in: Array(answer.utf8)) == numbers.count
    else { throw CommandFailure(.refused, "not all operations were applied.") }
  }

  /// Submits this many operations, and returns the rate per second at which they were indexed.
  func fill(_ count: Int, _ operation: (Int) -> String) async throws -> Double {
    let start = ContinuousClock.now
    for first in stride(from: 0, to: count, by: Self.listCount) {
      Terminal.progress("operation \(first) of \(count) …")
      try await make(first..<min(first + Self.listCount, count), operation)
    }
    try await NodeState.untilIndexed(cluster.addresses, on: group)
    let seconds = (ContinuousClock.now - start).seconds
    try await cluster.waitForIDFiles()
    return Double(count) / seconds
  }

  func metric(_ name: String) async throws -> Double {
    let answer = try JSONDocument(parsing: await connection.send("GET /metrics?format=json"))
    return answer["gauges"]?["syncpay_" + name]?.double ?? 0
  }

  /// Sends a request, and returns its duration in milliseconds and its response.
  func time(_ line: String, _ body: String = "") async throws -> (Double, answer: String) {
    let start = ContinuousClock.now
    let answer = try await connection.send(line, body)
    return ((ContinuousClock.now - start).seconds * 1000, answer)
  }

  /// The p99 of single payments in milliseconds, while another client does some work.
  func paymentTime(beside work: @escaping @Sendable (IndexedNode) async throws -> Void)
    async throws -> Double
  {
    let worker = try await other()
    defer { worker.connection.close() }
    let payments = Task {
      var times: [Double] = []
      repeat {
        let id: String = "beside-\(UInt64.random(in: 0 ... .max))"
        let body: String = #"{"transaction_id":"\#(id)","sender":"a","receiver":"b","amount":1}"#
        times.append(try await time("POST /v1/payments", body).0)
      } while !Task.isCancelled
      return times
    }
    let done = await Task { try await work(worker) }.result
    payments.cancel()
    let times = try await payments.value
    try done.get()
    return nearestRank(99, of: times)
  }
}
