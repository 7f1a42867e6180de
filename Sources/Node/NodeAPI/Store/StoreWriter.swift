package import Books
package import Bytes
package import Ledger
import HostLibraries

/// Adds movements to the sums by account and day, and operations to the index of searches. It
/// changes no row of any other day.
///
/// `@unchecked Sendable`: its owner makes one call at a time, and waits for its end.
package final class StoreWriter: @unchecked Sendable {
  private struct Key: Hashable {
    let account: AccountKey
    let day: Day
  }

  private struct Change {
    var received: Int128 = 0
    var sent: Int128 = 0
    /// Ascending, except where a new zone has moved events.
    var displaced: [UInt64] = []
  }

  /// Most changes and displaced events in memory, about 30 MB. Then they are written.
  private static let pendingCountMax = 150_000

  /// Most bytes of words in one transaction.
  private static let wordByteCountMax = 8 << 20

  private var files: StoreFiles
  private let terms: IndexedTerms
  private let database: Database
  private var pending: [Key: Change] = [:]
  private var displacedCount = 0
  private var isInTransaction = false
  private var wordByteCount = 0
  private var hasWrittenSums = false
  /// As of the movements that were added.
  package var state: StoreState

  /// Opens the store, or makes an empty one. See ``keepFree(_:)``.
  package init(_ path: String, terms: IndexedTerms, keepingFree byteCount: UInt64 = 0) throws {
    (files, self.terms) = (StoreFiles(path), terms)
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
      let tables = StoreFormat.tables + (terms.isOn ? StoreFormat.searchTables : [])
      for text in ["BEGIN"] + tables + StoreFormat.conversion(at: .zero) {
        try database.run(text)
      }
      var empty = StoreState()
      empty.termsMark = terms.mark
      try empty.write(to: database)
      try database.run("COMMIT")
    } else if version == 2 {
      let steps: [String] = StoreFormat.conversion(at: try StoreState(in: database).sequence)
      for text in ["BEGIN"] + steps + ["COMMIT"] { try database.run(text) }
    } else if version != StoreFormat.version {
      throw StoreDamage()
    }
    state = try StoreState(in: database)
    guard state.termsMark == terms.mark else { throw StoreDamage() }
  }

  /// Whether a transaction has written enough to be worth its end.
  package var isCommitDue: Bool { hasWrittenSums || wordByteCount >= Self.wordByteCountMax }

  /// Size of its files.
  package var byteCount: Int { files.byteCount }

  /// From now on, a write fails if it would leave less free space on the disk.
  package func keepFree(_ byteCount: UInt64) { database.keepFree(byteCount) }

  /// Throws if somebody has removed, replaced or shortened one of its files.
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

  /// Makes an operation searchable. Precondition: the terms are on, and events ascend.
  package func add(
    _ operation: SearchedOperation, at sequence: EventSequence, _ originals: Originals
  ) throws {
    var words: [UInt8] = []
    words.reserveCapacity(128)
    operation.forEachTerm(originals) {
      if terms.has($0) { $0.appendWord(at: sequence.rawValue, to: &words) }
    }
    try begin()
    try database.run(
      "INSERT INTO terms (rowid, words) VALUES (?, ?)",
      [.integer(Int(sequence.rawValue)), .blob(words)])
    wordByteCount += words.count
  }

  /// Notes the metadata that an applied operation gives accounts. Precondition: the terms are on.
  package func addLabels(of operation: ClientOperation) throws {
    for member in operation.members where member.metadata != nil && member.accounts.count == 1 {
      var pairs: [SearchTerm] = []
      SearchTerm.forEachText(of: member) { if terms.has($0) { pairs.append($0) } }
      try begin()
      for pair in pairs {
        try database.run(
          "INSERT OR IGNORE INTO labels VALUES (?, ?, ?, ?)",
          [.integer(Int(truncatingIfNeeded: pair.hash))] + StoreFormat.key(member.accounts[0]))
      }
    }
  }

  /// Adds a step on a day, or takes it back from there. `time`: the corrected time of its event.
  package func add(_ step: NamedEntry, on day: Day, time: Int64, takesBack: Bool = false) throws {
    guard step.entry.type.movesMoney else { return }
    let units = takesBack ? -step.entry.minorUnits : step.entry.minorUnits
    // Readers check the day of an event, so it may stay listed under an earlier one.
    let isDisplaced = !takesBack && !usualTimes(of: day..<day + 1).contains(time)
    func note(_ change: inout Change, received: Int128, sent: Int128) {
      (change.received, change.sent) = (change.received + received, change.sent + sent)
      if isDisplaced { change.displaced.append(step.entry.sequence.rawValue) }
    }
    note(&pending[Key(account: step.sender, day: day), default: Change()], received: 0, sent: units)
    note(
      &pending[Key(account: step.receiver, day: day), default: Change()], received: units, sent: 0)
    if isDisplaced { displacedCount += 2 }
    if pending.count + displacedCount / 16 >= Self.pendingCountMax { try writePending() }
  }

  /// Shows all that was added to readers, with ``state``.
  package func commit() throws {
    try writePending()
    try state.write(to: database)
    try database.run("COMMIT")
    (isInTransaction, hasWrittenSums, wordByteCount) = (false, false, 0)
    try files.checkpoint(database)
  }

  /// In the order of the table, so each page is visited once.
  private func writePending() throws {
    try begin()
    hasWrittenSums = true
    var rest = pending.sorted {
      $0.key.account == $1.key.account ? $0.key.day < $1.key.day : $0.key.account < $1.key.account
    }[...]
    (pending, displacedCount) = ([:], 0)
    while let first = rest.first?.key {
      let block = first.day.number >> StoreFormat.blockShift
      let row = rest.prefix {
        $0.key.day.number >> StoreFormat.blockShift == block && $0.key.account == first.account
      }
      try write(row, of: first.account, block: block)
      rest = rest.dropFirst(row.count)
    }
  }

  private func write(
    _ changes: ArraySlice<(key: Key, value: Change)>, of account: AccountKey, block: Int
  ) throws {
    let key = StoreFormat.key(account)
    var days = changes.map { (day: $0.key.day, received: $0.value.received, sent: $0.value.sent) }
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
    for (place, change) in changes where !change.displaced.isEmpty {
      try write(displaced: change.displaced.sorted(), of: account, on: place.day)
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
