import Glibc
import Synchronization

/// What all connections to one database share.
final class CheckedPages: Sendable {
  static let pageByteCount: Int32 = 4096
  static let reservedByteCount: Int32 = 8
  /// The size of the header before each page of the write-ahead log. The log itself has a header of
  /// 32 bytes.
  static let frameHeaderByteCount: Int32 = 24

  private struct Known { weak var pages: CheckedPages? }
  private static let byInode: Mutex<[[UInt]: Known]> = Mutex([:])

  /// The checksums of the pages in the write-ahead log, by their offsets.
  let walChecksums: Mutex<[Int64: UInt64]> = Mutex([:])
  /// The files do not grow if that would leave less free space on the disk.
  let freeByteCountMin: Atomic<UInt64> = Atomic(0)
  /// The file that repeats the checksum of each page of the database; zero where it is not known.
  /// A page whose last write was lost has a valid checksum of its own, but not this one.
  let checksumFile: Int32

  private init(_ path: String) {
    checksumFile = open(path + "-sums", O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
  }

  deinit { if checksumFile >= 0 { close(checksumFile) } }

  /// Returns whether a page is the one that was written last. The first is exempt: after a crash,
  /// SQLite reads it before it has found the newer one in its log.
  func isCurrent(_ sum: UInt64, at offset: Int64) -> Bool {
    var known: UInt64 = 0
    return offset == 0 || pread(checksumFile, &known, 8, Self.place(offset)) != 8 || known == 0
      || known == sum
  }

  func record(_ sum: UInt64, at offset: Int64) -> Bool {
    withUnsafeBytes(of: sum) { pwrite(checksumFile, $0.baseAddress, 8, Self.place(offset)) == 8 }
  }

  private static func place(_ offset: Int64) -> Int { Int(offset) / Int(pageByteCount) * 8 }

  /// Returns the shared state of the database that is currently at a path.
  static func at(_ path: String) -> CheckedPages {
    var status = stat()
    guard stat(path, &status) == 0 else { return CheckedPages(path) }
    return byInode.withLock { all in
      let pages: CheckedPages = all[[status.st_dev, status.st_ino]]?.pages ?? CheckedPages(path)
      all = all.filter { $0.value.pages != nil }
      all[[status.st_dev, status.st_ino]] = Known(pages: pages)
      return pages
    }
  }
}
