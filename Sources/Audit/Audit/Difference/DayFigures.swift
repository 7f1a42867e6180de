import Books
import Bytes
import HybridTime
import Ledger
package import LedgerRecords
import PlainText
import SegmentLog

/// What each account has received and sent on each day, where two histories may differ.
struct DayFigures {
  private struct Key: Hashable {
    let day: Day
    let account: AccountKey
  }

  private struct Turnover: Equatable {
    var received: Int128 = 0
    var sent: Int128 = 0

    mutating func add(_ entry: Entry) {
      if entry.side == .credit { received += entry.minorUnits } else { sent += entry.minorUnits }
    }
  }

  /// The calendars at the ends of the histories.
  let old: BookCalendar
  let new: BookCalendar
  private var figures: [Key: (old: Turnover, new: Turnover)] = [:]

  init(old: BookCalendar, new: BookCalendar) {
    self.old = old
    self.new = new
  }

  /// Adds an event after the last common one.
  mutating func add(_ event: LoggedEvent, isOld: Bool) {
    add(event.entries, on: event.day(in: isOld ? old : new), isOld: isOld)
  }

  private mutating func add(_ entries: [NamedEntry], on day: Day, isOld: Bool) {
    for one in entries where one.entry.type.movesMoney {
      let key = Key(day: day, account: one.account)
      var both: (old: Turnover, new: Turnover) = figures[key] ?? (Turnover(), Turnover())
      if isOld { both.old.add(one.entry) } else { both.new.add(one.entry) }
      figures[key] = both
    }
  }

  /// Adds the events that both histories have. Another time zone or closing can put those on other
  /// days. Call it after all other events were added.
  mutating func addCommon(
    of log: AgreedLog<some LogFileSystem>, through last: LogIndex
  ) throws(AuditError) {
    if old != new {
      try forEachMovement(of: log, through: last, where: !=) { figures, entries, days in
        figures.add(entries, on: days.old, isOld: true)
        figures.add(entries, on: days.new, isOld: false)
      }
    }
    figures = figures.filter { $0.value.old != $0.value.new }
    let wanted = Set(figures.keys.map(\.day))
    guard !wanted.isEmpty else { return }
    try forEachMovement(of: log, through: last) {
      $0 == $1 && wanted.contains($0)
    } _: { all, entries, days in
      let known: [NamedEntry] = entries.filter {
        all.figures[Key(day: days.old, account: $0.account)] != nil
      }
      for isOld in [true, false] { all.add(known, on: days.old, isOld: isOld) }
    }
  }

  /// Replays the log, and visits the events that moved money if their two days are wanted.
  private mutating func forEachMovement(
    of log: AgreedLog<some LogFileSystem>, through last: LogIndex,
    where isWanted: (Day, Day) -> Bool,
    _ visit: (inout DayFigures, [NamedEntry], (old: Day, new: Day)) -> Void
  ) throws(AuditError) {
    _ = try log.replay(through: last, listing: .all) { _, records, outcomes, ledger in
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        guard event.movesMoney else { continue }
        let days: (old: Day, new: Day) = (
          old.day(of: event, in: records), new.day(of: event, in: records)
        )
        if isWanted(days.old, days.new) { visit(&self, ledger.entries(of: event), days) }
      }
      return .proceed
    }
  }

  /// The figures that differ, by day and account.
  var differences: [StateDifference] {
    figures.sorted { ($0.key.day, $0.key.account) < ($1.key.day, $1.key.account) }
      .flatMap { key, both -> [StateDifference] in
        [
          ("received", both.old.received, both.new.received),
          ("sent", both.old.sent, both.new.sent),
        ]
        .filter { $0.1 != $0.2 }.map { property, old, new in
          StateDifference(
            kind: .day, subject: "\(key.account.words) on \(key.day)", property: property,
            old: key.account.words(old), new: key.account.words(new))
        }
      }
  }
}

extension AccountKey {
  /// The account's name and its currency, for display.
  package var words: String { "\(ReportText.safe(name)) in \(currency.code)" }

  /// Returns an amount of the account for display.
  package func words(_ minorUnits: Int128) -> String {
    Amount.text(minorUnits: minorUnits, currency: currency)
  }
}
