import Bytes
import Ledger
import DerivedFiles
import SegmentLog
import Synchronization

/// The place of a batch. It is the same in the logs of all nodes, whose segments are identical.
struct LogPlace: Sendable {
  var segment: SegmentID
  var offset: Int = SegmentHeader.byteCount
}

/// Reads single batches from the logs of running nodes, which may be in the middle of a write.
final class GrowingLogs<Files: LogFileSystem>: Sendable {
  private struct Segment {
    let id: SegmentID
    let first: EventSequence
    /// The first event, the offset and the term of each batch with events. They are dropped when
    /// the segment is old enough to have an index.
    var batches: [(first: EventSequence, offset: Int, term: Term)] = []
  }

  /// The number of the newest segments in which batches are found without an index.
  private static var recentCount: Int { 3 }

  let directories: [String]
  private let files: Files
  private let segments = Mutex<[Segment]>([])

  init(_ directories: [String], in files: Files) {
    self.directories = directories
    self.files = files
  }

  /// Returns bytes from a place on; none if they cannot be read.
  func bytes(at place: LogPlace, count: Int, in directory: String) -> [UInt8] {
    guard let file = try? files.open("\(directory)/\(place.segment.fileName)", .read),
      let size = try? file.size(), size > UInt64(place.offset)
    else { return [] }
    let available = Int(clamping: size - UInt64(place.offset))
    return (try? file.read(at: UInt64(place.offset), count: min(count, available))) ?? []
  }

  func header(at place: LogPlace, in directory: String) -> BatchHeader? {
    let bytes: [UInt8] = bytes(at: place, count: BatchHeader.byteCount, in: directory)
    return try? BatchHeader.decode(at: 0, in: bytes.span.bytes)
  }

  /// Returns whether a log has a segment that begins after a batch.
  func hasSegment(after index: LogIndex, in directory: String) -> Bool {
    let names: [String] = (try? files.list(directory)) ?? []
    return names.contains { SegmentID(fileName: $0)?.firstIndex ?? .zero > index }
  }

  /// Remembers where a committed batch is.
  func note(_ header: BatchHeader, at place: LogPlace) {
    segments.withLock { segments in
      if segments.last?.id != place.segment {
        segments.append(Segment(id: place.segment, first: header.firstSequence))
        let old: Int = segments.count - 1 - Self.recentCount
        if old >= 0 { segments[old].batches = [] }
      }
      guard header.count > 0 else { return }
      segments[segments.count - 1].batches.append((header.firstSequence, place.offset, header.term))
    }
  }

  /// The operations of the noted batches, for a ledger that no longer holds them.
  var history: SealedTransactions {
    SealedTransactions { [self] in
      segments.withLock { EventSequence(($0.last?.first.rawValue ?? 1) - 1) }
    } _: { [self] sequence throws(TransactionHistoryError) in
      for directory in directories {
        if let found = batch(containing: sequence, in: directory) { return found }
      }
      throw .segment(.zero)
    }
  }

  private func batch(containing sequence: EventSequence, in directory: String) -> LoggedBatch? {
    let known: (id: SegmentID, offset: Int?, term: Term?)? = segments.withLock { segments in
      let count: Int = partition(segments.count) { segments[$0].first <= sequence }
      guard count > 0 else { return nil }
      let batches = segments[count - 1].batches
      let next: Int = partition(batches.count) { batches[$0].first <= sequence }
      let batch = batches[..<next].last
      return (segments[count - 1].id, batch?.offset, batch?.term)
    }
    guard let (id, offset, term) = known else { return nil }
    var found: Batch?
    if let place = offset.map({ LogPlace(segment: id, offset: $0) }) {
      var opener = BatchOpener()
      let count: Int = header(at: place, in: directory)?.batchByteCount ?? 0
      found = try? opener.open(bytes(at: place, count: count, in: directory))
    } else if var lookup = try? SegmentLookup(id, files.open("\(directory)/\(id.fileName)", .read))
    {
      try? lookup.visit(sequence...sequence) { batch in
        found = batch
        return false
      }
    }
    // A node that was down may have other batches there.
    guard let found, term ?? found.term == found.term,
      (found.header.firstSequence..<found.header.sequenceAfter).contains(sequence)
    else { return nil }
    return LoggedBatch(found.header, records: found.records, segment: id.firstIndex)
  }
}
