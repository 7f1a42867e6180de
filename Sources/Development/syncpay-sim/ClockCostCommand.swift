import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import Glibc
import PlainText
import Simulation

/// Measures the cost of clock accuracy: varies poll interval and sample count on simulated
/// networks.
struct ClockCostCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "clock-cost",
    abstract: "Show the cost of clock accuracy for poll intervals and sample counts.",
    discussion: Help.text(
      example: "syncpay-sim clock-cost",
      """
      For each network, interval and number of samples, several clocks run with three correct \
      servers, with seeds from 1. The output shows the error (rms and maximum after the first \
      hour), the median bound, and the datagrams and processor time per hour. The processor time \
      is that of the clock's own code on this machine; all other figures are the same on every \
      machine.

      Networks: lan (0.05 ms each way, 0.02 ms of jitter), wan (10 ms, 2 ms), internet (40 ms, 10 \
      ms; the way back takes 20 ms longer).
      """,
      page: "HowToChange"))

  private static let settlingSeconds: Int64 = 3600

  @Option(help: "Poll intervals, seconds.", transform: numbers)
  var intervals: [Int] = [1, 4, 16, 64, 256, 1024]

  @Option(help: "Numbers of samples per fit, 4 to 64.", transform: numbers)
  var samples: [Int] = [8, 64]

  @Option(help: "Number of clocks per row.")
  var clocks = 5

  @Option(help: "Simulated hours per clock.")
  var hours = 6

  @Option(help: "Write plots to this SVG file.")
  var plot: String?

  @Option(help: "Output format: table or json.")
  var format = OutputFormat.table

  func validate() throws {
    guard clocks > 0, hours > 1, intervals.allSatisfy({ (1...4096).contains($0) }),
      samples.allSatisfy({ (4...64).contains($0) })
    else { throw ValidationError("See syncpay-sim clock-cost --help for the ranges.") }
  }

  func run() throws {
    var rows: [ClockCostRow] = []
    for network in ClockCostNetwork.allCases {
      for count in samples {
        for interval in intervals {
          Terminal.progress("\(network.rawValue), every \(interval) s, \(count) samples …")
          rows.append(row(network, interval: interval, samples: count))
        }
      }
    }
    switch format {
    case .json: for row in rows { Terminal.data(row.json.description) }
    case .table: Terminal.show(ClockCostRow.table(rows))
    }
    if let plot { try Files.write(ClockCostPlot(rows).svg, to: plot) }
  }

  private func row(_ network: ClockCostNetwork, interval: Int, samples: Int) -> ClockCostRow {
    var row = ClockCostRow(network: network, interval: interval, samples: samples)
    var (squares, packets, nanoseconds) = (0.0, 0, UInt64(0))
    var bounds: [Int64] = []
    for seed in 1...UInt64(clocks) {
      var options = ClockLabOptions(seed: seed)
      network.apply(to: &options)
      options.seconds = Int64(hours) * 3600
      options.settlingSeconds = Self.settlingSeconds
      options.poll(everySeconds: Int64(interval), sampleCount: samples)
      var lab = ClockLab(options) { monotonicNanoseconds() }
      let result = lab.run()
      row.errorMax = max(row.errorMax, Double(result.errorMax))
      squares += result.errorRootMeanSquare * result.errorRootMeanSquare
      bounds.append(result.boundMedian)
      packets += result.packetCount
      nanoseconds += result.clockNanoseconds
    }
    let total = Double(clocks * hours)
    row.errorRootMeanSquare = (squares / Double(clocks)).squareRoot()
    row.boundMedian = Double(bounds.sorted()[bounds.count / 2])
    row.packetsAnHour = Double(packets) / total
    row.cpuMillisecondsAnHour = Double(nanoseconds) / 1e6 / total
    return row
  }
}

private func monotonicNanoseconds() -> UInt64 {
  var time = timespec()
  clock_gettime(CLOCK_MONOTONIC, &time)
  return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
}

/// Reads `1,4,16`.
private func numbers(_ text: String) throws -> [Int] {
  let numbers = text.split(separator: ",").map { Int($0) }
  guard !numbers.isEmpty, !numbers.contains(nil) else {
    throw ValidationError("\"\(text)\" is not a list of numbers: write 1,4,16.")
  }
  return numbers.compactMap { $0 }
}

/// A kind of network path to the servers.
enum ClockCostNetwork: String, CaseIterable {
  case lan, wan, internet

  func apply(to options: inout ClockLabOptions) {
    switch self {
    case .lan: (options.baseDelay, options.jitter) = (50_000, 20_000)
    case .wan: (options.baseDelay, options.jitter) = (10_000_000, 2_000_000)
    case .internet:
      (options.baseDelay, options.jitter, options.asymmetry) = (40_000_000, 10_000_000, 20_000_000)
    }
    options.serverError = 20_000
  }
}

/// The result of one setting; times in nanoseconds.
struct ClockCostRow {
  let network: ClockCostNetwork
  let interval: Int
  let samples: Int
  var errorRootMeanSquare = 0.0
  var errorMax = 0.0
  var boundMedian = 0.0
  var packetsAnHour = 0.0
  var cpuMillisecondsAnHour = 0.0

  static func table(_ rows: [ClockCostRow]) -> TextTable {
    var table = TextTable(
      [.init("network")]
        + [
          "poll", "samples", "rms error", "max error", "median bound", "datagrams/h", "CPU ms/h",
        ].map { .init($0, .right) })
    for row in rows {
      table.add([
        row.network.rawValue, "\(row.interval) s", "\(row.samples)",
        ReportText.duration(Int64(row.errorRootMeanSquare)),
        ReportText.duration(Int64(row.errorMax)), ReportText.duration(Int64(row.boundMedian)),
        ReportText.fixed(row.packetsAnHour, decimals: 0),
        ReportText.fixed(row.cpuMillisecondsAnHour, decimals: 1),
      ])
    }
    return table
  }

  var json: JSONDocument {
    func whole(_ value: Double) -> JSONDocument { .number("\(Int64(value))") }
    return [
      "network": .string(network.rawValue), "poll_seconds": .number("\(interval)"),
      "samples": .number("\(samples)"), "error_rms_ns": whole(errorRootMeanSquare),
      "error_max_ns": whole(errorMax), "bound_median_ns": whole(boundMedian),
      "datagrams_per_hour": whole(packetsAnHour),
      "cpu_ms_per_hour": .number(ReportText.fixed(cpuMillisecondsAnHour, decimals: 1)),
    ]
  }
}
