import SyncpayClient
import TerminalKit
import ArgumentParser
import ClusterKit
import PlainText

/// `syncpay demo clocks`.
struct DemoClocks: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "clocks",
    abstract: "Show the nodes' clocks: correction, bound, skew.",
    discussion: Help.text(
      example: "syncpay demo clocks",
      """
      All nodes on one machine read the same system clock, so their corrections must agree within \
      their error bounds. Then syncpay-audit computes the skew from the logs alone.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions
  @OptionGroup var audit: AuditOptions

  func perform() async throws {
    try await DemoStage.with(options) { stage, narrator in
      narrator.begin("Each node's correction of its clock and the bound of its error.")
      let readings = await readings(stage, narrator)
      var table = TextTable([
        .init("node"), .init("clock"), .init("reference"), .init("time offset", .right),
        .init("correction", .right), .init("bound", .right), .init("epoch", .right),
      ])
      for reading in readings { table.add(reading.row) }
      Terminal.show(table, indent: "   ")
      narrator.begin("Corrections of one system clock agree within their bounds.")
      compare(readings, narrator)
      narrator.begin("Compute the skew from the logs alone, with syncpay-audit skew.")
      try await audit.tool.check(
        "skew", stage.cluster.files.map(\.dataDirectory), first: 45,
        "the skew of the nodes, from their segments", narrator)
    }
  }

  /// The clock readings. Waits until every node has a bound.
  private func readings(_ stage: DemoStage, _ narrator: Narrator) async -> [ClockReading] {
    let deadline = ContinuousClock.now + min(stage.patience, .seconds(15))
    while true {
      let readings = await stage.reports().map(ClockReading.init)
      let known = readings.allSatisfy { $0.bound != nil && $0.correction != nil }
      if known || ContinuousClock.now >= deadline {
        narrator.check(known, "every node knows its correction and its bound")
        return readings
      }
      try? await Task.sleep(for: .milliseconds(200))
    }
  }

  private func compare(_ readings: [ClockReading], _ narrator: Narrator) {
    for (position, one) in readings.enumerated() {
      for other in readings.dropFirst(position + 1) {
        guard let a = one.correction, let b = other.correction, let left = one.bound,
          let right = other.bound
        else { continue }
        narrator.check(
          abs(a - b) <= left + right,
          "\(one.name) and \(other.name) are \(ReportText.duration(abs(a - b))) apart, "
            + "bounds \(ReportText.duration(left + right))")
      }
    }
  }
}

/// A node's clock according to its status.
struct ClockReading: Sendable {
  let name: String
  /// Nanoseconds.
  let correction: Int64?
  /// Nanoseconds.
  let bound: Int64?
  let row: [String]

  init(_ report: NodeReport) {
    let clock = report.status?["clock"]
    let offset = report.status?["time_offset"]?.nanoseconds
    name = report.name
    correction = clock?["correction"]?.nanoseconds ?? offset
    bound = clock?["bound"]?.nanoseconds
    row = [
      report.name, clock?["status"]?.text ?? report.reason, clock?["reference"]?.text ?? "-",
      offset.map { ReportText.duration($0, signed: true) } ?? "-",
      correction.map { ReportText.duration($0, signed: true) } ?? "-",
      bound.map { "± " + ReportText.bound($0) } ?? "-", clock?["epoch"]?.text ?? "-",
    ]
  }
}
