package import Bytes
import Synchronization

/// The range of events in a segment.
package struct SegmentEvents: Hashable, Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// Its first event. If it has none, the event after ``last``.
  package let first: EventSequence
  /// Its last event.
  package let last: EventSequence
  /// Whether it has a footer, and with it an index.
  package let isSealed: Bool
}

/// Positions of a log's batches in its files. Sparse: not every batch has an entry. The writer
/// maintains them; readers on any thread query them.
///
/// Contains only completely written batches, which need not be durable yet. Their memory is
/// bounded: beyond a limit, a sealed segment keeps only its first position. A reader restores the
/// others from the segment's footer.
package final class LogPositions: Sendable {
  /// Minimum distance between two positions in bytes of the file, unless ``setInterval(_:)``
  /// changes it. The first batch that begins after this distance gets a position.
  static let intervalByteCount: UInt64 = 32 << 10
  /// Default limit for the positions of sealed segments: 24 MiB, for 32 GiB of log or more.
  package static let heldCountDefault = 1 << 20

  struct Position: Equatable, Sendable {
    let index: LogIndex
    let firstSequence: EventSequence
    let offset: UInt64
  }

  struct Segment: Sendable {
    let id: SegmentID
    /// Distinguishes files of the same name. A segment that is cut and written again gets a new
    /// serial.
    var serial: UInt64
    /// Ascending. The first entry is the segment's first batch.
    var positions: [Position]
    /// Whether all entries but the first were evicted.
    var isEvicted = false
    /// Offset of the end of the last batch.
    var byteCount: UInt64
    var lastIndex: LogIndex
    var lastSequence: EventSequence
    /// Whether the file ends with a footer.
    var isSealed = false
    /// Length of the sealed file with its footer; nil if the segment is not sealed, or until a
    /// reader has learned it.
    var sealedByteCount: UInt64?

    var events: SegmentEvents {
      SegmentEvents(
        id: id, first: positions.first?.firstSequence ?? lastSequence.next, last: lastSequence,
        isSealed: isSealed)
    }
  }

  private struct State: Sendable {
    var segments: [Segment] = []
    /// Invariant: at least so many of the first segments are sealed.
    var sealedCount = 0
    /// Increases with every cut and every replaced file.
    var generation: UInt64 = 0
    var serialNext: UInt64 = 0
    var intervalByteCount = LogPositions.intervalByteCount
    /// The sealed segments whose positions are not evicted, in the order of their arrival.
    var held: ArraySlice<(id: SegmentID, count: Int)> = []
    /// Invariant: the sum of the counts in `held`.
    var heldCount = 0

    /// The place of a segment in `segments`; nil if it does not exist.
    func place(of id: SegmentID) -> Int? {
      let place = partition(segments.count) { segments[$0].id < id }
      return place < segments.count && segments[place].id == id ? place : nil
    }

    /// Counts the positions of a sealed segment, and evicts those of others above `countMax`.
    mutating func hold(_ newest: Int, countMax: Int) {
      let count = segments[newest].positions.count
      guard count > 1 else { return }
      heldCount += count
      while heldCount > countMax, let oldest = held.popFirst() {
        heldCount -= oldest.count
        guard let place = place(of: oldest.id), segments[place].isSealed else { continue }
        segments[place].positions = [segments[place].positions[0]]
        segments[place].isEvicted = true
      }
      held.append((segments[newest].id, count))
    }
  }

  /// A position at which to start reading.
  struct Place: Sendable {
    let segment: SegmentID
    let serial: UInt64
    /// Offset of the requested batch or of an earlier one.
    let offset: UInt64
    /// Offset of the end of the segment's last batch.
    let end: UInt64
    /// Length of the sealed file with its footer, if it is known.
    var sealedByteCount: UInt64?
    /// Offset of the next position, before which the requested batch ends; nil if there is none.
    var next: UInt64?
    /// Whether the segment's footer has closer positions.
    var isEvicted = false
  }

  /// The result of a search.
  enum Lookup: Sendable {
    case place(Place)
    case beforeStart(first: LogIndex)
    case afterEnd
  }

  private let state = Mutex(State())
  private let heldCountMax: Int

  /// Creates positions of an empty log. `heldCountMax`: the limit for those of sealed segments.
  package init(heldCountMax: Int = LogPositions.heldCountDefault) {
    self.heldCountMax = heldCountMax
  }

  /// Index and sequence of the first batch; nil if the log is empty.
  package var first: (index: LogIndex, sequence: EventSequence)? {
    state.withLock { state in
      state.segments.first?.positions.first.map { ($0.index, $0.firstSequence) }
    }
  }

  /// Index of the last batch and sequence of the last event; nil if the log is empty.
  package var last: (index: LogIndex, sequence: EventSequence)? {
    state.withLock { state in
      state.segments.last.map { ($0.lastIndex, $0.lastSequence) }
    }
  }

  /// The segments in order.
  package var segments: [SegmentID] {
    state.withLock { state in state.segments.map(\.id) }
  }

  /// The start of every segment's first batch, in order.
  var places: [Place] { state.withLock { $0.segments.map(Self.start(of:)) } }

  /// The start of one segment's first batch; nil if there is no such segment.
  func place(of id: SegmentID) -> Place? {
    state.withLock { state in state.place(of: id).map { Self.start(of: state.segments[$0]) } }
  }

  private static func start(of segment: Segment) -> Place {
    Place(
      segment: segment.id, serial: segment.serial, offset: segment.positions.first?.offset ?? 0,
      end: segment.byteCount, sealedByteCount: segment.sealedByteCount)
  }

  /// The last event before the first unsealed segment; zero if the first segment is unsealed.
  var sealedThrough: EventSequence {
    state.withLock { state in
      while state.sealedCount < state.segments.count, state.segments[state.sealedCount].isSealed {
        state.sealedCount += 1
      }
      return state.sealedCount == 0 ? .zero : state.segments[state.sealedCount - 1].lastSequence
    }
  }

  /// The position of a sealed segment; nil if the segment is not sealed or does not exist.
  func sealedPlace(_ id: SegmentID) -> Place? {
    state.withLock { state in
      guard let place = state.place(of: id), state.segments[place].isSealed else { return nil }
      let segment = state.segments[place]
      return Place(segment: id, serial: segment.serial, offset: 0, end: segment.byteCount)
    }
  }

  /// A number that changes with every cut and every replaced file.
  var generation: UInt64 { state.withLock { $0.generation } }

  func lookup(_ index: LogIndex) -> Lookup {
    find(before: { $0.index <= index }, isPast: { $0.lastIndex < index })
  }

  func lookup(_ sequence: EventSequence) -> Lookup {
    find(before: { $0.firstSequence <= sequence }, isPast: { $0.lastSequence < sequence })
  }

  /// Returns the first segment that does not end before `sequence`. Nil if the log ends before it.
  func events(ofSegmentWith sequence: EventSequence) -> SegmentEvents? {
    state.withLock { state in
      let place = partition(state.segments.count) { state.segments[$0].lastSequence < sequence }
      return place < state.segments.count ? state.segments[place].events : nil
    }
  }

  /// Returns the last segment whose first event is `sequence`, or nil if there is none. Earlier
  /// segments that begin with the same sequence contain no events.
  func segment(beginningWith sequence: EventSequence) -> Place? {
    state.withLock { state in
      let end = partition(state.segments.count) {
        (state.segments[$0].positions.first?.firstSequence ?? sequence) <= sequence
      }
      guard end > 0, let first = state.segments[end - 1].positions.first,
        first.firstSequence == sequence
      else { return nil }
      let segment = state.segments[end - 1]
      return Place(
        segment: segment.id, serial: segment.serial, offset: first.offset, end: segment.byteCount)
    }
  }

  private func find(
    before isAtOrBefore: (Position) -> Bool, isPast: (Segment) -> Bool
  ) -> Lookup {
    state.withLock { state in
      guard let first = state.segments.first?.positions.first else { return .afterEnd }
      guard isAtOrBefore(first) else { return .beforeStart(first: first.index) }
      // The first segment that does not end before the requested batch.
      let place = partition(state.segments.count) { isPast(state.segments[$0]) }
      guard place < state.segments.count else { return .afterEnd }
      let segment = state.segments[place]
      let next = partition(segment.positions.count) { isAtOrBefore(segment.positions[$0]) }
      return .place(
        Place(
          segment: segment.id, serial: segment.serial,
          offset: segment.positions[max(0, next - 1)].offset, end: segment.byteCount,
          next: segment.positions.dropFirst(next).first?.offset, isEvicted: segment.isEvicted))
    }
  }

  /// Sets the minimum distance between future positions to `byteCount` bytes of the file. A longer
  /// distance needs less memory, but each search reads more.
  package func setInterval(_ byteCount: UInt64) {
    state.withLock { $0.intervalByteCount = byteCount }
  }

  /// Adds a batch that was written at `offset`.
  func append(_ batch: BatchHeader, in id: SegmentID, at offset: UInt64) {
    state.withLock { state in
      let position = Position(
        index: batch.index, firstSequence: batch.firstSequence, offset: offset)
      if state.segments.last?.id != id {
        state.segments.append(
          Segment(
            id: id, serial: state.serialNext, positions: [], byteCount: offset,
            lastIndex: batch.index, lastSequence: batch.lastSequence))
        state.serialNext += 1
      }
      let last = state.segments.count - 1
      let newest = state.segments[last].positions.last?.offset
      if newest.map({ offset - $0 >= state.intervalByteCount }) ?? true {
        state.segments[last].positions.append(position)
      }
      state.segments[last].byteCount = offset + UInt64(batch.batchByteCount)
      state.segments[last].lastIndex = batch.index
      state.segments[last].lastSequence = batch.lastSequence
    }
  }

  /// Adds a sealed segment whose batches were not read. Its positions are the entries of its
  /// footer.
  func append(_ summary: SegmentSummary) {
    let positions = summary.sparseIndex.map(Position.init)
    state.withLock { state in
      state.segments.append(
        Segment(
          id: summary.id, serial: state.serialNext, positions: positions,
          byteCount: summary.byteCount, lastIndex: summary.lastIndex,
          lastSequence: summary.lastSequence))
      state.serialNext += 1
    }
  }

  /// Marks a segment as sealed. `byteCount`: length of its file with the footer, if it is known.
  func sealed(_ id: SegmentID, byteCount: UInt64? = nil) {
    state.withLock { state in
      guard let place = state.place(of: id) else { return }
      if !state.segments[place].isSealed { state.hold(place, countMax: heldCountMax) }
      state.segments[place].isSealed = true
      state.segments[place].sealedByteCount = byteCount
    }
  }

  /// Restores the evicted positions of a segment, if the footer is its own.
  func restore(_ place: Place, from found: FooterInFile) {
    let positions = found.footer.sparseIndex.map(Position.init)
    state.withLock { state in
      guard let number = state.place(of: place.segment), state.segments[number].isEvicted,
        state.segments[number].serial == place.serial, found.offset == place.end,
        positions.first == state.segments[number].positions.first
      else { return }
      state.segments[number].positions = positions
      state.segments[number].isEvicted = false
      state.hold(number, countMax: heldCountMax)
    }
  }

  /// Keeps the length of a sealed file for the next question.
  func learned(_ byteCount: UInt64, of place: Place) {
    state.withLock { state in
      guard let found = state.place(of: place.segment),
        state.segments[found].serial == place.serial,
        state.segments[found].isSealed
      else { return }
      state.segments[found].sealedByteCount = byteCount
    }
  }

  /// Marks a segment's file as replaced by one with the same batches, so that readers open the new
  /// file.
  func replaced(_ id: SegmentID) {
    state.withLock { state in
      guard let place = state.place(of: id) else { return }
      state.segments[place].serial = state.serialNext
      state.segments[place].sealedByteCount = nil
      state.serialNext += 1
      state.generation += 1
    }
  }

  /// Removes the batches from `index` on. `summary` describes the remaining part of the segment
  /// that contains `index`.
  func truncate(from index: LogIndex, leaving summary: SegmentSummary?) {
    state.withLock { state in
      state.generation += 1
      state.segments.removeAll { $0.id.firstIndex >= index }
      state.sealedCount = min(state.sealedCount, state.segments.count)
      guard let summary, let last = state.segments.indices.last,
        state.segments[last].id == summary.id
      else { return }
      state.segments[last].positions.removeAll { $0.index >= index }
      state.segments[last].byteCount = summary.byteCount
      state.segments[last].lastIndex = summary.lastIndex
      state.segments[last].lastSequence = summary.lastSequence
    }
  }
}

extension LogPositions.Position {
  fileprivate init(_ entry: SparseIndexEntry) {
    self.init(index: entry.index, firstSequence: entry.firstSequence, offset: entry.offset)
  }
}
