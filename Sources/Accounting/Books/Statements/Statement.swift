import Ledger
package import LedgerRecords
import HybridTime
import PlainText
import Reports

/// The entries of one account in a period.
///
/// It begins with the first entry whose corrected time is at or after `from`, and ends before the
/// first at or after `to`. So it has no gaps, and the next period's begins where it ends.
///
/// An operation can reach the log any time after it was timestamped, for example after a failover.
/// So there is a cut-off: an entry that is logged too long after a boundary counts as after it.
/// Once the log has passed the cut-off, the statement is complete.
package struct Statement: Sendable {
  /// Returns whether the log's hybrid time is so far past a period's boundary that no further entry
  /// can count as before it.
  package static func isPast(_ boundary: Int64, atLogTime time: Int64) -> Bool {
    Int128(time) - 5_000_000_000 >= boundary
  }

  /// The output formats of a statement.
  package enum Format: String, CaseIterable, Sendable {
    case table, csv, json, html, camt053
  }

  /// The account that the statement is for.
  package let account: AccountKey
  /// The statement's period, in nanoseconds since 1970.
  package let period: Range<Int64>
  /// The sums before the statement's first entry.
  package var opening: AccountSums
  /// The statement's entries, in the order of the log.
  package var entries: [BookEntry] = []
  /// The entries that moved money, and whose true time may lie on the other side of a boundary.
  package var uncertain: [BookEntry] = []
  /// The holds that reserve money at the statement's end, the oldest first.
  package var openHolds: [OpenHold] = []
  /// The time at which the log ends, if that is before the period does. The closing figures may
  /// then still change.
  package private(set) var logEnd: Int64?
  /// Whether an entry at or after the period's end has been read.
  package private(set) var isOver = false

  /// Whether the statement by dates would differ because of value dates: an entry of the period
  /// belongs to another day, or a later one is dated before the period's end.
  package var hasBackdated: Bool = false

  /// If the ledger is a sandbox, its current time in nanoseconds since 1970.
  package var sandboxTime: Int64?

  /// What a reader should know if ``hasBackdated``.
  package static let backdatedNote: String =
    "The account has backdated entries, and these figures use the time at which they were "
    + "recorded. To list each entry under its value date, pass --dates value, or dates=value "
    + "in the API."

  /// For a statement by booking date: its days, and whether all of them are closed.
  package private(set) var byDate: (days: Range<Day>, isFinal: Bool)?

  /// Creates a statement by dates. It lists the entries that moved money and whose dates are among
  /// the days, by date and then by number, with the balances in that order. It knows no held sums.
  package init(
    of account: AccountKey, days: Range<Day>, isFinal: Bool, opening balance: Int128,
    _ all: [BookEntry]
  ) {
    self.init(of: account, period: days.lowerBound.start..<days.upperBound.start)
    byDate = (days, isFinal)
    opening.balance = balance
    entries = all.filter { $0.isMovement && $0.date.map(days.contains) == true }
      .sorted { ($0.date ?? .first, $0.number) < ($1.date ?? .first, $1.number) }
    var sums = opening
    for place in entries.indices {
      sums.balance += entries[place].change
      entries[place].sums = sums
    }
  }

  /// Creates an empty statement. `opening` has the account's sums before the first entry that will
  /// be added.
  package init(of account: AccountKey, period: Range<Int64>, opening: AccountSums = AccountSums()) {
    self.account = account
    self.period = period
    self.opening = opening
  }

  /// Takes the account's next entry, which may lie before or after the period.
  package mutating func take(_ entry: BookEntry) {
    let corrected: Int64 = entry.time.corrected
    let time: Int64 = entry.timing?.moment.limited(corrected) ?? corrected
    let logTime: Int64 = entry.timing?.moment.logTime ?? .min
    let isLate: Bool = Self.isPast(period.upperBound, atLogTime: logTime)
    isOver = isOver || isLate || time >= period.upperBound
    let hasBegun =
      isOver || !entries.isEmpty || time >= period.lowerBound
      || Self.isPast(period.lowerBound, atLogTime: logTime)
    if !hasBegun { opening = entry.sums } else if !isOver { entries.append(entry) }
    if hasBegun, entry.change != 0, let day = entry.valueDate,
      !isOver || day.start < period.upperBound,
      !usualTimes(of: day..<day + 1).contains(time)
    {
      hasBackdated = true
    }
    // The log's time of a contradicted timestamp may be wrong too.
    let discredited: ClosedRange<Int64>? = entry.timing?.moment.discredited
    let isContradicted: Bool = entry.timing?.moment.proof == .logOrder || discredited != nil
    let earliest: Int64? = entry.time.latest == nil ? discredited?.lowerBound : entry.time.earliest
    guard entry.change != 0, !isLate || isContradicted,
      let latest = entry.time.latest ?? discredited?.upperBound
    else { return }
    let isAstride = [(period.lowerBound, hasBegun), (period.upperBound, isOver)].contains {
      boundary, isAfter in isAfter ? earliest ?? .min < boundary : latest >= boundary
    }
    if isAstride { uncertain.append(entry) }
  }

  /// Records the hybrid time that the log has reached. Call it after the last entry.
  package mutating func finish(at time: Int64) {
    logEnd = isOver || Self.isPast(period.upperBound, atLogTime: time) ? nil : time
  }

  /// The amount that holds missing from ``openHolds`` reserve at the end of the period, in minor
  /// units.
  var unlistedHeld: Int128 {
    openHolds.reduce(closing.heldIn + closing.heldOut) { $0 - abs($1.remaining) }
  }

  /// The sums after the statement's last entry.
  package var closing: AccountSums { entries.last?.sums ?? opening }

  /// The number of the statement's entries that moved money, and whose time no timestamp proves.
  var undatableCount: Int { entries.count { $0.change != 0 && $0.time.latest == nil } }

  /// Renders the statement. `created` is the current time, and `offset` returns the UTC offset of
  /// the time zone at a time, in seconds. CSV and JSON always use UTC.
  package func text(
    _ format: Format, created: Int64, guardsFormulas: Bool = true,
    offset: @escaping (Int64) -> Int = { _ in 0 }
  ) throws(StatementError) -> [UInt8] {
    let zone = Zone(offset: byDate == nil ? offset : { _ in 0 })
    switch format {
    case .table: return page(zone).text
    case .html: return page(zone).html
    case .camt053: return Array(try BankStatement(self, zone).xml(created: created).utf8)
    case .csv:
      let layout: EntryLayout = byDate == nil ? .statementCSV : .datedStatementCSV
      return layout.csvHeader
        + entries.flatMap { layout.csvLine($0, guardsFormulas: guardsFormulas) }
    case .json:
      let members: JSONMembers = [
        "account": account.text, "currency": account.currency.code,
        "decimals": account.currency.exponent, "from": TimeText.exact(period.lowerBound),
        "to": TimeText.exact(period.upperBound), "opening": opening.json(account),
        "entries": entries, "closing": closing.json(account), "uncertain": uncertain,
        "undatable_count": undatableCount, "open_holds": openHolds.map(\.json),
        "held_unlisted": account.money(unlistedHeld),
        "complete": byDate?.isFinal ?? (logEnd == nil),
      ]
      let dated: JSONMembers = byDate.map { ["dates": "value", "final": $0.isFinal] } ?? [:]
      let kind: JSONMembers = sandboxTime.map { ["sandbox_time": TimeText.exact($0)] } ?? [:]
      return (members + dated + kind + (hasBackdated ? ["backdated": true] : [:])).bytes + [0x0a]
    }
  }
}

/// The reason why a statement cannot be written in the requested format.
package struct StatementError: Error, Sendable {
  /// The error message for the user.
  package let sentence: String
}

/// Writes local times.
struct Zone {
  let offset: (Int64) -> Int

  /// Returns the date as 2026-01-02.
  func day(_ time: Int64) -> String { String(text(time, decimals: 0).prefix(10)) }

  /// Formats a time in RFC 3339, with `decimals` digits for fractional seconds, or with as many as
  /// needed.
  func text(_ time: Int64, decimals: Int? = nil) -> String {
    let minutes = offset(time) / 60
    let (shifted, isBeyond) = time.addingReportingOverflow(Int64(minutes) * 60_000_000_000)
    let places =
      decimals ?? [0, 3, 6].first { time % [1_000_000_000, 1_000_000, 1000][$0 / 3] == 0 }
    let text = TimeText.text(nanoseconds: isBeyond ? time : shifted, decimals: places ?? 9)
    guard minutes != 0, !isBeyond else { return text }
    let (hours, rest) = abs(minutes).quotientAndRemainder(dividingBy: 60)
    return text.dropLast() + (minutes < 0 ? "-" : "+")
      + "\(hours / 10)\(hours % 10):\(rest / 10)\(rest % 10)"
  }
}
