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
      "operations", "/v1/operations", query, limit: limit, columns: columns, rows: Self.rows)
    if count == 0 { Terminal.noteEmptyPeriod(query) }
  }

  /// Returns an operation's legs. The refund of a whole group gets one row for each payment in its
  /// entries.
  private static func steps(of operation: JSONDocument) -> [JSONDocument] {
    (operation["operations"]?.elements ?? [operation]).enumerated().flatMap { place, step in
      var entries = (operation["entries"]?.elements ?? []).filter {
        $0["member"]?.integer ?? 0 == place
      }[...]
      guard step["type"] == "refund", step["sender"] == nil, !entries.isEmpty else { return [step] }
      var returned: [JSONDocument] = []
      while var entry = entries.popFirst() {
        let isDebit = { (one: JSONDocument) in one["amount"]?.text?.first == "-" }
        if let next = entries.first, !isDebit(next), next["account"] == entry["other_account"],
          next["other_account"] == entry["account"]
        {
          entry = entries.removeFirst()
        }
        let names = isDebit(entry) ? ["account", "other_account"] : ["other_account", "account"]
        returned.append(
          JSONDocument(present: [
            ("type", step["type"]), ("sender", entry[names[0]]), ("receiver", entry[names[1]]),
            ("amount", entry["amount"]?.text.map { .string($0.filter { $0 != "-" }) }),
            ("currency", entry["currency"]), ("reference", step["reference"]),
          ]))
      }
      return returned
    }
  }

  private static func rows(of operation: JSONDocument) -> [JSONDocument] {
    let time = operation["event"]?["stamp"]?["corrected"]?.text.flatMap { Int64($0) }
    return steps(of: operation).map { step in
      JSONDocument(present: [
        ("time", time.map { .string(TimeText.text(nanoseconds: $0, decimals: 3)) }),
        ("transaction_id", operation["transaction_id"]), ("type", step["type"] ?? "hidden"),
        ("code", operation["code"]), ("sender", step["sender"] ?? step["account"]),
        ("receiver", step["receiver"]), ("amount", step["amount"]), ("currency", step["currency"]),
        ("value_date", operation["value_date"]), ("principal", operation["principal"]),
        ("reference", step["reference"] ?? operation["reference"]), ("force", step["force"]),
        ("operation", step["operation"]),
      ])
    }
  }
}
