import LedgerRecords
import PlainText
import Reports

extension Statement {
  static let interimNote =
    "The log ends before the period does: the closing figures may still change."

  private func money(_ units: Int128) -> String {
    ReportText.grouped(units, decimals: account.currency.exponent)
  }

  private var title: String {
    "Statement of \(account.text) in \(account.currency.code)"
      + (sandboxTime == nil ? "" : " (sandbox)")
  }

  private func page(of days: Range<Day>, isFinal: Bool) -> ReportPage {
    let ends = [
      ["Before", "\(days.lowerBound)", money(opening.balance)],
      ["Through", "\(days.upperBound + -1)", money(closing.balance)],
    ]
    let listed = ReportSection(
      isFinal
        ? "These days are closed." : "These days are not all closed, and may change.",
      titles: [">date", ">no.", "operation", "type", "with", "reference", ">amount", ">balance"],
      rows: entries.map {
        [$0.date?.description ?? "", "\($0.number)", $0.id, $0.type, $0.other]
          + [$0.remarks(hasDate: false), money($0.change), money($0.sums.balance)]
      })
    return ReportPage(
      title: title + ", by date",
      sections: [.init(titles: ["", "date", ">balance"], rows: ends), listed])
  }

  func page(_ zone: Zone) -> ReportPage {
    if let (days, isFinal) = byDate { return page(of: days, isFinal: isFinal) }
    func sums(_ name: String, _ time: Int64, _ sums: AccountSums) -> [String] {
      [name, zone.text(time)] + [sums.heldIn, sums.heldOut, sums.balance].map(money)
    }
    let ends = [
      sums("Opening", period.lowerBound, opening), sums("Closing", period.upperBound, closing),
    ]
    let credits = entries.filter { $0.change > 0 }
    let debits = entries.filter { $0.change < 0 }
    var sections = [
      ReportSection(
        titles: ["", "time", ">open holds for it", ">open holds on it", ">balance"], rows: ends),
      .init(
        "\(ReportText.count(credits.count, "credit")) of "
          + "\(money(credits.reduce(0) { $0 + $1.change })), and "
          + "\(ReportText.count(debits.count, "debit")) of "
          + "\(money(debits.reduce(0) { $0 - $1.change })).",
        titles: [">no.", ">time", "operation", "type", "with", "reference", ">amount", ">balance"],
        rows: entries.map {
          ["\($0.number)", zone.text($0.time.corrected, decimals: 0), $0.id, $0.type, $0.other]
            + [$0.remarks(hasDate: true), $0.change == 0 ? "" : money($0.change)]
            + [money($0.sums.balance)]
        }),
    ]
    if logEnd != nil { sections.insert(.init(Self.interimNote), at: 1) }
    if hasBackdated { sections.insert(.init(Self.backdatedNote), at: 1) }
    if !openHolds.isEmpty {
      sections.append(
        .init(
          "These holds are open at the end.",
          titles: [">no.", ">time", "operation", "with", "reference", ">remaining"],
          rows: openHolds.map { hold in
            let made = hold.entry
            return ["\(made.number)", zone.text(made.time.corrected, decimals: 0), made.id]
              + [made.other, made.text(.reference), money(hold.remaining)]
          }))
    }
    if unlistedHeld != 0 {
      sections.append(.init("Older open holds reserve \(money(unlistedHeld))."))
    }
    if !uncertain.isEmpty {
      sections.append(
        .init(
          "Within their error bounds, these entries may lie on either side of the "
            + "period's start or end.",
          titles: [">no.", "operation", ">not before", ">not after", "listed", ">amount"],
          rows: uncertain.map { entry in
            let times = [entry.time.earliest, entry.time.latest].map {
              $0.map { zone.text($0, decimals: 6) } ?? "not known"
            }
            let isListed = ((entries.first?.number ?? 0)...(entries.last?.number ?? 0))
              .contains(entry.number)
            return ["\(entry.number)", entry.id] + times
              + [isListed ? "yes" : "no", money(entry.change)]
          }))
    }
    if undatableCount > 0 {
      sections.append(
        .init(
          "Entries whose time only an unsynchronized clock has recorded: \(undatableCount)."))
    }
    return ReportPage(
      title: title, sections: sections)
  }
}
