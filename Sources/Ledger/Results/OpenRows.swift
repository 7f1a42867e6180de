import Bytes

/// The rows of the segment that is being applied, in one buffer.
///
/// Each row follows a u64: the offset of the row before it with the same key, or 0. A row is
/// allocated with room for more entries, which is zero, so it is complete at any time.
struct OpenRows: ~Copyable {
  /// Where the next entry with a key goes.
  struct Tail: BitwiseCopyable {
    /// Offset of the last row; 0 if there is none.
    var row = 0
    /// Offset of the next entry.
    var next = 0
    /// The event of the last entry.
    var sequence = EventSequence.zero
    /// Bytes from ``next`` to the end of the row.
    var room: Int32 = 0
    /// The room of the last row when it was new. It doubles, so quiet accounts take little.
    var capacity: Int32 = 0
  }

  private static let capacities: ClosedRange<Int32> = 24...1536

  private(set) var bytes = FlatStorage<UInt8>(repeating: 0, count: 8)
  /// By key.
  private(set) var tails = FlatStorage<Tail>()
  /// The keys with rows.
  private(set) var keys: [Int] = []

  /// Makes room for the keys below `count`.
  @inline(__always)
  mutating func reserve(keyCount count: Int) {
    while tails.count < count { tails.append(Tail()) }
  }

  /// Adds an entry after all others with its key.
  @inline(__always)
  mutating func add(_ entry: Entry, key: Int) {
    let tail = tails[key]
    let step = RowOutput.step(entry.sequence.rawValue &- tail.sequence.rawValue, entry.side)
    let byteCount = RowOutput.byteCount(step: step, entry)
    guard byteCount < Int(tail.room) else { return beginRow(entry, key: key) }
    var output = RowOutput(UnsafeMutableRawPointer(mutating: bytes.start) + tail.next)
    output.entry(step: step, entry)
    tails[key].next = tail.next &+ byteCount
    tails[key].sequence = entry.sequence
    tails[key].room = tail.room &- Int32(truncatingIfNeeded: byteCount)
  }

  @inline(never)
  private mutating func beginRow(_ entry: Entry, key: Int) {
    var tail = tails[key]
    if tail.row == 0 { keys.append(key) }
    let capacity = min(
      max(2 * tail.capacity, Self.capacities.lowerBound), Self.capacities.upperBound)
    let start = bytes.count
    bytes.append(8 + EntryRow.headByteCountMax + Int(capacity)) { target in
      target.storeBytes(of: tail.row, as: Int.self)
      var output = RowOutput(target + 8)
      output.head(entry)
      let end = output.next + Int(capacity)
      output.next.initializeMemory(as: UInt8.self, repeating: 0, count: Int(capacity))
      output.entry(step: RowOutput.step(0, entry.side), entry)
      tail = Tail(
        row: start + 8, next: start + (output.next - target), sequence: entry.sequence,
        room: Int32(end - output.next), capacity: capacity)
      return end - target
    }
    tails[key] = tail
  }

  /// The offset of the last row with a key; 0 if there is none.
  func lastRow(_ key: Int) -> Int { key < tails.count ? tails[key].row : 0 }

  /// The keys with rows, ascending.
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

/// The rows with one key in a buffer of ``OpenRows``. Valid while the buffer does not change.
struct RowChain {
  let buffer: UnsafeRawBufferPointer
  /// Offset of the last row; 0 if there is none.
  let last: Int

  /// The offsets of the rows, the last first.
  var offsets: some Sequence<Int> {
    sequence(state: last) { next in
      guard next != 0 else { return nil }
      defer { next = buffer.loadUnaligned(fromByteOffset: next - 8, as: Int.self) }
      return next
    }
  }

  /// The head of a row, and a reader of its entries.
  private func row(at offset: Int) -> (EntryRow, ByteReader) {
    var reader = ByteReader(offset..<buffer.count)
    guard let row = try? EntryRow(from: &reader, in: buffer.bytes) else {
      preconditionFailure("rows in memory are complete")
    }
    return (row, reader)
  }

  /// Calls `visit` with every entry in order.
  @inline(__always)
  func forEach(_ visit: (Entry) -> Void) {
    for offset in Array(offsets).reversed() {
      var (row, reader) = row(at: offset)
      do { try row.read(&reader, in: buffer.bytes, visit) } catch {
        preconditionFailure("rows in memory are complete")
      }
    }
  }

  /// The bytes of all rows in order.
  var allRows: [Slice<UnsafeRawBufferPointer>] {
    Array(offsets).reversed().map { buffer[$0..<end(after: row(at: $0).1)] }
  }

  /// Copies, for each position, the last row that begins by it. Rows and positions ascend.
  func rows(for positions: [EntryPosition]) -> [(head: EntryRow, bytes: [UInt8])] {
    var rest = positions[...]
    var rows: [(head: EntryRow, bytes: [UInt8])] = []
    for offset in offsets {
      guard let position = rest.last else { break }
      let (head, reader) = row(at: offset)
      guard head.begins(by: position) else { continue }
      rows.append((head, Array(buffer[offset..<end(after: reader)])))
      while let position = rest.last, head.begins(by: position) { rest.removeLast() }
    }
    return rows.reversed()
  }

  /// The offset after the zero that ends the entries at `reader`.
  private func end(after reader: ByteReader) -> Int {
    var offset = reader.offset
    while buffer[offset] != 0 {
      for _ in 0..<2 {
        while buffer[offset] >= 0x80 { offset += 1 }
        offset += 1
      }
    }
    return offset + 1
  }
}
