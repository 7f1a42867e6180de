import TerminalKit
import Bytes
import NIOCore
import NIOPosix
import PlainText

/// Measures lists of holds with their captures, and of groups of three, beside plain payments.
struct OperationsBenchmark: Sendable {
  private enum Kind: String, CaseIterable {
    case payments, holds, groups
  }

  private let settings: OperationsCommand

  init(_ settings: OperationsCommand) { self.settings = settings }

  func run() async throws -> BenchSection {
    let plan = BenchCluster.Plan(
      count: settings.replicas, daemon: settings.node.daemon, overrides: settings.node.overrides)
    return try await withEventLoops(1) { group in
      try await BenchCluster.running(plan, on: group) { nodes in
        let connection = try await RequestConnection.open(nodes.addresses[0], on: group.next())
        defer { connection.close() }
        return try await measure(over: connection)
      }
    }
  }

  private func measure(over connection: RequestConnection) async throws -> BenchSection {
    var random = SeededGenerator(seed: settings.shared.seed)
    var rates: [Kind: [Double]] = [:]
    for round in 0..<settings.rounds {
      for kind in Kind.allCases {
        let lines = lines(of: kind, "\(kind.rawValue)-\(round)", &random)
        let body = lines.joined(separator: "\n")
        let request = ByteBuffer(
          string: "POST /v1/\(kind == .payments ? "payments" : "operations") HTTP/1.1\r\n"
            + "Host: bench\r\nContent-Type: application/x-ndjson\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        let start = ContinuousClock.now
        let answer = try await connection.ask(request, within: .seconds(60))
        rates[kind, default: []].append(
          Double(settings.steps) / (ContinuousClock.now - start).seconds)
        let mark: StaticString = kind == .payments ? #""status":"success""# : #""status":"applied""#
        guard BatchRequests.count(of: mark, in: answer.body) == lines.count else {
          throw CommandFailure(
            .refused, "not all \(kind.rawValue) were applied (\(answer.status)).")
        }
      }
    }
    var section = BenchSection(
      name: "operations",
      settings: [
        .count("replicas", settings.replicas), .count("rounds", settings.rounds),
        .count("steps_in_a_list", settings.steps), .count("accounts", settings.accounts),
      ])
    let medians = Kind.allCases.map { Spread(rates[$0] ?? [0]).median }
    section.results = zip(Kind.allCases, medians).map {
      [
        .text("kind", $0.rawValue), .real("steps_per_second", $1),
        .real("ratio", $1 / medians[0], decimals: 2),
      ]
    }
    section.notes.append("Medians over the lists. Only responses to operations have their entries.")
    return section
  }

  private func lines(of kind: Kind, _ name: String, _ random: inout SeededGenerator) -> [String] {
    func parties() -> String {
      let sender = Int.random(in: 0..<settings.accounts, using: &random)
      let receiver =
        (sender + .random(in: 1..<settings.accounts, using: &random)) % settings.accounts
      let amount = Int.random(in: 1...1000, using: &random)
      return #""sender":"account-\#(sender)","receiver":"account-\#(receiver)","amount":\#(amount)"#
    }
    switch kind {
    case .payments:
      return (0..<settings.steps).map { #"{"transaction_id":"\#(name)-\#($0)",\#(parties())}"# }
    case .holds:
      let ids = (0..<settings.steps / 2).map { "\(name)-\($0)" }
      return ids.map { #"{"type":"hold","transaction_id":"\#($0)",\#(parties())}"# }
        + ids.map { #"{"type":"capture","transaction_id":"\#($0)c","hold":"\#($0)"}"# }
    case .groups:
      return (0..<settings.steps / 3).map { number in
        let members = (0..<3).map { _ in #"{"type":"payment",\#(parties())}"# }.joined(
          separator: ",")
        return
          #"{"type":"group","transaction_id":"\#(name)-\#(number)","operations":[\#(members)]}"#
      }
    }
  }
}
