import JSONText
import Ledger
import PlainText

extension TrialBalance {
  /// The text. For people it has accountants' columns: debit is what an account sent, and credit
  /// what it received. CSV and JSON have the fields of the API.
  package func text(_ format: Format, guardsFormulas: Bool = true) -> [UInt8] {
    switch format {
    case .table: return Array(page.text.utf8)
    case .html: return Array(page.html.utf8)
    case .json: return json.bytes + [0x0a]
    case .csv:
      var bytes = Array("name,currency,opening,received,sent,closing\r\n".utf8)
      for row in rows {
        let amounts = [row.sums.opening, row.sums.received, row.sums.sent, row.sums.closing]
        Escaping.appendCSV(row.key.text, guardsFormula: guardsFormulas, to: &bytes)
        bytes +=
          (["", row.key.currency.code] + amounts.map(row.key.money)).joined(separator: ",").utf8
        bytes += [0x0d, 0x0a]
      }
      return bytes
    }
  }

  private var page: StatementPage {
    let byCurrency = Dictionary(grouping: rows, by: \.key.currency)
    let tables = totals.map { total in
      let currency = total.key.currency
      func money(_ units: Int128) -> String {
        ReportText.grouped(units, decimals: currency.exponent)
      }
      func side(_ units: Int128) -> String {
        money(abs(units)) + (units < 0 ? " Dr" : units > 0 ? " Cr" : "")
      }
      func cells(_ name: String, _ sums: PeriodSums) -> [String] {
        [name, side(sums.opening), money(sums.sent), money(sums.received), side(sums.closing)]
      }
      return StatementPage.Section(
        titles: ["account in \(currency.code)", ">opening", ">debit", ">credit", ">closing"],
        rows: (byCurrency[currency] ?? []).map { cells($0.key.text, $0.sums) } + [
          cells("Total", total.sums)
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
    return StatementPage(
      title: "Trial balance\(start) through \(period.upperBound)",
      sections: [.init(heading: state)] + tables + [.init(heading: note)])
  }
}
