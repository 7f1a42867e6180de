import TerminalKit
import Bytes
import NIOPosix
import PlainText

/// Measures reads of the past, for an account that is in every payment and for a quiet one.
struct StatementsBenchmark: Sendable {
  /// The number of entries of the quiet account. They are spread evenly over the log.
  private static let quietEntryCount = 200
  private static let pageEntryCount = 100

  private let settings: StatementsCommand

  init(_ settings: StatementsCommand) { self.settings = settings }

  /// The number of payments in a request. With small segments, each request fills a segment.
  private var listCount: Int { settings.segments.map { settings.payments / $0 } ?? 5000 }
  private var quietStep: Int { max(settings.payments / Self.quietEntryCount, 1) }

  func run() async throws -> BenchSection {
    let small = settings.segments == nil ? [] : ["segment.bytes_max=65536"]
    return try await withEventLoops(1) { group in
      try await BenchCluster.running(
        BenchCluster.Plan(
          count: 1, daemon: settings.node.daemon, overrides: small + settings.node.overrides),
        on: group
      ) { nodes in
        let connection = try await RequestConnection.open(nodes.addresses[0], on: group.next())
        defer { connection.close() }
        return try await measure(nodes, over: connection)
      }
    }
  }

  private func measure(
    _ nodes: BenchCluster, over connection: RequestConnection
  ) async throws -> BenchSection {
    var section = BenchSection(
      name: "statements",
      settings: [
        .count("payments", settings.payments), .count("accounts", settings.accounts),
        .count("samples", settings.samples),
      ])
    var random = SeededGenerator(seed: settings.shared.seed)
    try await fill(over: connection, &random)
    try await nodes.waitForIDFiles()
    for account in ["quiet", "busy"] {
      let path = "GET /v1/accounts/\(account)"
      let page = "\(path)/entries?limit=\(Self.pageEntryCount)"
      var times: [[Double]] = Array(repeating: [], count: 4)
      for _ in 0..<settings.samples {
        var number = Int.random(in: 0..<settings.payments, using: &random)
        if account == "quiet" { number -= number % quietStep }
        let requests = [
          (page + "&order=desc", Self.pageEntryCount), (page, Self.pageEntryCount),
          ("\(path)?at_sequence=\(number + 1)", 0), ("GET /v1/operations/p-\(number)", 2),
        ]
        for (kind, (line, entryCount)) in requests.enumerated() {
          let start = ContinuousClock.now
          let answer = try await connection.send(line)
          times[kind].append((ContinuousClock.now - start).seconds * 1000)
          guard answer.split(separator: #""other_account""#).count == entryCount + 1 else {
            throw CommandFailure(.refused, "\(line) did not return \(entryCount) entries.")
          }
        }
      }
      let names = ["newest_page_ms", "oldest_page_ms", "past_balance_ms", "old_answer_ms"]
      section.results.append(
        [.text("account", account)]
          + zip(names, times).map { .real($0, Spread($1).median, decimals: 2) })
    }
    section.totals = nodes.resultsFields + [.count("node_mb", nodes.residentByteCount >> 20)]
    section.notes.append("Medians, with the files in the page cache. A page has 100 entries.")
    return section
  }

  /// The account `busy` pays everybody, and `quiet` now and then.
  private func fill(over connection: RequestConnection, _ random: inout SeededGenerator)
    async throws
  {
    for first in stride(from: 0, to: settings.payments, by: listCount) {
      if first.isMultiple(of: listCount * 100) {
        Terminal.progress("statements: payment \(first) of \(settings.payments) …")
      }
      var list: [String] = []
      for number in first..<min(first + listCount, settings.payments) {
        let other = "account-\(Int.random(in: 0..<settings.accounts, using: &random))"
        let receiver = number.isMultiple(of: quietStep) ? "quiet" : other
        let amount = Int.random(in: 1...1000, using: &random)
        list.append(
          #"{"transaction_id":"p-\#(number)","sender":"busy","receiver":"\#(receiver)","#
            + #""amount":\#(amount)}"#)
      }
      _ = try await connection.send("POST /v1/payments", "[\(list.joined(separator: ","))]")
    }
  }
}
