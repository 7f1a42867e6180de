import Bytes

/// Reads the pages of a file of transaction ids, `aheadCount` at a time.
struct IDPages: ~Copyable {
  private let shape: IDFileShape
  private var pages: CheckedPages

  init(
    _ shape: IDFileShape, pageCount: UInt64, _ content: any DerivedFile, aheadCount: Int = 1
  ) {
    self.shape = shape
    pages = CheckedPages(content, seed: shape.seed, pageCount: pageCount, aheadCount: aheadCount)
  }

  /// A page whose check holds. Valid until the next call.
  mutating func page(_ number: UInt64) throws(DerivedFileProblem) -> IDPage {
    let page = IDPage(try pages.page(number), shape)
    guard page.count <= shape.pageEntryCountMax else { throw .damaged }
    return page
  }
}

/// A page in memory.
struct IDPage {
  let start: UnsafeRawPointer
  /// Number of entries.
  let count: Int
  /// Whether ids of the page's bucket may be in the next page.
  let isFull: Bool
  private let entryByteCount: Int
  private let mask: UInt128

  fileprivate init(_ start: UnsafeRawPointer, _ shape: IDFileShape) {
    self.start = start
    count = Int(start.load(fromByteOffset: IDFileShape.pageCountOffset, as: UInt16.self))
    isFull = count == shape.pageEntryCountMax
    entryByteCount = shape.entryByteCount
    mask = 1 << UInt128(shape.entryByteCount * 8) - 1
  }

  /// The entries with these low bits of a prefix. Those are at most 40, so one word has them.
  func places(withLow low: UInt64, _ shape: IDFileShape) -> [Int] {
    let shift: UInt64 = shape.eventBitCount + IDFileShape.outcomeBitCount
    let mask: UInt64 = (1 << shape.lowBitCount - 1) << (shift % 8)
    let wanted: UInt64 = low << (shift % 8)
    var (places, next) = ([Int](), start + Int(shift / 8))
    for place in 0..<count {
      if next.loadUnaligned(as: UInt64.self) & mask == wanted { places.append(place) }
      next += entryByteCount
    }
    return places
  }

  /// The bits of an entry. What follows the last entry of a page is long enough to be read too.
  @inline(__always)
  subscript(entry: Int) -> UInt128 {
    start.loadUnaligned(fromByteOffset: entry * entryByteCount, as: UInt128.self) & mask
  }
}

/// Reads all ids of a file in the order of their pages.
struct IDScanner: ~Copyable {
  private let file: IDFile
  private var pages: IDPages
  private var next: UInt64
  private var wasFull = false

  private static let aheadCount = 64

  init(_ file: IDFile, from page: UInt64 = 0) {
    (self.file, next) = (file, page)
    pages = file.pages(aheadCount: Self.aheadCount)
  }

  /// Whether all pages were read.
  var isAtEnd: Bool { next == file.pageCount }

  /// Whether a page that was not read yet may contain a prefix below `limit`.
  func mayHave(below limit: UInt64) -> Bool {
    guard next < file.pageCount else { return false }
    let earliest = wasFull ? next - min(next, IDFileShape.overflowPageCountMax) : next
    return file.shape.start(ofBucket: earliest) < limit
  }

  /// Reads the next page.
  @inline(__always)
  mutating func read(_ body: (IDEntry) -> Void) throws(DerivedFileProblem) {
    let shape = file.shape
    let page = try pages.page(next)
    let end = shape.start(ofBucket: next + 1)
    let lowMask: UInt64 = 1 << shape.lowBitCount - 1
    for entry in 0..<page.count {
      let word = page[entry]
      // The greatest prefix before the page's end that has these low bits.
      let prefix = end - 1 - ((end - 1 - shape.low(word)) & lowMask)
      body(shape.entry(word, prefix: prefix))
    }
    wasFull = page.isFull
    next += 1
  }
}
