import Bytes
import Ledger

/// Writes the file of a run, in memory that does not grow with its size.
struct RunWriter {
  private static var bufferedByteCountMax: Int { 256 << 10 }
  /// The term, the first event and the form of a chunk take at most this many bytes.
  private static var chunkHeadByteCountMax: Int { 18 }

  private let identity: RunIdentity
  private let firstEvent: UInt64
  private let file: any DerivedFile
  /// The finished pages that are not yet in the file.
  private var buffer: [UInt8] = []
  private var pageCount: UInt64 = 0
  private var leaf = ByteWriter(capacity: CheckedPages.pageByteCount)
  private var leafKey = ChunkKey(term: 0, event: 0)
  private var lastTerm: UInt64 = 0
  /// For each level, the pages that have no parent yet.
  private var branches: [[(key: ChunkKey, page: UInt64)]] = []

  /// Creates the complete file of a run from the chunks that `fill` adds, and opens it.
  static func write(
    _ identity: RunIdentity, in storage: any DerivedFileStorage,
    _ fill: (inout RunWriter) throws -> Void
  ) throws -> SealedRun {
    do {
      var writer = RunWriter(identity, file: try storage.create(identity.events))
      try fill(&writer)
      try writer.finish()
      try storage.complete(identity.events)
      return try SealedRun(identity.events, settings: identity.settings, in: storage)
    } catch {
      storage.remove(identity.events)
      throw error
    }
  }

  private init(_ identity: RunIdentity, file: any DerivedFile) {
    self.identity = identity
    self.file = file
    firstEvent = identity.sequences.lowerBound
  }

  /// Adds all events of a term. Precondition: terms ascend, and the events are ascending ones of an
  /// ``OpenRun``, so that a gap takes at most three bytes.
  mutating func add(_ term: UInt64, events: [UInt64]) throws(DerivedFileProblem) {
    let byteCountMax: Int = Chunk.bitmapByteCount
    var place: Int = 0
    while place < events.count {
      let first: UInt64 = events[place]
      let bitmapEnd: UInt64 = first + UInt64(8 * byteCountMax)
      place += 1
      try begin(
        ChunkKey(term: term, event: first),
        bodyByteCount: min(3 * (events.count - place), byteCountMax))
      leaf.bytes.append(Chunk.bitmapForm)
      let start: Int = leaf.count
      // A bitmap is the shorter form if it has an event for each of its bytes.
      if place + byteCountMax < events.count, events[place + byteCountMax] <= bitmapEnd {
        leaf.append(contentsOf: repeatElement(0, count: byteCountMax))
        while place < events.count, events[place] <= bitmapEnd {
          let bit = Int(events[place] - first - 1)
          leaf.bytes[start + bit >> 3] |= 1 &<< UInt8(bit & 7)
          place += 1
        }
      } else {
        while place < events.count, leaf.count - start + 3 < Chunk.bitmapForm {
          leaf.varint(events[place] - events[place - 1])
          place += 1
        }
        leaf.bytes[start - 1] = UInt8(leaf.count - start)
      }
    }
  }

  /// Copies a chunk of another run. Precondition: keys ascend.
  mutating func add(_ chunk: Chunk) throws(DerivedFileProblem) {
    try begin(chunk.key, bodyByteCount: chunk.body.count)
    leaf.bytes.append(chunk.form)
    if !chunk.body.isEmpty { leaf.append(contentsOf: chunk.body) }
  }

  @inline(__always)
  private mutating func begin(_ key: ChunkKey, bodyByteCount: Int) throws(DerivedFileProblem) {
    if leaf.count + Self.chunkHeadByteCountMax + bodyByteCount > RunPage.bodyByteCountMax {
      try finishLeaf()
    }
    if leaf.count == 0 { leafKey = key }
    leaf.varint(key.term - lastTerm)
    leaf.varint(key.event - firstEvent)
    lastTerm = key.term
  }

  private mutating func finishLeaf() throws(DerivedFileProblem) {
    try addPage(leaf.bytes, level: 0, key: leafKey)
    leaf.bytes.removeAll(keepingCapacity: true)
    lastTerm = 0
  }

  private mutating func addPage(_ body: [UInt8], level: Int, key: ChunkKey)
    throws(DerivedFileProblem)
  {
    precondition(body.count <= RunPage.bodyByteCountMax, "a page's body fits")
    if branches.count == level { branches.append([]) }
    branches[level].append((key, pageCount))
    let header: [UInt8] = [UInt8(level), UInt8(body.count & 255), UInt8(body.count >> 8)]
    try append(header + body, seed: identity.pageSeed)
    if branches[level].count == RunPage.bodyByteCountMax / RunPage.branchByteCount {
      try addParent(of: level)
    }
  }

  private mutating func addParent(of level: Int) throws(DerivedFileProblem) {
    let children = exchange(&branches[level], with: [])
    var body = ByteWriter(capacity: CheckedPages.pageByteCount)
    for (key, page) in children {
      for word in [key.term, key.event, page] { body.integer(word) }
    }
    try addPage(body.bytes, level: level + 1, key: children[0].key)
  }

  private mutating func append(_ content: [UInt8], seed: UInt64) throws(DerivedFileProblem) {
    let start: Int = buffer.count
    buffer += content
    buffer += repeatElement(0, count: CheckedPages.pageByteCount - content.count)
    buffer.withUnsafeMutableBytes { [pageCount] bytes in
      guard let base = bytes.baseAddress else { return }
      CheckedPages.seal(base + start, number: pageCount, seed: seed)
    }
    pageCount += 1
    if buffer.count >= Self.bufferedByteCountMax { try flush() }
  }

  private mutating func flush() throws(DerivedFileProblem) {
    let offset: UInt64 = pageCount * UInt64(CheckedPages.pageByteCount) - UInt64(buffer.count)
    try buffer.span.withUnsafeBytes { bytes throws(DerivedFileProblem) in
      try file.write(bytes, at: offset)
    }
    buffer.removeAll(keepingCapacity: true)
  }

  private mutating func finish() throws(DerivedFileProblem) {
    try finishLeaf()
    var level: Int = 0
    while level + 1 < branches.count || branches[level].count > 1 {
      if !branches[level].isEmpty { try addParent(of: level) }
      level += 1
    }
    precondition(branches[level][0].page == pageCount - 1, "the root is the last page")
    var trailer = ByteWriter()
    trailer.integer(identity.start.mark)
    trailer.integer(identity.end.mark)
    try append(
      trailer.bytes, seed: RunIdentity.trailerSeed(identity.events, settings: identity.settings))
    try flush()
    try file.sync()
  }
}
