import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import PlainText

/// `syncpay clock`: the nodes' clocks.
struct ClockCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "clock",
    abstract: "Show the nodes' clocks, or set the log's time back to them.",
    discussion: Help.text(
      example: "syncpay clock",
      """
      'syncpay clock' without a subcommand shows the clocks.

      Exit codes: 0 all nodes respond and are synchronized, or 'clock step' succeeded; 1 \
      otherwise; 2 no node responds.
      """,
      page: "Nodes"),
    subcommands: [ClockShow.self, ClockStep.self], defaultSubcommand: ClockShow.self)
}

/// `syncpay clock step`: begins a new era of hybrid time.
struct ClockStep: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "step",
    abstract: "Set the log's time back to the clocks, if a wrong clock has put it ahead.",
    discussion: Help.text(
      example: "syncpay clock step",
      """
      Payments are refused while the log's hybrid time is ahead of the clocks of a majority of the \
      voters. This happens if a clock was far ahead and has been corrected. Payments are accepted \
      again when the clocks have caught up; this command avoids the wait. It writes the beginning \
      of a new era to the log. Everything in the new era is later than everything before it, \
      whatever its time. If the log is not ahead, nothing is done.

      Correct the wrong clock first: 'syncpay clock' shows it.
      """,
      page: "Troubleshoot"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let rules: RulesResponse = try await nodes.look("/v1/policy")
    let era: Int? = try rules.rule("clock.era").value.flatMap { Int($0) }
    let next = String((era ?? 0) + 1)
    let request = NodeRequest.post(
      "/v1/policy",
      [
        "key": .string("clock.era"), "value": .string(next),
      ])
    try await nodes.carryOut(request, "the log's time is set back: era \(next) has begun")
  }
}

/// `syncpay clock show`: the nodes' clocks and their sources.
struct ClockShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show",
    abstract: "Show the nodes' clocks, their sources, and how far they are apart.",
    discussion: Help.text(
      example: "syncpay clock show",
      """
      It shows each node's correction and error bound, its time sources, and the offsets that the \
      nodes measure between each other. Sources are marked as in chronyc: * selected, + correct \
      but not combined, x falseticker, ? not usable now, - not needed.

      Exit codes: 0 all nodes respond and are synchronized; 1 some are not; 2 no node responds.
      """,
      page: "Nodes"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let (_, reports) = try await nodes.withClient { client in
      try await NodeReport.members(of: nodes, client)
    }
    let clocks = reports.map { NodeClockView(name: $0.name, clock: $0.clock, reason: $0.reason) }
    let matrix = OffsetMatrix(clocks)
    let refusals = reports.flatMap(Self.refusals)
    switch nodes.format {
    case .json: Terminal.data(Self.json(reports, matrix.findings + refusals).description)
    case .table: show(clocks, matrix, refusals)
    }
    guard clocks.contains(where: \.isReachable) else {
      throw CommandFailure(.unreachable, "no node responds.")
    }
    let bad = clocks.filter { $0.status != "synchronized" }
    guard bad.isEmpty else {
      throw CommandFailure(
        .refused,
        "not synchronized: " + bad.map { "\($0.name) (\($0.status))" }.joined(separator: ", ") + "."
      )
    }
  }

  /// Events that the node refused because of their stamps, as sentences.
  private static func refusals(_ report: NodeReport) -> [String] {
    (report.status?.value.stampsRefused ?? []).map {
      "\(report.name) has refused \($0.count) events of \($0.node), with timestamps up to "
        + "\(ClockUnits.time($0.aheadMax)) ahead of its clock."
    }
  }

  private func show(
    _ clocks: [NodeClockView], _ matrix: OffsetMatrix, _ refusals: [String]
  ) {
    Terminal.show(Self.tracking(clocks))
    for clock in clocks where clock.isReachable {
      Terminal.line("")
      Terminal.line("Sources of \(clock.name):")
      Terminal.show(clock.sourceTable, indent: "  ")
    }
    guard clocks.filter(\.isReachable).count > 1 else { return }
    Terminal.line("")
    Terminal.line("Raw clock of the column minus that of the row, measured by the row's node:")
    Terminal.show(matrix.table, indent: "  ")
    for line in matrix.findings + refusals { Terminal.line(line) }
  }

  private static func tracking(_ clocks: [NodeClockView]) -> TextTable {
    var table = TextTable(
      [
        .init("node"), .init("status"), .init("reference"), .init("correction", .right),
        .init("bound", .right), .init("grows", .right), .init("raw drift", .right),
        .init("to slew", .right), .init("void after", .right), .init("epoch", .right),
        .init("steps", .right), .init("pauses", .right),
      ])
    for clock in clocks { table.add(clock.row) }
    return table
  }

  private static func json(_ reports: [NodeReport], _ findings: [String]) -> JSONDocument {
    [
      "nodes": .array(
        reports.map { ["node": .string($0.name), "clock": $0.status?.json["clock"] ?? .null] }),
      "findings": .array(findings.map { .string($0) }),
    ]
  }
}

/// The clock of one node as the node reports it.
struct NodeClockView {
  let name: String
  let clock: ClockResponse?
  var reason: String = ""

  var isReachable: Bool { clock != nil }
  var status: String { clock?.status ?? "unreachable" }
  var sources: [TimeSourceResponse] { clock?.sources ?? [] }

  var row: [String] {
    guard let clock else {
      return [name, "unreachable", reason] + Array(repeating: "-", count: 9)
    }
    return [
      name, status, clock.reference, ClockUnits.time(clock.correction, signed: true),
      "± " + ClockUnits.bound(clock.bound), ClockUnits.partsPerMillion(clock.boundGrowthPpb),
      ClockUnits.partsPerMillion(clock.driftPpb), ClockUnits.time(clock.residual, signed: true),
      clock.voidAfter.map { "\($0.nanoseconds / 1_000_000_000) s" }.cell, "\(clock.epoch)",
      clock.steps.cell, clock.pauses.cell,
    ]
  }

  var sourceTable: TextTable {
    var table = TextTable([
      .init("use"), .init("source"), .init("kind"), .init("poll", .right), .init("reach", .right),
      .init("heard", .right), .init("offset", .right), .init("error", .right),
      .init("delay", .right), .init("jitter", .right), .init("rate", .right),
      .init("samples", .right), .init("why"),
    ])
    for source in sources { table.add(Self.row(source)) }
    return table
  }

  private static func row(_ source: TimeSourceResponse) -> [String] {
    let failure: String? = source.verdict == "unheard" ? source.lastFailure : nil
    let isHost: Bool = source.kind == "host"
    return [
      mark(source.verdict), source.name, source.kind, ClockUnits.time(isHost ? nil : source.poll),
      source.reach.map { String($0, radix: 8) }.cell,
      source.age.map { ClockUnits.time($0) + " ago" } ?? "never",
      ClockUnits.time(source.offset, signed: true), ClockUnits.bound(source.bound),
      ClockUnits.time(source.delay), ClockUnits.time(source.jitter),
      ClockUnits.partsPerMillion(source.ratePpb), isHost ? "-" : "\(source.used)/\(source.samples)",
      source.reason + (failure.map { "; \($0)" } ?? ""),
    ]
  }

  private static func mark(_ verdict: String) -> String {
    switch verdict {
    case "selected": "*"
    case "not-combined": "+"
    case "falseticker", "outlier": "x"
    case "superseded": "-"
    default: "?"
    }
  }
}

/// Formats times and rates from nodes for people.
enum ClockUnits {
  static func time(_ seconds: Seconds?, signed: Bool = false) -> String {
    seconds.map { ReportText.duration($0.nanoseconds, signed: signed) } ?? "-"
  }

  static func bound(_ seconds: Seconds?) -> String {
    seconds.map { ReportText.bound($0.nanoseconds) } ?? "-"
  }

  static func partsPerMillion(_ partsPerBillion: Int?) -> String {
    partsPerBillion.map { ReportText.decimal($0, decimals: 3) + " ppm" } ?? "-"
  }
}
