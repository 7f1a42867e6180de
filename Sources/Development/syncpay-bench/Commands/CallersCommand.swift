import ArgumentParser
import Glibc
import SyncpayClient
import TerminalKit

/// Concurrent callers of the Swift client, for `tools/evaluate.sh`. The programs for the other
/// languages are in `tools/evaluation/callers`, and have the same arguments and output.
struct CallersCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "callers", abstract: "Call a running cluster through the Swift client.",
    discussion: Help.text(
      example: "syncpay-bench callers payment 64 4 http://127.0.0.1:5001", page: "Benchmarks"),
    shouldDisplay: false)

  enum Kind: String, ExpressibleByArgument, CaseIterable {
    case payment, balance
  }

  @Argument(help: "What each call does.")
  var kind: Kind

  @Argument(help: "Number of concurrent callers.")
  var callers: Int

  @Argument(help: "Length of the measurement.")
  var seconds: Double

  @Argument(help: "URLs of the nodes.")
  var nodes: [String]

  func validate() throws {
    guard (1...100_000).contains(callers), (0...3600).contains(seconds) else {
      throw ValidationError("Specify 1 to 100000 callers, and at most 3600 seconds.")
    }
  }

  func run() async throws {
    try await LedgerClient.with(.init(nodes: nodes)) { client in
      _ = try await latencies(for: .seconds(seconds / 4), client)
      let began: ContinuousClock.Instant = .now
      let usedBefore: Int = clock()
      let microseconds: [Int] = try await latencies(for: .seconds(seconds), client)
      let used = Double(clock() - usedBefore) / 1e6
      let took: Double = (.now - began) / .seconds(1)
      print(#"{"microseconds": \#(microseconds), "seconds": \#(took), "used": \#(used)}"#)
    }
  }

  private func latencies(for length: Duration, _ client: LedgerClient) async throws -> [Int] {
    let end: ContinuousClock.Instant = .now + length
    return try await withThrowingTaskGroup(of: [Int].self) { group in
      for _ in 0..<callers {
        group.addTask {
          var microseconds: [Int] = []
          while case let start = ContinuousClock.now, start < end {
            try await call(client)
            microseconds.append(Int((.now - start) / .microseconds(1)))
          }
          return microseconds
        }
      }
      return try await group.reduce(into: []) { $0 += $1 }
    }
  }

  private func call(_ client: LedgerClient) async throws {
    let one = Int.random(in: 0..<1000)
    let sender: String = "customers/\(one)/wallet"
    switch kind {
    case .balance:
      guard try await client.account(sender, currency: "USD") != nil else {
        throw ValidationError("The account \(sender) does not exist.")
      }
    case .payment:
      let receiver: String = "customers/\((one + Int.random(in: 1..<1000)) % 1000)/wallet"
      try await client.send(
        .payment("1.50", from: sender, to: receiver, reference: "Order 2026-10000000"))
    }
  }
}
