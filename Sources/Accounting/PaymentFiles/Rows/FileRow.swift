import LedgerRecords

/// A cell of CSV, or a value of JSON.
struct Cell: Sendable {
  enum Kind: UInt8, Sendable {
    case plain, quoted
    /// A string of JSON, or a text that has been read.
    case string
    /// A number of JSON.
    case number
    /// Other JSON, as it was written. Nodes refuse it.
    case other
  }

  var bytes: [UInt8]
  var kind = Kind.string

  var isText: Bool { kind != .number && kind != .other }
  var isBlank: Bool { bytes.allSatisfy(\.isBlank) }

  /// The bytes without white space at both ends.
  var trimmed: [UInt8] {
    guard let first = bytes.first, let last = bytes.last,
      first <= 0x20 || last <= 0x20 || first >= 0x80 || last >= 0x80
    else { return bytes }
    return Array(NameText.trimmed(bytes.text).utf8)
  }
}

/// The cells of one payment.
struct FileRow: Sendable {
  /// The line on which the row begins, from 1.
  let line: Int
  /// Whether the row has the columns that an export adds.
  var isExported = false
  /// The currency's symbol in the name of the amount's column.
  var symbol: String?
  /// Whether ``symbol`` applies only if nothing else states the currency.
  var isSymbolMereWord: Bool = false
  /// The number of the row's cells in CSV that are not blank.
  var filledCount = 0
  /// For a row of an export with a generated id, the sequence of its event.
  var sequence: UInt64?
  var transfer: CreditTransfer?
  /// Whether the row's currency's cell is blank, before an option has filled it, or nil if it has
  /// none.
  var isCurrencyBlank: Bool?
  /// A text whose leading apostrophe was kept, although it may be an export's escape for a formula.
  var keptGuard: [UInt8]?
  /// The account of a journal's line is its `sender`, because a debit is what an account sends.
  var id, sender, receiver, amount, currency, reference, debit, credit, sign: Cell?
  /// The column that ``currency`` is from.
  var currencyColumn: ColumnName?
  /// For a journal, the number of the run of adjacent lines with one id to which the line belongs.
  var run: Int = 0
  /// Whether the amount was negative, so that the sender and the receiver were exchanged.
  var isReversed: Bool = false
  /// The row's value date. Once the row is read, it is like 2026-01-02 or nil.
  var date: Cell?
  private var hasDates: (first: Bool, second: Bool) = (false, false)
  /// The column that ``date`` is from.
  private(set) var dateColumn: ColumnName?
  var dateRemark: DateReader.Remark?
  var metadata: [(key: [UInt8], value: [UInt8])] = []
  /// The cells with a value in the columns that ``UnreadColumns`` watches.
  var unread: [(column: ColumnName, cell: Cell)] = []
  /// Whether a ``RowSelection`` excludes the row.
  var isLeftOut: Bool = false
  /// Whether a cell that is not blank excludes the row.
  var hasOtherValue: Bool = false

  init(line: Int) { self.line = line }

  /// The cell of a field, or nil if the file has no such column or key.
  subscript(field: FileField) -> Cell? {
    get {
      switch field {
      case .transactionID: id
      case .sender, .account: sender
      case .debit: debit
      case .credit: credit
      case .sign: sign
      case .receiver: receiver
      case .amount: amount
      case .currency: currency
      case .reference: reference
      }
    }
    set {
      switch field {
      case .transactionID: id = newValue
      case .sender, .account: sender = newValue
      case .debit: debit = newValue
      case .credit: credit = newValue
      case .sign: sign = newValue
      case .receiver: receiver = newValue
      case .amount: amount = newValue
      case .currency: currency = newValue
      case .reference: reference = newValue
      }
    }
  }

  /// About the length of the row's request.
  var byteCount: Int {
    func count(_ cell: Cell?) -> Int { cell?.bytes.count ?? 0 }
    return (transfer == nil ? 96 : 512) + count(id) + count(sender) + count(receiver)
      + count(amount) + count(currency) + count(reference) + (date == nil ? 0 : 48)
      + metadata.reduce(0) { $0 + $1.key.count + $1.value.count + 20 }
  }

  /// Applies the currency that the name of the amount column states.
  mutating func take(_ unit: AmountUnit?) throws(FileFault) {
    guard let unit else { return }
    symbol = unit.symbol ?? unit.unknownCode
    isSymbolMereWord = unit.isMereWord
    guard let code = unit.code else { return }
    guard let given = currency, !given.isBlank, given.trimmed.text.uppercased() != code else {
      return currency = Cell(bytes: Array(code.utf8))
    }
    throw FileFault(
      line: line,
      "the currency is \(given.bytes.shown), and the amount is in \(code). Correct one of "
        + "them, or pass --ignore-column currency.")
  }

  /// Stores a cell with the value date. A secondary date column is used only if the primary one is
  /// empty.
  mutating func take(date cell: Cell, of column: ColumnName) throws(FileFault) {
    let isRepeated: Bool =
      column.isSecondDate
      ? exchange(&hasDates.second, with: true) : exchange(&hasDates.first, with: true)
    guard !isRepeated else {
      throw FileFault(line: line, "the value date is specified twice: remove one.")
    }
    guard date?.isBlank ?? true || !column.isSecondDate && !cell.isBlank else { return }
    date = cell
    dateColumn = column
  }

  /// Leaves the row out unless a cell passes the selections of its column.
  mutating func select(by cell: Cell, of column: ColumnName) {
    guard !column.selections.allSatisfy({ $0.accepts(cell.bytes) }) else { return }
    isLeftOut = true
    hasOtherValue = hasOtherValue || !cell.isBlank
  }

  /// Handles a cell that belongs to no payment field.
  mutating func take(_ cell: Cell, of column: ColumnName) throws(FileFault) {
    guard !cell.isBlank else { return }
    if column.isWatched { unread.append((column, cell)) }
    guard let key = column.metadataKey else { return }
    guard !metadata.contains(where: { $0.key == key }) else {
      throw FileFault(line: line, "'\(column.name)' is specified twice: remove one.")
    }
    metadata.append((key, cell.bytes))
  }

  /// Takes the column `sequence` of an export.
  mutating func take(sequence cell: Cell) {
    if id?.bytes.contains(UInt8(ascii: "~")) == true { sequence = UInt64(cell.trimmed.text) }
  }
}

/// The warnings and skipped lines to report about a file.
struct Remarks {
  /// The maximum number of remarks of each kind.
  static let countMax = 1000

  private(set) var warnings: [String] = []
  private(set) var skipped: [(line: Int, reason: String)] = []

  mutating func warn(_ text: String) {
    if warnings.count < Self.countMax { warnings.append(text) }
  }

  mutating func skip(_ text: [UInt8], line: Int, as kind: String) {
    if skipped.count < Self.countMax { skipped.append((line, "\(text.shown) is read as \(kind)")) }
  }
}

/// The rows of a file, in one of its forms.
protocol RowSource {
  var text: TextSource { get }
  /// A description of the format, to show to the user.
  var dialect: String { get }
  var isJSON: Bool { get }
  /// The remarks about the rows that have been read.
  var remarks: Remarks { get }
  /// Returns the next row that is not empty, or nil at the end.
  mutating func next() throws(FileFault) -> FileRow?
}
