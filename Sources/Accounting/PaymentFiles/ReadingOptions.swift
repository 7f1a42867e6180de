package import LedgerRecords

/// What a person says about a file that the file cannot say itself.
package struct ReadingOptions: Sendable {
  /// The encoding, by a name that iconv(3) knows; nil: UTF-8 or UTF-16.
  package var encoding: String?
  /// The decimal mark of amounts in text; nil: the file must show it.
  package var decimalMark: DecimalMark?
  /// The column or key that has a field: its name, or in CSV its number, from 1.
  package var columns: [PaymentField: String] = [:]
  /// The same for the value date, which is read only if this names it.
  package var dateColumn: String?
  /// Names or numbers of columns and keys that are not read.
  package var ignoredColumns: [String] = []
  /// The sender of payments that have none.
  package var sender: String?
  /// The currency of payments that have none, in capitals.
  package var currency: String?
  /// The currencies that the cluster has, as far as they are known.
  package var currencies = CurrencyList()
  /// First part of the ids of payments that have none; nil if there must be none.
  package var idPrefix: String?
  /// Whether an apostrophe before a formula is a guard that is removed; nil: in an export it is.
  package var isTextGuarded: Bool?
  /// The local date as 2026-01-02: payments for a later one are refused. Nil: all are due.
  package var today: String?
  /// The present time, and by how much local time is ahead of it; nanoseconds.
  package var now: (time: Int64, offset: Int64)?
  /// Whether IBANs in groups or in small letters stand for their usual form.
  package var compactsIBANs = false
  /// Whether names that look alike are meant to be different accounts.
  package var allowsSimilarNames = false
  /// Whether ids and names that look as if a spreadsheet had changed them are meant.
  package var allowsSpreadsheetIDs = false

  /// Whether the file is the history of another ledger. Its dates and its columns `metadata.KEY`
  /// are then read without further options.
  package var isHistory: Bool = false
  /// The zone to which the times of a history are converted; nil if this host does not know it.
  package var zone: BookZone?

  /// Whether the payments of a pain.001 are booked on their execution dates.
  var datesTransfers: Bool { isHistory && dateColumn?.lowercased() == "reqdexctndt" }

  /// No options: the file decides.
  package init() {}
}

/// Why a file is not paid.
package struct FileFault: Error, Equatable, Sendable {
  /// The place, the value, the cause and the cure.
  package let message: String

  /// Whether the decimals of a currency outside ISO 4217 may settle it.
  package var mayLackCurrency = false
  /// Whether the bytes are invalid in the encoding that the file declares.
  var mayHaveOtherEncoding: Bool = false
  /// Whether the message begins with the file's name.
  package private(set) var namesFile: Bool = false

  /// A fault of the whole file.
  package init(_ message: String) { self.message = message }

  /// A fault whose message is the file's name and then `predicate`.
  package init(file name: String, _ predicate: String) {
    (message, namesFile) = (name + " " + predicate, true)
  }

  init(line: Int, _ message: String) { self.message = "line \(line): \(message)" }
}

/// The bytes of a file or of a pipe.
package struct FileInput {
  /// Whether the bytes can be read only once.
  package let isPipe: Bool
  /// Returns some bytes from an offset on; none at the end.
  package let read: (Int) throws(FileFault) -> [UInt8]

  /// An input that is read by a function.
  package init(isPipe: Bool, read: @escaping (Int) throws(FileFault) -> [UInt8]) {
    (self.isPipe, self.read) = (isPipe, read)
  }

  /// Bytes in memory, which come in pieces of a length.
  package init(_ bytes: [UInt8], pieceByteCount: Int = 64 << 10, isPipe: Bool = false) {
    self.init(isPipe: isPipe) { Array(bytes.dropFirst($0).prefix(pieceByteCount)) }
  }
}
