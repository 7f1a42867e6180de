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
      for report in readings {
        let clock: ClockResponse? = report.clock
        table.add([
          report.name, clock?.status ?? report.reason, (clock?.reference).cell,
          ClockUnits.time(report.status?.value.timeOffset, signed: true),
          ClockUnits.time(clock?.correction, signed: true), "± " + ClockUnits.bound(clock?.bound),
          (clock?.epoch).cell,
        ])
      }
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
  private func readings(_ stage: DemoStage, _ narrator: Narrator) async -> [NodeReport] {
    let deadline = ContinuousClock.now + min(stage.patience, .seconds(15))
    while true {
      let readings = await stage.reports()
      let known = readings.allSatisfy { $0.clock != nil }
      if known || ContinuousClock.now >= deadline {
        narrator.check(known, "every node knows its correction and its bound")
        return readings
      }
      try? await Task.sleep(for: .milliseconds(200))
    }
  }

  private func compare(_ readings: [NodeReport], _ narrator: Narrator) {
    for (position, one) in readings.enumerated() {
      for other in readings.dropFirst(position + 1) {
        guard let first = one.clock, let second = other.clock else { continue }
        let distance: Int64 = abs(first.correction.nanoseconds - second.correction.nanoseconds)
        let bounds: Int64 = first.bound.nanoseconds + second.bound.nanoseconds
        narrator.check(
          distance <= bounds,
          "\(one.name) and \(other.name) are \(ReportText.duration(distance)) apart, "
            + "bounds \(ReportText.duration(bounds))")
      }
    }
  }
}
