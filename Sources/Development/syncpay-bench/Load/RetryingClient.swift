import TerminalKit
import SyncpayClient
import NIOCore
import PlainText

/// A client that retries as the API guide recommends. It uses the same transaction id until the
/// payment is acknowledged. If a node does not answer, or answers 503 or 507, it tries the next
/// node as the commands do (`NodeRounds`), but on the benchmarks' own connections.
struct RetryingClient {
  private typealias Try = (node: Int, status: Int?, after: Duration)

  private static let attemptLimit = TimeAmount.seconds(6)

  private let addresses: [NodeAddress]
  private let loop: any EventLoop
  private var requests: BatchRequests
  /// Position of the node in use: the one that answered last.
  private var position: Int
  private var connection: RequestConnection?
  private var request = ByteBuffer()
  /// How each try of its slowest payment ended, and when.
  private var slowestTries: [Try] = []

  /// Creates a client that starts with the node at `position`.
  init(of addresses: [NodeAddress], position: Int, _ workload: Workload, on loop: any EventLoop) {
    (self.addresses, self.position, self.loop) = (addresses, position, loop)
    requests = workload.requests(to: addresses[position], as: .operation)
  }

  /// Sends the next payment and returns when it is acknowledged.
  ///
  /// - Throws: `BenchFailure` if a node refuses the payment permanently, or no node acknowledges it
  ///   within `limit`.
  mutating func pay(within limit: Duration = .seconds(60)) async throws {
    let start = ContinuousClock.now
    request = requests.next()
    var tries: [Try] = []
    var rounds = NodeRounds(addresses, startingAt: position, RetryPolicy(total: limit))
    while let next = await rounds.next() {
      position = addresses.firstIndex { $0.url == next.node.url } ?? position
      let status = try await attempt()
      tries.append((position + 1, status, .now - start))
      guard status == 200 else { continue }
      if .now - start > slowestTries.last?.after ?? .zero { slowestTries = tries }
      return
    }
    throw CommandFailure(.refused, "A payment was not acknowledged within \(limit).")
  }

  /// The time of its slowest payment, and that one's tries as text.
  var slowest: (took: Duration, story: String) {
    let texts = slowestTries.map { node, status, after in
      "node \(node) \(status.map { "answered \($0)" } ?? "did not answer") after "
        + "\(scaled(after.seconds * 1e3, decimals: 0)) ms"
    }
    return (slowestTries.last?.after ?? .zero, texts.joined(separator: ", "))
  }

  /// Closes the connection.
  mutating func close() {
    connection?.close()
    connection = nil
  }

  /// Sends the payment once. Returns the answer's status; nil if there is none.
  private mutating func attempt() async throws -> Int? {
    if connection == nil {
      connection = try? await RequestConnection.open(addresses[position], on: loop)
    }
    // Without an answer, the next node gets the same payment.
    let answer = try? await connection?.ask(request, within: Self.attemptLimit)
    let status: Int? = answer.map(BatchForm.operation.status)
    if answer?.closes == true || status != 200 { close() }
    guard let answer, ![200, 503, 507].contains(status) else { return status }
    let body = String(decoding: answer.body, as: UTF8.self)
    throw CommandFailure(.refused, "A node refused a payment: \(answer.status) \(body)")
  }
}
