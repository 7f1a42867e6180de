import LedgerRecords
import PlainText
import Reports

extension TrialBalance {
  /// Renders the trial balance. Tables and HTML have accountants' columns: debit is what an account
  /// sent, and credit what it received. CSV and JSON have the fields of the API.
  package func text(_ format: Format, guardsFormulas: Bool = true) -> [UInt8] {
    switch format {
    case .table: return page.text
    case .html: return page.html
    case .json: return (isSandbox ? json + ["sandbox": true] : json).bytes + [0x0a]
    case .csv: return csv(guardsFormulas: guardsFormulas)
    }
  }

  /// Renders CSV. Every row repeats the ledger, period and filter, because a line before the header
  /// would confuse CSV readers.
  private func csv(guardsFormulas: Bool) -> [UInt8] {
    let header: String =
      "name,currency,opening,received,sent,closing,closing_debit,closing_credit,"
      + "ledger,from,through,zone,filter,final\r\n"
    var bytes = Array(header.utf8)
    var end = [UInt8]()
    let days: [String] = ["\(period.lowerBound)", "\(period.upperBound)"]
    for cell in [ledger ?? ""] + days + [zone ?? "", filterText, "\(closedBy != nil)"] {
      end.append(UInt8(ascii: ","))
      Escaping.appendCSV(cell, guardsFormula: guardsFormulas, to: &end)
    }
    for row in rows {
      let amounts: [Int128] = [
        row.sums.opening, row.sums.received, row.sums.sent, row.sums.closing, row.closingDebit,
        row.closingCredit,
      ]
      let cells: [String] =
        ["", row.key.currency.code] + amounts.map(row.key.money)
      Escaping.appendCSV(row.key.text, guardsFormula: guardsFormulas, to: &bytes)
      bytes += cells.joined(separator: ",").utf8
      bytes += end + [0x0d, 0x0a]
    }
    return bytes
  }

  private var filterText: String {
    let beginning: String = "accounts that begin with " + prefixes.joined(separator: " or ")
    let accounts: String =
      switch (prefixes, pattern) {
      case ([], _): "no accounts"
      case ([""], nil): "all accounts"
      case (_, nil): beginning
      case (_, let pattern?):
        prefixes.contains { pattern.utf8.starts(with: $0.utf8) }
          ? "accounts that match \(pattern)" : "\(beginning) and match \(pattern)"
      }
    let named: String = names.isEmpty ? "" : names.joined(separator: ", ") + ", and "
    return named + accounts + (currency.map { " in \($0)" } ?? "")
      + (depth.map { " at depth \($0)" } ?? "")
  }

  private var page: ReportPage {
    let byCurrency = Dictionary(grouping: rows, by: \.key.currency)
    let tables = totals.map { total in
      let currency = total.key.currency
      func money(_ units: Int128) -> String {
        ReportText.grouped(units, decimals: currency.exponent)
      }
      func side(_ units: Int128) -> String {
        money(abs(units)) + (units < 0 ? " Dr" : units > 0 ? " Cr" : "")
      }
      func cells(_ name: String, _ row: Row, isSum: Bool) -> [String] {
        let sums: PeriodSums = row.sums
        return [
          name, side(sums.opening), money(sums.sent), money(sums.received), side(sums.closing),
        ]
          + [row.closingDebit, row.closingCredit].map { isSum ? money($0) : "" }
      }
      return ReportSection(
        titles: [
          "account in \(currency.code)", ">opening", ">debit", ">credit", ">closing",
          ">debit balances", ">credit balances",
        ],
        rows: (byCurrency[currency] ?? []).map { cells($0.key.text, $0, isSum: depth != nil) } + [
          cells("Total", total, isSum: true)
        ],
        endsWithTotal: true)
    }
    let state =
      closedBy.map { "Final: closed by \($0.id), event \($0.sequence)." }
      ?? "Not closed: these are the figures as of event \(sequence)."
    let note =
      totals.isEmpty
      ? "No money has moved." : "Debit is what an account sent, and credit what it received."
    let start = period.lowerBound == .first ? "" : " from \(period.lowerBound)"
    let scope: String =
      "It covers \(filterText)" + (ledger.map { " of the ledger \($0)" } ?? "")
      + (zone.map { ", by the days of \($0)." } ?? ".")
    return ReportPage(
      title: "Trial balance\(start) through \(period.upperBound)" + (isSandbox ? " (sandbox)" : ""),
      sections: [.init(scope), .init(state)] + tables + [.init(note)])
  }
}
