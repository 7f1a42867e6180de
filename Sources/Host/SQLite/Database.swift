import CSQLite
import Synchronization

/// Why SQLite failed.
package struct SQLiteError: Error, Sendable, CustomStringConvertible {
  package let description: String
  /// Whether the file is no database, or a corrupted one.
  package let isDamage: Bool
  /// Whether the disk has no room.
  package var isFull: Bool = false
}

/// A connection to a database of SQLite, for one thread at a time.
package final class Database {
  fileprivate typealias Handle = OpaquePointer

  package enum Value {
    case integer(Int)
    case text(String)
    case blob([UInt8])
    case null
  }

  /// The current row of a result.
  package struct Row {
    fileprivate let statement: Handle

    package func integer(_ column: Int32) -> Int { Int(sqlite3_column_int64(statement, column)) }

    package func blob(_ column: Int32) -> [UInt8] {
      let start = sqlite3_column_blob(statement, column)
      return Array(
        UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(statement, column))))
    }
  }

  private var handle: Handle?
  private var checkedPages: CheckedPages?
  /// The prepared statements, keyed by their SQL.
  private var statements: [String: Handle] = [:]

  /// Opens a database, or creates it if that is allowed. With `checksPages` its pages have
  /// checksums, and no other process can use it while it is open. Other programs may read such a
  /// database, and damage it if they write.
  package init(_ path: String, mayCreate: Bool = true, checksPages: Bool = false)
    throws(SQLiteError)
  {
    guard sqlite3_libversion_number() >= 3_032_000 else {
      throw SQLiteError(description: "SQLite 3.32 or later is required", isDamage: false)
    }
    let flags: Int32 =
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | (mayCreate ? SQLITE_OPEN_CREATE : 0)
    try require(
      sqlite3_open_v2(path, &handle, flags, checksPages ? CheckedFile.systemName : "unix"))
    guard checksPages else { return }
    checkedPages = CheckedPages.at(path)
    var reserved: Int32 = CheckedPages.reservedByteCount
    try require(sqlite3_file_control(handle, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved))
    // Otherwise the last connection removes the write-ahead log when it closes, and the next start
    // cannot tell that from a lost log.
    var persists: Int32 = 1
    try require(sqlite3_file_control(handle, "main", SQLITE_FCNTL_PERSIST_WAL, &persists))
  }

  /// The size of checked pages.
  package static var pageByteCount: Int { Int(CheckedPages.pageByteCount) }

  /// Number of pages in a write-ahead log of this size.
  package static func pageCount(inLogOf byteCount: Int) -> Int {
    byteCount / (pageByteCount + Int(CheckedPages.frameHeaderByteCount))
  }

  /// With checked pages, a write fails from now on if it would leave less free space on the disk.
  package func keepFree(_ byteCount: UInt64) {
    checkedPages?.freeByteCountMin.store(byteCount, ordering: .relaxed)
  }

  /// The raw values are those of `sqlite3_wal_checkpoint_v2`.
  package enum CheckpointMode: Int32 {
    /// Does not wait for readers.
    case passive = 0
    /// Waits for readers, until all pages are copied.
    case full = 1
    /// Also empties the log.
    case truncate = 3
  }

  /// Copies the write-ahead log into the database, as far as readers and the disk allow.
  /// `pageCount` is the valid pages in the log afterwards.
  package func checkpoint(_ mode: CheckpointMode) throws(SQLiteError) -> (
    isComplete: Bool, pageCount: Int
  ) {
    var count: Int32 = 0
    let status: Int32 = sqlite3_wal_checkpoint_v2(handle, "main", mode.rawValue, &count, nil)
    // After SQLITE_BUSY the count is known, and after SQLITE_FULL it is not.
    if status != SQLITE_BUSY, status != SQLITE_FULL || mode == .passive { try require(status) }
    return (status == SQLITE_OK, Int(count))
  }

  /// Makes a running statement fail. Any thread may call it.
  package func interrupt() { sqlite3_interrupt(handle) }

  /// Rolls back a transaction that was not committed.
  deinit {
    for statement in statements.values { sqlite3_finalize(statement) }
    sqlite3_close(handle)
  }

  private func require(_ status: Int32) throws(SQLiteError) {
    guard status != SQLITE_OK else { return }
    throw SQLiteError(
      description: String(cString: sqlite3_errmsg(handle)),
      isDamage: [SQLITE_CORRUPT, SQLITE_NOTADB].contains(status), isFull: status == SQLITE_FULL)
  }

  /// Runs a statement. `take` gets each row of its result, until it returns false.
  package func run(
    _ text: String, _ values: [Value] = [], _ take: (Row) throws -> Bool = { _ in true }
  ) throws {
    guard let statement = try prepared(text) else { return }
    defer { sqlite3_reset(statement) }
    for (place, value) in zip(Int32(1)..., values) {
      try require(bind(value, to: place, of: statement))
    }
    while true {
      switch sqlite3_step(statement) {
      case SQLITE_ROW: if try !take(Row(statement: statement)) { return }
      case SQLITE_DONE: return
      case let status: return try require(status)
      }
    }
  }

  private func prepared(_ text: String) throws(SQLiteError) -> Handle? {
    if let known = statements[text] { return known }
    var new: Handle?
    try require(sqlite3_prepare_v2(handle, text, -1, &new, nil))
    statements[text] = new
    return new
  }

  private func bind(_ value: Value, to place: Int32, of statement: Handle) -> Int32 {
    switch value {
    case .integer(let number): sqlite3_bind_int64(statement, place, Int64(number))
    case .text(let text):
      sqlite3_bind_text(statement, place, text, Int32(text.utf8.count), csqlite_transient())
    // Without an address an empty blob would be null.
    case .blob(let bytes):
      sqlite3_bind_blob(
        statement, place, bytes.isEmpty ? [0] : bytes, Int32(bytes.count), csqlite_transient())
    case .null: sqlite3_bind_null(statement, place)
    }
  }
}
