import LedgerRecords
import Bytes
import Synchronization

/// A complete file of transaction ids: for each id, the first event with it. Any thread may search
/// it.
final class IDFile: Sendable {
  let shape: IDFileShape
  let pageCount: UInt64
  private let content: any DerivedFile
  private let failureCount = Atomic(0)
  private let replacement = Mutex<IDFile?>(nil)

  /// "SPIDFILE" as a little-endian word.
  private static let magic: UInt64 = 0x454c_4946_4449_5053
  private static let version: UInt64 = 2
  private static let trailerByteCount = 7 * 8 + Digest256.byteCount

  init(_ shape: IDFileShape, pageCount: UInt64, _ content: any DerivedFile) {
    self.shape = shape
    self.pageCount = pageCount
    self.content = content
  }

  /// Opens a file. Throws if it is not the file for these events and positions with this seed.
  init(
    _ content: any DerivedFile, _ events: ClosedRange<EventSequence>, seed: UInt64
  ) throws(DerivedFileProblem) {
    let size = try content.size()
    guard size > UInt64(Self.trailerByteCount) else { throw .damaged }
    let trailer = UnsafeMutableRawBufferPointer.allocate(
      byteCount: Self.trailerByteCount, alignment: 8)
    defer { trailer.deallocate() }
    try content.read(at: size - UInt64(trailer.count), into: trailer)
    func word(_ number: Int) -> UInt64 {
      trailer.load(fromByteOffset: number * 8, as: UInt64.self)
    }
    guard word(0) == Self.magic, word(1) == Self.version, word(2) == seed,
      word(3) == events.lowerBound.rawValue, word(4) == events.upperBound.rawValue,
      (1...size / 2).contains(word(5))
    else { throw .damaged }
    let shape = IDFileShape(seed: seed, events: events, count: word(5))
    let pageByteCount = UInt64(IDFileShape.pageByteCount)
    guard word(6) >= shape.bucketCount, word(6) == size / pageByteCount,
      size % pageByteCount == UInt64(Self.trailerByteCount)
    else { throw .damaged }
    self.shape = shape
    pageCount = word(6)
    self.content = content
    guard self.trailer().elementsEqual(trailer) else { throw .damaged }
  }

  /// The end of the file: seven words and their digest.
  func trailer() -> [UInt8] {
    var writer = ByteWriter(capacity: Self.trailerByteCount)
    for word in [
      Self.magic, Self.version, shape.seed, shape.events.lowerBound.rawValue,
      shape.events.upperBound.rawValue, shape.count, pageCount,
    ] {
      writer.integer(word)
    }
    let digest = Digest256Hasher.digest(writer.bytes.span.bytes)
    digest.withBytes { writer.append(contentsOf: $0) }
    return writer.bytes
  }

  /// Length in bytes.
  var byteCount: UInt64 {
    pageCount * UInt64(IDFileShape.pageByteCount) + UInt64(Self.trailerByteCount)
  }

  /// The file that was made again for the same events, or else this one.
  var current: IDFile { replacement.withLock { $0 }?.current ?? self }

  func replace(with file: IDFile) { replacement.withLock { $0 = file } }

  /// Reads and checks every page.
  func checkAll() throws(DerivedFileProblem) {
    var scanner = IDScanner(self)
    var isSound = true
    while !scanner.isAtEnd { try scanner.read { isSound = isSound && $0.code != nil } }
    guard isSound else { throw .damaged }
  }

  /// Counts a failed read, and returns how many there were.
  func countFailure() -> Int { failureCount.add(1, ordering: .relaxed).newValue }

  func pages(aheadCount: Int = 1) -> IDPages {
    IDPages(shape, pageCount: pageCount, content, aheadCount: aheadCount)
  }

  /// The events that may be the first one with the id at `position`, with their outcomes: usually
  /// none or one. Reads one page, after an overflow two or three.
  func events(
    at position: UInt64
  ) throws(DerivedFileProblem) -> [(sequence: EventSequence, code: OutcomeCode)] {
    let prefix = IDFileShape.prefix(position)
    let low = prefix & (1 << shape.lowBitCount - 1)
    var found: [(sequence: EventSequence, code: OutcomeCode)] = []
    var pages = pages()
    var number = shape.bucket(prefix)
    while number < pageCount {
      let page = try pages.page(number)
      for place in page.places(withLow: low, shape) {
        let entry = shape.entry(page[place], prefix: prefix)
        guard let code = entry.code else { throw .damaged }
        found.append((entry.sequence, code))
      }
      guard page.isFull else { break }
      number += 1
    }
    return found
  }
}

extension IDFileShape {
  /// The layout for the ids of successive files. Precondition: there is one.
  init(merging files: [IDFile]) {
    let (first, last) = (files[0].shape, files[files.count - 1].shape)
    self.init(
      seed: first.seed, events: first.events.lowerBound...last.events.upperBound,
      count: files.reduce(0) { $0 + $1.shape.count })
  }
}
