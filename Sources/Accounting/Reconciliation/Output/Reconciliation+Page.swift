import Books
import LedgerRecords
import PaymentFiles
import PlainText
import Reports

extension Reconciliation {
  /// The maximum number of rows that the text and HTML reports show for each kind of open item, and
  /// for matches.
  private static let rowCountMax = (open: 2000, matched: 200)

  var verdict: String {
    let matched = items.reduce(0) { $1.status == .matched ? $0 + $1.bank.count : $0 }
    let open = items.count { !$0.isExplained }
    let state =
      isExplained
      ? "Everything is reconciled."
      : open == 0
        ? "Not everything is reconciled."
        : "\(ReportText.count(open, "item")) \(open == 1 ? "is" : "are") open."
    return "\(state) Of the bank's \(ReportText.grouped(bank.items.count))"
      + " \(bank.items.count == 1 ? "entry" : "entries"), \(ReportText.grouped(matched))"
      + " \(matched == 1 ? "is" : "are") matched."
  }

  var hints: [String] {
    let earlier =
      "The balances differed by \(money(remainder.earlier)) before the period. Specify the "
      + "earlier statements too, or book the opening balance."
    let balances: [String] =
      bank.closing == nil
      ? ["The statements have no balances, so only their entries are compared."]
      : remainder.earlier == 0 ? [] : [earlier]
    let rules: String =
      "An entry is proposed only if it fits a rule, and its statement proves it. "
      + "Write rules only for what the ledger never books itself, such as fees and interest."
    return balances + notes + (withheld?.isEmpty == false ? [rules] : [])
  }

  private func money(_ units: Int128) -> String {
    ReportText.grouped(units, decimals: bank.currency.exponent)
  }

  func page(textWidth: Int) -> ReportPage {
    let ids = ledgerIDs
    let remarks = ([verdict] + problems + hints).map { ReportSection($0) }
    let lists = (Status.allCases.dropFirst() + [.matched]).flatMap { list($0, ids, textWidth) }
    let sign =
      "Amounts have the bank's sign: a credit is positive."
      + (mirror.sign == .mirror
        ? " In the ledger, money at the bank is a negative balance of \(mirror.name)."
        : " The same applies to \(mirror.name).")
    return ReportPage(
      title: "Reconciliation of \(mirror.name) in \(bank.currency.code),"
        + " \(bank.days.lowerBound) through \(bank.days.upperBound)",
      sections: remarks + [balances] + withheldList + lists
        + (bank.notes + [sign]).map { .init($0) })
  }

  private var withheldList: [ReportSection] {
    guard let withheld, !withheld.isEmpty else { return [] }
    let rows: [[String]] = withheld.prefix(Self.rowCountMax.open).map {
      ["\($0.date)", $0.id, money($0.amount), $0.why, $0.remedy]
    }
    let more: String = rows.count < withheld.count ? " (the JSON output lists all)" : ""
    return [
      .init(
        "Withheld from the proposal\(more):",
        titles: [">date", "id", ">amount", "why", "to book it"],
        rows: rows)
    ]
  }

  private var balances: ReportSection {
    var rows = Status.allCases.dropFirst().map { status in
      [
        status.title, ReportText.grouped(items.count { $0.status == status }),
        money(difference(status)),
      ]
    }
    let others = [
      ("Matched, and dated later in the ledger", remainder.bookedLater),
      ("From before the period", remainder.earlier),
      ("Missing from the statements", remainder.inStatements),
    ]
    rows += others.filter { $1 != 0 }.map { [$0, "", money($1)] }
    return ReportSection(
      titles: ["", ">items", ">\(bank.currency.code)"],
      rows: [["Balance at the bank", "", bank.closing.map(money) ?? "not given"]] + rows
        + [["Balance in the ledger", "", money(ledgerClosing)]],
      endsWithTotal: true)
  }

  private func list(_ status: Status, _ ids: [String], _ textWidth: Int) -> [ReportSection] {
    let countMax = status == .matched ? Self.rowCountMax.matched : Self.rowCountMax.open
    var rows = [[String]]()
    var count = 0
    for item in items where item.status == status {
      count += item.bank.count + item.ledger.count
      let room = max(countMax - rows.count, 0)
      let own = item.bank.prefix(room).map { bank.items[$0] }.map {
        [
          "bank", "\($0.date)", $0.id, money($0.amount),
          $0.entry.details.summary.shortened(to: textWidth),
        ]
      }
      let others = item.ledger.prefix(room - own.count).map { place in
        let one = ledger[place]
        let text = [one.reference, one.other].filter { !$0.isEmpty }.joined(separator: " | ")
        return [
          "ledger", "\(one.date)", ids[place], money(one.amount), text.shortened(to: textWidth),
        ]
      }
      for (place, cells) in (own + others).enumerated() {
        let why = [item.why, item.note].filter { !$0.isEmpty }.joined(separator: ": ")
        let first = place > 0 ? ["", ""] : [age(of: item).map { "\($0)" } ?? "", why]
        rows.append(cells + first)
      }
    }
    guard count > 0 else { return [] }
    let titles = [">", ">date", "id", ">amount", "text", ">days open", "why"]
    let isOneSided = status == .onlyAtBank || status == .onlyInLedger
    let shown = titles.indices.dropFirst(isOneSided ? 1 : 0).filter { column in
      rows.contains { !$0[column].isEmpty }
    }
    let rest =
      "… and \(ReportText.grouped(count - rows.count)) more entries, which the CSV and "
      + "JSON outputs list."
    return [
      .init(
        status.title + ":", titles: shown.map { titles[$0] },
        rows: rows.map { row in shown.map { row[$0] } })
    ]
      + (count > rows.count ? [.init(rest)] : [])
  }
}

extension Proposal.Withheld {
  var remedy: String { option ?? "pay it yourself, and match it with --matches" }
}

extension Reconciliation.Status {
  fileprivate var title: String {
    switch self {
    case .matched: "Matched"
    case .different: "Different in amount"
    case .onlyAtBank: "Only at the bank"
    case .onlyInLedger: "Only in the ledger"
    case .uncertain: "Uncertain"
    }
  }
}
