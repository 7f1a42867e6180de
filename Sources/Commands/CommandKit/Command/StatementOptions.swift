package import TerminalKit
import ArgumentParser
package import Books
import Glibc
import HybridTime
package import LedgerRecords

/// The options that `syncpay statement` and `syncpay-audit statement` share.
package struct StatementOptions: ParsableArguments {
  /// The help text that both commands share.
  package static let discussion = """
    The statement has the opening and closing balances, the entries with a running balance, and \
    the open holds. It also lists entries whose error bound overlaps --from or --to. A statement \
    for days covers the days of the books instead, and has no holds. Times are RFC 3339.
    """

  @Option(help: "The account's name.")
  private var account: String

  /// The currency code, in capitals.
  @Option(help: "The account's currency.", transform: { $0.uppercased() })
  package var currency = "USD"

  @Option(help: ArgumentHelp("The beginning of the period.", valueName: "time"))
  private var from: String

  @OptionGroup private var end: PeriodEnd

  private var to: String {
    get throws {
      guard let text = end.text else { throw ValidationError("pass --to or --through.") }
      return text
    }
  }

  private enum Dates: String, CaseIterable, ExpressibleByArgument {
    case time, value
  }

  @Option(
    help: """
      Select entries by their booking dates (value), or by their timestamps (time); default: value \
      if the period is given in days.
      """)
  private var dates: Dates?

  @OptionGroup private var zone: ZoneOption

  @Flag(help: "In CSV, do not escape cells that begin with = + - or @.")
  private var rawText = false

  package init() {}

  /// The account's name as the ledger has it.
  package var name: String { NameText.trimmed(account) }

  /// Checks the account and the period.
  package func validate() throws {
    guard !name.isEmpty else { throw ValidationError("specify an account.") }
    _ = try (period(), days())
  }

  /// Returns the days of a statement by dates, or nil for one by times.
  package func days() throws -> Range<Day>? {
    let ends: [String?] = try [from, to].map { Day.usualText(of: NameText.trimmed($0).utf8) }
    guard dates ?? (ends.contains(nil) ? .time : .value) == .value else { return nil }
    guard zone.name == "UTC" else {
      throw ValidationError(
        "a statement by dates uses the time zone of the books; --zone needs --dates time.")
    }
    return try Day.typed(ends[0] ?? from)..<Day.typed(ends[1] ?? to)
  }

  /// Returns the statement's period, in nanoseconds since 1970.
  package func period() throws -> Range<Int64> {
    let ends = try [from, to].map { text -> Int64 in
      let written: Int64
      do throws(TimeTextError) { written = try TimeText.nanoseconds(text) } catch {
        throw ValidationError(error.sentence(text) + ".")
      }
      let local = #/\s*(\d{8}|\d{4}-\d\d-\d\d([Tt ][\d:.,]+)?)\s*/#
      guard text.wholeMatch(of: local) != nil, abs(written / 2) < .max / 2 - 1 << 50 else {
        return written
      }
      // Of the offsets before and after a change of the clocks, the first that gives this time.
      let times = [-1, 1].map { days in
        written - Int64(ZoneOption.offset(written + days * 86_400_000_000_000)) * 1_000_000_000
      }
      return times.first { $0 + Int64(ZoneOption.offset($0)) * 1_000_000_000 == written }
        ?? times[0]
    }
    guard ends[0] < ends[1] else {
      throw ValidationError("--from must be before --to, and not after --through.")
    }
    return ends[0]..<ends[1]
  }

  /// Writes a statement to standard output.
  package func show(_ statement: Statement, as format: Statement.Format) throws(CommandFailure) {
    let now = statement.sandboxTime ?? Int64(time(nil)) * 1_000_000_000
    do {
      Terminal.data(
        lines: try statement.text(
          format, created: now, guardsFormulas: !rawText, offset: ZoneOption.offset)
      )
    } catch { throw CommandFailure(.refused, error.sentence + ".") }
    if statement.hasBackdated, [.csv, .camt053].contains(format) {
      Terminal.note(Statement.backdatedNote)
    }
  }
}

extension Statement.Format: ExpressibleByArgument {}
