import LedgerRecords

/// Finds the row with the sum of a table. With `--from`, it would pay an account "Total".
struct TotalRows {
  private static let words = Set(
    """
    total totals totale totali totaal totalt totalen totaux totales subtotal grandtotal sum sums \
    summe summa suma somme somma soma zwischensumme endsumme gesamt gesamtsumme gesamtbetrag \
    insgesamt razem łącznie ogółem celkem součet spolu skupaj ukupno összesen yhteensä kokku kopā \
    viso alt ialt toplam jumlah tổng σύνολο итого всего сумма разом всього общо укупно \
    ergebnis gesamtergebnis eindtotaal subtotaal totaalbedrag итог загалом samtals \
    合計 合计 总计 總計 小計 小计 計 합계 총계 รวม المجموع الإجمالي الاجمالي جمع סהכ कुल
    """.split(separator: " "))
  /// Words that may accompany a word for a total.
  private static let fillers = Set(
    """
    grand sub sous net gross amount general général geral genel complessivo i iš cộng all ttc ht \
    due общий payable
    """.split(separator: " "))

  /// A payment as the file has it, where its amount may be negative.
  struct Written {
    let receiver: [UInt8]
    let amountMinorUnits: Int128
    let currency: Currency

    init(_ draft: PaymentDraft, isReversed: Bool) {
      receiver = isReversed ? draft.sender : draft.receiver
      amountMinorUnits = isReversed ? -draft.amountMinorUnits : draft.amountMinorUnits
      currency = draft.currency
    }
  }

  private struct Row {
    let line: Int
    let draft: Written
    let filledCount: Int
    /// The total of the earlier rows in the same currency.
    let above: FileSurvey.Total
    /// The sum of the earlier rows that are invalid.
    let refused: Double

    /// Returns whether the row's amount equals the sum of the earlier rows apart from rounding,
    /// with or without the invalid ones.
    func isNear(_ total: FileSurvey.Total) -> Bool {
      let scale = (0..<draft.currency.exponent).reduce(1.0) { value, _ in value * 10 }
      let difference = Double(draft.amountMinorUnits - total.minorUnits)
      let tolerance = Double(min(total.count, 100)) + 0.5
      return total.count > 0 && min(abs(difference), abs(difference - refused * scale)) <= tolerance
    }
  }

  private var first: Row?
  /// The last row, if it may be a total.
  private var last: Row?
  /// The fewest cells that a row before the last one has filled.
  private var filledCountMin = Int.max
  private var refused = 0.0

  /// Takes a row that is not allowed.
  mutating func takeRefused(amount: String) {
    if let value = Double(amount), value.isFinite { refused += value }
  }

  /// Checks the next payment. `above` is the total of the earlier ones in its currency, and
  /// `mayBeTotal` says that the row lacks something that only a real payment has.
  mutating func take(
    _ draft: Written, _ written: FileRow, above: FileSurvey.Total, mayBeTotal: Bool
  ) throws(FileFault) {
    if let last { filledCountMin = min(filledCountMin, last.filledCount) }
    guard mayBeTotal else {
      filledCountMin = min(filledCountMin, written.filledCount)
      return last = nil
    }
    let row = Row(
      line: written.line, draft: draft, filledCount: written.filledCount, above: above,
      refused: refused)
    (first, last) = (first ?? row, row)
    guard row.isNear(above), Self.hasWord(draft) else { return }
    throw Self.fault(row, "gets the sum of the rows above")
  }

  /// Returns a warning if the last row may be a total. Call it after that row.
  func finish(_ totals: [Currency: FileSurvey.Total]) throws(FileFault) -> String? {
    guard let first, let last, totals.values.reduce(0, { $0 + $1.count }) > 1 else { return nil }
    var below = totals[first.draft.currency] ?? .init()
    (below.count, below.minorUnits) = (
      below.count - 1, below.minorUnits - first.draft.amountMinorUnits
    )
    if Self.isWord(first.draft), below.count > 1, first.isNear(below) {
      throw FileFault(
        line: first.line,
        "\(first.draft.receiver.shown) gets the sum of the rows below. Remove the row if it"
          + " is a total."
      )
    }
    if Self.isWord(last.draft) { throw Self.fault(last, "looks like the sum of the table") }
    guard last.above.count > 1, last.isNear(last.above) else {
      guard Self.tokens(last.draft).contains(where: Self.words.contains) else { return nil }
      return
        "line \(last.line): \(last.draft.receiver.shown) is the last row. If that is a total,"
        + " it must not be paid."
    }
    guard last.filledCount >= filledCountMin else {
      throw Self.fault(last, "gets the sum of the rows above")
    }
    return
      "line \(last.line): \(last.draft.receiver.shown) gets as much as all rows above together."
      + " If that row is a total, it must not be paid."
  }

  private static func tokens(_ draft: Written) -> [Substring] {
    draft.receiver.text.lowercased().filter { !"\"״".contains($0) }.split { !$0.isLetter }
  }

  /// Returns whether the receiver has a word for a sum, also as a part of a longer one.
  private static func hasWord(_ draft: Written) -> Bool {
    let roots = ["total", "totaal", "sum", "gesamt", "ergebnis", "итог", "payable"]
    return tokens(draft).contains { token in
      words.contains(token) || roots.contains { token.contains($0) }
    }
  }

  /// Returns whether the receiver is nothing but a word for a sum.
  private static func isWord(_ draft: Written) -> Bool {
    let rest = tokens(draft).filter {
      !fillers.contains($0) && $0 != draft.currency.code.lowercased()
    }
    return rest.count == 1 && words.contains(rest[0])
      && !draft.receiver.contains { "/_@".utf8.contains($0) }
  }

  private static func fault(_ row: Row, _ finding: String) -> FileFault {
    FileFault(
      line: row.line,
      "\(row.draft.receiver.shown) \(finding). Remove the row if it is a total; if it is a payment,"
        + " move it up.")
  }
}
