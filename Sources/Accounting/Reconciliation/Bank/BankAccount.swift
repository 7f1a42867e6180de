import Bytes
package import LedgerRecords
package import PaymentFiles
import PlainText

/// Why nothing can be compared.
package struct ReconciliationError: Error, Equatable {
  /// The cause, and the option that resolves it.
  package let message: String

  init(_ message: String) { self.message = message }
}

/// A booked entry at the bank, in the minor units of the ledger's currency.
struct BankItem {
  let entry: BankEntry
  let amount: Int128
  /// The entry's name in reports and in decided matches. It begins with ``Day/digits``.
  let id: String
  let proof: EntryProof

  var date: Day { entry.date }
}

/// The bank's side of a reconciliation.
package struct BankAccount {
  package let days: ClosedRange<Day>
  package let currency: Currency
  private(set) var items: [BankItem] = []
  /// The opening and closing balances in minor units, or nil if no statement has a balance.
  package private(set) var opening: Int128?
  private(set) var closing: Int128?
  private(set) var problems: [String]
  private(set) var notes: [String]
  /// The rows of the files that are not compared.
  private(set) var omitted: OmittedRows
  /// Whether the statements are inconsistent; see ``StatementSeries``.
  let isContradictory, areInConflict: Bool
  /// For each day that a statement covers, excluding notifications, whether the statements have all
  /// its entries.
  private var isWhole: [Day: Bool] = [:]

  func covers(_ day: Day) -> Bool { isWhole[day] != nil }
  func hasWholeDay(_ day: Day) -> Bool { isWhole[day] == true }

  /// Selects the statements of one account in one currency from `all`.
  ///
  /// `numbers` are the account's numbers at the bank. If there are none, the files must have only
  /// one account, or one that is called `name` as in the ledger. If `currency` is nil, the files
  /// must have only one.
  package static func choose(
    among all: [ReadStatement], numbers: [String], name: String, currency: String?
  ) throws(ReconciliationError) -> [ReadStatement] {
    func listed(_ names: [String?]) -> String {
      Set(names.compactMap(\.self)).sorted().prefix(10).joined(separator: ", ")
    }
    var chosen = all.filter { currency == nil || $0.currency ?? currency == currency }
    guard !chosen.isEmpty else {
      throw ReconciliationError(
        "no statement is in \(currency ?? ""); they are in \(listed(all.map(\.currency))).")
    }
    let present = Set(chosen.compactMap(\.account).map(MatchText.plain))
    var wanted = Set(numbers.map(MatchText.plain))
    if wanted.isEmpty, present.count > 1 {
      wanted = present.intersection(
        [name, name.split(separator: "/").last.map(String.init) ?? ""].map(MatchText.plain))
    }
    guard
      numbers.isEmpty && present.count <= 1 || !wanted.isEmpty && wanted.isSubset(of: present)
        || present.isEmpty
    else {
      throw ReconciliationError(
        "the statements belong to \(listed(chosen.map(\.account))). Choose one with "
          + "--bank-account, and repeat that option if the files write one account in several "
          + "ways.")
    }
    chosen.removeAll {
      !wanted.isEmpty && $0.account.map { !wanted.contains(MatchText.plain($0)) } == true
    }
    guard Set(chosen.compactMap(\.currency)).count <= 1 else {
      throw ReconciliationError(
        "the statements are in \(listed(chosen.map(\.currency))). Choose with --currency.")
    }
    return chosen
  }

  /// Returns whether statements belong to more than one account.
  package static func areSeveral(in statements: [ReadStatement]) -> Bool {
    Set(statements.compactMap(\.account).map(MatchText.plain)).count > 1
  }

  /// Combines the statements. `from` and `through` override their period, and `otherCount` is the
  /// number of entries of other accounts and currencies in the same files.
  package init(
    _ statements: [ReadStatement], in currency: Currency, from: Day?, through: Day?,
    otherCount: Int = 0
  ) throws(ReconciliationError) {
    let series = StatementSeries(statements.map(\.compared))
    guard let first = from ?? series.days?.lowerBound, let last = through ?? series.days?.upperBound
    else { throw ReconciliationError("the statements have no dates: pass --from and --through.") }
    guard first <= last else {
      throw ReconciliationError("the period would end before it starts: \(first) through \(last).")
    }
    days = first...last
    self.currency = currency
    problems = series.problems
    notes = series.notes
    isContradictory = series.isContradictory
    areInConflict = series.areInConflict
    omitted = OmittedRows(statements)
    omitted.counts.merge(series.omitted, uniquingKeysWith: +)
    omitted.counts[.otherAccount] = otherCount
    noteDays(of: statements)
    // CSV does not state its period.
    if let stated = series.days, !statements.contains(where: { $0.format == .csv }) {
      for (start, end) in [(first, stated.lowerBound + -1), (stated.upperBound + 1, last)]
      where end >= start + StatementSeries.silentDayCountMax {
        problems.append("No statement covers \(start) to \(end).")
      }
    }
    opening = try units(series.opening)
    closing = try units(series.closing)
    var repeats = [String: Int]()
    var turnover = Int128(0)
    var prefix = (day: Day?.none, text: "")
    for (place, entry) in series.entries.enumerated() {
      guard let amount = try units(entry.amount), amount != 0 else {
        omitted.counts[.noAmount, default: 0] += 1
        continue
      }
      turnover += abs(amount)
      guard turnover < Amount.minorUnitsMax else {
        throw ReconciliationError("the amounts are too large.")
      }
      if entry.date < first { opening = opening.map { $0 + amount } }
      if entry.date > last { closing = closing.map { $0 - amount } }
      guard days.contains(entry.date) else {
        omitted.counts[.otherPeriod, default: 0] += 1
        continue
      }
      if prefix.day != entry.date { prefix = (entry.date, entry.date.digits + "-") }
      let id = prefix.text + "\(amount)\n\(entry.identity)".digest.prefix(10)
      repeats[id, default: 0] += 1
      let suffix = repeats[id].map { $0 > 1 ? "-\($0)" : "" } ?? ""
      items.append(
        BankItem(
          entry: entry, amount: amount, id: id + suffix,
          proof: series.proofs[place]))
    }
    notes += omitted.notes
  }

  private mutating func noteDays(of statements: [ReadStatement]) {
    var next: Int = days.lowerBound.number
    for one in statements.sorted(by: { $0.from ?? .first < $1.from ?? .first }) {
      guard !one.isInterim, let from = one.from, let through = one.through else { continue }
      let last: Int = min(through, days.upperBound).number
      for day in stride(from: max(from.number, next), through: last, by: 1).map({ Day($0) }) {
        isWhole[day] = hasWholeDay(day) || one.hasWholeDay(day)
      }
      next = max(next, last)
    }
  }

  private func units(_ amount: BankAmount?) throws(ReconciliationError) -> Int128? {
    guard let amount else { return nil }
    guard let units = amount.minorUnits(decimals: currency.exponent) else {
      throw ReconciliationError(
        "a statement has \(amount.text(in: currency.code)), which is not an amount in "
          + "\(currency.code)."
      )
    }
    return units
  }
}

extension ReadStatement {
  /// The statement as it is compared: without a balance from a later day, and with all amounts in
  /// the account's currency. If it adds up unchanged, the bank has only labelled entries with
  /// another currency.
  fileprivate var compared: ReadStatement {
    guard addsUp != true else { return self }
    var statement = self
    if isClosingOfOtherDay { statement.closing = nil }
    for (place, entry) in entries.enumerated() where entry.isBooked {
      guard let other = entry.currency else { continue }
      statement.entries[place].amount = entry.accountAmount ?? .zero
      guard entry.accountAmount == nil else { continue }
      statement.faults.append(
        "the entry in line \(entry.line) has only an amount in \(other), and is not compared.")
    }
    return statement
  }
}

extension Day {
  /// The day as eight digits, like 20261130.
  var digits: String { description.filter { $0 != "-" } }

  /// Reads the ``digits`` at the beginning of a text.
  init?(digits text: some Collection<UInt8>) {
    let digits = Array(text.prefix(9))
    let hyphen = [UInt8(ascii: "-")]
    guard digits.count == 9, digits[8] == hyphen[0] else { return nil }
    self.init(text: Array([digits[0..<4], digits[4..<6], digits[6..<8]].joined(separator: hyphen)))
  }
}

extension String {
  /// SHA-256 in hexadecimal.
  var digest: String {
    let bytes = Array(utf8)
    return Digest256Hasher.digest(bytes.span.bytes).hexadecimal
  }
}
