import LedgerRecords
import Bytes

/// What a segment has of an account at a position.
enum RowLookup {
  /// The last row that starts at or before the position. It comes with the account's links if it is
  /// known to be the account's first row in the segment.
  case found([Entry], earlier: SegmentLinks?)
  /// All of the account's entries in the segment come after the position.
  case earlier(SegmentLinks)
  /// The account has no entries in the segment.
  case absent
}

/// The results of one segment in a file (<doc:SegmentResults>). Every byte that is used has been
/// checked.
struct ResultsFile: Sendable {
  static let pageByteCount = 4096
  /// Where a page has its check.
  static let checkOffset = pageByteCount - 8
  /// "SPRESULT" as a little-endian word.
  fileprivate static let magic: UInt64 = 0x544c_5553_4552_5053
  fileprivate static let version: UInt64 = 4
  fileprivate static let trailerByteCount = 6 * 8

  private let file: any DerivedFile
  let segment: SegmentFacts
  /// The pages with steps. Those before them have rows.
  private let stepPages: Range<UInt64>
  private let stretchCount: Int
  private let trailer: [UInt8]
  /// The total number of pages. Those after the steps hold the tree of outcomes.
  private var pageCount: UInt64 { stepPages.upperBound + segment.outcomePageCount }

  /// Whether opening the file again would give the same: it is neither removed nor replaced, and
  /// still ends with its trailer.
  var isCurrent: Bool { file.isLinked && (try? Self.end(of: file)) == trailer }

  /// Opens the results of a segment. Throws if the file has others.
  init(_ file: any DerivedFile, of segment: SegmentFacts) throws(DerivedFileProblem) {
    self.file = file
    self.segment = segment
    let trailer: [UInt8] = try Self.end(of: file)
    self.trailer = trailer
    func word(_ number: Int) -> UInt64 {
      UInt64(trailer.span.bytes.unsafeLoadUnaligned(fromByteOffset: 8 * number, as: UInt32.self))
    }
    stepPages = word(2)..<word(2) + word(3)
    stretchCount = Int(word(4))
    guard trailer == Self.trailer(of: segment, stepPages: stepPages, stretchCount: stretchCount)
    else { throw .damaged }
  }

  /// Returns the last bytes of a file, which should be its trailer.
  private static func end(of file: any DerivedFile) throws(DerivedFileProblem) -> [UInt8] {
    let size: UInt64 = try file.size()
    guard size >= trailerByteCount else { throw .damaged }
    return try file.bytes(at: size - UInt64(trailerByteCount), trailerByteCount)
  }

  static func trailer(
    of segment: SegmentFacts, stepPages: Range<UInt64>, stretchCount: Int
  ) -> [UInt8] {
    var writer = ByteWriter()
    let counts = [stepPages.lowerBound, UInt64(stepPages.count), UInt64(stretchCount)]
    for word in [magic, version] + counts { writer.integer(word) }
    let check = segment.check(writer.bytes.span.bytes, part: .max)
    writer.integer(check)
    return writer.bytes
  }

  /// Reads `count` bytes and the check that follows them.
  private func readChecked(part: UInt64, count: Int) throws(DerivedFileProblem) -> [UInt8] {
    let bytes = try file.bytes(at: part * UInt64(Self.pageByteCount), count + 8)
    let span = bytes.span.bytes
    let stored = span.unsafeLoadUnaligned(fromByteOffset: count, as: UInt64.self)
    guard stored == segment.check(span.extracting(..<count), part: part) else { throw .damaged }
    return bytes
  }

  /// Checks every part.
  func checkAll() throws(DerivedFileProblem) {
    for page in 0..<pageCount { _ = try readChecked(part: page, count: Self.checkOffset) }
    _ = try stretches()
  }

  /// Returns the segment's stretches, in order.
  func stretches() throws(DerivedFileProblem) -> [TimeStretch] {
    let bytes = try readChecked(part: pageCount, count: stretchCount * TimeStretch.byteCount)
    var reader = ByteReader(0..<bytes.count)
    var stretches = [TimeStretch]()
    do throws(DecodeError) {
      for _ in 0..<stretchCount {
        stretches.append(try TimeStretch(from: &reader, in: bytes.span.bytes))
      }
    } catch { throw .damaged }
    return stretches
  }

  /// Returns a page of the segment's part of the tree of outcomes.
  func outcomePage(_ number: Int) throws(DerivedFileProblem) -> [UInt8] {
    try readChecked(part: stepPages.upperBound + UInt64(number), count: Self.checkOffset).dropLast(
      8)
  }

  /// Finds a row by bisection over the pages.
  func row(key: Int, at position: EntryPosition, _ starts: PageStarts) throws(DerivedFileProblem)
    -> RowLookup
  {
    // The number of pages whose first row is at or before the place that is searched.
    let pageCount = stepPages.lowerBound
    var pages = 0..<pageCount
    while !pages.isEmpty {
      let middle = pages.lowerBound + UInt64(pages.count / 2)
      let start = try starts.start(of: middle, in: segment) { () throws(DerivedFileProblem) in
        try self.start(ofPage: middle)
      }
      let isBefore =
        start.map {
          $0.key < key
            || $0.key == key && position.includes(number: $0.number, sequence: $0.sequence)
        } ?? false
      pages = isBefore ? middle + 1..<pages.upperBound : pages.lowerBound..<middle
    }
    var result = RowLookup.absent
    // The first row of the key may begin the next page.
    for page in max(pages.lowerBound, 1) - 1..<min(pages.lowerBound + 1, pageCount) {
      guard case .absent = result else { break }
      try visitRows(page: page, from: key) { row in
        guard row.key == key else { return false }
        if row.head.begins(by: position) {
          result = .found(row.entries, earlier: row.beginsPage ? nil : row.links)
        } else {
          result = .earlier(row.links)
        }
        // A page has one row of each key.
        return false
      }
    }
    return result
  }

  /// Returns the first entry of a page, or nil if the page has no row.
  private func start(ofPage page: UInt64) throws(DerivedFileProblem) -> PageStarts.Start? {
    var start: PageStarts.Start?
    try visitRows(page: page) { row in
      start = PageStarts.Start(
        key: row.key, number: row.head.before.entryCount &+ 1, sequence: row.head.first)
      return false
    }
    return start
  }

  /// Returns the facts of an event's steps, found by bisection over their pages.
  func steps(
    of sequence: EventSequence, accountCount: Int
  ) throws(DerivedFileProblem) -> [StepFacts] {
    // The first page that begins with this event or a later one.
    var pages = stepPages
    while !pages.isEmpty {
      let middle = pages.lowerBound + UInt64(pages.count / 2)
      let isBefore = try steps(page: middle, accountCount, countMax: 1).contains {
        $0.id.sequence < sequence
      }
      pages = isBefore ? middle + 1..<pages.upperBound : pages.lowerBound..<middle
    }
    var found: [StepFacts] = []
    for page in max(pages.lowerBound, stepPages.lowerBound + 1) - 1..<stepPages.upperBound {
      let all = try steps(page: page, accountCount)
      found += all.filter { $0.id.sequence == sequence }
      if all.last?.id.sequence ?? .zero > sequence { break }
    }
    return found
  }

  private func steps(
    page: UInt64, _ accountCount: Int, countMax: Int = .max
  ) throws(DerivedFileProblem) -> [StepFacts] {
    let bytes = try readChecked(part: page, count: Self.checkOffset)
    var reader = ByteReader(0..<Self.checkOffset)
    var steps = [StepFacts]()
    do throws(DecodeError) {
      while steps.count < countMax, try reader.isPresent(in: bytes.span.bytes) {
        steps.append(
          try StepFacts(from: &reader, in: bytes.span.bytes, accountCount: UInt64(accountCount)))
      }
    } catch { throw .damaged }
    return steps
  }

  /// Returns the steps of other segments' events that changed in this segment.
  func revisedSteps() throws(DerivedFileProblem) -> [StepFacts] {
    var found: [StepFacts] = []
    for page in stepPages {
      found += try steps(page: page, Int(UInt32.max)).filter { $0.revision > 0 }
    }
    return found
  }

  /// Returns the outcome of each event of the segment, or nil for one without results, as a
  /// repeated id is.
  func outcomeCodes() throws(DerivedFileProblem) -> [OutcomeCode?] {
    let events = segment.times.events
    let first = events.lowerBound.rawValue
    var codes = [OutcomeCode?](repeating: nil, count: Int(events.upperBound.rawValue - first) + 1)
    for page in 0..<stepPages.lowerBound {
      try visitRows(page: page) { row in
        for entry in row.entries where events.contains(entry.sequence) {
          let isCode = row.key == LedgerResults.rejectionsKey && entry.step == nil
          codes[Int(entry.sequence.rawValue - first)] =
            isCode ? Rejection(storedWord: Int64(clamping: entry.minorUnits))?.code : .applied
        }
        return true
      }
    }
    return codes
  }

  private struct Row {
    let key: Int
    let links: SegmentLinks
    let head: EntryRow
    let entries: [Entry]
    /// Only the first row of a page can continue an earlier row with its key.
    let beginsPage: Bool
  }

  /// Calls `visit` with each row of a page from a key on, until it returns false. The rows before
  /// that key are not decoded.
  private func visitRows(
    page: UInt64, from firstKey: Int = 0, _ visit: (Row) -> Bool
  ) throws(DerivedFileProblem) {
    let checked: [UInt8] = try readChecked(part: page, count: Self.checkOffset)
    let bytes: RawSpan = checked.span.bytes.extracting(..<Self.checkOffset)
    var reader = ByteReader(bytes)
    var key: Int = -1
    do throws(DecodeError) {
      while !reader.isAtEnd, case let step = try reader.varint(in: bytes), step > 0 {
        let beginsPage: Bool = key < 0
        key &+= Int(truncatingIfNeeded: step)
        if key < firstKey {
          guard let end = EntryRow.end(ofLinkedRowAt: reader.offset, in: bytes) else {
            throw .invalidField("results.row", offset: reader.offset)
          }
          reader = ByteReader(end..<bytes.byteCount)
          continue
        }
        let links = try SegmentLinks(from: segment.number, &reader, in: bytes)
        guard links[0] < segment.number else { throw .invalidField("results.link", offset: 0) }
        let head = try EntryRow(from: &reader, in: bytes)
        var entries: [Entry] = []
        try head.read(&reader, in: bytes) { entries.append($0) }
        guard
          visit(Row(key: key, links: links, head: head, entries: entries, beginsPage: beginsPage))
        else { return }
      }
    } catch { throw .damaged }
  }
}

/// Writes a ``ResultsFile``.
struct ResultsWriter: ~Copyable {
  /// The number of bytes that are written at once.
  private static let pieceByteCount = 256 << 10
  /// The maximum number of room that an entry needs, with the end of its row.
  private static let entryByteCountMax = EntryRow.entryByteCountMax + 1
  /// Room that a new row needs besides its first entry: key, links, head and its end.
  private static let rowByteCountMax = 10 + 41 + EntryRow.headByteCountMax + 1

  private let file: any DerivedFile
  private let segment: SegmentFacts
  private let page = UnsafeMutableRawBufferPointer.allocate(
    byteCount: ResultsFile.pageByteCount, alignment: 16)
  private var used = 0
  private var pageCount: UInt64 = 0
  /// The key of the page's last row; -1 if it has none.
  private var lastKey = -1
  private var lastSequence = EventSequence.zero
  private var links = ByteWriter()
  private var piece = ByteWriter()
  private var offset: UInt64 = 0
  private var failure: DerivedFileProblem?

  init(_ file: any DerivedFile, of segment: SegmentFacts) {
    self.file = file
    self.segment = segment
  }

  deinit { page.deallocate() }

  /// Writes the entries with a key. Keys ascend.
  mutating func write(key: Int, _ earlier: SegmentLinks, _ rows: RowChain) {
    links.bytes.removeAll(keepingCapacity: true)
    earlier.encode(from: segment.number, into: &links)
    for place in rows.places.reversed() {
      var (row, reader) = rows.row(at: place)
      var sequence = row.first
      var sums = row.before
      while let entry = try? EntryRow.entry(after: sequence, sums, &reader, in: rows.buffer.bytes) {
        add(entry, key: key)
        sequence = entry.sequence
        sums = entry.sums
        // Entries that all fit in the page have the same bytes there as in memory.
        let rest = UnsafeRawBufferPointer(rebasing: rows.buffer[reader.offset..<place.end])
        guard used + rest.count + Self.entryByteCountMax <= ResultsFile.checkOffset else {
          continue
        }
        UnsafeMutableRawBufferPointer(rebasing: page[used...]).copyMemory(from: rest)
        (used, lastSequence) = (used + rest.count, place.lastSequence)
        break
      }
    }
  }

  @inline(__always)
  private mutating func add(_ entry: Entry, key: Int) {
    var lead = ByteOutput.lead(entry.sequence.rawValue &- lastSequence.rawValue, entry.side)
    if key != lastKey || used + EntryRow.room(for: entry) + 1 > ResultsFile.checkOffset {
      beginRow(entry, key: key)
      lead = ByteOutput.lead(0, entry.side)
    }
    guard let start = page.baseAddress else { return }
    var output = ByteOutput(start + used)
    output.entry(lead: lead, entry)
    used = output.next - start
    lastSequence = entry.sequence
  }

  private mutating func beginRow(_ entry: Entry, key: Int) {
    if lastKey >= 0 {
      page[used] = 0
      used += 1
    }
    let room = Self.rowByteCountMax + EntryRow.room(for: entry)
    if used + room > ResultsFile.checkOffset { finishPage() }
    guard let start = page.baseAddress else { return }
    var output = ByteOutput(start + used)
    output.varint(UInt64(key - lastKey))
    used = output.next - start
    UnsafeMutableRawBufferPointer(rebasing: page[used...]).copyBytes(from: links.bytes)
    output = ByteOutput(start + used + links.count)
    output.head(entry)
    used = output.next - start
    lastKey = key
  }

  private mutating func finishPage() {
    UnsafeMutableRawBufferPointer(rebasing: page[used...]).initializeMemory(
      as: UInt8.self, repeating: 0)
    append(UnsafeRawBufferPointer(rebasing: page[..<ResultsFile.checkOffset]))
    (used, lastKey, pageCount) = (0, -1, pageCount + 1)
    if piece.count >= Self.pieceByteCount { flush() }
  }

  /// Appends the next part with its check.
  private mutating func append(_ part: UnsafeRawBufferPointer) {
    piece.append(contentsOf: part)
    piece.integer(segment.check(part.bytes, part: pageCount))
  }

  private mutating func flush() {
    let (file, offset) = (file, offset)
    failure =
      failure
      ?? piece.bytes.withUnsafeBytes { bytes in
        do throws(DerivedFileProblem) { try file.write(bytes, at: offset) } catch { return error }
        return nil
      }
    self.offset += UInt64(piece.count)
    piece.bytes.removeAll(keepingCapacity: true)
  }

  /// Writes the steps, the outcomes, the stretches and the trailer, and makes the file durable.
  consuming func finish(
    _ steps: some Sequence<StepFacts>, _ outcomePages: [[UInt8]], _ stretches: [TimeStretch]
  ) throws(DerivedFileProblem) {
    if lastKey >= 0 { finishPage() }
    let rowPageCount = pageCount
    var item = ByteWriter()
    for facts in steps {
      item.bytes.removeAll(keepingCapacity: true)
      facts.store(into: &item)
      // A zero ends the page.
      if used + item.count >= ResultsFile.checkOffset { finishPage() }
      UnsafeMutableRawBufferPointer(rebasing: page[used...]).copyBytes(from: item.bytes)
      used += item.count
    }
    if used > 0 { finishPage() }
    let stepPages = rowPageCount..<pageCount
    for outcomes in outcomePages {
      page.copyBytes(from: outcomes)
      used = outcomes.count
      finishPage()
    }
    var times = ByteWriter()
    for stretch in stretches { stretch.encode(into: &times) }
    times.bytes.withUnsafeBytes { append($0) }
    piece.append(
      contentsOf: ResultsFile.trailer(
        of: segment, stepPages: stepPages, stretchCount: stretches.count))
    flush()
    if let failure { throw failure }
    try file.sync()
  }
}

extension DerivedFile {
  /// Whether these are results in another version's format. A node of this one replaces them.
  package var isResultsOfOtherVersion: Bool {
    guard let size = try? size(), size >= ResultsFile.trailerByteCount,
      let head = try? bytes(at: size - UInt64(ResultsFile.trailerByteCount), 16)
    else { return false }
    let words = [0, 8].map {
      head.span.bytes.unsafeLoadUnaligned(fromByteOffset: $0, as: UInt64.self)
    }
    return words[0] == ResultsFile.magic && words[1] != ResultsFile.version
  }

  fileprivate func bytes(at offset: UInt64, _ count: Int) throws(DerivedFileProblem) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    let failure = bytes.withUnsafeMutableBytes { buffer -> DerivedFileProblem? in
      do throws(DerivedFileProblem) { try read(at: offset, into: buffer) } catch { return error }
      return nil
    }
    if let failure { throw failure }
    return bytes
  }
}
