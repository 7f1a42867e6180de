import TerminalKit
import SyncpayClient
import ClusterKit
import LedgerRecords
import PlainText

/// A demo's load: a fixed number of payments, each sent until it has a definite answer.
struct DemoLoad: Sendable {
  let generator: LoadGenerator
  private let clients: Int
  private let payments: Int
  /// Client c sends its first payment to node c modulo the number of nodes, its next payment to the
  /// following node, and so on.
  private let nodes: [NodeAddress]
  /// All payments of a load have this sender, so that they can be listed by account.
  let sender: String
  private let receivers: [String]

  init(clients: Int, payments: Int, nodes: [NodeAddress], sender: String, receivers: [String]) {
    generator = LoadGenerator(clients: clients, requests: payments)
    (self.clients, self.payments, self.nodes) = (clients, payments, nodes)
    (self.sender, self.receivers) = (sender, receivers)
  }

  /// Payment number n. Its amount is a function of n, so that the total is known in advance.
  func order(_ number: Int) -> DemoOrder {
    DemoOrder(
      sender: sender,
      receiver: receivers[number % receivers.count],
      amount: ExactAmount(units: Int128(Self.cents(number)), decimals: 2))
  }

  static func cents(_ number: Int) -> Int { 1 + number * 37 % 50_000 }

  /// Makes the payments. Call it once.
  func run(with client: NodeClient) async throws -> (LoadReport, LoadFigures) {
    let ledger = LedgerClient(client, seeds: nodes, isPinned: true, timeout: .seconds(30))
    let parts = try await generator.run { client in
      var report = LoadReport()
      await client.loop { number in
        let (order, first) = (order(number), (client.number + number / clients) % nodes.count)
        let line = OperationLine(order.body.setting(["type"], to: "payment"))
        let sent = await ledger.deliver([line], BatchOptions(hasEntries: false), startingAt: first)
        if number.isMultiple(of: 100) {
          Terminal.progress("\(generator.ended) of \(payments) payments …")
        }
        return report.add(order, sent.deliveries[0]) ? 1 : 0
      }
      return report
    }
    Terminal.endProgress()
    return (parts.reduce(into: LoadReport()) { $0.add($1) }, generator.takeFigures())
  }
}

/// What became of the payments of a load.
struct LoadReport: Sendable {
  /// Ids and amounts of the acknowledged payments.
  var acknowledged: [String: ExactAmount] = [:]
  /// The messages of the refusals.
  var refused: [String] = []
  /// Ids of the payments without a definite answer, each with the last reason.
  var undecided: [String: String] = [:]
  /// Number of tries beyond the first of each payment.
  var retries = 0

  mutating func add(_ other: LoadReport) {
    acknowledged.merge(other.acknowledged) { first, _ in first }
    refused += other.refused
    undecided.merge(other.undecided) { first, _ in first }
    retries += other.retries
  }

  /// Returns whether the payment was acknowledged.
  mutating func add(_ order: DemoOrder, _ delivery: Delivery<BatchItem>) -> Bool {
    retries += delivery.attempts.failureCount
    switch delivery.result {
    case .success(let item) where item.isApplied: acknowledged[order.id] = order.amount
    case .success(let item): refused.append(item.reason)
    case .failure(.inDoubt(_, let cause)), .failure(.unavailable(let cause)):
      undecided[order.id] = cause
    case .failure(let error): refused.append(error.description)
    }
    return acknowledged[order.id] != nil
  }

  /// The sum of the acknowledged amounts.
  var total: ExactAmount {
    acknowledged.values.reduce(.zero, +)
  }

  /// One line with the counts and the times, which include the retries.
  func summary(_ figures: LoadFigures) -> String {
    let times = [("median", 50), ("p90", 90), ("p99", 99), ("p99.9", 99.9), ("max", 100)].map {
      "\($0) " + ReportText.duration(figures.latency(percentile: $1).nanoseconds)
    }
    return "\(acknowledged.count) acknowledged, \(refused.count) refused, \(undecided.count) "
      + "undecided, \(retries) retries; \(ReportText.fixed(figures.rate, decimals: 0)) payments/s; "
      + times.joined(separator: ", ")
  }
}
