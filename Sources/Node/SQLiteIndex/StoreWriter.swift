import LedgerRecords
import Books
import Bytes
import SQLite

/// Adds movements to the sums by account and day, and keeps the labels of accounts and the
/// annotations. It changes no row of any other day.
///
/// `@unchecked Sendable`: its owner makes one call at a time, and waits for its end.
package final class StoreWriter: @unchecked Sendable {
  /// The pending change of one account on one day.
  private struct Change {
    let slot: Int
    let day: Day
    var received: Int128 = 0
    var sent: Int128 = 0
    /// The events that were logged outside the day's usual times. They ascend, except where a new
    /// time zone has moved events.
    var displaced: [UInt64] = []
  }

  /// The limit for pending changes and displaced events, and also for accounts. At about 50 MB,
  /// they are written to the database.
  private static let pendingCountMax = 150_000

  /// The maximum number of bytes of labels and annotations in one transaction.
  private static let pairByteCountMax = 16 << 20

  private var files: StoreFiles
  private let terms: IndexedTerms
  private let database: Database
  private var pending: [Change] = []
  /// The places in ``pending``, by slot and day.
  private var pendingPositions: [Int: Int] = [:]
  /// By slot, the place that was used last. Most steps are of the same day, and need no look-up.
  private var lastPlaces: [Int] = []
  /// A slot is valid until the next ``makeRoom()``.
  var accounts = AccountSlots()
  private var displacedCount = 0
  private var isInTransaction = false
  private var pairByteCount = 0
  private var hasWrittenSums = false
  /// The state of the store, including the movements that are not committed yet.
  package var state: StoreState

  /// Opens the store, or makes an empty one. See ``keepFree(_:)``.
  package init(_ path: String, terms: IndexedTerms, keepingFree byteCount: UInt64 = 0) throws {
    files = StoreFiles(path)
    self.terms = terms
    database = try StoreFormat.open(path, mayCreate: true)
    database.keepFree(byteCount)
    // A power cut may lose the last transactions. The log has them.
    for setting in [
      "journal_mode = WAL", "synchronous = NORMAL", "wal_autocheckpoint = 0",
      "cache_size = -16384",
    ] {
      try database.run("PRAGMA " + setting)
    }
    var version = 0
    try database.run("PRAGMA user_version") { row in
      version = row.integer(0)
      return false
    }
    try files.recover(database)
    if version == 0 {
      let tables: [String] =
        StoreFormat.tables + (terms.isOn ? StoreFormat.searchTables : [])
        + StoreFormat.annotationTables
      for text in ["BEGIN"] + tables { try database.run(text) }
      var empty = StoreState()
      empty.termsMark = terms.mark
      try empty.write(to: database)
      try database.run("PRAGMA user_version = \(StoreFormat.version)")
      try database.run("COMMIT")
    } else if version != StoreFormat.version {
      throw StoreDamage(isOfOtherVersion: true)
    }
    state = try StoreState(in: database)
    guard state.termsMark == terms.mark else { throw StoreDamage() }
  }

  /// Whether the transaction has labels or annotations. Otherwise a search needs no commit.
  package var hasPendingPairs: Bool { pairByteCount > 0 }

  /// Whether the transaction has written enough to be worth committing.
  package var isCommitDue: Bool { hasWrittenSums || pairByteCount >= Self.pairByteCountMax }

  /// The size of the store's files.
  package var byteCount: Int { files.byteCount }

  /// From now on, a write fails if it would leave less free space on the disk.
  package func keepFree(_ byteCount: UInt64) { database.keepFree(byteCount) }

  /// Throws if somebody has removed, replaced or shortened one of the store's files.
  package func checkFiles() throws { try files.check() }

  /// Drops what is not committed, and empties the write-ahead log. No call may follow.
  package func close() throws {
    try? database.run("ROLLBACK")
    try files.checkpoint(database, isUrgent: true)
  }

  private func begin() throws {
    if !isInTransaction { try database.run("BEGIN") }
    isInTransaction = true
  }

  /// Notes the metadata that a window's applied operations give accounts.
  package func addLabels(of window: IndexWindow) throws {
    for (place, operation) in window.decoded where window.operations[place].outcome == .applied {
      try addLabels(of: operation)
    }
  }

  private func addLabels(of operation: ClientOperation) throws {
    for member in operation.members where member.metadata != nil && member.accounts.count == 1 {
      var pairs: [SearchTerm] = []
      SearchTerm.forEachText(of: member) { if terms.has($0) { pairs.append($0) } }
      try begin()
      for pair in pairs {
        try database.run(
          "INSERT OR IGNORE INTO labels VALUES (?, ?, ?, ?)",
          [.integer(Int(truncatingIfNeeded: pair.hash))] + StoreFormat.key(member.accounts[0]))
        pairByteCount += 32 + member.accounts[0].name.count
      }
    }
  }

  /// Adds the pairs of a window's applied annotations to the operations that they refer to.
  package func addAnnotations(of window: IndexWindow) throws {
    for (place, operation) in window.decoded {
      let sequence: EventSequence = window.operations[place].sequence
      guard let target = window.annotatedEvents[sequence] else { continue }
      try begin()
      for pair in operation.content.metadata?.pairs ?? [] {
        let row: [Database.Value] = [
          .blob(pair.key), .blob(pair.value), .integer(Int(target.rawValue)),
        ]
        try database.run(
          "REPLACE INTO annotations (key, value, operation, sequence) VALUES (?, ?, ?, ?)",
          row + [.integer(Int(sequence.rawValue))])
        pairByteCount += 3 * (16 + pair.key.count + pair.value.count)
        guard terms.has(key: pair.key) else { continue }
        try database.run("REPLACE INTO annotated VALUES (?, ?, ?)", row)
      }
    }
  }

  /// Adds a step between two of the ``accounts`` on a day, or with a negative amount takes it back.
  /// `displaced` is its event, if that has a time outside ``usualTimes(of:)``.
  func add(_ units: Int128, between slots: (Int, Int), on day: Day, displaced: EventSequence?) {
    let sender = place(of: slots.0, on: day)
    let receiver = place(of: slots.1, on: day)
    pending[sender].sent += units
    pending[receiver].received += units
    guard let displaced else { return }
    for place in [sender, receiver] { pending[place].displaced.append(displaced.rawValue) }
    displacedCount += 2
  }

  private func place(of slot: Int, on day: Day) -> Int {
    while lastPlaces.count <= slot { lastPlaces.append(-1) }
    if case let last = lastPlaces[slot], last >= 0, pending[last].day == day { return last }
    let key: Int = day.number << 32 | slot
    let place: Int = pendingPositions[key] ?? pending.count
    if place == pending.count {
      pendingPositions[key] = place
      pending.append(Change(slot: slot, day: day))
    }
    lastPlaces[slot] = place
    return place
  }

  /// Writes the changes and forgets the accounts, if they take too much memory.
  func makeRoom() throws {
    guard max(accounts.keys.count, pending.count + displacedCount / 16) >= Self.pendingCountMax
    else { return }
    try writePending()
    accounts.removeAll()
  }

  /// Commits everything that was added together with ``state``, which makes it visible to readers.
  package func commit() throws {
    try writePending()
    try state.write(to: database)
    try database.run("COMMIT")
    isInTransaction = false
    hasWrittenSums = false
    pairByteCount = 0
    try files.checkpoint(database)
  }

  /// Writes the pending changes in the order of the table, so that each page is visited once.
  private func writePending() throws {
    try begin()
    hasWrittenSums = true
    let keys: [AccountKey] = accounts.keys
    var rest: ArraySlice<Change> = pending.sorted {
      $0.slot == $1.slot ? $0.day < $1.day : keys[$0.slot] < keys[$1.slot]
    }[...]
    for change in pending { lastPlaces[change.slot] = -1 }
    pending = []
    pendingPositions = [:]
    displacedCount = 0
    while let first = rest.first {
      let block = first.day.number >> StoreFormat.blockShift
      let row = rest.prefix {
        $0.day.number >> StoreFormat.blockShift == block && $0.slot == first.slot
      }
      try write(row, of: keys[first.slot], block: block)
      rest = rest.dropFirst(row.count)
    }
  }

  private func write(
    _ changes: ArraySlice<Change>, of account: AccountKey, block: Int
  ) throws {
    let key = StoreFormat.key(account)
    var days = changes.map { (day: $0.day, received: $0.received, sent: $0.sent) }
    try database.run(
      "SELECT bytes FROM sums WHERE (name, decimals, code, block) = (?, ?, ?, ?)",
      key + [.integer(block)]
    ) { row in
      try StoreFormat.days(of: row.blob(0), block: block) { day, received, sent in
        guard let place = days.prefix(changes.count).firstIndex(where: { $0.day == day }) else {
          return days.append((day, received, sent))
        }
        days[place] = (day, days[place].received + received, days[place].sent + sent)
      }
      return false
    }
    var writer = ByteWriter()
    for (day, received, sent) in days {
      guard received >= 0, sent >= 0 else { throw StoreDamage() }
      writer.integer(UInt8(day.number - block << StoreFormat.blockShift))
      writer.varint128(received)
      writer.varint128(sent)
    }
    try database.run(
      "REPLACE INTO sums VALUES (?, ?, ?, ?, ?)", key + [.integer(block), .blob(writer.bytes)])
    for change in changes where !change.displaced.isEmpty {
      try write(displaced: change.displaced.sorted(), of: account, on: change.day)
    }
  }

  private func write(displaced events: [UInt64], of account: AccountKey, on day: Day) throws {
    var writer = ByteWriter()
    for (event, last) in zip(events, [0] + events) { writer.varint(event - last) }
    let serial = Int(
      truncatingIfNeeded: HashMixer.hash(0..<writer.count, in: writer.bytes.span.bytes, seed: 0))
    try database.run(
      "REPLACE INTO displaced VALUES (?, ?, ?, ?, ?, ?)",
      StoreFormat.key(account) + [.integer(day.number), .integer(serial), .blob(writer.bytes)])
  }
}
