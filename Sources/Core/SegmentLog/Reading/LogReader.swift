package import Bytes
import Synchronization

/// Reads batches from any thread while the writer is running.
///
/// Sees all completely written batches, durable or not. It uses positional reads only, because the
/// writer may cut the file during a read; the reader then tries again.
package final class LogReader<FS: LogFileSystem>: Sendable {
  /// Maximum number of files that are kept open.
  package static var openFileCountMax: Int { 32 }
  /// Bytes read in one step.
  static var readByteCount: Int { 256 << 10 }
  /// Bytes read in one step while searching headers.
  static var searchByteCount: Int { 4 << 10 }
  /// Maximum number of attempts for one read while the writer cuts the log.
  private static var attemptCountMax: Int { 4 }

  private struct OpenFile {
    let serial: UInt64
    let file: FS.File
  }

  private let fileSystem: FS
  private let directory: String
  let positions: LogPositions
  /// Open files, least recently used first.
  private let openFiles = Mutex<[OpenFile]>([])
  /// Positions of the indexes of sealed segments.
  let lookups = Mutex(LookupCache())
  /// The long batches that were read last, by their positions.
  let blockPlaces: Mutex<[BlockPlaces.Key: BlockPlaces]> = Mutex([:])

  /// Creates a reader of the log in `directory`. Its writer maintains `positions`.
  package init(_ fileSystem: FS, directory: String, positions: LogPositions) {
    self.fileSystem = fileSystem
    self.directory = directory
    self.positions = positions
  }

  /// Returns consecutive batches from `index` on, verified and chained. Their total length is at
  /// most `byteLimit` bytes, but at least one batch is returned. Empty if the log ends before
  /// `index`.
  ///
  /// Returns no batch after `last`. Errors: ``LogError/beforeStart(_:first:)``, damage, file
  /// errors.
  package func batches(
    from index: LogIndex, byteLimit: Int, through last: LogIndex? = nil
  ) throws(LogError) -> [Batch] {
    try reading { () throws(LogError) in
      var opener = BatchOpener(aheadCountMax: BatchOpener.aheadCountPreferred)
      var run = RequestedBatches(next: index, byteLimit: byteLimit, last: last)
      while !run.isFull {
        let next = run.next
        let lookup = try closest { positions.lookup(next) }
        guard case .place(let place) = try found(lookup, index) else { break }
        try read(place, into: &run, &opener)
        guard run.isFull || run.next > next else {
          // The segment contains intact batches here, but not the one that the positions name.
          throw .damaged(
            segment: place.segment, offset: place.offset, index: next,
            reason: .outOfOrder(expected: next, found: next.previous), proof: .wholeFrame)
        }
      }
      return run.batches
    }
  }

  /// Returns the index of the batch that contains an event. Nil if the log does not contain the
  /// event.
  package func index(containing sequence: EventSequence) throws(LogError) -> LogIndex? {
    try header(containing: sequence)?.index
  }

  /// Returns the header of that batch.
  package func header(containing sequence: EventSequence) throws(LogError) -> BatchHeader? {
    try reading { () throws(LogError) in
      try search(sequence, stepByteCountMax: Self.searchByteCount)?.header
    }
  }

  /// Returns the verified batch that contains an event, as a rule with one read. Nil if the log
  /// does not contain the event.
  package func batch(containing sequence: EventSequence) throws(LogError) -> Batch? {
    var opener = BatchOpener()
    return try reading { () throws(LogError) in
      guard var found = try search(sequence, stepByteCountMax: SegmentFormat.batchByteCountMax)
      else { return nil }
      return try batch(found.header, at: found.offset, found.place, &found.window, &opener)
    }
  }

  /// The header of a batch, and where it was found.
  typealias FoundHeader = (
    header: BatchHeader, offset: UInt64, place: LogPositions.Place, window: ReadWindow<FS.File>
  )

  func search(
    _ sequence: EventSequence, stepByteCountMax: Int
  ) throws(LogError) -> FoundHeader? {
    guard sequence > .zero, case .place(let place) = try closest({ positions.lookup(sequence) })
    else { return nil }
    var window = ReadWindow(
      file: try file(of: place), end: place.next ?? place.end, stepByteCount: stepByteCountMax)
    let guess: UInt64 = try window.skipBatches(from: place.offset) {
      $0.sequenceAfter > sequence.rawValue ? nil : sequence.rawValue - $0.sequenceAfter
    }
    if guess < place.end, let header = try? header(at: guess, place, &window),
      header.firstSequence <= sequence, sequence <= header.lastSequence
    {
      return (header, guess, place, window)
    }
    // A header on the way is damaged. Checking each one finds it.
    var offset = place.offset
    while offset < place.end {
      let header = try header(at: offset, place, &window)
      guard header.firstSequence <= sequence else {
        throw .damaged(
          segment: place.segment, offset: offset, index: header.index,
          reason: .sequenceGap(expected: sequence, found: header.firstSequence), proof: .wholeFrame)
      }
      if header.lastSequence >= sequence { return (header, offset, place, window) }
      offset += UInt64(header.batchByteCount)
    }
    return nil
  }

  /// Looks up a position. Restores the segment's positions first if they were evicted. If its
  /// footer is damaged, the result is the segment's beginning.
  func closest(
    _ lookup: () -> LogPositions.Lookup
  ) throws(LogError) -> LogPositions.Lookup {
    let known = lookup()
    guard case .place(let place) = known, place.isEvicted else { return known }
    let file = try file(of: place)
    guard let footer = try? FooterInFile(file) else { return known }
    positions.restore(place, from: footer)
    return lookup()
  }

  private func found(
    _ lookup: LogPositions.Lookup, _ index: LogIndex
  ) throws(LogError) -> LogPositions.Lookup {
    if case .beforeStart(let first) = lookup { throw .beforeStart(index, first: first) }
    return lookup
  }

  /// Runs `body` again if it fails while the writer cuts the log: the cut may have caused the
  /// error.
  func reading<T>(_ body: () throws(LogError) -> T) throws(LogError) -> T {
    var attempt = 1
    while true {
      let generation = positions.generation
      do {
        return try body()
      } catch {
        guard attempt < Self.attemptCountMax, positions.generation != generation else {
          throw error
        }
        attempt += 1
      }
    }
  }

  private func read(
    _ place: LogPositions.Place, into run: inout RequestedBatches, _ opener: inout BatchOpener
  ) throws(LogError) {
    var window = ReadWindow(
      file: try file(of: place), end: place.end,
      stepByteCount: min(Self.readByteCount, max(Self.searchByteCount, run.byteLimit)))
    let first: UInt64 = run.next.rawValue
    var offset: UInt64 = try window.skipBatches(from: place.offset) {
      $0.index >= first ? nil : first - $0.index
    }
    if offset >= place.end || (try? header(at: offset, place, &window))?.index != run.next {
      offset = place.offset
    }
    while offset < place.end, !run.isFull {
      let header = try header(at: offset, place, &window, isOneOfMany: true)
      if header.index >= run.next {
        guard run.takes(header) else {
          run.isFull = true
          return
        }
        let room: Int = header.index == run.last ? 0 : run.byteLimit - run.byteCount
        try run.append(
          batch(header, at: offset, place, &window, &opener, aheadByteCount: room), place, offset)
      }
      offset += UInt64(header.batchByteCount)
    }
  }

  private func header(
    at offset: UInt64, _ place: LogPositions.Place, _ window: inout ReadWindow<FS.File>,
    isOneOfMany: Bool = false
  ) throws(LogError) -> BatchHeader {
    let range = try window.load(offset, count: BatchHeader.byteCount)
    let bytes: [UInt8] = window.bytes
    do {
      guard isOneOfMany else {
        return try BatchHeader.decode(at: range.lowerBound, in: bytes.span.bytes)
      }
      return try window.headers.decode(at: range.lowerBound, in: bytes.span.bytes)
    } catch {
      throw damaged(place, offset, .zero, error)
    }
  }

  /// Opens a batch. The opener may open further ones within `aheadByteCount` of its start.
  private func batch(
    _ header: BatchHeader, at offset: UInt64, _ place: LogPositions.Place,
    _ window: inout ReadWindow<FS.File>, _ opener: inout BatchOpener, aheadByteCount: Int = 0
  ) throws(LogError) -> Batch {
    let range = try window.load(offset, count: header.batchByteCount)
    let bytes: [UInt8] = window.bytes
    let rest: RawSpan = bytes.span.bytes.extracting(droppingFirst: range.lowerBound)
    do {
      try opener.decode(header, batch: rest.extracting(first: max(range.count, aheadByteCount)))
      return opener.lastBatch(header, bytes: Array(bytes[range]))
    } catch {
      throw damaged(place, offset, header.index, error)
    }
  }

  private func damaged(
    _ place: LogPositions.Place, _ offset: UInt64, _ index: LogIndex, _ error: BatchError
  ) -> LogError {
    .damaged(
      segment: place.segment, offset: offset, index: index, reason: .batch(error),
      proof: .wholeFrame)
  }

  func file(of place: LogPositions.Place) throws(LogError) -> FS.File {
    let known = openFiles.withLock { files -> FS.File? in
      guard let found = files.firstIndex(where: { $0.serial == place.serial }) else { return nil }
      let entry = files.remove(at: found)
      files.append(entry)
      return entry.file
    }
    if let known { return known }
    let (fileSystem, path) = (fileSystem, directory + "/" + place.segment.fileName)
    let file = try files { () throws(FileError) in try fileSystem.open(path, .read) }
    openFiles.withLock { files in
      if files.count >= Self.openFileCountMax { files.removeFirst() }
      files.append(OpenFile(serial: place.serial, file: file))
    }
    return file
  }
}

/// Collects the batches of one call.
private struct RequestedBatches {
  var batches: [Batch] = []
  var byteCount = 0
  var next: LogIndex
  let byteLimit: Int
  let last: LogIndex?
  /// Whether no further batch is accepted.
  var isFull: Bool

  init(next: LogIndex, byteLimit: Int, last: LogIndex?) {
    self.next = next
    self.byteLimit = byteLimit
    self.last = last
    isFull = last.map { next > $0 } ?? false
  }

  func takes(_ header: BatchHeader) -> Bool {
    batches.isEmpty || byteCount + header.batchByteCount <= byteLimit
  }

  mutating func append(
    _ batch: Batch, _ place: LogPositions.Place, _ offset: UInt64
  ) throws(LogError) {
    let isNext = batch.index == next
    let isChained = batches.last.map { $0.header.hash == batch.header.previousHash } ?? true
    guard isNext, isChained else {
      throw .damaged(
        segment: place.segment, offset: offset, index: next,
        reason: isNext ? .brokenChain : .outOfOrder(expected: next, found: batch.index),
        proof: .wholeFrame)
    }
    batches.append(batch)
    byteCount += batch.bytes.count
    next = next.next
    isFull = byteCount >= byteLimit || last.map { next > $0 } ?? false
  }
}
