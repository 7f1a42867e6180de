import ArgumentParser
import Audit
import Books
import Bytes
import ClockAudit
import CommandKit
import LedgerRecords

/// The filters of `timeline` and `find`.
struct FilterOptions: ParsableArguments {
  @Option(help: "Only the requests with this transaction id.", transform: transactionID)
  var id: TransactionID?

  @Option(help: ArgumentHelp("Only what this principal has sent.", valueName: "name"))
  var principal: String?

  @Option(help: "Only events that this node received (its number).")
  var node: UInt16?

  @OptionGroup var search: SearchOptions

  func validate() throws {
    guard principal?.isEmpty != true else { throw ValidationError("--principal needs a name.") }
    guard (node ?? 0) <= NodeID.countMax else {
      throw ValidationError("--node must be at most \(NodeID.countMax).")
    }
  }

  /// The names of the filters that are given.
  var names: [String] {
    get throws {
      let own: [String?] = [
        id.map { _ in "id" }, principal.map { _ in "principal" }, node.map { _ in "node" },
      ]
      return try own.compactMap(\.self) + search.query().map(\.0)
    }
  }

  var filter: EventFilter {
    get throws {
      var filter = EventFilter()
      filter.id = id
      filter.principal = principal
      filter.node = node.map { NodeID($0) }
      filter.operations = try search.filter()
      return filter
    }
  }
}

/// Reads the argument of `--id`.
func transactionID(_ text: String) throws -> TransactionID {
  guard let id = try? TransactionID(validating: text) else {
    throw ValidationError("--id is not a transaction id: 1 to 100 visible ASCII characters.")
  }
  return id
}

/// Reads the argument of `--past`, and returns nanoseconds.
func pastArgument(_ text: String) throws -> Int64 {
  guard let nanoseconds = DurationText.span(text) else {
    throw ValidationError("\"\(text)\" is not a duration: write 90s, 15m, 1h or 7d.")
  }
  return nanoseconds
}
