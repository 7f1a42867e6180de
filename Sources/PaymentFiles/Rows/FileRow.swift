import Ledger

/// A cell of CSV, or a value of JSON.
struct Cell: Sendable {
  enum Kind: Sendable {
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
  /// The line on which it begins, from 1.
  let line: Int
  /// Whether it has the columns that an export adds.
  var isExported = false
  /// The members of a JSON object that are no fields, as they were written.
  var others: [[UInt8]] = []
  private var cells = [Cell?](repeating: nil, count: 6)

  init(line: Int) { self.line = line }

  /// Nil if the file has no such column, or the object no such key.
  subscript(field: PaymentField) -> Cell? {
    get { cells[Self.position(field)] }
    set { cells[Self.position(field)] = newValue }
  }

  private static func position(_ field: PaymentField) -> Int {
    switch field {
    case .transactionID: 0
    case .sender: 1
    case .receiver: 2
    case .amount: 3
    case .currency: 4
    case .reference: 5
    }
  }

  /// About the length of its request.
  var byteCount: Int { cells.reduce(96) { $0 + ($1?.bytes.count ?? 0) } }
}

/// The rows of a file, in one of its forms.
protocol RowSource {
  var text: TextSource { get }
  /// The form, for people.
  var dialect: String { get }
  var isJSON: Bool { get }
  /// The names of columns with values that nobody reads, and that no option has named.
  var unreadColumns: [String] { get }
  /// The next row that is not empty; nil at the end.
  mutating func next() throws(FileFault) -> FileRow?
}
