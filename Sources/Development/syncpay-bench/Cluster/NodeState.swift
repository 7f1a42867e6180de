import TerminalKit
import SyncpayClient
import Bytes
import NIOCore
import PlainText

/// The fields of a node's `GET /status` answer that the benchmarks use.
struct NodeState: Equatable, Sendable {
  var isLeader = false
  var hasLeader = false
  var term: UInt64 = 0
  var transactionCount: UInt64 = 0

  /// Parses the body of the answer. Nil if it is not valid or lacks a field.
  init?(json: [UInt8]) {
    guard let status = try? JSONDocument(parsing: json),
      let leader = status["leader"],
      let leads = status["is_leader"]?.bool, let term = status["term"]?.integer,
      let count = status["transaction_count"]?.integer
    else { return nil }
    (isLeader, hasLeader, self.term, transactionCount) = (
      leads, leader != .null, UInt64(clamping: term), UInt64(clamping: count)
    )
  }

  /// The greatest value of a metric without labels among the nodes.
  static func greatest(
    _ metric: String, of nodes: [NodeAddress], on group: any EventLoopGroup
  ) async throws -> Double {
    var greatest = 0.0
    for node in nodes {
      let (_, body) = try await get("/metrics", from: node, on: group.next())
      let line = String(decoding: body, as: UTF8.self).split(separator: "\n")
        .first { $0.hasPrefix(metric + " ") }
      guard let value = line?.split(separator: " ").last.flatMap({ Double($0) }) else {
        throw CommandFailure(.refused, "\(node.url) has no metric \(metric).")
      }
      greatest = max(greatest, value)
    }
    return greatest
  }

  /// Asks a node.
  static func ask(_ address: NodeAddress, on group: any EventLoopGroup) async throws -> NodeState {
    let (status, body): (Int, [UInt8])
    do { (status, body) = try await get("/status", from: address, on: group.next()) } catch {
      throw CommandFailure(.refused, "\(address.url) does not respond to GET /status: \(error)")
    }
    guard status == 200, let state = NodeState(json: body) else {
      throw CommandFailure(
        .refused, "\(address.url) responds to GET /status with \(status), which cannot be read.")
    }
    return state
  }

  /// Waits until a node takes payments: `GET /readyz`, asked again and again.
  static func untilReady(_ address: NodeAddress, on group: any EventLoopGroup) async throws {
    let deadline = ContinuousClock.now + .seconds(600)
    while ContinuousClock.now < deadline {
      if let (status, _) = try? await get("/readyz", from: address, on: group.next()), status == 200
      {
        return
      }
      try await Task.sleep(for: .milliseconds(2))
    }
    throw CommandFailure(.refused, "\(address.url) is not ready after 600 s.")
  }

  /// Waits until every node can search all acknowledged operations.
  static func untilIndexed(_ addresses: [NodeAddress], on group: any EventLoopGroup) async throws {
    try await withThrowingDiscardingTaskGroup { tasks in
      for address in addresses { tasks.addTask { try await untilIndexed(address, on: group) } }
    }
  }

  private static func untilIndexed(_ node: NodeAddress, on group: any EventLoopGroup) async throws {
    let path: String = "/v1/periods?consistency=linearizable"
    while true {
      let status: Int = try await get(path, from: node, on: group.next(), within: 60).status
      // Releases without an index do not have this route.
      if status == 200 || status == 404 { return }
      guard status == 503, try await greatest("syncpay_index_stopped", of: [node], on: group) == 0
      else {
        throw CommandFailure(.refused, "The index of \(node.url) is unavailable (\(status)).")
      }
    }
  }

  /// Runs a load, and waits for the nodes' indexes. `share` is the load's part of the whole time,
  /// so a rate multiplied by it includes indexing.
  static func indexing<Value>(
    _ addresses: [NodeAddress], on group: any EventLoopGroup, _ load: () async throws -> Value
  ) async throws -> (Value, share: Double) {
    try await untilIndexed(addresses, on: group)
    let start: ContinuousClock.Instant = .now
    let value: Value = try await load()
    let loaded: Duration = .now - start
    try await untilIndexed(addresses, on: group)
    return (value, loaded / (ContinuousClock.now - start))
  }

  /// Requests the states of several nodes, one after the other.
  static func ask(
    _ addresses: [NodeAddress], on group: any EventLoopGroup
  ) async throws -> [NodeState] {
    var states: [NodeState] = []
    for address in addresses { states.append(try await ask(address, on: group)) }
    return states
  }

  /// The states once all nodes have applied the same number of payments, or after 10 seconds.
  static func settled(
    _ addresses: [NodeAddress], on group: any EventLoopGroup
  ) async throws -> [NodeState] {
    let deadline = ContinuousClock.now + .seconds(10)
    while true {
      let states = try await ask(addresses, on: group)
      let isEqual = states.allSatisfy { $0.transactionCount == states[0].transactionCount }
      if isEqual || ContinuousClock.now > deadline { return states }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}

/// Sends a GET request on a new connection.
private func get(
  _ path: String, from address: NodeAddress, on loop: any EventLoop, within seconds: Int64 = 5
) async throws -> (status: Int, body: [UInt8]) {
  let connection = try await RequestConnection.open(address, on: loop)
  defer { connection.close() }
  let text = "GET \(path) HTTP/1.1\r\nHost: \(address.authority)\r\nConnection: close\r\n\r\n"
  let answer = try await connection.ask(ByteBuffer(string: text), within: .seconds(seconds))
  return (answer.status, answer.body)
}
