package import Bytes
import HybridTime
package import LedgerRecords
import PlainText

/// Builds one line of a table that is written row by row. Cells have a minimum width. No `String`
/// is created.
package struct TextLine {
  private(set) var bytes: [UInt8] = []

  /// The widths of an amount and of its currency's code. They only grow.
  package private(set) var moneyWidths = (amount: 12, code: 3)

  package init() {}

  /// Makes room for the amounts of these currencies, up to billions.
  package mutating func widen(for currencies: CurrencyList) {
    guard currencies.wideCount > 0 else { return }
    for currency in currencies.all where currency.isWide {
      moneyWidths.amount = max(moneyWidths.amount, 11 + currency.exponent)
      moneyWidths.code = max(moneyWidths.code, currency.code.utf8.count)
    }
  }

  package mutating func removeAll(keepingCapacity: Bool) {
    bytes.removeAll(keepingCapacity: keepingCapacity)
  }

  package mutating func append(_ text: String) { bytes.append(contentsOf: text.utf8) }

  /// Appends a time with microseconds, and a column gap.
  package mutating func time(_ nanoseconds: Int64) {
    TimeText.append(nanoseconds: nanoseconds, decimals: 6, to: &bytes)
    spaces(2)
  }

  /// Appends what `fill` writes, padded to `width` characters, and a column gap.
  package mutating func cell(
    width: Int, alignsRight: Bool = false, gap: Int = 2, _ fill: (inout [UInt8]) -> Void
  ) {
    let start = bytes.count
    fill(&bytes)
    let count = Self.displayWidth(bytes[start...])
    let missing = max(0, width - count)
    if alignsRight {
      bytes.insert(contentsOf: repeatElement(UInt8(ascii: " "), count: missing), at: start)
      spaces(gap)
    } else {
      spaces(missing + gap)
    }
  }

  /// Terminal columns that the UTF-8 text takes. Text that contains only characters below U+0300
  /// and arrows is measured without creating a `String`: each of these characters takes one column.
  private static func displayWidth(_ utf8: ArraySlice<UInt8>) -> Int {
    var count = 0
    var offset = utf8.startIndex
    while offset < utf8.endIndex {
      switch utf8[offset] {
      case ..<0x80: offset += 1
      case ..<0xcc: offset += 2
      case 0xe2 where offset + 1 < utf8.endIndex && utf8[offset + 1] == 0x86: offset += 3
      default: return String(decoding: utf8, as: UTF8.self).displayWidth
      }
      count += 1
    }
    return count
  }

  private mutating func spaces(_ count: Int) {
    bytes.append(contentsOf: repeatElement(UInt8(ascii: " "), count: count))
  }
}

extension TextLine {
  /// Appends the content of a record. For a payment: the id, the amount, the currency and both
  /// accounts, padded to `partiesWidth`. With `partiesWidth` 0, no further cell may follow.
  package mutating func event(
    _ row: EventRow, _ record: Record, in records: borrowing RawSpan, partiesWidth: Int
  ) throws(DecodeError) {
    if record.kind == .payment {
      let view = try TransferView(record, in: records)
      cell(width: 30) { view.appendID(records, to: &$0) }
      payment(Int128(view.amountMinorUnits), view.currency, partiesWidth) { cell in
        ReportText.appendSafe(view.sender, of: records, to: &cell)
        cell.append(contentsOf: " → ".utf8)
        ReportText.appendSafe(view.receiver, of: records, to: &cell)
      }
    } else if row.moved != nil || row.movement != nil,
      let draft = try record.detailedOperation(in: records).flatMap(row.payment)
    {
      event(draft, partiesWidth: partiesWidth)
    } else {
      let text = try row.text(record, in: records)
      if partiesWidth == 0 { append(text) } else { cell(width: 30) { $0 += text.utf8 } }
    }
  }

  /// Appends a payment in the same way.
  private mutating func event(_ draft: PaymentDraft, partiesWidth: Int) {
    cell(width: 30) { $0 += draft.id.bytes }
    payment(draft.amountMinorUnits, draft.currency, partiesWidth) {
      $0 += "\(ReportText.safe(draft.sender)) → \(ReportText.safe(draft.receiver))".utf8
    }
  }

  private mutating func payment(
    _ minorUnits: Int128, _ currency: Currency, _ partiesWidth: Int,
    parties: (inout [UInt8]) -> Void
  ) {
    cell(width: moneyWidths.amount, alignsRight: true, gap: 1) {
      Amount.append(minorUnits: minorUnits, exponent: currency.exponent, to: &$0)
    }
    cell(width: moneyWidths.code) { currency.appendCode(to: &$0) }
    cell(width: partiesWidth, gap: partiesWidth == 0 ? 0 : 2, parties)
  }
}
