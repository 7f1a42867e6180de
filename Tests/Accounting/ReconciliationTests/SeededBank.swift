import Bytes
import LedgerRecords
import Reconciliation

/// A bank with a true list of entries, which it shows in overlapping downloads.
struct SeededBank {
  struct Entry {
    let number: Int
    /// The day on which it appears, and the one that it has then. A late booking has an earlier
    /// one.
    var appears, day: Int
    /// From this day on, it has this day.
    var settles: Int?
    /// Several for a batch.
    let amounts: [Int]
    /// The day on which the ledger has it without any proposal.
    var issued: Int?
    /// A word for fees and interest.
    var kind: String?
    /// Whether the ledger has its money in another form, so that it must never be proposed.
    var hasOtherForm = false

    func day(asOf today: Int) -> Int { settles.flatMap { $0 <= today ? $0 : nil } ?? day }
  }

  enum Format: CaseIterable {
    case camt, mt940, ofx, csv, bareCSV, notification

    var hasBalances: Bool { self != .bareCSV && self != .notification }
  }

  struct Row {
    let day: Int
    let amounts: [Int]
    let id, text: String

    var amount: Int { amounts.reduce(0, +) }
  }

  static let lastDay = 50

  private(set) var entries: [Entry] = []
  private(set) var otherForms: [Movement] = []
  /// The days on which each hold is open. It is captured on the next.
  private(set) var holds: [(days: Range<Int>, amount: Int)] = []
  /// Whether ids, days and batches stay as they are, and every download has balances.
  let isStable: Bool
  var chance: SeededGenerator

  init(seed: UInt64, isStable: Bool) {
    chance = SeededGenerator(seed: seed)
    self.isStable = isStable
    for number in 0..<40 {
      let day = draw(1...Self.lastDay - 4)
      let sign = draw(0...1) * 2 - 1
      let kind = draw(0...9)
      let amounts =
        kind < 3
        ? [[-499, 2500, -1999][kind]]
        : (0..<(kind < 5 ? draw(2...4) : 1)).map { _ in sign * draw(100...9_000_000) }
      var entry = Entry(number: number, appears: day, day: day, amounts: amounts)
      switch draw(0...9) {
      case 0: entry.appears += draw(1...3)
      case 1 where !isStable: entry.settles = day + draw(1...3)
      case 2 where amounts.count == 1: entry.issued = day - draw(0...(isStable ? 0 : 20))
      default: break
      }
      if isStable, kind < 3 { entry.issued = nil }
      if kind < 3 { entry.kind = kind == 1 ? "Interest" : "Fee" }
      entries.append(entry)
    }
  }

  /// Adds payouts net of fees, payment runs that span days, and withdrawals that are held first.
  mutating func addOtherForms() {
    for number in 0..<6 {
      let start = draw(12...Self.lastDay - 4)
      let amount = draw(10_000_000...90_000_000)
      var atBank = [(start + draw(0...3), -amount)]
      switch number % 3 {
      case 0:
        otherForms.append(booked("sales-\(number)", start - draw(0...10), amount))
        atBank = [(start, amount - amount * draw(1...30) / 100)]
      case 1:
        atBank = (0..<draw(2...9)).map { _ in (start + draw(0...3), -draw(10_000_000...20_000_000))
        }
        otherForms.append(booked("run-\(number)", start, atBank.reduce(0) { $0 + $1.1 }))
      default:
        let end = atBank[0].0 + draw(1...12)
        holds.append((start..<end, amount))
        otherForms.append(booked("capture-\(number)", end, -amount))
      }
      entries += atBank.enumerated().map {
        Entry(
          number: 100 * (number + 1) + $0, appears: $1.0, day: $1.0, amounts: [$1.1],
          hasOtherForm: true)
      }
    }
  }

  mutating func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &chance) }

  func balance(through day: Int, asOf today: Int) -> Int {
    entries.filter { $0.appears <= today && $0.day(asOf: today) <= day }.flatMap(\.amounts).reduce(
      0, +)
  }

  /// Nil if it would have no entry.
  mutating func download(_ format: Format, _ days: ClosedRange<Int>) -> String? {
    let today = days.upperBound
    let series = isStable ? 0 : draw(0...2)
    let wording = draw(0...1)
    var rows: [Row] = []
    for entry in entries where entry.appears <= today && days.contains(entry.day(asOf: today)) {
      let isSplit = format == .notification || !isStable && draw(0...2) == 0
      for (part, amounts) in (isSplit ? entry.amounts.map { [$0] } : [entry.amounts]).enumerated() {
        // Notifications have only some entries, under references that stay.
        if format == .notification, draw(0...3) == 0 { continue }
        let name = "\(entry.number)x\(part)x\(amounts.count)"
        rows.append(
          Row(
            day: entry.day(asOf: today), amounts: amounts,
            id: "B\(format == .notification ? 0 : series)x\(name)",
            text: (amounts.count > 1 ? "Batch" : ["Order", "Transfer"][wording]) + " n" + name
              + (entry.kind.map { " " + $0 } ?? "")))
      }
    }
    rows.sort { $0.day < $1.day }
    let opening = balance(through: days.lowerBound - 1, asOf: today)
    return rows.isEmpty ? nil : text(format, rows, days, opening: opening)
  }

  private func text(_ format: Format, _ rows: [Row], _ days: ClosedRange<Int>, opening: Int)
    -> String
  {
    var balance = opening
    let closing = rows.reduce(opening) { $0 + $1.amount }
    func digits(_ number: Int) -> String { day(number).description.filter(\.isNumber) }
    func sum(_ amount: Int) -> String {
      "<Amt Ccy='EUR'>\(abs(amount))</Amt><CdtDbtInd>\(amount < 0 ? "DBIT" : "CRDT")</CdtDbtInd>"
    }
    switch format {
    case .mt940:
      return statement(days: days, opening: opening, rows.map { ($0.day, $0.amount, $0.text) })
    case .csv, .bareCSV:
      return "Date,ID,Text,Amount,Balance\n"
        + rows.map { row in
          balance += row.amount
          return
            "\(day(row.day)),\(row.id),\(row.text),\(row.amount),"
            + (format == .csv ? "\(balance)\n" : "\n")
        }.joined()
    case .ofx:
      let body = rows.map {
        "<STMTTRN><DTPOSTED>\(digits($0.day))<TRNAMT>\($0.amount)<FITID>\($0.id)<MEMO>\($0.text)"
      }
      return "<OFX><STMTRS><DTSTART>\(digits(days.lowerBound))<DTEND>\(digits(days.upperBound))"
        + "\(body.joined())</BANKTRANLIST><LEDGERBAL><BALAMT>\(closing)</LEDGERBAL></STMTRS></OFX>"
    case .camt, .notification:
      let body = rows.map { row in
        let parts = row.amounts.map { "<TxDtls>\(sum($0))</TxDtls>" }.joined()
        return "<Ntry>\(sum(row.amount))<BookgDt><Dt>\(day(row.day))</Dt></BookgDt>"
          + "<AcctSvcrRef>\(row.id)</AcctSvcrRef><NtryDtls>\(parts)</NtryDtls>"
          + "<AddtlNtryInf>\(row.text)</AddtlNtryInf></Ntry>"
      }.joined()
      let ends = [("OPBD", opening, days.lowerBound), ("CLBD", closing, days.upperBound)].map {
        "<Bal><Tp><Cd>\($0)</Cd></Tp>\(sum($1))<Dt><Dt>\(day($2))</Dt></Dt></Bal>"
      }
      return format == .camt
        ? "<BkToCstmrStmt><Stmt>\(ends.joined())\(body)</Stmt></BkToCstmrStmt>"
        : "<BkToCstmrDbtCdtNtfctn><Ntfctn>\(body)</Ntfctn></BkToCstmrDbtCdtNtfctn>"
    }
  }

  /// The amounts of a ledger that the bank does not have, or not so often.
  func surplus(in ledger: [Movement]) -> [Int] {
    var rest = entries.flatMap(\.amounts)
    var surplus: [Int] = []
    for one in ledger {
      let sum = Int(one.amount) / -100
      let entry = entries.first { $0.amounts.reduce(0, +) == sum }
      for amount in entry?.amounts ?? [sum] {
        if let place = rest.firstIndex(of: amount) {
          rest.remove(at: place)
        } else {
          surplus.append(amount)
        }
      }
    }
    return surplus
  }

  /// The entries of both sides with some amounts, for the message of a failure.
  func history(of amounts: [Int], in ledger: [Movement]) -> String {
    let own = ledger.filter { amounts.contains(Int($0.amount) / -100) }
    return
      (entries.filter { $0.amounts.contains(where: amounts.contains) }.map { "\($0)" }
      + own.map { "\($0.id) \($0.date.number - day(0).number) \($0.reference)" })
      .joined(separator: "\n")
  }

  /// The same bank without the entries that nobody knows of yet.
  func known(on today: Int) -> SeededBank {
    var known = self
    known.entries.removeAll { $0.hasOtherForm || $0.issued ?? $0.appears > today }
    return known
  }
}
