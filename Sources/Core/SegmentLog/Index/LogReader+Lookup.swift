package import Bytes
import Synchronization

/// Positions of the indexes of sealed segments that were searched recently. Evicts the oldest entry
/// first.
struct LookupCache: Sendable {
  /// Maximum number of cached segments. Each takes a few hundred bytes.
  static let countMax = 1024

  private var indexes: [UInt64: IndexInFile] = [:]
  /// Keys of `indexes` in insertion order.
  private var order: [UInt64] = []

  subscript(serial: UInt64) -> IndexInFile? { indexes[serial] }

  mutating func insert(_ index: IndexInFile, serial: UInt64) {
    guard indexes.updateValue(index, forKey: serial) == nil else { return }
    order.append(serial)
    if order.count > Self.countMax { indexes[order.removeFirst()] = nil }
  }
}

extension LogReader {
  /// The first segment that does not end before an event; nil if the log ends before it.
  package func events(ofSegmentWith sequence: EventSequence) -> SegmentEvents? {
    positions.events(ofSegmentWith: sequence)
  }

  /// The last event before the first unsealed segment.
  package var sealedThrough: EventSequence { positions.sealedThrough }

  /// The first index of the segment that contains an event; zero if the log does not contain it.
  package func segment(containing sequence: EventSequence) -> LogIndex {
    guard case .place(let place) = positions.lookup(sequence) else { return .zero }
    return place.segment.firstIndex
  }

  /// Returns the ranges of events in a segment that may contain the subject, ascending. Nil if the
  /// segment is not sealed and therefore has no index.
  ///
  /// Reads a few kilobytes and verifies every byte. Errors: damage, file errors.
  package func stretches(
    of subject: LookupSubject, in segment: SegmentID
  ) throws(LogError) -> [ClosedRange<EventSequence>]? {
    try reading { () throws(LogError) in
      guard let place = positions.sealedPlace(segment) else { return nil }
      let file = try file(of: place)
      let known = lookups.withLock { $0[place.serial] }
      if let known { return try known.stretches(of: subject, in: file) }
      let index = try IndexInFile(segment, file)
      lookups.withLock { $0.insert(index, serial: place.serial) }
      return try index.stretches(of: subject, in: file)
    }
  }

  /// Calls `visit` with the verified batches that contain the events of `range`, in order. Stops
  /// when `visit` returns false.
  package func visit(
    _ range: ClosedRange<EventSequence>, _ visit: (Batch) throws(LogError) -> Bool
  ) throws(LogError) {
    guard var next = try index(containing: range.lowerBound) else { return }
    while true {
      let batches = try batches(from: next, byteLimit: Self.visitByteCount)
      guard let last = batches.last else { return }
      for batch in batches {
        guard batch.header.firstSequence <= range.upperBound, try visit(batch) else { return }
      }
      guard last.header.lastSequence < range.upperBound else { return }
      next = last.index.next
    }
  }

  /// Bytes of batches that a visit reads in one step.
  private static var visitByteCount: Int { 64 << 10 }
}
