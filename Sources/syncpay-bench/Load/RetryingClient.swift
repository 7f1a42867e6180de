import CommandKit
import NIOCore
import PlainText

/// A client that retries as the API guide recommends. It uses the same transaction id until the
/// payment is acknowledged. If a node does not answer, or answers 503 or 507, it tries the next
/// node as the commands do (`NodeRounds`), but on the benchmarks' own connections.
struct RetryingClient {
  private static let attemptLimit = TimeAmount.seconds(6)

  private let addresses: [NodeAddress]
  private let loop: any EventLoop
  private var requests: PaymentRequests
  /// Position of the node in use: the one that answered last.
  private var position: Int
  private var connection: RequestConnection?
  private var request = ByteBuffer()

  /// Creates a client that starts with the node at `position`. `stream` must be unique per client,
  /// because it makes the transaction ids unique.
  init(
    of addresses: [NodeAddress], position: Int, stream: UInt16, seed: UInt64,
    unixMilliseconds: UInt64, on loop: any EventLoop
  ) {
    self.addresses = addresses
    self.position = position
    self.loop = loop
    requests = PaymentRequests(
      to: addresses[position], accounts: 1_000, seed: seed, stream: stream,
      unixMilliseconds: unixMilliseconds)
  }

  /// Sends the next payment and returns when it is acknowledged.
  ///
  /// - Throws: `BenchFailure` if a node refuses the payment permanently, or no node acknowledges it
  ///   within `limit`.
  mutating func pay(within limit: Duration = .seconds(60)) async throws {
    requests.next(into: &request)
    var rounds = NodeRounds(addresses, startingAt: position, RetryPolicy(total: limit))
    while let next = await rounds.next() {
      position = addresses.firstIndex { $0.url == next.node.url } ?? position
      if try await attempt() { return }
    }
    throw CommandFailure(.refused, "A payment was not acknowledged within \(limit).")
  }

  /// Closes the connection.
  mutating func close() {
    connection?.close()
    connection = nil
  }

  /// Sends the payment once. Returns whether the node acknowledged it.
  private mutating func attempt() async throws -> Bool {
    do {
      if connection == nil {
        connection = try await RequestConnection.open(addresses[position], on: loop)
      }
      guard let connection else { return false }
      let answer = try await connection.ask(request, within: Self.attemptLimit)
      if answer.closes || answer.status != 200 { close() }
      switch answer.status {
      case 200: return true
      case 503, 507: return false
      default:
        throw PaymentRefused(
          status: answer.status, body: String(decoding: answer.body, as: UTF8.self))
      }
    } catch let refusal as PaymentRefused {
      throw CommandFailure(.refused, "A node refused a payment: \(refusal.status) \(refusal.body)")
    } catch {
      // No answer: try the next node with the same payment.
      close()
      return false
    }
  }
}

private struct PaymentRefused: Error {
  let status: Int
  let body: String
}
