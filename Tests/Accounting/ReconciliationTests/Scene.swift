import Foundation
import LedgerRecords
import PaymentFiles
import Reconciliation

/// A day of January 2026; 0 and less are in December.
func day(_ number: Int) -> Day { Day(20_453 + number) }

/// An MT940 in whole euros. An entry is its day, its amount and its text.
func statement(
  days: ClosedRange<Int> = 1...31, opening: Int = 0, closing: Int? = nil,
  _ entries: [(Int, Int, String)]
) -> String {
  func written(_ number: Int) -> String {
    String(day(number).description.filter(\.isNumber).dropFirst(2))
  }
  func side(_ amount: Int) -> String { amount < 0 ? "D" : "C" }
  let end = closing ?? entries.reduce(opening) { $0 + $1.1 }
  return ":20:A\n:25:1\n:60F:\(side(opening))\(written(days.lowerBound - 1))EUR\(abs(opening)),\n"
    + entries.map { ":61:\(written($0))\(side($1))\(abs($1)),NTRF\n:86:\($2)\n" }.joined()
    + ":62F:\(side(end))\(written(days.upperBound))EUR\(abs(end)),\n-\n"
}

/// An entry of the ledger with the bank's sign, in whole euros.
func booked(
  _ id: String, _ number: Int, _ amount: Int, _ reference: String = "", other: String = "someone",
  endToEndID: String = "", batch: String = ""
) -> Movement {
  var one = Movement(number: 0, id: id, date: day(number), amount: Int128(-100 * amount))
  one.reference = reference
  one.other = other
  one.endToEndID = endToEndID
  one.batchID = batch
  return one
}

let feeRules = "fee\ncharge\ninterest"

/// The seeds in an environment variable such as `1000-1499`, or else the first few.
func seeds(_ variable: String, count: UInt64) -> ClosedRange<UInt64> {
  let ends = ProcessInfo.processInfo.environment[variable]?.split(separator: "-")
    .compactMap { UInt64($0) }
  return ends.map { $0[0]...$0[1] } ?? 0...count - 1
}

struct Scene {
  let result: Reconciliation

  /// `opening`: the ledger's balance before all of its entries, with the bank's sign.
  init(
    _ files: String..., ledger: [Movement], opening: Int = 0, closed: Int? = nil,
    decided: String = "", signs: BankFileOptions.Signs? = .amount
  ) throws {
    try self.init(
      files: files, ledger: ledger, opening: opening, closed: closed, decided: decided, signs: signs
    )
  }

  init(
    files: [String], ledger: [Movement], opening: Int = 0, closed: Int? = nil, decided: String = "",
    signs: BankFileOptions.Signs? = .amount, account: String = "bank",
    balances: (opening: Int?, closing: Int?) = (nil, nil)
  ) throws {
    var options = BankFileOptions()
    options.signs = signs
    var read = StatementFiles(options)
    for (place, file) in files.enumerated() {
      try read.read(FileInput(Array(file.utf8)), named: "f\(place)")
    }
    var statements = read.statements
    let stated = try [balances.opening, balances.closing].map { amount in
      try amount.map { try BankAmount(typed: Array("\($0)".utf8), in: "EUR", mark: nil) }
    }
    statements[0].state(opening: stated[0], closing: stated[1])
    let bank = try BankAccount(
      statements, in: try Currency(iso4217: "EUR"), from: nil, through: nil)
    var mirror = Mirror(name: account, sign: .mirror)
    mirror.movements = ledger
    mirror.closedThrough = closed.map(day)
    for place in ledger.indices { mirror.movements[place].number = UInt64(place + 1) }
    mirror.opening = ledger.filter { $0.date < bank.days.lowerBound }.reduce(Int128(-100 * opening))
    { $0 + $1.amount }
    let rows = try DecidedMatch.all(
      in: FileInput(Array(("bank_id,ledger_id,note\n" + decided).utf8)))
    result = Reconciliation(bank, mirror, window: 5, decided: rows)
  }

  func text(_ form: ReportForm) -> String { String(decoding: result.text(form), as: UTF8.self) }

  private var rows: [[String]] {
    text(.csv).split(separator: "\r\n").dropFirst().map {
      $0.replacing(", ", with: " ").replacing("\"", with: "").split(
        separator: ",", omittingEmptySubsequences: false
      ).map(String.init)
    }
  }

  /// Each item as `status (why) the bank's amounts = the ledger's ids`, sorted.
  var items: [String] {
    Dictionary(grouping: rows) { $0[0] }.values.map { rows in
      let amounts = rows.map { $0[7].replacing(".00", with: "") }.filter { !$0.isEmpty }
      let ids = rows.filter { !$0[10].isEmpty }.map { $0[9] }
      return ([rows[0][1], "(\(rows[0][2]))"] + amounts + ["="] + ids).joined(separator: " ")
    }.sorted()
  }

  func bankID(_ text: String) -> String { rows.first { $0[8] == text }?[5] ?? "" }

  var remarks: String { result.remarks.joined(separator: "\n") }

  /// `rules` are rows of a file of rules. One without a direction stands for two, with any amount.
  /// `holds` are amounts in cents.
  func proposal(
    _ rules: String = feeRules, holds: [Int] = [], checked: Set<String> = [], sequence: Int = 0
  ) throws -> Proposal {
    let rows = rules.split(separator: "\n").flatMap { row in
      let commas = row.count { $0 == "," }
      return commas > 1
        ? ["\(row)"] : ["in", "out"].map { "\(row)\(commas == 0 ? "," : ""),\($0),999999999" }
    }
    let text = "text,code,direction,amount_max,account\n" + rows.joined(separator: "\n")
    var basis = ProposalBasis()
    basis.sequence = UInt64(sequence)
    basis.rules = try ProposalRule.all(in: FileInput(Array(text.utf8)), currency: "EUR")
    for amount in holds { basis.holds[Int128(amount)] = "h\(amount)" }
    basis.checked = checked
    return Proposal(result, basis)
  }

  /// The proposal as the ledger has it when it is paid.
  func proposed(_ rules: String = feeRules, holds: [Int] = [], checked: Set<String> = []) throws
    -> [Movement]
  {
    let text = try proposal(rules, holds: holds, checked: checked).csv(against: "fees")
    var file = try PaymentFile(FileInput(text), ReadingOptions())
    return try file.next(countMax: .max).map { payment in
      let draft = try payment.draft()
      var one = Movement(
        number: 0, id: draft.id.text, date: Day(text: payment.valueDate.utf8) ?? .first,
        amount: Int128(draft.amountMinorUnits) * (payment[.sender] == "bank" ? -1 : 1))
      one.reference = payment[.reference]
      one.other = payment[payment[.sender] == "bank" ? .receiver : .sender]
      return one
    }
  }
}
