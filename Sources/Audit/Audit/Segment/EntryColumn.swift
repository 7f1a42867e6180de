import LedgerRecords
import Books
import HybridTime
import Reports

/// A column of the Arrow table `entries`.
struct EntryColumn: Sendable {
  let name: String
  let type: ArrowType
  /// Adds an entry's cell.
  let add: @Sendable (BookEntry, ArrowTable) -> Void

  /// All columns: the layout's fields, plus exact integer forms of times and amounts. For released
  /// amounts those follow the times, and for newer ones they follow the amount.
  static let all: [EntryColumn] = {
    let fields: [EntryField] = EntryLayout.arrow.fields
    let later: ArraySlice<EntryField> = fields.drop { $0 != .latest }.dropFirst()
    let first: ArraySlice<EntryField> = fields.dropLast(later.count)
    let decimals = EntryColumn(name: "decimals", type: .integer) {
      $1.integer(Int64($0.account.currency.exponent))
    }
    return first.flatMap(columns) + [decimals] + first.flatMap(minorUnits)
      + later.flatMap { columns(of: $0) + minorUnits(of: $0) }
  }()

  private static func columns(of field: EntryField) -> [EntryColumn] {
    let type: ArrowType =
      switch field.definition.type {
      case .text, .object: .text
      case .integer: .integer
      case .amount: .decimal
      // The ends of the interval keep their nanoseconds.
      case .time: field == .time ? .time : .integer
      case .day: .day
      case .flag: .boolean
      }
    let own = EntryColumn(name: field.name, type: type) { entry, table in
      switch entry[field] {
      case .absent: table.appendAbsent(type)
      case .text(let bytes), .object(let bytes): table.bytes(bytes)
      case .word(let text): table.text(text)
      case .integer(let number): table.number(number)
      case .amount(let units): table.money(units, entry.account.currency)
      case .time(let time): if type == .time { table.time(time) } else { table.integer(time) }
      case .day(let day): table.day(day.number)
      case .flag: table.boolean(true)
      }
    }
    guard field == .time else { return [own] }
    return [
      own, EntryColumn(name: "corrected", type: .integer) { $1.integer($0.time.corrected) },
      EntryColumn(name: "bound", type: .integer) {
        $1.integer($0.timing?.stamp.reading.boundNanoseconds)
      },
    ]
  }

  private static func minorUnits(of field: EntryField) -> [EntryColumn] {
    guard field.definition.type == .amount else { return [] }
    return [
      EntryColumn(name: field.name + "_minor", type: .wholeDecimal) { entry, table in
        if case .amount(let units) = entry[field] {
          table.decimal(units)
        } else {
          table.decimal(nil)
        }
      }
    ]
  }
}

extension ArrowTable {
  /// Adds null, or false for a boolean.
  fileprivate func appendAbsent(_ type: ArrowType) {
    switch type {
    case .integer, .time: integer(nil)
    case .text, .bytes: text(nil)
    case .decimal, .wholeDecimal: decimal(nil)
    case .day: day(nil)
    case .boolean: boolean(false)
    }
  }
}
