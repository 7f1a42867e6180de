import TerminalKit
import SyncpayClient
import ArgumentParser
import Books
import CommandKit
import Glibc
import HybridTime
import LedgerRecords
import PlainText

/// The command `syncpay statement`.
struct StatementCommand: OperatorCommand, FormattedCommand {
  static let formatOption = "--as"
  static let configuration = CommandConfiguration(
    commandName: "statement", abstract: "Write the statement of an account for a period.",
    discussion: Help.text(
      example: "syncpay statement --account alice --from 2026-11-01 --to 2026-12-01 --as camt053",
      StatementOptions.discussion,
      page: "MonthEnd"))

  @OptionGroup var reading: ReadOptions
  @OptionGroup var options: StatementOptions

  @Option(name: .customLong("as"), help: "The output format; --format takes these values too.")
  var form: Statement.Format?

  func perform() async throws {
    let period = try options.period()
    let days = try options.days()
    let found: StatementResponse = try await reading.get(
      "/v1/accounts/\(options.name.queryEncoded)/statement",
      [
        ("currency", options.currency), ("dates", days.map { _ in "value" }),
        ("from", days?.lowerBound.description ?? TimeText.exact(period.lowerBound)),
        ("to", days?.upperBound.description ?? TimeText.exact(period.upperBound)),
      ])
    let unreadable = CommandFailure(.refused, "the node's response is not a statement.")
    guard let currency = Currency(code: options.currency.utf8, exponent: found.decimals),
      let opening = AccountSums({ found.opening[$0]?.text })
    else { throw unreadable }
    let key = AccountKey(name: Array(options.name.utf8), currency: currency)
    func entry(_ row: JSONDocument?) throws -> BookEntry {
      let read = BookEntry(of: key) { row?[$0]?.bool.map(String.init) ?? row?[$0]?.text }
      guard let read, days == nil || row?["date"]?.text != nil else { throw unreadable }
      return read
    }
    let format = form ?? (reading.nodes.format == .json ? .json : .table)
    let sandboxTime: Int64? = found.sandboxTime.flatMap { try? TimeText.nanoseconds($0) }
    if let days {
      guard let isFinal = found.final else { throw unreadable }
      var dated = Statement(
        of: key, days: days, isFinal: isFinal, opening: opening.balance,
        try found.entries.map(entry))
      dated.sandboxTime = sandboxTime
      return try options.show(dated, as: format)
    }
    var statement = Statement(of: key, period: period, opening: opening)
    statement.entries = try found.entries.map(entry)
    statement.uncertain = try found.uncertain.map(entry)
    statement.openHolds = try found.openHolds.map { row in
      guard let hold = OpenHold(try entry(row["entry"]), remaining: row["remaining"]?.text) else {
        throw unreadable
      }
      return hold
    }
    statement.hasBackdated = found.backdated == true
    statement.sandboxTime = sandboxTime
    let now = sandboxTime ?? Int64(time(nil)) * 1_000_000_000
    let isComplete = found.complete ?? (period.upperBound <= now)
    statement.finish(at: isComplete ? .max : min(now, period.upperBound - 1))
    try options.show(statement, as: format)
  }
}
