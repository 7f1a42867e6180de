package import Bytes
import Ledger

/// The hashes of the terms of some events.
package struct TermRows {
  let hashes: [UInt64]
  /// The events in ascending order, each with the end of its part of ``hashes``.
  let rows: [(sequence: EventSequence, end: Int)]

  /// An event may have a hash more than once.
  package init(hashes: [UInt64] = [], rows: [(sequence: EventSequence, end: Int)] = []) {
    self.hashes = hashes
    self.rows = rows
  }
}

/// The terms of the newest events, in memory. Adding one appends a word to one of 256 buckets, or
/// sets a bit if the term is frequent. Nothing is sorted until the run is sealed.
struct OpenRun: Sendable {
  /// A run never continues beyond a multiple of this number.
  static var eventCountMax: UInt64 { 1 << 18 }
  /// With this many words in its buckets (16 MiB), a run is full before that.
  private static var wordCountMax: Int { 1 << 21 }
  /// A word has the 41 bits of a term that its bucket does not imply, and then its event's offset.
  private static var offsetBitCount: UInt64 { 23 }
  private static var bucketShift: UInt64 { 64 - offsetBitCount }
  /// A term gets a bitmap when it occurs this often without another term of its slot in between.
  private static var streakMin: Int32 { 64 }
  /// The bitmaps take at most 4 MiB.
  private static var bitmapCountMax: Int { 128 }
  private static var bitmapWordCount: Int { Int(eventCountMax / 64) }
  /// A search takes this many words of a bitmap at a time.
  private static var readWordCount: Int { 32 }

  /// Finds the frequent term among those that have the same low bits.
  private struct Slot {
    var term: UInt64 = .max
    var streak: Int32 = 0
    /// Where the term's bitmap begins, or -1. A term with a bitmap has no word in its bucket.
    var bitmap: Int32 = -1
  }

  /// The position before the first event.
  let start: IndexPosition
  private(set) var end: IndexPosition
  /// The words of each bucket, in the order of their events.
  private var buckets = [[UInt64]](repeating: [], count: 256)
  private var wordCount: Int = 0
  private var slots = [Slot](repeating: Slot(), count: 1024)
  private var bitmaps: [UInt64] = []

  init(after position: IndexPosition) {
    start = position
    end = position
  }

  private var firstEvent: UInt64 { start.sequence.rawValue + 1 }
  var isEmpty: Bool { end.sequence == start.sequence }

  var isFull: Bool {
    wordCount >= Self.wordCountMax
      || !isEmpty && end.sequence.rawValue.isMultiple(of: Self.eventCountMax)
  }

  /// The run's file will be smaller than this.
  var byteCountMax: Int { 8 * (2 * wordCount + bitmaps.count) + 4 * CheckedPages.pageByteCount }

  /// Adds the terms of the events after ``end`` and up to `position`.
  mutating func add(_ terms: TermRows, through position: IndexPosition) {
    precondition(position.sequence.rawValue - start.sequence.rawValue <= Self.eventCountMax)
    var last: EventSequence = end.sequence
    var place: Int = 0
    for (sequence, end) in terms.rows {
      precondition(last < sequence && sequence <= position.sequence, "the events must ascend")
      last = sequence
      let offset: UInt64 = sequence.rawValue - firstEvent
      while place < end {
        add(ChunkKey.term(of: terms.hashes[place]), at: offset)
        place += 1
      }
    }
    end = position
  }

  @inline(__always)
  private mutating func add(_ term: UInt64, at offset: UInt64) {
    let place = Int(term & 1023)
    let slot: Slot = slots[place]
    if slot.bitmap >= 0 {
      guard slot.term != term else { return setBit(offset, in: slot.bitmap) }
    } else {
      slots[place] = Slot(term: term, streak: slot.term == term ? slot.streak &+ 1 : 1)
    }
    let bucket = Int(term >> Self.bucketShift)
    let word: UInt64 = term << Self.offsetBitCount | offset
    if buckets[bucket].last != word {
      buckets[bucket].append(word)
      wordCount += 1
    }
    if slot.term == term, slot.streak == Self.streakMin { makeBitmap(for: place) }
  }

  @inline(__always)
  private mutating func setBit(_ offset: UInt64, in bitmap: Int32) {
    bitmaps[Int(bitmap) + Int(offset >> 6)] |= 1 &<< offset
  }

  @inline(never)
  private mutating func makeBitmap(for place: Int) {
    guard bitmaps.count < Self.bitmapCountMax * Self.bitmapWordCount else { return }
    let term: UInt64 = slots[place].term
    slots[place].bitmap = Int32(bitmaps.count)
    bitmaps += repeatElement(0, count: Self.bitmapWordCount)
    for word in exchange(&buckets[Int(term >> Self.bucketShift)], with: []) {
      if Self.hasTerm(word, term) {
        setBit(Self.offset(in: word), in: slots[place].bitmap)
        wordCount -= 1
      } else {
        buckets[Int(term >> Self.bucketShift)].append(word)
      }
    }
  }

  private static func hasTerm(_ word: UInt64, _ term: UInt64) -> Bool {
    (word ^ term << offsetBitCount) >> offsetBitCount == 0
  }

  private static func offset(in word: UInt64) -> UInt64 { word & (1 << offsetBitCount - 1) }

  /// Returns the events of a term in a range that contains `key.event`.
  func postings(around key: ChunkKey) -> Postings {
    precondition(key.event <= end.sequence.rawValue, "the run has the event")
    let slot: Slot = slots[Int(key.term & 1023)]
    guard slot.term == key.term, slot.bitmap >= 0 else {
      // A repeated event does not disturb a search.
      let words = buckets[Int(key.term >> Self.bucketShift)].lazy.filter {
        Self.hasTerm($0, key.term)
      }
      return Postings(
        events: words.map { firstEvent + Self.offset(in: $0) },
        covered: firstEvent..<end.sequence.rawValue + 1)
    }
    let word = Int(key.event - firstEvent) / 64 / Self.readWordCount * Self.readWordCount
    let words: Range<Int> = word..<word + Self.readWordCount
    let first: UInt64 = firstEvent + UInt64(64 * word)
    return Postings(
      events: events(of: slot, inWords: words),
      covered: first..<min(first + UInt64(64 * words.count), end.sequence.rawValue + 1))
  }

  private func events(of slot: Slot, inWords words: Range<Int>) -> [UInt64] {
    var events: [UInt64] = []
    for word in words {
      events.append(bitsOf: bitmaps[Int(slot.bitmap) + word], from: firstEvent + UInt64(64 * word))
    }
    return events
  }

  /// Writes all terms in ascending order.
  func write(to writer: inout RunWriter) throws(DerivedFileProblem) {
    var frequent: [Slot] = slots.filter { $0.bitmap >= 0 }.sorted { $0.term > $1.term }
    func writeFrequent(below term: UInt64) throws(DerivedFileProblem) {
      while let slot = frequent.last, slot.term < term {
        try writer.add(slot.term, events: self.events(of: slot, inWords: 0..<Self.bitmapWordCount))
        frequent.removeLast()
      }
    }
    var events: [UInt64] = []
    for (number, bucket) in buckets.enumerated() where !bucket.isEmpty {
      let words: [UInt64] = Self.sorted(bucket)
      var place: Int = 0
      while place < words.count {
        let term: UInt64 = UInt64(number) << Self.bucketShift | words[place] >> Self.offsetBitCount
        events.removeAll(keepingCapacity: true)
        while place < words.count, Self.hasTerm(words[place], term) {
          let event: UInt64 = firstEvent + Self.offset(in: words[place])
          if events.last != event { events.append(event) }
          place += 1
        }
        try writeFrequent(below: term)
        try writer.add(term, events: events)
      }
    }
    try writeFrequent(below: .max)
  }

  /// Sorts a bucket. A counting sort by the top 12 bits leaves one or two terms in most cells, and
  /// the words of one term are in order already.
  private static func sorted(_ words: [UInt64]) -> [UInt64] {
    guard words.count > 256 else { return words.sorted() }
    var ends = [Int](repeating: 0, count: 4096 + 1)
    for word in words { ends[Int(word >> 52) + 1] += 1 }
    for cell in 1..<ends.count { ends[cell] += ends[cell - 1] }
    var sorted = [UInt64](repeating: 0, count: words.count)
    sorted.withUnsafeMutableBufferPointer { sorted in
      for word in words {
        sorted[ends[Int(word >> 52)]] = word
        ends[Int(word >> 52)] += 1
      }
      var start: Int = 0
      for end in ends where end > start {
        var cell = UnsafeMutableBufferPointer(rebasing: sorted[start..<end])
        if (1..<cell.count).contains(where: { cell[$0 - 1] > cell[$0] }) { cell.sort() }
        start = end
      }
    }
    return sorted
  }
}
