import LedgerRecords
import Books
import Bytes
import HybridTime
import Ledger
import PlainText
import Reports
import SegmentLog

/// Writes the postings of one account while the log is read.
struct AccountStatement {
  private let account: [UInt8]?
  private let format: ReportFormat
  private let writer: BufferedOutput
  private var json = JSONWriter(capacity: 512)
  private var csv: CSVLine
  /// An empty line of the table, with the widths of its columns.
  var blank = TextLine()
  private(set) var count: UInt64 = 0
  /// Whether an entry of the account has a value date, even one after the requested time.
  var hasDates: Bool = false

  init(_ options: LedgerOptions, _ writer: BufferedOutput) {
    account = options.account
    format = options.format
    self.writer = writer
    csv = CSVLine(for: writer)
  }

  /// Writes an entry of the account. `balance`: the sum of its certain entries so far.
  mutating func take(
    _ entry: BookEntry, _ certainty: MomentCertainty, balance: Int128
  ) throws(OutputError) {
    let posting = Posting(
      entry: entry, certainty: certainty, balance: balance, blank: blank)
    hasDates = hasDates || entry.valueDate != nil
    if count == 0 && format == .table { writer.row(posting.heading) }
    if count == 0 && format == .csv { try writeCSVHeading() }
    count += 1
    switch format {
    case .json: try posting.writeJSON(&json, to: writer)
    case .csv: try posting.writeCSV(&csv, to: writer)
    case .table, .html: try posting.writeLine(to: writer)
    }
  }

  private func writeCSVHeading() throws(OutputError) {
    writer.text.append(contentsOf: CSVLine(Posting.columns).bytes)
    try writer.spill()
  }

  /// Writes the end of the statement. `sheet` contains only this account.
  mutating func end(_ sheet: BalanceSheet) throws(OutputError) {
    if count == 0 && format == .csv { try writeCSVHeading() }
    let summary = try writer.endRows(format)
    guard format == .json else { return try writeEnd(sheet, to: summary) }
    try summary.line(sheet.statementEnd(account ?? [], count))
    try summary.flush()
  }

  private func writeEnd(_ sheet: BalanceSheet, to writer: BufferedOutput) throws(OutputError) {
    if let absence = sheet.absence { try writer.line(absence) }
    for row in sheet.rows {
      let currency = row.key.currency
      func money(_ minorUnits: Int128) -> String {
        Amount.text(minorUnits: minorUnits, currency: currency)
      }
      let range = row.range
      try writer.line("Balance: \(money(range.certain)) \(currency.code)")
      if range.hasHeld {
        try writer.line(
          "  held by open holds: \(money(range.heldOut)) out, \(money(range.heldIn)) in")
      }
      if range.least != range.greatest {
        try writer.line(
          "  including the payments that may be on either side of that time: at least "
            + "\(money(range.least)), at most \(money(range.greatest)) \(currency.code)")
      }
      if range.undatable != PossibleChange() {
        try writer.line(
          "  also including the payments of unknown time: at least "
            + "\(money(range.leastWithUndatable)), at most \(money(range.greatestWithUndatable)) "
            + "\(currency.code)")
      }
    }
    if !sheet.rows.isEmpty { try writer.line("\(ReportText.count(count, "posting")).") }
    if hasDates {
      try writer.line(
        "Some entries have value dates. 'syncpay-audit statement --dates value' uses them.")
    }
    for line in sheet.statement.lines { try writer.line(line) }
    let renderer = TextRenderer(writer)
    for section in sheet.uncertainSections {
      try writer.line()
      try renderer.write(section)
    }
    for line in sheet.positionSentences { try writer.line(line) }
    try sheet.provenance.write(.table, to: writer)
    try writer.flush()
  }
}

/// A line of the statement.
private struct Posting {
  let entry: BookEntry
  let certainty: MomentCertainty
  /// Balance after the posting, in minor units, from the certain postings alone.
  let balance: Int128
  let blank: TextLine

  private var amount: Int128 { entry.change }
  private var otherParty: [UInt8] { entry.otherAccount }

  private func money(_ units: Int128) -> String {
    Amount.text(minorUnits: units, currency: entry.account.currency)
  }

  /// Why the posting is not part of the balance; nil if it is.
  private var remark: String? {
    switch certainty {
    case .certain, .after: nil
    case .astride: "MAY BE BEFORE OR AFTER the requested time: not in the balance"
    case .undatable: "TIME UNKNOWN: not in the balance"
    }
  }

  /// The first line of the table.
  var heading: TextLine {
    line(
      "time (corrected)", "sequence", amount: "amount", "currency", balance: "balance",
      "other party",
      "transaction")
  }

  private func line(
    _ time: String, _ sequence: String, amount: String, _ currency: String, balance: String,
    _ otherParty: String, _ rest: String
  ) -> TextLine {
    var line = blank
    let (amountWidth, codeWidth) = (blank.moneyWidths.amount + 2, max(blank.moneyWidths.code, 8))
    func cell(_ text: String, _ width: Int, right: Bool = false, gap: Int = 2) {
      line.cell(width: width, alignsRight: right, gap: gap) { $0.append(contentsOf: text.utf8) }
    }
    cell(time, 27)
    cell(sequence, 8, right: true)
    cell(amount, amountWidth, right: true, gap: 1)
    cell(currency, codeWidth)
    cell(balance, amountWidth, right: true)
    cell(otherParty, 20)
    line.append(rest + "\n")
    return line
  }

  func writeLine(to writer: BufferedOutput) throws(OutputError) {
    let line = line(
      TimeText.text(nanoseconds: entry.time.corrected),
      String(entry.sequence.rawValue), amount: (amount > 0 ? "+" : "") + money(amount),
      entry.account.currency.code, balance: remark == nil ? money(balance) : "–",
      ReportText.safe(otherParty),
      entry.text(.transactionID) + (entry.valueDate.map { "  dated \($0)" } ?? "")
        + (entry.isForced ? "  forced" : "") + (remark.map { "  " + $0 } ?? ""))
    writer.row(line)
    try writer.spill()
  }

  /// The columns of ``writeCSV(_:to:)``, named like the JSON fields.
  static let columns =
    [
      "time", "sequence", "amount", "currency", "balance", "other_party", "transaction_id",
      "certainty", "earliest", "latest", "latest_by",
    ] + EntryLayout.ledgerLine.fields.map(\.name)

  func writeCSV(_ csv: inout CSVLine, to writer: BufferedOutput) throws(OutputError) {
    csv.removeAll()
    csv.field(time: entry.time.corrected)
    csv.field(entry.sequence.rawValue)
    csv.field(money(amount))
    csv.field(entry.account.currency.code)
    csv.field(remark == nil ? money(balance) : "")
    csv.field(name: otherParty)
    csv.field(text: entry.text(.transactionID))
    csv.field(certainty.rawValue)
    csv.field(time: entry.time.earliest)
    csv.field(time: entry.time.latest)
    csv.field(entry.proof.moment.proof.rawValue)
    for column in EntryLayout.ledgerLine.columns { csv.field(text: entry.text(column.field)) }
    csv.end()
    writer.text.append(contentsOf: csv.bytes)
    try writer.spill()
  }

  func writeJSON(_ json: inout JSONWriter, to writer: BufferedOutput) throws(OutputError) {
    json.removeAll()
    json.beginObject()
    json.key("sequence")
    json.integer(entry.sequence.rawValue)
    json.key("time")
    json.string(TimeText.text(nanoseconds: entry.time.corrected, decimals: 9))
    json.key("transaction_id")
    json.string(utf8: entry.transactionID ?? [])
    json.key("amount")
    json.decimal(amount, decimals: entry.account.currency.exponent)
    json.key("balance")
    if certainty == .certain {
      json.decimal(balance, decimals: entry.account.currency.exponent)
    } else {
      json.null()
    }
    json.key("currency")
    json.string(entry.account.currency.code)
    json.key("other_party")
    json.string(utf8: otherParty)
    json.key("certainty")
    json.string(certainty.rawValue)
    for (name, time) in [("earliest", entry.time.earliest), ("latest", entry.time.latest)]
      as [(StaticString, Int64?)]
    {
      json.key(name)
      if let time { json.string(TimeText.exact(time)) } else { json.null() }
    }
    json.key("latest_by")
    json.string(entry.proof.moment.proof.rawValue)
    json.members(of: entry, as: .ledgerLine)
    json.endObject()
    json.endLine()
    writer.text.append(contentsOf: json.bytes)
    try writer.spill()
  }
}
