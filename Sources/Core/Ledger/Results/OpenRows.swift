import LedgerRecords
import Bytes

/// The rows of the segment that is being applied, in one buffer.
///
/// Each row follows the ``RowPlace`` of the row before it with the same key. A row is
/// allocated with room for more entries, which is zero, so it is complete at any time.
struct OpenRows: ~Copyable {
  /// Where the next entry with a key goes.
  struct Tail: BitwiseCopyable {
    /// The offset of the last row, or 0 if there is none.
    var row = 0
    /// The offset of the next entry.
    var next = 0
    /// The event of the last entry.
    var sequence = EventSequence.zero
    /// Bytes from ``next`` to the end of the row.
    var room: Int32 = 0
    /// The room of the last row when it was new. It doubles, so quiet accounts take little.
    var capacity: Int32 = 0

    /// The last row.
    var place: RowPlace {
      RowPlace(start: row, lastSequence: sequence, byteCount: UInt16(next - row))
    }
  }

  private static let capacities: ClosedRange<Int32> = 24...1536

  private(set) var bytes = FlatStorage<UInt8>(repeating: 0, count: 8)
  /// The write position for each key.
  private(set) var tails = FlatStorage<Tail>()
  /// The keys with rows.
  private(set) var keys: [Int] = []

  /// Makes room for the keys below `count`.
  @inline(__always)
  mutating func reserve(keyCount count: Int) {
    while tails.count < count { tails.append(Tail()) }
  }

  /// Prefetches the memory for a key's next entry. This reads the key's ``Tail``.
  @inline(__always)
  func prefetchEnd(key: Int) { bytes.prefetch(tails[key].next) }

  /// Adds the entry of a usual payment after all others with its key. Returns false, and adds
  /// nothing, if it is long or needs a new row.
  @inline(__always)
  mutating func addShort(
    _ side: EntrySide, _ minorUnits: Int64, at sequence: EventSequence, key: Int
  ) -> Bool {
    let tail = tails[key]
    let lead = ByteOutput.lead(sequence.rawValue &- tail.sequence.rawValue, side)
    guard tail.room > 8, let short = ByteOutput.shortEntry(lead: lead, minorUnits) else {
      return false
    }
    let target = UnsafeMutableRawPointer(mutating: bytes.start) + tail.next
    target.storeBytes(of: short.word.littleEndian, as: UInt64.self)
    advance(tail, by: short.byteCount, to: sequence, key: key)
    return true
  }

  /// Adds any entry after all others with its key.
  mutating func add(_ entry: Entry, key: Int) {
    let tail = tails[key]
    let lead = ByteOutput.lead(entry.sequence.rawValue &- tail.sequence.rawValue, entry.side)
    let needed =
      entry.step == nil ? ByteOutput.byteCount(lead: lead, entry) : EntryRow.room(for: entry)
    guard needed < Int(tail.room) else { return beginRow(entry, key: key) }
    let target = UnsafeMutableRawPointer(mutating: bytes.start) + tail.next
    var output = ByteOutput(target)
    output.entry(lead: lead, entry)
    advance(tail, by: output.next - target, to: entry.sequence, key: key)
  }

  @inline(__always)
  private mutating func advance(
    _ tail: Tail, by byteCount: Int, to sequence: EventSequence, key: Int
  ) {
    tails[key].next = tail.next &+ byteCount
    tails[key].sequence = sequence
    tails[key].room = tail.room &- Int32(truncatingIfNeeded: byteCount)
  }

  @inline(never)
  private mutating func beginRow(_ entry: Entry, key: Int) {
    var tail = tails[key]
    if tail.row == 0 { keys.append(key) }
    let least = Self.capacities.lowerBound * (entry.step == nil ? 1 : 4)
    let capacity = min(max(2 * tail.capacity, least), Self.capacities.upperBound)
    let start = bytes.count
    bytes.append(RowPlace.size + EntryRow.headByteCountMax + Int(capacity)) { target in
      target.storeBytes(of: tail.place, as: RowPlace.self)
      var output = ByteOutput(target + RowPlace.size)
      output.head(entry)
      let end = output.next + Int(capacity)
      output.next.initializeMemory(as: UInt8.self, repeating: 0, count: Int(capacity))
      output.entry(lead: ByteOutput.lead(0, entry.side), entry)
      tail = Tail(
        row: start + RowPlace.size, next: start + (output.next - target), sequence: entry.sequence,
        room: Int32(end - output.next), capacity: capacity)
      return end - target
    }
    tails[key] = tail
  }

  /// Returns the last row with a key.
  func lastRow(_ key: Int) -> RowPlace { (key < tails.count ? tails[key] : Tail()).place }

  /// The keys with rows, in ascending order.
  var sortedKeys: [Int] {
    keys.count < tails.count / 16 ? keys.sorted() : (0..<tails.count).filter { tails[$0].row != 0 }
  }

  /// Returns the buffer, and begins a new one.
  mutating func takeBytes() -> FlatStorage<UInt8> {
    for key in keys { tails[key] = Tail() }
    keys.removeAll(keepingCapacity: true)
    var taken = FlatStorage<UInt8>(repeating: 0, count: 8)
    // The next segment is about as large, and then the buffer need not be moved.
    taken.grow(toHold: bytes.count + bytes.count / 8)
    swap(&taken, &bytes)
    return taken
  }

  func copy() -> OpenRows { OpenRows(bytes: bytes.copy(), tails: tails.copy(), keys: keys) }
}

/// Where a row is in a buffer of ``OpenRows``.
struct RowPlace: BitwiseCopyable {
  static var size: Int { MemoryLayout<Self>.size }

  /// The row's offset, or 0 if there is no such row.
  let start: Int
  /// The event of the row's last entry.
  let lastSequence: EventSequence
  /// The row's length without the zero that ends it.
  let byteCount: UInt16

  /// The offset of the zero that ends the row.
  var end: Int { start + Int(byteCount) }
}

/// The rows with one key in a buffer of ``OpenRows``. Valid while the buffer does not change.
struct RowChain {
  let buffer: UnsafeRawBufferPointer
  let last: RowPlace

  /// The rows, the last first.
  var places: some Sequence<RowPlace> {
    sequence(state: last) { next in
      guard next.start != 0 else { return nil }
      defer { next = place(before: next) }
      return next
    }
  }

  /// Returns the row before any one in the buffer with the same key.
  @inline(__always)
  func place(before place: RowPlace) -> RowPlace {
    guard place.start != 0 else { return place }
    return buffer.loadUnaligned(fromByteOffset: place.start - RowPlace.size, as: RowPlace.self)
  }

  /// Returns the head of a row, and a reader of its entries.
  func row(at place: RowPlace) -> (EntryRow, ByteReader) {
    var reader = ByteReader(place.start..<place.end + 1)
    guard let row = try? EntryRow(from: &reader, in: buffer.bytes) else {
      preconditionFailure("rows in memory are complete")
    }
    return (row, reader)
  }

  /// The bytes of all rows in order.
  var allRows: [Slice<UnsafeRawBufferPointer>] {
    places.reversed().map { buffer[$0.start...$0.end] }
  }

  /// For each position, copies the last row that starts at or before it. For an event, it also
  /// copies all other rows with entries of that event. Rows and positions are ascending.
  func rows(for positions: [EntryPosition]) -> [(head: EntryRow, bytes: [UInt8])] {
    var rest = positions[...]
    var rows: [(head: EntryRow, bytes: [UInt8])] = []
    for place in places {
      guard let position = rest.last else { break }
      let (head, _) = row(at: place)
      guard head.begins(by: position) else { continue }
      rows.append((head, Array(buffer[place.start...place.end])))
      while let position = rest.last, head.begins(by: position), position != .sequence(head.first) {
        rest.removeLast()
      }
    }
    return rows.reversed()
  }
}
