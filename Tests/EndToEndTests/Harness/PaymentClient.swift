import Foundation
import Glibc
import Synchronization
import Testing

/// The contents of one payment.
struct Order: Sendable {
  var id: String
  var sender: String
  var receiver: String
  var amount: String
  var reference: String?

  var body: String {
    let reference = reference.map { ",\"reference\":\"\($0)\"" } ?? ""
    return "{\"transaction_id\":\"\(id)\",\"sender\":\"\(sender)\",\"receiver\":\"\(receiver)\","
      + "\"amount\":\(amount)\(reference)}"
  }

  /// A payment between ten payers and ten payees. The reference is random text, so that payments
  /// fill segments quickly.
  static func random(_ label: String, _ number: Int) -> Order {
    let noise = (0..<4).map { _ in UUID().uuidString.lowercased() }.joined()
    return Order(
      id: "\(label)-\(number)", sender: "payer\(number % 10)",
      receiver: "payee\(number / 10 % 10)", amount: "\(number % 97 + 1).\(number % 90 + 10)",
      reference: noise)
  }
}

/// The result of a payment for its client.
enum PaymentEnd: Sendable, Equatable {
  case acknowledged
  case refused(Int, String)
  case undecided(String)
}

/// A client with the retry policy of the API guide. If a node answers 503 or 507, or does not
/// answer, the client sends the same transaction id to the next node. After each round it pauses.
/// The pause doubles from 50 ms to 1 s, and half of it is random.
final class PaymentClient {
  private let endpoints: [Endpoint]
  private let attemptMilliseconds: Int
  private var connections: [Endpoint: HTTPConnection] = [:]

  init(_ nodes: [TestNode], attemptMilliseconds: Int = 6000) {
    endpoints = nodes.map(\.endpoint)
    self.attemptMilliseconds = attemptMilliseconds
  }

  func pay(_ order: Order, first: Int, seconds: Double = 40) -> PaymentEnd {
    let end = ContinuousClock.now + .seconds(seconds)
    var reason = "no attempt was made"
    var pauseMilliseconds = 50
    while ContinuousClock.now < end {
      for step in endpoints.indices {
        let endpoint = endpoints[(first + step) % endpoints.count]
        do {
          let reply = try send(order, to: endpoint)
          if reply.status == 200 { return .acknowledged }
          guard reply.status == 503 || reply.status == 507 else {
            return .refused(reply.status, reply.body)
          }
          reason = reply.body
        } catch {
          connections[endpoint] = nil
          if case .closedInsideAnswer = error { return .undecided("\(error)") }
          reason = "\(error)"
        }
      }
      usleep(UInt32(Double(pauseMilliseconds) * Double.random(in: 0.5...1) * 1000))
      pauseMilliseconds = min(pauseMilliseconds * 2, 1000)
    }
    return .undecided(reason)
  }

  private func send(_ order: Order, to endpoint: Endpoint) throws(ConnectionProblem) -> HTTPReply {
    let connection: HTTPConnection
    if let open = connections[endpoint] {
      connection = open
    } else {
      connection = try HTTPConnection(endpoint, timeoutMilliseconds: attemptMilliseconds)
      connections[endpoint] = connection
    }
    let reply = try connection.request("POST", "/payment", body: Array(order.body.utf8))
    if reply.closes { connections[endpoint] = nil }
    return reply
  }
}

/// Results of all payments of a load.
final class LoadRecord: Sendable {
  private let state = Mutex<(ids: [String], others: [String])>(([], []))
  private let hasEnded = Mutex(false)

  var acknowledged: [String] { state.withLock { $0.ids } }
  var others: [String] { state.withLock { $0.others } }
  var count: Int { state.withLock { $0.ids.count } }
  /// Whether clients without a fixed number of payments should stop.
  var isOver: Bool { hasEnded.withLock { $0 } }

  func end() { hasEnded.withLock { $0 = true } }

  func note(_ id: String, _ end: PaymentEnd) {
    state.withLock { state in
      if end == .acknowledged { state.ids.append(id) } else { state.others.append("\(id): \(end)") }
    }
  }
}

/// Sends `total` payments from `clients` concurrent clients to all nodes, while `during` runs.
func load(
  _ cluster: Cluster, label: String, total: Int, clients: Int, record: LoadRecord = LoadRecord(),
  over nodes: [TestNode]? = nil, attemptMilliseconds: Int = 6000,
  during: @Sendable (LoadRecord) throws -> Void = { _ in }
) async throws -> LoadRecord {
  let targets = nodes ?? cluster.nodes
  try await withThrowingTaskGroup(of: Void.self) { group in
    for client in 0..<clients {
      group.addTask {
        let payer = PaymentClient(targets, attemptMilliseconds: attemptMilliseconds)
        for number in stride(from: client, to: total, by: clients) {
          let order = Order.random(label, number)
          record.note(order.id, payer.pay(order, first: number))
        }
      }
    }
    try during(record)
    try await group.waitForAll()
  }
  return record
}

/// Sends payments from `clients` concurrent clients to all nodes until `during` returns. Each
/// client pauses after a payment, so the load stays moderate.
func load(
  _ cluster: Cluster, label: String, clients: Int, record: LoadRecord = LoadRecord(),
  attemptMilliseconds: Int = 6000, pauseMilliseconds: UInt32 = 5,
  during: @Sendable (LoadRecord) throws -> Void
) async throws -> LoadRecord {
  try await withThrowingTaskGroup(of: Void.self) { group in
    for client in 0..<clients {
      group.addTask {
        let payer = PaymentClient(cluster.nodes, attemptMilliseconds: attemptMilliseconds)
        var number = client
        while !record.isOver {
          let order = Order.random(label, number)
          record.note(order.id, payer.pay(order, first: number))
          number += clients
          usleep(pauseMilliseconds * 1000)
        }
      }
    }
    defer { record.end() }
    try during(record)
    record.end()
    try await group.waitForAll()
  }
  return record
}

/// Waits until `count` payments are acknowledged.
func wait(for count: Int, in record: LoadRecord) throws {
  try eventually("\(count) payments are acknowledged", seconds: 60) { record.count >= count }
}

/// Requires that every node has every acknowledged payment exactly once.
func requireOnceEverywhere(_ record: LoadRecord, _ cluster: Cluster) throws {
  for node in cluster.running {
    var counts: [String: Int] = [:]
    let transactions = try node.transactions()
    for transaction in transactions {
      counts[transaction["transaction_id"].string ?? "", default: 0] += 1
    }
    let missing = record.acknowledged.filter { counts[$0] == nil }
    let repeated = counts.filter { $0.value > 1 }.keys.sorted()
    try #require(missing.isEmpty, "\(node.name) lost acknowledged payments: \(missing.prefix(5))")
    try #require(repeated.isEmpty, "\(node.name) has payments twice: \(repeated.prefix(5))")
    let sequences = transactions.compactMap { $0["event", "sequence"].integer }
    try #require(sequences == sequences.sorted(), "\(node.name) lists payments out of order")
  }
}

/// A random generator with a seed, for repeatable tests (SplitMix64).
struct Chance: RandomNumberGenerator {
  var state: UInt64

  mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}
