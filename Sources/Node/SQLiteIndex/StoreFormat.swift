import LedgerRecords
package import Books
package import Bytes
import SQLite

/// The store is corrupted, or of another version, history or setting. It must be rebuilt.
package struct StoreDamage: Error, Sendable {
  /// Whether the store is sound, but another release has written it.
  package let isOfOtherVersion: Bool

  package init(isOfOtherVersion: Bool = false) { self.isOfOtherVersion = isOfOtherVersion }

  /// Returns whether an error of the store only says that the disk has no room.
  package static func isFullDisk(_ error: any Error) -> Bool {
    error is FullDiskError || (error as? SQLiteError)?.isFull == true
  }

  /// Returns whether an error shows that the store is corrupted.
  package static func isShown(by error: any Error) -> Bool {
    error is StoreDamage || error is DecodeError || (error as? SQLiteError)?.isDamage == true
  }
}

/// A run of the search index is not written, because it would leave too little free space.
package struct FullDiskError: Error, CustomStringConvertible {
  package init() {}

  package var description: String { "the disk is full" }
}

/// How far the store has followed the log. Its sums are those under this calendar.
package struct StoreState: Sendable {
  package var sequence = EventSequence.zero
  /// The ``EventPosition/mark`` of the last indexed event.
  package var mark: UInt64 = 0
  /// The last event at which earlier ones may have moved to other days.
  package var redated = EventSequence.zero
  /// See ``IndexedTerms/mark``.
  var termsMark: UInt64 = 0
  package var calendar = BookCalendar()

  init() {}

  init(in database: Database) throws {
    var found: [UInt8] = []
    try database.run("SELECT bytes FROM state") { row in
      found = row.blob(0)
      return false
    }
    let bytes = found.span.bytes
    var reader = ByteReader(bytes)
    sequence = EventSequence(try reader.varint(in: bytes))
    mark = try reader.varint(in: bytes)
    redated = EventSequence(try reader.varint(in: bytes))
    termsMark = try reader.varint(in: bytes)
    calendar = try BookCalendar(from: &reader, in: bytes)
  }

  func write(to database: Database) throws {
    var writer = ByteWriter()
    for number in [sequence.rawValue, mark, redated.rawValue, termsMark] { writer.varint(number) }
    calendar.encode(into: &writer)
    try database.run(
      "REPLACE INTO state VALUES (1, ?)", [.blob(writer.bytes)])
  }
}

/// The tables (Ledger's decisions 0006 and 0007). SQLite has no integers of 128 bits, so sums are
/// in blobs.
enum StoreFormat {
  static let version = 5
  /// A row of `sums` holds a block of 2^`blockShift` consecutive days of one account.
  static let blockShift = 5

  static let tables = [
    "CREATE TABLE state (id INTEGER PRIMARY KEY, bytes BLOB)",
    // For each day with money: u8 its place in the block, and varints received and sent.
    """
    CREATE TABLE sums (name BLOB, decimals INTEGER, code BLOB, block INTEGER, bytes BLOB,
    PRIMARY KEY (name, code, decimals, block)) WITHOUT ROWID
    """,
    // The events whose times lie outside ``usualTimes(of:)``: varints of their distances. A day may
    // have several rows, which the hashes of their values tell apart.
    """
    CREATE TABLE displaced (name BLOB, decimals INTEGER, code BLOB, day INTEGER, hash INTEGER,
      bytes BLOB,
    PRIMARY KEY (name, code, decimals, day, hash)) WITHOUT ROWID
    """,
  ]

  /// The tables for searches, which exist only with ``IndexedTerms/isOn``.
  static let searchTables = [
    // The accounts that have ever had a pair of metadata, by its hash.
    """
    CREATE TABLE labels (pair INTEGER, name BLOB, decimals INTEGER, code BLOB,
    PRIMARY KEY (pair, name, code, decimals)) WITHOUT ROWID
    """
  ]

  /// The tables of annotations.
  static let annotationTables: [String] = [
    // The current value of each key of an operation, with the annotation that has set it.
    """
    CREATE TABLE annotations (operation INTEGER, key BLOB, value BLOB,
    sequence INTEGER, PRIMARY KEY (operation, key)) WITHOUT ROWID
    """,
    "CREATE INDEX newest_annotations ON annotations (operation, sequence)",
    // Every searchable pair that an operation was ever given.
    """
    CREATE TABLE annotated (key BLOB, value BLOB, operation INTEGER,
    PRIMARY KEY (key, value, operation)) WITHOUT ROWID
    """,
  ]

  static func open(_ path: String, mayCreate: Bool) throws -> Database {
    let database = try Database(path, mayCreate: mayCreate, checksPages: true)
    try database.run("PRAGMA page_size = \(Database.pageByteCount)")
    try database.run("PRAGMA busy_timeout = 2000")
    return database
  }

  /// Returns the values of the columns `name`, `decimals` and `code`.
  static func key(_ account: AccountKey) -> [Database.Value] {
    [
      .blob(account.name), .integer(account.currency.exponent),
      .blob(Array(account.currency.code.utf8)),
    ]
  }

  /// Reads an account's key from a row that begins with the columns `name`, `decimals` and `code`.
  static func key(in row: Database.Row) throws(StoreDamage) -> AccountKey {
    guard let currency = Currency(code: row.blob(2), exponent: row.integer(1)) else {
      throw StoreDamage()
    }
    return AccountKey(name: row.blob(0), currency: currency)
  }

  /// Calls `take` with each day of a row of `sums`, and with what the account received and sent.
  static func days(
    of blob: [UInt8], block: Int, _ take: (Day, Int128, Int128) -> Void
  ) throws {
    let bytes = blob.span.bytes
    var reader = ByteReader(bytes)
    while !reader.isAtEnd {
      let day = Day(block << blockShift + Int(try reader.integer(UInt8.self, in: bytes)))
      take(day, try reader.varint128(in: bytes), try reader.varint128(in: bytes))
    }
  }
}
