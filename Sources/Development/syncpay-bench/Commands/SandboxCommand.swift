import ArgumentParser
import CommandKit
import Glibc
import PlainText
import SyncpayClient
import TerminalKit

/// `syncpay-bench sandbox`.
struct SandboxCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "sandbox",
    abstract: "Measure how long a sandbox takes to start, to advance by a year, and to reset.",
    discussion: Help.text(
      example: "syncpay-bench sandbox",
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Runs of each measurement.")
  var rounds: Int = 21

  @Option(help: "Number of holds that expire during the year.")
  var holds: Int = 1000

  func validate() throws {
    guard (1...1000).contains(rounds), (1...8000).contains(holds) else {
      throw ValidationError("--rounds must be 1 to 1000, and --holds 1 to 8000.")
    }
  }

  mutating func shrink() {
    rounds = 1
    holds = 3
  }

  func measure() async throws -> BenchSection {
    try await MeasuredProgram.check(at: Files.sibling("syncpayd"))
    var runs: [[Duration]] = []
    for _ in 0..<rounds { runs.append(try await NodeClient.with { try await round($0) }) }
    var section = BenchSection(name: "sandbox")
    section.settings = [.count("rounds", rounds), .count("holds", holds)]
    section.results = ["start", "advance by a year", "reset"].enumerated().map { index, name in
      let times = Spread(runs.map { $0[index].seconds * 1000 })
      return [
        .text("step", name), .real("median_ms", times.median), .real("min_ms", times.min),
        .real("max_ms", times.max),
      ]
    }
    return section
  }

  private func round(_ client: NodeClient) async throws -> [Duration] {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    let output = scratch.path + "/output"
    let start = ContinuousClock.now
    let pid: Int32 = try ChildProcess.launch(
      Files.sibling("syncpay"), ["sandbox", "--port=0"], log: output, errorLog: output + ".errors",
      isDetached: false)
    defer {
      kill(pid, SIGTERM)
      waitpid(pid, nil, 0)
    }
    while Files.lastLines(1, of: output).isEmpty {
      guard ProcessState.isRunning(pid) else {
        throw CommandFailure(.refused, Files.small(output + ".errors") ?? "")
      }
      try await Task.sleep(for: .milliseconds(1))
    }
    let started: Duration = .now - start
    let node = NodeAddress(url: Files.lastLines(1, of: output)[0])
    func post(_ path: String, _ body: JSONDocument) async throws -> Duration {
      let start: ContinuousClock.Instant = .now
      let response: Answer = try await client.send(
        .post(path, body), to: node, within: .seconds(60))
      guard response.isSuccess, !response.text.contains("rejected") else {
        throw CommandFailure(.refused, response.sentence)
      }
      return .now - start
    }
    for name in ["ann", "shop"] {
      _ = try await post("/v1/accounts", ["account": .string(name), "floor": "unlimited"])
    }
    let hold: JSONDocument = [
      "type": "hold", "sender": "ann", "receiver": "shop", "amount": "1",
      "timeout_seconds": .number("604800"),
    ]
    let all: [JSONDocument] = (0..<holds).map {
      hold.setting(["transaction_id"], to: .string("h\($0)"))
    }
    _ = try await post("/v1/operations?entries=false", .array(all))
    return [
      started, try await post("/v1/sandbox/clock", ["advance_seconds": .number("31536000")]),
      try await post("/v1/sandbox/reset", [:]),
    ]
  }
}
