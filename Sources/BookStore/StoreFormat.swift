package import Books
package import Bytes
package import Ledger
import SQLite

/// The store is damaged, of another version, or of another history. It must be made again.
package struct StoreDamage: Error, Sendable {
  package init() {}

  /// Whether an error of the store says so.
  package static func isShown(by error: any Error) -> Bool {
    error is StoreDamage || error is DecodeError || (error as? SQLiteError)?.isDamage == true
  }
}

/// How far the store has followed the log. Its sums are those under this calendar.
package struct StoreState: Sendable {
  package var sequence = EventSequence.zero
  /// The ``EventPosition/mark`` of that event.
  package var mark: UInt64 = 0
  /// The last event at which earlier ones may have moved to other days.
  package var redated = EventSequence.zero
  package var calendar = BookCalendar()

  init() {}

  init(in database: Database) throws {
    var found: [UInt8] = []
    try database.run("SELECT bytes FROM state") { row in
      found = try StoreFormat.opened(row.blob(0), key: [], 0)
      return false
    }
    let bytes = found.span.bytes
    var reader = ByteReader(bytes)
    sequence = EventSequence(try reader.varint(in: bytes))
    mark = try reader.varint(in: bytes)
    redated = EventSequence(try reader.varint(in: bytes))
    calendar = try BookCalendar(from: &reader, in: bytes)
  }

  func write(to database: Database) throws {
    var writer = ByteWriter()
    for number in [sequence.rawValue, mark, redated.rawValue] { writer.varint(number) }
    calendar.encode(into: &writer)
    try database.run(
      "REPLACE INTO state VALUES (1, ?)", [StoreFormat.sealed(writer.bytes, key: [], 0)])
  }
}

/// The tables (Ledger's decision 0006). SQLite has no checksums and no integers of 128
/// bits, so each row has its values in a blob that ends with a hash of them and of its key.
enum StoreFormat {
  static let version = 1
  /// A row of `sums` has the days of one account whose numbers agree above so many bits.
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

  /// The values of the columns `name`, `decimals` and `code`.
  static func key(_ account: AccountKey) -> [Database.Value] {
    [
      .blob(account.name), .integer(account.currency.exponent),
      .blob(Array(account.currency.code.utf8)),
    ]
  }

  private static func hash(_ values: [UInt8], _ key: [UInt8], _ number: Int) -> UInt32 {
    let seed = HashMixer.hash(
      0..<key.count, in: key.span.bytes, seed: UInt64(truncatingIfNeeded: number))
    return UInt32(
      truncatingIfNeeded: HashMixer.hash(0..<values.count, in: values.span.bytes, seed: seed))
  }

  static func sealed(_ values: [UInt8], key: [UInt8], _ number: Int) -> Database.Value {
    .blob(values + withUnsafeBytes(of: hash(values, key, number).littleEndian, Array.init))
  }

  static func opened(_ blob: [UInt8], key: [UInt8], _ number: Int) throws(StoreDamage) -> [UInt8] {
    let values = Array(blob.dropLast(4))
    let check = blob.suffix(4).reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
    guard blob.count >= 4, check == hash(values, key, number) else { throw StoreDamage() }
    return values
  }

  /// Calls `take` with each day of a row of `sums`, and with what the account received and sent.
  static func days(
    of blob: [UInt8], _ account: AccountKey, block: Int, _ take: (Day, Int128, Int128) -> Void
  ) throws {
    let values = try opened(blob, key: account.name, account.salt(block))
    let bytes = values.span.bytes
    var reader = ByteReader(bytes)
    while !reader.isAtEnd {
      let day = Day(block << blockShift + Int(try reader.integer(UInt8.self, in: bytes)))
      take(day, try reader.varint128(in: bytes), try reader.varint128(in: bytes))
    }
  }
}

extension AccountKey {
  /// The rest of a row's key, for its hash.
  func salt(_ number: Int) -> Int { Int(currency.packed) << 20 ^ number }
}

/// The times that belong to some days in any zone of the world, nanoseconds since 1970.
package func usualTimes(of days: Range<Day>) -> Range<Int64> {
  let hour = Day.nanoseconds / 24
  return days.lowerBound.start - 14 * hour..<days.upperBound.start + 12 * hour
}
