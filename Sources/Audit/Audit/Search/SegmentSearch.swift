import Ledger
package import LedgerRecords
package import Bytes
package import HybridTime
import Reports
package import SegmentLog

/// What to search for.
package enum SearchSubject: Hashable, Sendable {
  /// Every payment with this transaction id.
  case id(TransactionID)
  /// The event with this sequence number.
  case sequence(EventSequence)
  /// The first event in the log whose corrected time is at or after this time, nanoseconds since
  /// 1970.
  case time(Int64)
  /// Every payment from or to this account. UTF-8.
  case account([UInt8])
  /// The first expiry of a hold from an event on. No index has expiries.
  case expiry(from: EventSequence)
}

/// An event found by a search.
package struct FoundEvent: Sendable {
  /// The event's sequence number.
  package let sequence: EventSequence
  /// Index of the batch that contains it.
  package let index: LogIndex
  /// The segment that contains it.
  package let segment: SegmentID
  /// The stamp of the node that received the event.
  package let stamp: Stamp
  /// The event's record, including its length prefix.
  package let record: [UInt8]
  /// Nil unless the log was replayed.
  package var outcome: OutcomeCode?
  /// What the ledger did, if the log was replayed.
  var row = EventRow()
  /// When it was received, if the log was replayed and a clock step has discredited its timestamp.
  var discredited: ClosedRange<Int64>?
}

/// Finds events in one log through the indexes of its sealed segments. It reads only what it needs
/// and verifies every byte it reads. Unsealed segments have no index and are read completely.
package struct SegmentSearch<Files: LogFileSystem> {
  private let files: ByteCountingFiles<Files>
  private let directory: String
  private let scanner: SegmentScanner<ByteCountingFiles<Files>>
  /// Number of segments searched.
  package private(set) var segmentCount = 0
  /// Number of these segments that are unsealed and have no index.
  package private(set) var unsealedCount = 0
  /// The last batch that was read, with its hash; nil if none was read.
  package private(set) var lastBatch: (index: LogIndex, hash: Digest256)?
  /// A batch that the current search has read, and that has an event of an unknown kind.
  private var newerBatch: LogIndex?
  private var trail = AccountTrail()

  /// Creates a search in the log at `path`: a node's data directory or a directory of segments.
  package init(_ path: String, in files: Files) throws(AuditError) {
    directory = try LogSource(path, in: files).log
    self.files = ByteCountingFiles(files)
    scanner = SegmentScanner(self.files, directory: directory)
  }

  /// The cluster in the first segment's file header; nil if there is no segment or its header is
  /// not whole.
  package func clusterID() -> ClusterID? {
    guard let id = (try? scanner.segments())?.first,
      let file = try? files.open(directory + "/" + id.fileName, .read),
      let bytes = try? file.read(at: 0, count: SegmentHeader.byteCount)
    else { return nil }
    return try? SegmentHeader.decode(bytes.span.bytes).clusterID
  }

  /// Number of bytes read so far.
  package var byteCount: UInt64 { files.byteCount }

  /// Returns the first `limit` matching events in the log's order, or with `newestFirst` the last
  /// ones, latest first.
  package mutating func find(
    _ subject: SearchSubject, limit: Int, newestFirst: Bool = false
  ) throws(AuditError) -> [FoundEvent] {
    var found: [FoundEvent]
    (newerBatch, trail) = (nil, AccountTrail())
    let counts = (segmentCount, unsealedCount)
    do throws(LogError) {
      found = try search(subject, limit: limit, newestFirst: newestFirst)
      if newestFirst, trail.hasReferences {
        // Originals come before what refers to them, so only a search from the beginning finds all.
        (trail, segmentCount, unsealedCount) = (AccountTrail(), counts.0, counts.1)
        found = try search(subject, limit: .max, newestFirst: false).suffix(limit).reversed()
      }
    } catch {
      throw AuditError(error, directory: directory)
    }
    // An event that this version cannot read may be one of those that were asked for.
    guard let newerBatch, found.isEmpty || !subject.isOne else { return found }
    throw .record(index: newerBatch, .invalidField("record.kind", offset: 0))
  }

  private mutating func search(
    _ subject: SearchSubject, limit: Int, newestFirst: Bool
  ) throws(LogError) -> [FoundEvent] {
    let limit = subject.isOne ? 1 : limit
    let ids = try scanner.segments()
    var found: [FoundEvent] = []
    for place in newestFirst ? Array(ids.indices.reversed()) : Array(ids.indices) {
      guard found.count < limit else { break }
      let successor = place + 1 < ids.count ? ids[place + 1] : nil
      if case .sequence(let sequence) = subject, let successor {
        let next = try firstSequence(successor, isLast: place + 2 == ids.count)
        guard let next, next <= sequence else {
          found += try search(ids[place], successor, subject, limit, newestFirst)
          break
        }
        continue
      }
      found += try search(ids[place], successor, subject, limit - found.count, newestFirst)
    }
    // The requested event may be in the missing part.
    if let first = ids.first, first.firstIndex > LogIndex(1), found.isEmpty || !subject.isOne {
      throw .missingSegment(expected: LogIndex(1), found: first)
    }
    return found
  }

  /// The first sequence number in a segment's file header. Nil if the header is incomplete, which a
  /// stopped node can leave in its last file.
  private func firstSequence(
    _ id: SegmentID, isLast: Bool
  ) throws(LogError) -> EventSequence? {
    let (files, path) = (files, directory + "/" + id.fileName)
    let bytes: [UInt8]
    do throws(FileError) {
      bytes = try files.open(path, .read).read(at: 0, count: SegmentHeader.byteCount)
    } catch {
      throw .file(error)
    }
    do throws(Damage) { return try SegmentHeader.decode(bytes.span.bytes).firstSequence } catch {
      if isLast { return nil }
      throw .damaged(
        segment: id, offset: 0, index: id.firstIndex, reason: error, proof: .laterSegment)
    }
  }

  private mutating func search(
    _ id: SegmentID, _ successor: SegmentID?, _ subject: SearchSubject, _ limit: Int,
    _ newestFirst: Bool
  ) throws(LogError) -> [FoundEvent] {
    segmentCount += 1
    let (files, path) = (files, directory + "/" + id.fileName)
    let file: CountedFile<Files.File>
    do throws(FileError) { file = try files.open(path, .read) } catch { throw .file(error) }
    guard var lookup = try SegmentLookup(id, file) else {
      return try readWhole(id, successor, subject, limit, newestFirst)
    }
    if let successor {
      let next = try lookup.lastIndex().next
      guard next == successor.firstIndex else {
        throw .missingSegment(expected: next, found: successor)
      }
    }
    var stretches = try stretches(of: subject, id, in: &lookup)
    if newestFirst { stretches.reverse() }
    var found: [FoundEvent] = []
    for stretch in stretches where found.count < limit {
      var part: [FoundEvent] = []
      try lookup.visit(stretch) { batch in
        let bytes = batch.records
        FoundEvent.append(batch.header, bytes.span.bytes, subject, id, stretch, &trail, to: &part)
        note(batch.header, batch.records)
        return newestFirst || found.count + part.count < limit
      }
      if newestFirst { part.reverse() }
      found += part.prefix(limit - found.count)
    }
    return found
  }

  private mutating func note(_ header: BatchHeader, _ records: [UInt8]) {
    var cursor = RecordCursor(records.span.bytes)
    while newerBatch == nil, let record = try? cursor.next(in: records.span.bytes) {
      if record.kind == nil { newerBatch = header.index }
    }
    guard header.index > lastBatch?.index ?? .zero else { return }
    lastBatch = (header.index, header.hash)
  }

  private func stretches(
    of subject: SearchSubject, _ segment: SegmentID,
    in lookup: inout SegmentLookup<CountedFile<Files.File>>
  ) throws(LogError) -> [ClosedRange<EventSequence>] {
    switch subject {
    case .id(let id): try lookup.stretches(of: .id(id.indexedBytes))
    case .account(let name):
      Self.united(
        try lookup.stretches(of: .account(name))
          + lookup.stretches(of: .account(ClientOperation.unnamedAccounts)))
    case .sequence(let sequence): [sequence...sequence]
    case .expiry(let start):
      [max(start, try firstSequence(segment, isLast: false) ?? start)...EventSequence(.max)]
    case .time(let time): try lookup.stretch(atOrAfter: time).map { [$0] } ?? []
    }
  }

  /// The same events in ascending stretches that do not overlap.
  private static func united(_ stretches: [ClosedRange<EventSequence>]) -> [ClosedRange<
    EventSequence
  >] {
    stretches.sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { united, next in
      guard let last = united.last, next.lowerBound <= last.upperBound else {
        return united.append(next)
      }
      united[united.count - 1] = last.lowerBound...max(last.upperBound, next.upperBound)
    }
  }

  private mutating func readWhole(
    _ id: SegmentID, _ successor: SegmentID?, _ subject: SearchSubject, _ limit: Int,
    _ newestFirst: Bool
  ) throws(LogError) -> [FoundEvent] {
    unsealedCount += 1
    guard let segment = try scanner.open(id, successor: successor) else { return [] }
    var iterator = SegmentIterator(segment)
    var records: [UInt8] = []
    var found: [FoundEvent] = []
    while newestFirst || found.count < limit, let header = try iterator.next(into: &records) {
      let all = header.firstSequence...EventSequence(.max)
      FoundEvent.append(header, records.span.bytes, subject, id, all, &trail, to: &found)
      note(header, records)
    }
    if newestFirst { found.reverse() }
    return Array(found.prefix(limit))
  }
}

extension SearchSubject {
  /// Creates a search for payments with an id; nil if `text` is not a valid id.
  package init?(id text: String) {
    guard let id = try? TransactionID(validating: text) else { return nil }
    self = .id(id)
  }

  /// Whether at most one event can match.
  var isOne: Bool {
    switch self {
    case .sequence, .time, .expiry: true
    case .id, .account: false
    }
  }

  /// Whether an event matches.
  fileprivate func matches(
    _ record: Record, _ sequence: EventSequence, _ trail: inout AccountTrail,
    in records: borrowing RawSpan
  ) -> Bool {
    switch self {
    case .sequence(let wanted): return sequence == wanted
    case .expiry(let start): return record.kind == .expiry && sequence >= start
    case .time(let time):
      guard let stamp = try? record.stamp(in: records) else { return false }
      return stamp.reading.correctedNanoseconds >= time
    case .id(let id):
      return (try? ClientRecord(record, in: records))?.has(id, in: records) ?? false
    case .account(let name):
      guard let client = try? ClientRecord(record, in: records) else { return false }
      return trail.follows(client, record, of: name, in: records)
    }
  }
}

extension FoundEvent {
  fileprivate static func append(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ subject: SearchSubject,
    _ segment: SegmentID, _ stretch: ClosedRange<EventSequence>, _ trail: inout AccountTrail,
    to found: inout [FoundEvent]
  ) {
    var cursor = RecordCursor(records)
    var sequence = header.firstSequence
    while let record = try? cursor.next(in: records) {
      defer { sequence = sequence.next }
      guard stretch.contains(sequence), subject.matches(record, sequence, &trail, in: records),
        let stamp = try? record.stamp(in: records)
      else { continue }
      let bytes = records.extracting(record.bytes).withUnsafeBytes { [UInt8]($0) }
      found.append(
        FoundEvent(
          sequence: sequence, index: header.index, segment: segment, stamp: stamp, record: bytes))
    }
  }
}
