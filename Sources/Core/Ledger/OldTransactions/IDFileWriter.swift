import LedgerRecords
import Bytes

/// Writes a file of transaction ids, bucket by bucket.
struct IDFileWriter: ~Copyable {
  let shape: IDFileShape
  private let content: any DerivedFile
  /// Takes the ids too.
  private let filter: IDFilter?
  /// Pages that are not written to the file yet.
  private let memory: UnsafeMutableRawBufferPointer
  /// Offset of the memory in the file.
  private var offset: UInt64 = 0
  private var syncedOffset: UInt64 = 0
  /// The page that is being filled, and its number of entries.
  private var page: UInt64 = 0
  private var used = 0
  private var written: UInt64 = 0
  /// The ids of one call in the order of their buckets, and where each bucket begins.
  private var sorted = FlatStorage<IDEntry>(capacity: 64)
  private var starts = FlatStorage<UInt32>(capacity: 64)

  private static let bufferedPageCount = 64
  /// The file is synced after this many written bytes, so that the log's own syncs never wait for
  /// more.
  private static let syncByteCount: UInt64 = 8 << 20

  /// A writer to an empty file. Adds the ids to `filter` too.
  init(_ shape: IDFileShape, _ content: any DerivedFile, filter: IDFilter? = nil) {
    self.shape = shape
    self.content = content
    self.filter = filter
    memory = .allocate(
      byteCount: Self.bufferedPageCount * IDFileShape.pageByteCount, alignment: 16)
    memory.initializeMemory(as: UInt8.self, repeating: 0)
  }

  deinit { memory.deallocate() }

  /// Writes all ids of these buckets, in any order. The calls' buckets ascend without gaps.
  mutating func write(
    _ entries: borrowing FlatStorage<IDEntry>, of buckets: Range<UInt64>
  ) throws(DerivedFileProblem) {
    starts.reset(count: buckets.count + 1, filledWith: 0)
    for index in 0..<entries.count {
      starts[Int(shape.bucket(entries[index].prefix) - buckets.lowerBound) + 1] += 1
    }
    for bucket in 0..<buckets.count { starts[bucket + 1] += starts[bucket] }
    sorted.reset(count: entries.count, filledWith: IDEntry(prefix: 0, packed: 0))
    for index in 0..<entries.count {
      let bucket = Int(shape.bucket(entries[index].prefix) - buckets.lowerBound)
      sorted[Int(starts[bucket])] = entries[index]
      starts[bucket] += 1
    }
    for index in 0..<sorted.count { try add(sorted[index]) }
    filter?.insert(sorted)
  }

  @inline(__always)
  private mutating func add(_ entry: IDEntry) throws(DerivedFileProblem) {
    let bucket = shape.bucket(entry.prefix)
    while page < bucket || used == shape.pageEntryCountMax { try finishPage() }
    guard page - bucket <= IDFileShape.overflowPageCountMax else { throw .crowded }
    // Longer than the entry: the rest is zero, and written again with what follows.
    start.storeBytes(
      of: shape.word(entry), toByteOffset: used * shape.entryByteCount, as: UInt128.self)
    used += 1
    written += 1
  }

  /// Where the current page begins in memory.
  private var start: UnsafeMutableRawPointer {
    guard let base = memory.baseAddress else { preconditionFailure("the buffer has memory") }
    return base + (Int(page) % Self.bufferedPageCount) * IDFileShape.pageByteCount
  }

  private mutating func finishPage() throws(DerivedFileProblem) {
    start.storeBytes(of: UInt16(used), toByteOffset: IDFileShape.pageCountOffset, as: UInt16.self)
    CheckedPages.seal(start, number: page, seed: shape.seed)
    page += 1
    used = 0
    if page.isMultiple(of: UInt64(Self.bufferedPageCount)) { try flush(Self.bufferedPageCount) }
  }

  /// Writes the first `count` pages in memory to the file.
  private mutating func flush(_ count: Int) throws(DerivedFileProblem) {
    guard count > 0 else { return }
    let bytes = UnsafeRawBufferPointer(memory)[..<(count * IDFileShape.pageByteCount)]
    try append(UnsafeRawBufferPointer(rebasing: bytes))
    memory.initializeMemory(as: UInt8.self, repeating: 0)
  }

  private mutating func append(_ bytes: UnsafeRawBufferPointer) throws(DerivedFileProblem) {
    try content.write(bytes, at: offset)
    offset += UInt64(bytes.count)
    guard offset - syncedOffset >= Self.syncByteCount else { return }
    try content.sync()
    syncedOffset = offset
  }

  /// Writes the trailer, and returns the file when it is durable. Precondition: all ids are
  /// written.
  consuming func finish() throws(DerivedFileProblem) -> IDFile {
    precondition(written == shape.count, "a file has as many ids as it says")
    while page < shape.bucketCount || used > 0 { try finishPage() }
    try flush(Int(page) % Self.bufferedPageCount)
    let file = IDFile(shape, pageCount: page, content)
    let trailer = file.trailer()
    var problem: DerivedFileProblem?
    trailer.withUnsafeBytes { bytes in
      do throws(DerivedFileProblem) { try content.write(bytes, at: offset) } catch {
        problem = error
      }
    }
    if let problem { throw problem }
    try content.sync()
    return file
  }
}

extension IDFileWriter {
  /// Buckets that are merged together.
  private static let mergedBucketCount: UInt64 = 64

  /// Writes the ids of transactions that are in memory.
  consuming func write(
    _ recent: borrowing RecentTransactions, _ offsets: Range<Int>
  ) throws(DerivedFileProblem) -> IDFile {
    var entries = FlatStorage<IDEntry>(capacity: offsets.count)
    for offset in offsets {
      let transaction = recent.entry(at: offset)
      entries.append(
        IDEntry(
          prefix: IDFileShape.prefix(transaction.key.position(seed: shape.seed)),
          packed: transaction.sequence.rawValue << IDFileShape.outcomeBitCount
            | UInt64(transaction.codeNumber)))
    }
    try write(entries, of: 0..<shape.bucketCount)
    return try finish()
  }

  /// Writes the ids of all these files, in the order of their prefixes.
  consuming func write(merging files: [IDFile]) throws(DerivedFileProblem) -> IDFile {
    var scanners = IDScanners(files)
    var window = FlatStorage<IDEntry>(capacity: 64)
    // Ids of later buckets that were on the pages read so far.
    var later = FlatStorage<IDEntry>(capacity: 64)
    for first in stride(from: 0, to: shape.bucketCount, by: Int(Self.mergedBucketCount)) {
      let buckets = first..<min(first + Self.mergedBucketCount, shape.bucketCount)
      let limit = shape.start(ofBucket: buckets.upperBound)
      window.removeAll()
      var kept = 0
      for index in 0..<later.count {
        if later[index].prefix < limit {
          window.append(later[index])
        } else {
          later[kept] = later[index]
          kept += 1
        }
      }
      later.shrink(to: kept)
      try scanners.read(below: limit) { entry in
        if entry.prefix < limit { window.append(entry) } else { later.append(entry) }
      }
      try write(window, of: buckets)
    }
    return try finish()
  }
}

/// The scanners of several files.
private struct IDScanners: ~Copyable {
  private var scanners: [ScannerBox]

  private final class ScannerBox {
    var scanner: IDScanner

    init(_ scanner: consuming IDScanner) { self.scanner = scanner }
  }

  init(_ files: [IDFile]) {
    scanners = files.map { ScannerBox(IDScanner($0)) }
  }

  /// Reads all pages that may contain prefixes below `limit`.
  @inline(__always)
  mutating func read(below limit: UInt64, _ body: (IDEntry) -> Void) throws(DerivedFileProblem) {
    for box in scanners {
      while box.scanner.mayHave(below: limit) { try box.scanner.read(body) }
    }
  }
}
