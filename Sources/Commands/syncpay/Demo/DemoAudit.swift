import ClusterKit
import CommandKit
import FoundationEssentials
import HybridTime
import PlainText
import SyncpayClient

/// What the quick demo shows from the log files alone.
struct DemoAudit {
  /// How fast the first node's clock is, where it can be made wrong.
  static let offsetMilliseconds: Int = 250

  let tool: AuditTool
  let files: [NodeFile]
  /// Whether the first node has run with that wrong clock.
  let hasWrongClock: Bool

  private var directories: [String] { files.map(\.dataDirectory) }

  func show(_ ledger: LedgerTotals, _ narrator: Narrator) async throws {
    narrator.begin("Audit the log files without any running node.")
    try await tool.check(
      "timeline", directories, options: ["--limit", "8"], showsLast: 12,
      "timeline: the nodes' logs were merged into one order by time", narrator)
    if hasWrongClock { try await showWallet(narrator) }
    try await tool.check(
      "ledger", directories, showsLast: 15, "ledger: all balances were rebuilt from the log files",
      narrator)
    let rebuilt: LedgerTotals? = try await tool.ledger(directories)
    narrator.check(rebuilt == ledger, "ledger: they equal the balances that the nodes reported")
    try await tool.check(
      "skew", directories, first: 8,
      "skew: the error of each node's clock was measured from the logs", narrator)
    if hasWrongClock { try await showEpisode(narrator) } else { try await suppose(narrator) }
    try await tool.check(
      "verify", directories, showsLast: 12,
      "verify: every hash is correct, and the nodes' logs agree", narrator)
    if tool.showsReports {
      narrator.say("Each digest is that of a log's last index, so longer logs have other digests.")
    }
  }

  /// Shows the wallet's top-up, which went through the first node, and the purchases after it.
  private func showWallet(_ narrator: Narrator) async throws {
    let words: [String] = ["--account=erin", "--all", "--format=json"]
    let output: String = try await tool.run(["timeline"] + directories + words).output
    let names: [String: String] = ["top-up": "top-up", "order": "purchase"]
    var table: [[String]] = [["", "node", "system clock", "corrected time"]]
    for row in output.split(separator: "\n").compactMap({ try? JSONDocument(parsing: String($0)) })
    {
      guard let name = names[row["transaction_id"]?.text ?? ""] else { continue }
      let times: [String] = ["raw_ns", "corrected_ns"].map { field in
        let time: Int64 = Int64(row["stamp"]?[field]?.text ?? "") ?? 0
        return String(TimeText.text(nanoseconds: time, decimals: 3).suffix(13).dropLast())
      }
      table.append([name, row["stamp"]?["node"]?.text ?? ""] + times)
    }
    for cells in table {
      let padded: [String] = zip(cells, [10, 6, 14, 0]).map {
        $0 + String(repeating: " ", count: max(0, $1 - $0.count))
      }
      narrator.say("  " + padded.joined())
    }
    guard table.count == 3, table[2][2] < table[1][2] else { return }
    narrator.say(
      "  By the system clocks, erin's purchase comes before the top-up that pays for it.")
  }

  private func showEpisode(_ narrator: Narrator) async throws {
    let output: String = try await tool.run(["skew"] + directories + ["--format=json"]).output
    let episodes: [JSONDocument] = (try? JSONDocument(parsing: output))?["episodes"]?.elements ?? []
    let first: JSONDocument? = episodes.first { $0["node"]?.integer == files[0].id }
    narrator.check(first?["direction"]?.text == "fast", "skew: it has found the fast clock")
    var sentences: String = first?["sentence"]?.text ?? ""
    sentences.replace(". ", with: ".\n")
    for sentence in sentences.split(separator: "\n") { narrator.say("  " + sentence) }
  }

  private func suppose(_ narrator: Narrator) async throws {
    let error: String = "--what-if=\(files[0].id)=+\(Self.offsetMilliseconds)ms"
    let words: [String] = [error, "--effects=raw", "--format=json"]
    let output: String = try await tool.run(["skew"] + directories + words).output
    let cost: String? =
      (try? JSONDocument(parsing: output))?["operations"]?["effects"]?["sentence"]?.text
    narrator.check(
      cost != nil,
      "what if the first node's clock were \(Self.offsetMilliseconds) ms fast, and not corrected?")
    if let result = cost?.split(separator: ", ", maxSplits: 1).last { narrator.say("  " + result) }
  }
}

extension DemoStage {
  /// Waits until every node has measured its clock against the others.
  func haveMeasuredClocks() async -> Bool {
    let deadline: ContinuousClock.Instant = .now + patience
    while .now < deadline {
      if await reports().allSatisfy({ $0.clock?.status == "synchronized" }) { return true }
      try? await Task.sleep(for: .milliseconds(50))
    }
    return false
  }

  /// Says what a node that was started again has read from its segments.
  func describeRecovery(of file: NodeFile, _ narrator: Narrator) {
    let lines: [String] = Files.lastLines(200, of: cluster.logPath(file))
    let words: [Substring] =
      lines.last { $0.hasSuffix("log recovered") }?.split(separator: " ") ?? []
    guard words.contains("snapshot=none"),
      let count = words.first(where: { $0.hasPrefix("events=") }).flatMap({ Int($0.dropFirst(7)) })
    else { return }
    let directory: String = file.dataDirectory + "/log"
    let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let sizes: [UInt64] = names.filter { $0.hasSuffix(".lz4") }.compactMap {
      (try? FileManager.default.attributesOfItem(atPath: "\(directory)/\($0)"))?[.size] as? UInt
    }.map { UInt64($0) }
    narrator.say(
      "\(file.name) replayed \(ReportText.count(count, "event")) from its LZ4 segments, which now "
        + "have \(ReportText.bytes(sizes.reduce(0, +))).")
  }
}
