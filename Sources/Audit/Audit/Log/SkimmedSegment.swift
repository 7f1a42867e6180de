import Bytes
import SegmentLog
import Synchronization

/// Reading a sealed segment whose headers the survey has left out.
extension ScannedSegment {
  /// Returns the number of the entry of the sparse index that covers a batch.
  func entryNumber(of index: LogIndex) -> Int? {
    guard let entries = footer?.sparseIndex else { return nil }
    let count: Int = partition(entries.count) { entries[$0].index <= index }
    return count > 0 ? count - 1 : nil
  }

  /// Returns the positions of the batches from an entry of the sparse index to the next one. The
  /// result is empty unless their headers are whole, and chain to what follows them. `number` is
  /// the segment's position in its survey.
  func places(ofEntry entry: Int, number: Int) -> [BatchPlace] {
    guard let footer, let start = Int(exactly: footer.sparseIndex[entry].offset) else { return [] }
    let following: SparseIndexEntry? = footer.sparseIndex.dropFirst(entry + 1).first
    let last: LogIndex = following?.index.previous ?? footer.totals.lastIndex
    return bytes.withBytes { span in
      var headers = AdjacentHeaders()
      var places: [BatchPlace] = []
      var offset: Int = start
      var index: LogIndex = footer.sparseIndex[entry].index
      var sequence: EventSequence = footer.sparseIndex[entry].firstSequence
      while index <= last || following != nil {
        guard offset < span.byteCount, let header = try? headers.decode(at: offset, in: span),
          header.index == index, header.firstSequence == sequence,
          header.batchByteCount <= span.byteCount - offset,
          places.last.map({ $0.hash == header.previousHash && $0.term <= header.term }) ?? true
        else { return [] }
        guard index <= last else { return places }
        places.append(BatchPlace(header, segment: number, offset: offset))
        offset += header.batchByteCount
        index = index.next
        sequence = header.sequenceAfter
      }
      let isEnd: Bool =
        places.last?.hash == footer.totals.lastHash && sequence == footer.totals.lastSequence.next
      return isEnd ? places : []
    }
  }

  /// Returns the batches that change the members, or nil if a header cannot be read. It does not
  /// hash the headers.
  fileprivate func memberChanges() -> [LogIndex]? {
    guard let totals = footer?.totals else { return nil }
    defer { bytes.putAside() }
    return bytes.withBytes { span in
      var changes: [LogIndex] = []
      var offset: Int = SegmentHeader.byteCount
      var part = ReadPart()
      for index in totals.firstIndex.rawValue...totals.lastIndex.rawValue {
        part.extend(to: offset, of: self)
        guard offset < span.byteCount,
          let header = BatchHeader.decodeUnchecked(at: offset, in: span),
          header.index.rawValue == index
        else { return nil }
        if header.changesMembers { changes.append(header.index) }
        offset += header.batchByteCount
      }
      return changes
    }
  }
}

/// Finds the voters of a log whose sealed segments were skimmed. No footer has them, so it searches
/// backwards for the last change, but only if a report needs it, and only as far as a snapshot.
final class SkimmedMembers: Sendable {
  private let saved: @Sendable () -> SnapshotPosition?
  private let found = Mutex<[LogIndex]??>(nil)

  init(saved: @escaping @Sendable () -> SnapshotPosition?) { self.saved = saved }

  /// Whether the search has met a header that cannot be read.
  var hasFailed: Bool { found.withLock { $0 == .some(nil) } }

  /// Returns the changes from the last one that is known to be committed on, in ascending order.
  func changes(of log: LogSurvey, besides surveyed: [LogIndex]) -> [LogIndex] {
    found.withLock { found in
      if found == nil { found = .some(search(log, surveyed)) }
      return found.flatMap(\.self) ?? []
    }
  }

  private func search(_ log: LogSurvey, _ surveyed: [LogIndex]) -> [LogIndex]? {
    var changes: Set<LogIndex> = Set(surveyed)
    var snapshot: SnapshotPosition? = saved()
    if let given = snapshot, log.place(given.index)?.hash != given.hash { snapshot = nil }
    for segment in log.segments.reversed() {
      guard let last = segment.footer?.totals.lastIndex else { continue }
      if changes.contains(where: { $0 > last && $0 <= log.commit }) { break }
      if let snapshot, last <= snapshot.index {
        if snapshot.memberChange > .zero { changes.insert(snapshot.memberChange) }
        break
      }
      guard let own = segment.memberChanges() else { return nil }
      changes.formUnion(own)
    }
    return changes.sorted()
  }
}
