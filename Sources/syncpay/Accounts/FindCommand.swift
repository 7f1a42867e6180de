import ArgumentParser
import CommandKit
import HybridTime

/// `syncpay find`.
struct FindCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "find", abstract: "List operations, or search them by reference and metadata.",
    discussion: SearchOptions.discussion + """


      The table has a row for each member of a group. With --format json: one object for each \
      operation, each on its own line.

      Example: syncpay find --metadata order=17 --order asc
      """)

  @OptionGroup var reading: ReadOptions
  @OptionGroup var search: SearchOptions

  @Option(help: "desc for the newest first, asc for the oldest first.")
  var order = AccountsEntries.Order.desc

  @Option(help: "Most operations to show.")
  var limit = 100

  func perform() async throws {
    let columns = [
      "time", "transaction_id", "type", "code", "sender", "receiver", "amount", "currency",
      "reference",
    ]
    try await reading.list(
      "operations", "/v1/operations", search.query() + [("order", order.rawValue)], limit: limit,
      columns: columns, rows: Self.rows)
  }

  private static func rows(of operation: JSONDocument) -> [JSONDocument] {
    let time = operation["event"]?["stamp"]?["corrected"]?.text.flatMap { Int64($0) }
    return (operation["operations"]?.elements ?? [operation]).map { step in
      JSONDocument(present: [
        ("time", time.map { .string(TimeText.text(nanoseconds: $0, decimals: 3)) }),
        ("transaction_id", operation["transaction_id"]), ("type", step["type"] ?? "hidden"),
        ("code", operation["code"]), ("sender", step["sender"] ?? step["account"]),
        ("receiver", step["receiver"]), ("amount", step["amount"]), ("currency", step["currency"]),
        ("reference", step["reference"] ?? operation["reference"]),
      ])
    }
  }
}
