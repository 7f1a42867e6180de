/// Checksums for the pages of a database, which SQLite does not have: damage would give wrong rows,
/// or none.
///
/// SQLite leaves the last bytes of each page to us. A file's functions (`sqlite3_io_methods`) are
/// replaced by a copy whose `xWrite` fills these bytes, and whose `xRead` checks them. The
/// write-ahead log has checksums of its own.
final class CheckedPages {
  static let pageByteCount: Int32 = 4096
  static let reservedByteCount: Int32 = 8

  /// A `sqlite3_file` begins with the address of its functions.
  typealias File = UnsafeMutablePointer<UnsafeMutablePointer<Int>>
  private typealias Transfer =
    @convention(c) (OpaquePointer, UnsafeMutableRawPointer, Int32, Int64) -> Int32

  /// Version 3 has so many words. After them, the copy has the two original functions.
  private static let wordCount = 19
  private static let (readPlace, writePlace) = (2, 3)
  private static let corrupt: Int32 = 11
  private static let shortRead: Int32 = 522

  private let functions = UnsafeMutablePointer<Int>.allocate(capacity: wordCount + 2)

  /// Keep it until the file is closed. Nil if the file has functions of another version.
  init?(_ file: File) {
    guard UnsafeRawPointer(file.pointee).load(as: Int32.self) == 3 else { return nil }
    functions.initialize(from: file.pointee, count: Self.wordCount)
    (functions + Self.wordCount).initialize(from: file.pointee + Self.readPlace, count: 2)
    let read: Transfer = { CheckedPages.read($0, $1, $2, $3) }
    let write: Transfer = { CheckedPages.write($0, $1, $2, $3) }
    UnsafeMutableRawPointer(functions + Self.readPlace).storeBytes(of: read, as: Transfer.self)
    UnsafeMutableRawPointer(functions + Self.writePlace).storeBytes(of: write, as: Transfer.self)
    file.pointee = functions
  }

  deinit { functions.deallocate() }

  private static func original(_ place: Int, of file: OpaquePointer) -> Transfer {
    UnsafeRawPointer(File(file).pointee + wordCount + place - readPlace).load(as: Transfer.self)
  }

  /// Each step is a bijection, so a change of one word always shows.
  private static func checksum(_ page: UnsafeRawPointer, at offset: Int64) -> UInt64 {
    var sum = UInt64(truncatingIfNeeded: offset) &+ 1
    for place in stride(from: 0, to: Int(pageByteCount - reservedByteCount), by: 8) {
      sum =
        (sum ^ page.loadUnaligned(fromByteOffset: place, as: UInt64.self)) &* 0x9e37_79b9_7f4a_7c15
      sum ^= sum >> 32
    }
    return sum
  }

  private static func read(
    _ file: OpaquePointer, _ page: UnsafeMutableRawPointer, _ count: Int32, _ offset: Int64
  ) -> Int32 {
    let status = original(readPlace, of: file)(file, page, count, offset)
    // Shorter reads are of the header, which is read again with its page.
    guard count >= 512, status == 0 || status == shortRead else { return status }
    let isWhole =
      status == 0 && count == pageByteCount
      && page.loadUnaligned(fromByteOffset: Int(count - reservedByteCount), as: UInt64.self)
        == checksum(page, at: offset)
    return isWhole ? 0 : corrupt
  }

  private static func write(
    _ file: OpaquePointer, _ page: UnsafeMutableRawPointer, _ count: Int32, _ offset: Int64
  ) -> Int32 {
    if count == pageByteCount {
      page.storeBytes(
        of: checksum(page, at: offset), toByteOffset: Int(count - reservedByteCount),
        as: UInt64.self)
    }
    return original(writePlace, of: file)(file, page, count, offset)
  }
}
