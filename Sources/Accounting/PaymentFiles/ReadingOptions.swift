package import LedgerRecords

/// The user's options for reading a payment file.
package struct ReadingOptions: Sendable {
  /// The encoding, by a name that iconv(3) knows; nil: what the file declares, or UTF-8.
  package var encoding: String?
  /// The decimal mark of amounts in text; nil: the file must show it.
  package var decimalMark: DecimalMark?
  /// The order of day, month and year; nil: the file must show it.
  package var dateOrder: DateOrder?
  /// The column or key that has a field: its name, or in CSV its number, from 1.
  package var columns: [FileField: String] = [:]
  /// The column or key with the value date, if it has another name than `value_date`.
  package var dateColumn: String?
  /// The value date of rows that have none.
  package var date: Day?
  /// Names or numbers of columns and keys that are not read.
  package var ignoredColumns: [String] = []
  /// The conditions that select the rows. Other rows are left out, but count for generated ids.
  package var selections: [RowSelection] = []
  /// The sender of payments that have none.
  package var sender: String?
  /// The currency of payments that have none, in capitals.
  package var currency: String?
  /// The currencies that the cluster has, as far as they are known.
  package var currencies = CurrencyList()
  /// The prefix of the ids that are generated for payments without one. If it is nil, every payment
  /// needs its own id.
  package var idPrefix: String?
  /// Whether an apostrophe before a formula is an escape that must be removed. If it is nil, that
  /// is assumed only for exports.
  package var isTextGuarded: Bool?
  /// The local date, like 2026-01-02. Payments with a later execution date are refused, unless this
  /// is nil.
  package var today: String?
  /// The current time, and by how much local time is ahead of it; nanoseconds.
  package var now: (time: Int64, offset: Int64)?
  /// Whether IBANs with spaces or in lower case are normalized.
  package var compactsIBANs = false
  /// Whether names that look alike are meant to be different accounts.
  package var allowsSimilarNames = false
  /// Whether to accept ids and names that look as if a spreadsheet had changed them.
  package var allowsSpreadsheetIDs = false

  /// Whether the file is the history of another ledger. Its columns `date` and `metadata.KEY`
  /// are then read without further options.
  package var isHistory: Bool = false
  /// The zone to which the times of a history are converted, or nil if this host does not know it.
  package var zone: BookZone?

  /// Whether a negative amount reverses the direction of its row.
  package var isSigned: Bool = false
  /// Whether the rows of a history are the lines of a journal, each with one account.
  package var isJournal: Bool = false
  /// For each word in a journal's column of signs, in lower case, whether it means a debit.
  package var isDebit: [String: Bool] = [:]
  /// Whether amounts are whole numbers of the currency's smallest unit.
  package var hasMinorUnits: Bool = false
  /// Whether `syncpay reconcile` has written the file.
  package internal(set) var isProposal: Bool = false
  /// Whether the journal is an ``HledgerExport``.
  var isHledger: Bool = false

  /// The fields that a row can have.
  var fields: [FileField] { FileField.all(inJournal: isJournal) }

  /// Whether the user has named the columns of a journal's amounts and of their currency.
  var pairsCurrency: Bool { columns[.currency] != nil && columns.keys.contains(where: \.isAmount) }

  /// Whether the payments of a pain.001 are booked on their execution dates.
  var datesTransfers: Bool { isHistory && dateColumn?.lowercased() == "reqdexctndt" }

  package init() {}
}

/// Why a file is not paid.
package struct FileFault: Error, Equatable, Sendable {
  /// The error message, with the line, the value, the cause and the remedy.
  package let message: String

  /// Whether the error might disappear once the decimals of a custom currency are known.
  package var mayLackCurrency = false
  /// Whether a journal has the lines of one entry in several places.
  var isEntrySplit: Bool = false
  /// Options that the user can paste. They end the message, on a line of their own.
  var pastedOptions: String?
  /// Whether the message begins with the file's name.
  package private(set) var namesFile: Bool = false

  /// Creates a fault of the whole file.
  package init(_ message: String) { self.message = message }

  /// Creates a fault whose message is the file's name and then `predicate`.
  package init(file name: String, _ predicate: String) {
    message = name + " " + predicate
    namesFile = true
  }

  init(line: Int, _ message: String) { self.message = "line \(line): \(message)" }

  /// Returns the whole text for the user. `outcome` is a sentence such as "Nothing was paid."
  package func text(outcome: String) -> String {
    pastedOptions.map { "\(outcome) \(message)\n  \($0)" } ?? "\(message) \(outcome)"
  }
}

/// The bytes of a file or of a pipe.
package struct FileInput {
  /// Whether the bytes can be read only once.
  package let isPipe: Bool
  /// Returns some bytes from an offset on, or none at the end.
  package let read: (Int) throws(FileFault) -> [UInt8]

  /// Creates an input that is read by a function.
  package init(isPipe: Bool, read: @escaping (Int) throws(FileFault) -> [UInt8]) {
    self.isPipe = isPipe
    self.read = read
  }

  /// Creates an input from bytes in memory, which it returns in chunks of a given length.
  package init(_ bytes: [UInt8], pieceByteCount: Int = 64 << 10, isPipe: Bool = false) {
    self.init(isPipe: isPipe) { Array(bytes.dropFirst($0).prefix(pieceByteCount)) }
  }
}
