import CSQLite
import Glibc
import Synchronization

/// An open database file or write-ahead log whose pages have checksums. Without them, damage would
/// give wrong rows, or none.
///
/// In the database, SQLite leaves the last bytes of each page to us. It checks its log only when
/// it recovers after a crash, so the checksums of logged pages are kept in memory.
final class CheckedFile {
  private typealias File = UnsafeMutablePointer<sqlite3_file>

  /// The name of the file system that opens checked files. Its first use registers it.
  static let systemName: String = {
    let name = "syncpay-checked"
    let system = UnsafeMutablePointer<sqlite3_vfs>.allocate(capacity: 1)
    system.initialize(to: baseSystem.pointee)
    system.pointee.zName = UnsafePointer(strdup(name))
    system.pointee.xOpen = { _, name, file, flags, granted in
      let base: UnsafeMutablePointer<sqlite3_vfs> = CheckedFile.baseSystem
      let status: Int32 = base.pointee.xOpen(base, name, file, flags, granted)
      let isLog: Bool = flags & SQLITE_OPEN_WAL != 0
      if status == SQLITE_OK, isLog || flags & SQLITE_OPEN_MAIN_DB != 0, let name, let file {
        _ = CheckedFile(file, path: String(cString: name), isLog: isLog)
      }
      return status
    }
    sqlite3_vfs_register(system, 0)
    return name
  }()

  /// This file system keeps the index of the write-ahead log in memory. The usual one maps a file
  /// for it, which has no checksums, and whose truncation ends the process with SIGBUS.
  private static var baseSystem: UnsafeMutablePointer<sqlite3_vfs> { sqlite3_vfs_find("unix-excl") }

  /// The methods that SQLite calls, followed by the object that they belong to.
  private struct Methods {
    var table: sqlite3_io_methods
    let owner: Unmanaged<CheckedFile>
  }

  /// The size of the header at the start of a database.
  private static let headerByteCount: Int64 = 100
  /// SQLITE_IOERR_SHORT_READ. Swift does not import that macro.
  private static let shortRead: Int32 = SQLITE_IOERR | 2 << 8
  /// The free space is checked whenever a file has grown by so much.
  private static let growthByteCount: Int64 = 64 << 10

  private let file: File
  private let original: UnsafePointer<sqlite3_io_methods>
  private let methods = UnsafeMutablePointer<Methods>.allocate(capacity: 1)
  private let path: String
  private let isLog: Bool
  private let pages: CheckedPages
  /// The size up to which the file may grow without a look at the disk.
  private var allowedEnd: Int64 = 0

  /// Replaces the file's methods. It lives until the file is closed.
  private init(_ file: File, path: String, isLog: Bool) {
    self.file = file
    original = file.pointee.pMethods
    self.path = path
    self.isLog = isLog
    pages = CheckedPages.at(isLog ? String(path.dropLast("-wal".count)) : path)
    var table: sqlite3_io_methods = original.pointee
    // With version 3, a library that maps files into memory would bypass the checks.
    table.iVersion = min(table.iVersion, 2)
    table.xRead = { file, bytes, count, offset in
      let part = UnsafeMutableRawBufferPointer(start: bytes, count: Int(count))
      return CheckedFile.of(file).takeUnretainedValue().read(part, at: offset)
    }
    table.xWrite = { file, bytes, count, offset in
      let part = UnsafeMutableRawBufferPointer(start: .init(mutating: bytes), count: Int(count))
      return CheckedFile.of(file).takeUnretainedValue().write(part, at: offset)
    }
    table.xSync = { file, flags in CheckedFile.of(file).takeUnretainedValue().sync(flags) }
    table.xClose = { file in CheckedFile.of(file).takeRetainedValue().close() }
    methods.initialize(to: Methods(table: table, owner: .passRetained(self)))
    file.pointee.pMethods = UnsafeRawPointer(methods).assumingMemoryBound(
      to: sqlite3_io_methods.self)
  }

  deinit { methods.deallocate() }

  private static func of(_ file: File?) -> Unmanaged<CheckedFile> {
    guard let table = file?.pointee.pMethods else { preconditionFailure("the file is open") }
    return UnsafeRawPointer(table).load(as: Methods.self).owner
  }

  private func close() -> Int32 {
    file.pointee.pMethods = original
    return original.pointee.xClose(file)
  }

  private func sync(_ flags: Int32) -> Int32 {
    // If this fails, a checksum will not fit after a power cut, which counts as damage.
    if !isLog { fdatasync(pages.checksumFile) }
    return original.pointee.xSync(file, flags)
  }

  private static let pageByteCount = Int(CheckedPages.pageByteCount)
  private static let contentByteCount: Int = pageByteCount - Int(CheckedPages.reservedByteCount)

  /// Computes the checksum of the page at the end of `bytes`. Each round is a bijection, so a
  /// change of one word is always detected.
  private static func checksum(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int64) -> UInt64 {
    guard let start = bytes.baseAddress, bytes.count >= pageByteCount else {
      preconditionFailure("a checksum covers a whole page")
    }
    let page = UnsafeRawPointer(start + bytes.count - pageByteCount)
    var sum = UInt64(truncatingIfNeeded: offset) &+ 1
    var place = 0
    while place < contentByteCount {
      sum =
        (sum ^ page.loadUnaligned(fromByteOffset: place, as: UInt64.self)) &* 0x9e37_79b9_7f4a_7c15
      (sum, place) = (sum ^ sum >> 32, place &+ 8)
    }
    return sum
  }

  // MARK: - Reading

  private func readUnchecked(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
    original.pointee.xRead(file, bytes.baseAddress, Int32(bytes.count), offset)
  }

  private func read(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
    if isLog { return readLog(bytes, at: offset) }
    // SQLite reads the header before it has looked for a newer first page in its log. It reads the
    // header again with that page.
    if offset + Int64(bytes.count) <= Self.headerByteCount {
      return readUnchecked(bytes, at: offset)
    }
    let skipped: Int = Int(offset) % Self.pageByteCount
    guard skipped + bytes.count <= Self.pageByteCount else { return SQLITE_CORRUPT }
    if bytes.count == Self.pageByteCount { return readPage(bytes, at: offset) }
    // From version 3.45 on, SQLite reads only the used part of an overflow page.
    return withUnsafeTemporaryAllocation(byteCount: Self.pageByteCount, alignment: 8) { page in
      let status: Int32 = readPage(page, at: offset - Int64(skipped))
      if status == SQLITE_OK { bytes.copyBytes(from: page[skipped..<skipped + bytes.count]) }
      return status
    }
  }

  /// Reads a whole page of the database, and checks it.
  private func readPage(_ page: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
    let status: Int32 = readUnchecked(page, at: offset)
    guard status == SQLITE_OK else { return status == Self.shortRead ? SQLITE_CORRUPT : status }
    let sum: UInt64 = Self.checksum(page, at: offset)
    let stored = page.loadUnaligned(fromByteOffset: Self.contentByteCount, as: UInt64.self)
    return stored == sum && pages.isCurrent(sum, at: offset) ? SQLITE_OK : SQLITE_CORRUPT
  }

  private func readLog(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
    let status: Int32 = readUnchecked(bytes, at: offset)
    // Shorter reads are of headers, which SQLite checks itself.
    guard bytes.count >= 512, status == SQLITE_OK || status == Self.shortRead else { return status }
    let skipped: Int = bytes.count - Self.pageByteCount
    let isFrame: Bool = skipped == CheckedPages.frameHeaderByteCount
    guard status == SQLITE_OK, skipped == 0 || isFrame else { return SQLITE_CORRUPT }
    let start: Int64 = offset + Int64(skipped)
    let sum: UInt64 = Self.checksum(bytes, at: start)
    return pages.walChecksums.withLock { known in
      // A recovery reads whole frames, and checks them itself.
      if isFrame, known[start] == nil { known[start] = sum }
      return known[start] == sum ? SQLITE_OK : SQLITE_CORRUPT
    }
  }

  // MARK: - Writing

  private func write(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int32 {
    if isLog, offset == 0 {
      // SQLite has restarted the write-ahead log.
      allowedEnd = 0
      pages.walChecksums.withLock { $0 = [:] }
    }
    guard hasRoom(upTo: offset + Int64(bytes.count)) else { return SQLITE_FULL }
    if bytes.count == Self.pageByteCount {
      let sum: UInt64 = Self.checksum(bytes, at: offset)
      if isLog {
        pages.walChecksums.withLock { $0[offset] = sum }
      } else {
        guard pages.record(sum, at: offset) else { return SQLITE_FULL }
        bytes.storeBytes(of: sum, toByteOffset: Self.contentByteCount, as: UInt64.self)
      }
    }
    return original.pointee.xWrite(file, bytes.baseAddress, Int32(bytes.count), offset)
  }

  private func hasRoom(upTo end: Int64) -> Bool {
    var file = stat()
    var disk = statvfs()
    guard end > allowedEnd, stat(path, &file) == 0, statvfs(path, &disk) == 0 else { return true }
    if end <= file.st_size {
      allowedEnd = Int64(file.st_size)
      return true
    }
    let kept: UInt64 = pages.freeByteCountMin.load(ordering: .relaxed)
    guard kept == 0 || disk.f_bavail * disk.f_frsize >= kept + UInt64(Self.growthByteCount) else {
      return false
    }
    allowedEnd = end + Self.growthByteCount
    return true
  }
}
