import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import HybridTime

/// The command `syncpay find`.
struct FindCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "find", abstract: "List operations, or search them by reference and metadata.",
    discussion: Help.text(
      example: "syncpay find --metadata order=17 --order asc",
      """
      \(SearchOptions.discussion)

      The table has a row for each posting. With --format json: one object for each operation, \
      each on its own line.
      """,
      page: "API"))

  @OptionGroup var reading: ReadOptions
  @OptionGroup var search: SearchOptions

  @Option(help: "desc for the newest first, asc for the oldest first.")
  var order = AccountsEntries.Order.desc

  @Option(help: "The maximum number of operations to show.")
  var limit = 100

  func perform() async throws {
    let columns = [
      "time", "transaction_id", "type", "code", "sender", "receiver", "amount", "currency",
      "value_date", "reference", "principal",
    ]
    let query: [(String, String?)] = try search.query() + [("order", order.rawValue)]
    let count: Int = try await reading.list(
      "operations", of: LedgerEvent.self, "/v1/operations", query, limit: limit, columns: columns,
      rows: Self.rows)
    if count == 0 { Terminal.noteEmptyPeriod(query) }
  }

  /// Returns an operation's legs. The refund of a whole group gets one row for each payment in its
  /// entries.
  private static func steps(of operation: LedgerEvent) throws -> [JSONDocument] {
    try operation.legs().enumerated().flatMap { place, leg in
      var entries: ArraySlice<LedgerEntry> = operation.entries.filter { $0.member ?? 0 == place }[
        ...]
      guard leg.value.type == "refund", leg.value.sender == nil, !entries.isEmpty else {
        return [leg.json]
      }
      var returned: [JSONDocument] = []
      while var entry = entries.popFirst() {
        if let next = entries.first, next.amount >= .zero, next.account == entry.otherAccount,
          next.otherAccount == entry.account
        {
          entry = entries.removeFirst()
        }
        let isDebit: Bool = entry.amount < .zero
        returned.append(
          JSONDocument(present: [
            ("type", "refund"), ("sender", .string(isDebit ? entry.account : entry.otherAccount)),
            ("receiver", .string(isDebit ? entry.otherAccount : entry.account)),
            ("amount", .string("\(isDebit ? .zero - entry.amount : entry.amount)")),
            ("currency", .string(entry.currency)), ("reference", leg.json["reference"]),
          ]))
      }
      return returned
    }
  }

  private static func rows(of found: WithJSON<LedgerEvent>) throws -> [JSONDocument] {
    let operation: JSONDocument = found.json
    let time: Int64? = found.value.correctedNanoseconds
    return try steps(of: found.value).map { step in
      JSONDocument(
        present: [
          ("time", time.map { .string(TimeText.text(nanoseconds: $0, decimals: 3)) }),
          ("type", step["type"] ?? "hidden"), ("sender", step["sender"] ?? step["account"]),
          ("reference", step["reference"] ?? operation["reference"]),
        ] + ["transaction_id", "code", "value_date", "principal"].map { ($0, operation[$0]) }
          + ["receiver", "amount", "currency", "force", "operation"].map { ($0, step[$0]) })
    }
  }
}
