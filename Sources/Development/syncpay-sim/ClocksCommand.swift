import TerminalKit
import SyncpayClient
import ArgumentParser
import Foundation
import PlainText
import Simulation

/// Tests a node's clock with simulated time servers, where true time is known.
struct ClocksCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "clocks",
    abstract: "Test a node's clock with simulated time servers, where true time is known.",
    discussion: Help.text(
      example: "syncpay-sim clocks --seeds 1..100",
      """
      Each seed is one clock that runs for some hours: the same code as in a node, with a \
      simulated oscillator and network. Every second its time is compared with true time, which \
      must lie inside the error bound.

      The world 'chrony' has the conditions of chrony's own tests (clknetsim: 100 ms and 100 ppm \
      off, 0.1 ms of delay and of jitter each way, a random walk of the rate by 1e-9 per second, \
      10,000 s) and their limits: within 120 s the error falls below 1 ms and stays there, and \
      after that it is at most 0.3 ms rms. In addition, the median bound must be at most three \
      times the largest error of any reading. In the world 'drawn' the seed determines the \
      servers, paths, losses, false servers and the clock's settings, and only the bound is \
      compared with true time.

      --smoothing also evaluates each world afterwards, with the answers from before and after \
      each moment: true time must lie inside the bounds that an audit would compute, too. In a \
      tenth of the time there are no answers at all.

      Exit status: 0 all limits were met, 1 a limit was not met, 64 invalid options.
      """,
      page: "HowToChange"))

  /// The simulated environment of the clocks.
  enum WorldKind: String, CaseIterable, ExpressibleByArgument {
    case chrony, drawn
  }

  @Option(help: "The seeds, as FIRST..LAST.", transform: range)
  var seeds: ClosedRange<UInt64>

  @Option(help: "The world: chrony or drawn.")
  var world = WorldKind.chrony

  @Option(help: "Time servers of the world 'chrony'.")
  var servers = 3

  @Option(help: "Number of false servers among them.")
  var falseServers = 0

  @Flag(help: "Also evaluate each world afterwards, as an audit would.")
  var smoothing = false

  @Option(help: "Number of clocks that run at the same time.")
  var jobs = ProcessInfo.processInfo.activeProcessorCount

  @Option(help: "Output format: table or json.")
  var format = OutputFormat.table

  func validate() throws {
    guard jobs > 0, (1...32).contains(servers), (0..<servers).contains(falseServers) else {
      throw ValidationError("--jobs and --servers must be positive, and not all servers false.")
    }
  }

  func run() async throws {
    let started = ContinuousClock.now
    var summary = ClocksSummary()
    await withTaskGroup(of: ClockLabResult.self) { group in
      var rest = seeds.makeIterator()
      func startNext() {
        guard let seed = rest.next() else { return }
        let options = options(seed)
        group.addTask {
          var lab = ClockLab(options)
          var result = lab.run()
          result.lookBack()
          return result
        }
      }
      for _ in 0..<jobs { startNext() }
      for await result in group {
        summary.take(result)
        startNext()
      }
    }
    let failures = world == .chrony ? summary.missedLimits : summary.dishonest
    switch format {
    case .json:
      let result: JSONDocument = [
        "clocks": .number("\(summary.count)"), "failures": .array(failures.map { .string($0) }),
      ]
      Terminal.data(result.description)
    case .table:
      for line in summary.lines(elapsed: ContinuousClock.now - started) { Terminal.line(line) }
      for failure in failures { Terminal.line("FAILED: \(failure)") }
    }
    if !failures.isEmpty { throw ExitCode(1) }
  }

  private func options(_ seed: UInt64) -> ClockLabOptions {
    var options: ClockLabOptions
    switch world {
    case .drawn: options = .drawn(seed: seed)
    case .chrony:
      options = ClockLabOptions(seed: seed)
      options.serverCount = servers
      options.falseServerCount = falseServers
    }
    guard smoothing else { return options }
    options.keepsHistory = true
    options.outage = options.seconds / 2..<options.seconds * 6 / 10
    return options
  }
}

/// The combined results of many clocks.
struct ClocksSummary {
  private static let synchronizedSecondsMax: Int64 = 120
  private static let rootMeanSquareMax = 300_000.0
  private static let boundFactorMax = 3.0

  private(set) var count = 0
  private var insideCount = 0
  /// The largest error of all readings, and of all readings after the settling time.
  private var errorMaxEver: (nanoseconds: Int64, seed: UInt64) = (0, 0)
  private var errorMax: (nanoseconds: Int64, seed: UInt64) = (0, 0)
  private var rootMeanSquareMax: (nanoseconds: Double, seed: UInt64) = (0, 0)
  private var synchronizedMax: (seconds: Int64, seed: UInt64) = (0, 0)
  private var medians: [Int64] = []
  /// For each clock: its median bound divided by its largest error.
  private var factors: [Double] = []
  private var falseMissed: [UInt64] = []
  /// Moments inside the smoothed bounds, and how many of these bounds are narrower than the
  /// stamp's.
  private var smoothing = (inside: 0, narrower: 0)
  private var late: [UInt64] = []
  /// The bounds that did not contain true time.
  private(set) var dishonest: [String] = []

  mutating func take(_ result: ClockLabResult) {
    count += 1
    insideCount += result.insideCount
    if let violation = result.violation { dishonest.append("seed \(result.seed): \(violation)") }
    smoothing.inside += result.smoothing.inside
    smoothing.narrower += result.smoothing.narrower
    if result.smoothing.outside > 0 {
      dishonest.append(
        "seed \(result.seed): \(result.smoothing.outside) moments outside the smoothed bounds")
    }
    if result.errorMaxEver > errorMaxEver.nanoseconds {
      errorMaxEver = (result.errorMaxEver, result.seed)
    }
    if result.errorMax > errorMax.nanoseconds { errorMax = (result.errorMax, result.seed) }
    if result.errorRootMeanSquare > rootMeanSquareMax.nanoseconds {
      rootMeanSquareMax = (result.errorRootMeanSquare, result.seed)
    }
    medians.append(result.boundMedian)
    factors.append(Double(result.boundMedian) / Double(max(result.errorMaxEver, 1)))
    if let seconds = result.synchronizedSeconds {
      if seconds >= synchronizedMax.seconds { synchronizedMax = (seconds, result.seed) }
    } else {
      late.append(result.seed)
    }
    if result.falseVerdictCount != result.falseServerCount { falseMissed.append(result.seed) }
  }

  /// The limits that were not met: those of chrony's tests, and our own.
  var missedLimits: [String] {
    var failures = dishonest
    if !late.isEmpty {
      failures.append("the error never stayed below 1 ms: seeds \(late.prefix(10))")
    }
    if synchronizedMax.seconds > Self.synchronizedSecondsMax {
      failures.append(
        "synchronized after \(synchronizedMax.seconds) s: seed \(synchronizedMax.seed)")
    }
    if rootMeanSquareMax.nanoseconds > Self.rootMeanSquareMax {
      failures.append("error of more than 0.3 ms rms: seed \(rootMeanSquareMax.seed)")
    }
    if !falseMissed.isEmpty {
      failures.append("false servers that were not found: seeds \(falseMissed.prefix(10))")
    }
    if Double(boundMedian) > Self.boundFactorMax * Double(errorMaxEver.nanoseconds) {
      failures.append("the median bound is more than three times the largest error seen")
    }
    return failures
  }

  private var boundMedian: Int64 { medians.isEmpty ? 0 : medians.sorted()[medians.count / 2] }

  func lines(elapsed: Duration) -> [String] {
    func microseconds(_ nanoseconds: Double) -> String { ReportText.duration(Int64(nanoseconds)) }
    let factor = factors.isEmpty ? 0 : factors.sorted()[factors.count / 2]
    let back =
      smoothing.inside == 0
      ? []
      : [
        """
        smoothed bounds: \(smoothing.inside) moments inside, \(smoothing.narrower) of them in \
        narrower bounds
        """
      ]
    let boundFactor = Double(boundMedian) / Double(max(errorMaxEver.nanoseconds, 1))
    return back + [
      """
      \(count) clocks, \(insideCount) readings inside their bounds, \(dishonest.count) clocks \
      with one outside, \(Int(elapsed / .seconds(1))) s
      """,
      """
      error stays below 1 ms after at most \(synchronizedMax.seconds) s \
      (seed \(synchronizedMax.seed)), never in \(late.count)
      """,
      """
      error at any time: at most \(microseconds(Double(errorMaxEver.nanoseconds))) \
      (seed \(errorMaxEver.seed))
      """,
      """
      error once settled: at most \(microseconds(Double(errorMax.nanoseconds))) \
      (seed \(errorMax.seed)), rms of a clock at most \
      \(microseconds(rootMeanSquareMax.nanoseconds)) (seed \(rootMeanSquareMax.seed))
      """,
      """
      bound: median \(microseconds(Double(boundMedian))), \
      \(ReportText.fixed(boundFactor, decimals: 2)) times the largest error of all, \
      \(ReportText.fixed(factor, decimals: 2)) times a clock's own (median)
      """,
      "false servers: identified correctly in \(count - falseMissed.count) of \(count) worlds",
    ]
  }
}
