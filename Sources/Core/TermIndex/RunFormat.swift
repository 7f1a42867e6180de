package import Bytes
import Ledger
import LedgerRecords

// A run is an immutable file with the terms of a range of events. All its pages are
// ``CheckedPages``. They form a B-tree in which a child precedes its parent, and the root is the
// last page before the trailer. Integers are little-endian.
//
//   page     u8 level (0 for a leaf), u16 byte count, then chunks or branches, sorted by their keys
//   chunk    varint term minus the term of the page's previous chunk,
//            varint first event minus the run's first event, u8 form, body
//   body     for a form below 255, that many bytes of varints: the gaps to the further events;
//            for 255, a bitmap of the 2048 events after the first
//   branch   u64 term and u64 first event of the child's first chunk, u64 the child's page
//   trailer  u64 mark before the run's events, u64 mark of its last event

/// A position in one history of the log.
package struct IndexPosition: Equatable, Sendable {
  package let sequence: EventSequence
  /// Identifies the history up to that event.
  package let mark: UInt64

  /// The position before the first event.
  package static let start = IndexPosition(.zero, mark: 0)

  package init(_ sequence: EventSequence, mark: UInt64) {
    self.sequence = sequence
    self.mark = mark
  }
}

/// Says which events a run covers, in which history and with which settings.
package struct RunIdentity: Sendable {
  private static let version: UInt64 = 1

  /// A hash of the settings that decide which terms are indexed.
  let settings: UInt64
  /// The position before the first event.
  let start: IndexPosition
  let end: IndexPosition

  package init(settings: UInt64, start: IndexPosition, end: IndexPosition) {
    precondition(start.sequence < end.sequence, "a run has an event")
    self.settings = settings
    self.start = start
    self.end = end
  }

  var events: ClosedRange<EventSequence> { start.sequence.next...end.sequence }
  var sequences: Range<UInt64> { start.sequence.rawValue + 1..<end.sequence.rawValue + 1 }

  /// The seed of the tree's checks. A page of any other run fails them.
  package var pageSeed: UInt64 {
    HashMixer.fold(Self.trailerSeed(events, settings: settings) ^ end.mark, HashMixer.multiplier0)
  }

  /// Returns the seed of the trailer's check, which fails for another version or other settings.
  static func trailerSeed(_ events: ClosedRange<EventSequence>, settings: UInt64) -> UInt64 {
    [version, settings, events.lowerBound.rawValue, events.upperBound.rawValue]
      .reduce(HashMixer.multiplier2) { HashMixer.fold($0 ^ $1, HashMixer.multiplier1) }
  }
}

/// The order of chunks in a run.
struct ChunkKey: Comparable {
  /// A term is the upper 49 bits of a hash. Among a billion terms, one search in half a million
  /// gets the candidates of another term too.
  static var termBitCount: UInt64 { 49 }

  let term: UInt64
  let event: UInt64

  static func term(of hash: UInt64) -> UInt64 { hash >> (64 - termBitCount) }

  static func < (left: ChunkKey, right: ChunkKey) -> Bool {
    (left.term, left.event) < (right.term, right.event)
  }
}

/// Consecutive events of one term, in a page that is in memory.
struct Chunk {
  static var bitmapForm: UInt8 { 255 }
  static var bitmapByteCount: Int { 256 }

  let key: ChunkKey
  let form: UInt8
  let body: UnsafeRawBufferPointer

  /// Returns the events in ascending order. Throws unless they all lie below `end`.
  func events(below end: UInt64) throws(DerivedFileProblem) -> [UInt64] {
    var events: [UInt64] = [key.event]
    if form == Self.bitmapForm {
      for offset in stride(from: 0, to: Self.bitmapByteCount, by: 8) {
        let word = UInt64(littleEndian: body.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        events.append(bitsOf: word, from: key.event + 1 + UInt64(8 * offset))
      }
    } else {
      let bytes: RawSpan = body.bytes
      var reader = ByteReader(bytes)
      var event: UInt64 = key.event
      while !reader.isAtEnd {
        guard let gap = try? reader.varint(in: bytes), gap > 0, gap < end, event < end else {
          throw .damaged
        }
        event += gap
        events.append(event)
      }
    }
    guard events[events.count - 1] < end else { throw .damaged }
    return events
  }
}

/// Some of the events of a term.
struct Postings {
  /// The term's events within ``covered``, in ascending order.
  let events: [UInt64]
  let covered: Range<UInt64>
}

/// A page of the tree, in memory that its ``CheckedPages`` own.
struct RunPage {
  static var headerByteCount: Int { 3 }
  static var bodyByteCountMax: Int { CheckedPages.contentByteCount - headerByteCount }
  static var branchByteCount: Int { 24 }

  let isLeaf: Bool
  private let body: UnsafeRawBufferPointer
  private var reader: ByteReader
  /// The term of the chunk that was read last.
  private var term: UInt64 = 0

  init(_ start: UnsafeRawPointer) throws(DerivedFileProblem) {
    let count = Int(UInt16(littleEndian: start.loadUnaligned(fromByteOffset: 1, as: UInt16.self)))
    guard count <= Self.bodyByteCountMax else { throw .damaged }
    isLeaf = start.load(as: UInt8.self) == 0
    body = UnsafeRawBufferPointer(start: start + Self.headerByteCount, count: count)
    reader = ByteReader(0..<count)
  }

  var branchCount: Int { body.count / Self.branchByteCount }

  func branch(_ place: Int) -> (key: ChunkKey, page: UInt64) {
    func word(_ number: Int) -> UInt64 {
      let offset: Int = place * Self.branchByteCount + 8 * number
      return UInt64(littleEndian: body.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
    return (ChunkKey(term: word(0), event: word(1)), word(2))
  }

  /// Returns the next chunk of a leaf, or nil after the last. `events` are those of the run.
  @inline(__always)
  mutating func nextChunk(among events: Range<UInt64>) throws(DerivedFileProblem) -> Chunk? {
    guard !reader.isAtEnd else { return nil }
    let body: UnsafeRawBufferPointer = body
    let bytes: RawSpan = body.bytes
    guard let step = try? reader.varint(in: bytes), let offset = try? reader.varint(in: bytes),
      let form = try? reader.integer(UInt8.self, in: bytes),
      let range = try? reader.skip(form == Chunk.bitmapForm ? Chunk.bitmapByteCount : Int(form)),
      step < 1 << ChunkKey.termBitCount - term, offset < events.upperBound - events.lowerBound
    else { throw .damaged }
    term += step
    return Chunk(
      key: ChunkKey(term: term, event: events.lowerBound + offset), form: form,
      body: UnsafeRawBufferPointer(rebasing: body[range]))
  }
}

extension [UInt64] {
  /// Appends the events of a word of a bitmap. `first` is the event of its lowest bit.
  @inline(__always)
  mutating func append(bitsOf word: UInt64, from first: UInt64) {
    var rest: UInt64 = word
    while rest != 0 {
      append(first &+ UInt64(rest.trailingZeroBitCount))
      rest &= rest &- 1
    }
  }
}
