import Glibc
import HostFiles
import SQLite
import SegmentLog

/// The files of a store, as its writer sees them: the database, its write-ahead log, and the marker
/// of an unfinished checkpoint.
///
/// A checkpoint copies the log's pages into the database. Until it has emptied the log, the
/// database is right only together with all of these pages, but SQLite silently drops a corrupted
/// end of the log when it starts. The marker therefore says how many pages the log must have. Once
/// all pages are copied, it also names that log: an empty log or a later one is then just as good.
package struct StoreFiles {
  /// Whenever the log has grown by so much, a checkpoint is tried.
  private static let logByteCountMax: Int = 4 << 20
  /// From this size of the log on, a checkpoint waits longer for readers.
  private static let urgentByteCount: Int = 256 << 20

  private let path: String
  /// The database and the log, as they were last seen.
  private var lastSeenFiles: [stat] = []
  /// The size of the log when readers last kept a checkpoint from ending.
  private var triedByteCount: Int = 0

  package init(_ path: String) { self.path = path }

  private var markerPath: String { path + "-checkpoint" }

  /// The database and the log. A missing file has only zeros.
  private var present: [stat] {
    [path, path + "-wal"].map { path in
      var status = stat()
      return stat(path, &status) == 0 ? status : stat()
    }
  }

  var byteCount: Int { present.reduce(0) { $0 + $1.st_size } }

  /// Removes the store's files. The database goes first, because without its write-ahead log it
  /// could be mistaken for a complete store.
  package func remove() {
    for ending in ["", "-wal", "-shm", "-sums", "-checkpoint"] { unlink(path + ending) }
  }

  /// Throws if somebody has removed, replaced or shortened a file since the last call.
  mutating func check() throws(StoreDamage) {
    let present: [stat] = present
    guard present[0].st_ino != 0,
      zip(lastSeenFiles, present).allSatisfy({ $0.st_ino == $1.st_ino && $0.st_size <= $1.st_size })
    else { throw StoreDamage() }
    lastSeenFiles = present
  }

  /// Finishes a checkpoint that a crash has interrupted. Throws if the log has lost pages of it.
  mutating func recover(_ database: Database) throws {
    guard let text = try? PosixFileSystem().content(markerPath) else { return }
    let words: [Substring] = String(decoding: text, as: UTF8.self).split(separator: " ")
    guard let count = words.first.flatMap({ Int($0) }) else { throw StoreDamage() }
    if words.count < 2 || logName == String(words[1]) {
      guard try database.checkpoint(.passive).pageCount >= count else { throw StoreDamage() }
    }
    try checkpoint(database, isUrgent: true)
  }

  /// The salt in the log's header, which changes whenever SQLite begins the log again. It is nil if
  /// the log is empty.
  private var logName: String? {
    let descriptor: Int32 = open(path + "-wal", O_RDONLY | O_CLOEXEC)
    defer { if descriptor >= 0 { close(descriptor) } }
    var salt: UInt64 = 0
    return pread(descriptor, &salt, 8, 16) == 8 ? String(salt, radix: 16) : nil
  }

  private func mark(_ text: String) throws {
    let files = PosixFileSystem()
    try files.replace(markerPath, with: Array(text.utf8))
    try files.syncDirectory(String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]))
  }

  /// Moves the log into the database, if it is long. Readers delay that, and not the writer.
  mutating func checkpoint(_ database: Database, isUrgent: Bool = false) throws {
    try check()
    let size: Int = lastSeenFiles[1].st_size
    guard size > 0 else { return _ = unlink(markerPath) }
    guard isUrgent || size > triedByteCount + Self.logByteCountMax else { return }
    let count: Int = Database.pageCount(inLogOf: size)
    try mark("\(count)")
    try database.run("PRAGMA busy_timeout = \(isUrgent || size > Self.urgentByteCount ? 2000 : 50)")
    triedByteCount = size
    guard try database.checkpoint(.full).isComplete else { return }
    try mark("\(count) \(logName ?? "0")")
    guard try database.checkpoint(.truncate).isComplete else { return }
    unlink(markerPath)
    triedByteCount = 0
    lastSeenFiles[1].st_size = 0
  }
}
