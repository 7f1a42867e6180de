import ArgumentParser
import CommandKit
import PlainText

/// `syncpay doctor`: checks a cluster, and says what to mend.
struct DoctorCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor",
    abstract: "Check a cluster, and say what to mend.",
    discussion: """
      Checks members, versions, disks, the time of a flush, the log, clocks, certificates, who \
      may use the nodes, and the age of the last backup. It needs the role operate. With \
      --format json: one object for each finding, with check, level, node, finding and cure.

      Exit codes: 0 there is no problem; 1 there is one, or with --strict a warning; 2 no node \
      answers.
      """)

  @OptionGroup var nodes: NodeOptions

  @Flag(help: "Exit with 1 also after a warning.")
  var strict = false

  func perform() async throws {
    let findings = try await nodes.withClient { client in
      let (view, reports) = try await NodeReport.members(of: nodes, client)
      guard reports.contains(where: \.isReachable) else { throw CommandFailure.silent(view) }
      var examined: [ExaminedNode] = []
      for report in reports { examined.append(await ExaminedNode(report, client)) }
      return Diagnosis(examined, voterCount: view.members.count(where: \.isVoter)).findings
    }
    if nodes.format == .json {
      for finding in findings { Terminal.data(finding.json.description) }
    } else {
      show(findings)
    }
    let count = findings.count { strict || $0.isProblem }
    guard count == 0 else {
      throw CommandFailure(.refused, "\(ReportText.count(count, "thing")) to mend.")
    }
  }

  private func show(_ findings: [Finding]) {
    for check in Finding.Check.allCases {
      let found = findings.filter { $0.check == check }
      if found.isEmpty { Terminal.line("ok       \(check)") }
      for finding in found {
        let place = finding.node.map { ", \($0)" } ?? ""
        Terminal.line("\(finding.level)  \(check)\(place): \(finding.text)".printable)
        Terminal.line("         \(finding.cure)")
      }
    }
  }
}

/// What one node says of itself.
struct ExaminedNode {
  let report: NodeReport
  /// Its settings; nil if it does not show them.
  var settings: JSONDocument?
  /// The samples of its metrics, by their names with their labels.
  var metrics: [String: Double] = [:]

  /// The samples of a metric, each with the text of its labels.
  func samples(_ name: String) -> [(labels: String, value: Double)] {
    metrics.compactMap { key, value in
      let parts = key.split(separator: "{", maxSplits: 1)
      return parts[0] == "syncpay_" + name
        ? (String(parts.dropFirst().first?.dropLast() ?? ""), value) : nil
    }.sorted { $0.labels < $1.labels }
  }

  /// The greatest sample of a metric.
  subscript(name: String) -> Double? { samples(name).map(\.value).max() }
}

extension ExaminedNode {
  fileprivate init(_ report: NodeReport, _ client: NodeClient) async {
    self.report = report
    guard report.isReachable else { return }
    func get(_ path: String) async -> Answer? {
      let answer = try? await client.send(.get(path), to: report.address, within: .seconds(5))
      return answer?.isSuccess == true ? answer : nil
    }
    settings = await get("/config")?.body
    for line in await get("/metrics")?.text.split(separator: "\n") ?? [] where line.first != "#" {
      guard let gap = line.lastIndex(of: " "), gap > line.startIndex else { continue }
      metrics[String(line[..<gap])] = Double(line[gap...].dropFirst())
    }
  }
}
