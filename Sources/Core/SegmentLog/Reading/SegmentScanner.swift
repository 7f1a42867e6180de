package import Bytes

/// Opens the segments of a log read-only, also while the log's writer is running. Takes no lock and
/// changes no file.
package struct SegmentScanner<FS: LogFileSystem>: Sendable {
  private let fileSystem: FS
  private let directory: String
  private let copiesUnsealed: Bool

  /// Creates a scanner for the log in `directory`.
  ///
  /// `copiesUnsealed`: a long unsealed segment is copied to a temporary file, if there is one. It
  /// then takes no memory while it is put aside (``MappedBytes/putAside()``).
  package init(_ fileSystem: FS, directory: String, copiesUnsealed: Bool = false) {
    self.fileSystem = fileSystem
    self.directory = directory
    self.copiesUnsealed = copiesUnsealed
  }

  /// The first of the sixteen magic numbers of skippable frames (LZ4 frame format).
  private static var skippableMagic: UInt32 { 0x184D_2A50 }

  /// Returns the present segments, in order.
  package func segments() throws(LogError) -> [SegmentID] {
    let (fileSystem, directory) = (fileSystem, directory)
    return try files { () throws(FileError) in
      try fileSystem.list(directory).compactMap { SegmentID(fileName: $0) }.sorted()
    }
  }

  /// Length of the files of segments together, in bytes. One that cannot be read counts as empty.
  package func byteCount(of ids: some Sequence<SegmentID>) -> UInt64 {
    ids.reduce(0) { sum, id in
      sum + ((try? fileSystem.open("\(directory)/\(id.fileName)", .read).size()) ?? 0)
    }
  }

  /// The first event of a segment, as its file header says; nil if that cannot be read.
  package func firstSequence(of id: SegmentID) -> EventSequence? {
    guard let file = try? fileSystem.open("\(directory)/\(id.fileName)", .read),
      let bytes = try? file.read(at: 0, count: SegmentHeader.byteCount)
    else { return nil }
    return try? SegmentHeader.decode(bytes.span.bytes).firstSequence
  }

  /// Opens a segment. `successor` is the next segment in the list, or nil if there is none.
  ///
  /// A sealed segment is mapped, because it is never truncated; an unsealed one is read into
  /// memory. Nil if the file header is torn, which is possible only in the last file. Errors:
  /// damage in the header, file errors.
  package func open(
    _ id: SegmentID, successor: SegmentID?
  ) throws(LogError) -> ScannedSegment? {
    try open(id, named: id.fileName, successor: successor)
  }

  /// Like ``open(_:successor:)``, but for a file that still has its temporary name.
  func open(
    _ id: SegmentID, named name: String, successor: SegmentID?
  ) throws(LogError) -> ScannedSegment? {
    let (fileSystem, path) = (fileSystem, directory + "/" + name)
    let file = try files { () throws(FileError) in try fileSystem.open(path, .read) }
    let size = try files { () throws(FileError) in try file.size() }
    let tail = try files { () throws(FileError) in
      try file.read(at: size - min(size, 4), count: 4)
    }
    let looksSealed = tail.count == 4 && tail.span.bytes.littleEndian(at: 0) == FrameTag.trailer
    let bytes = try files { () throws(FileError) in
      try looksSealed || file.isImmutable
        ? fileSystem.map(path) : content(of: file, byteCount: size)
    }
    return try Self.segment(id, successor: successor, bytes, looksSealed: looksSealed)
  }

  /// Opens a segment whose file is in memory. `looksSealed`: whether it may have a footer.
  package static func segment(
    _ id: SegmentID, successor: SegmentID?, _ bytes: MappedBytes, looksSealed: Bool
  ) throws(LogError) -> ScannedSegment? {
    bytes.supply?.hold(0..<bytes.byteCount)
    defer { withExtendedLifetime(bytes) { bytes.supply?.release() } }
    let footer = looksSealed ? SegmentFooter.find(in: bytes.pointer.bytes)?.footer : nil
    let header: SegmentHeader
    do throws(Damage) {
      header = try SegmentHeader.decode(bytes.pointer.bytes)
      guard header.firstIndex == id.firstIndex else {
        throw .misnamed(found: header.firstIndex)
      }
    } catch {
      let evaluate = TornWriteClassifier(
        segment: id, successor: successor, knownDurable: .zero, isSealed: footer != nil)
      try evaluate.requireTorn(
        SegmentFault(offset: 0, index: id.firstIndex, reason: error), after: nil,
        in: bytes.pointer.bytes)
      // An interrupted write leaves the beginning of the header, or zeros.
      let start =
        bytes.pointer.count >= 4 ? bytes.pointer.bytes.littleEndian(at: 0, as: UInt32.self) : 0
      guard start == 0 || start & ~0xf == Self.skippableMagic else {
        throw .damaged(
          segment: id, offset: 0, index: id.firstIndex, reason: error, proof: .wholeFrame)
      }
      return nil
    }
    return ScannedSegment(
      id: id, successor: successor, header: header, footer: footer, bytes: bytes)
  }

  /// Unsealed segments up to this length stay in memory.
  private static var heldByteCountMax: Int { 4 << 20 }
  /// Number of bytes that are copied at once. They fit into the processor's cache.
  private static var copiedByteCount: Int { 256 << 10 }

  /// The bytes of an unsealed segment as they are now.
  private func content(of file: FS.File, byteCount: UInt64) throws(FileError) -> MappedBytes {
    if copiesUnsealed, byteCount > UInt64(Self.heldByteCountMax),
      let target = try? fileSystem.temporaryFile(),
      // The disk of the temporary file may be full. Then the bytes stay in memory.
      let copy = try? Self.copy(file, byteCount: byteCount, to: target)
    {
      return copy
    }
    return try MappedBytes(byteCount: Int(byteCount)) { buffer throws(FileError) in
      try file.read(at: 0, into: buffer)
    }
  }

  private static func copy(
    _ file: FS.File, byteCount: UInt64, to target: FS.File
  ) throws(FileError) -> MappedBytes? {
    var offset: UInt64 = 0
    while offset < byteCount {
      let bytes = try file.read(
        at: offset, count: min(copiedByteCount, Int(byteCount - offset)))
      // The writer may have cut the file meanwhile.
      guard !bytes.isEmpty else { break }
      try target.write(bytes.span.bytes, at: offset)
      offset += UInt64(bytes.count)
    }
    return try target.mapped()
  }
}

/// A segment's bytes in memory, as they were when it was opened.
package final class ScannedSegment: Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// The next segment, or nil if there is none.
  package let successor: SegmentID?
  /// The verified file header.
  package let header: SegmentHeader
  /// The footer if the segment is sealed. ``SegmentIterator`` compares it with the batches.
  package let footer: SegmentFooter?
  /// The file's content.
  package let bytes: MappedBytes

  init(
    id: SegmentID, successor: SegmentID?, header: SegmentHeader, footer: SegmentFooter?,
    bytes: MappedBytes
  ) {
    self.id = id
    self.successor = successor
    self.header = header
    self.footer = footer
    self.bytes = bytes
  }
}

extension ScannedSegment {
  /// Offset of the footer in the file; the file's length if there is no footer.
  package var footerOffset: Int {
    guard footer != nil else { return bytes.byteCount }
    return bytes.withBytes(needing: bytes.byteCount - SegmentFooter.byteCountMin..<Int.max) {
      span in
      span.byteCount
        - (SegmentFooter.announcedByteCount(span, fileByteCount: UInt64(span.byteCount)) ?? 0)
    }
  }

  /// The lookup index in the footer; nil if there is no footer.
  package var index: SegmentIndex? {
    guard let footer else { return nil }
    let pointer = bytes.pointer
    bytes.supply?.hold(footerOffset..<pointer.count)
    defer { withExtendedLifetime(bytes) { bytes.supply?.release() } }
    guard
      let byteCount = SegmentFooter.announcedByteCount(
        pointer.bytes, fileByteCount: UInt64(pointer.count))
    else { return nil }
    let frame = UnsafeRawBufferPointer(rebasing: pointer[(pointer.count - byteCount)...])
    return FooterIndexRanges(frame.bytes, byteCount: byteCount).map { cuts in
      SegmentIndex(
        ids: IndexSection(footer.ids, body: Array(frame[cuts.ids])),
        names: IndexSection(footer.names, body: Array(frame[cuts.names])))
    }
  }
}

/// How a segment's content ends.
package enum SegmentTail: Hashable, Sendable {
  /// With a footer that matches its batches exactly.
  case sealed(SegmentFooter)
  /// With a complete batch.
  case whole
  /// With an incomplete batch or footer: torn by a crash, or being written at the moment.
  case torn(offset: UInt64, byteCount: UInt64, reason: Damage)
}

/// Reads the batches of a segment in order and verifies every byte: headers, records, hash chain,
/// footer.
///
/// Allocates nothing per batch once `records` has grown to its final capacity.
package struct SegmentIterator: ~Copyable {
  /// The segment.
  package let segment: ScannedSegment
  private var walker: SegmentWalker
  private let footerOffset: Int
  /// How the segment's content ends; nil until ``next(into:)`` has returned nil.
  package private(set) var tail: SegmentTail?

  /// Creates an iterator over all batches, or over those after `summary`, the final summary of an
  /// earlier iterator over the same segment. `lastTerm` is the term before the segment, if it is
  /// known. `aheadCountMax`: see ``BatchOpener/init(aheadCountMax:)``.
  package init(
    _ segment: ScannedSegment, after summary: SegmentSummary? = nil, lastTerm: Term = .zero,
    aheadCountMax: Int = 1
  ) {
    self.segment = segment
    footerOffset = segment.footerOffset
    walker = SegmentWalker(
      after: summary ?? SegmentSummary(header: segment.header, lastTerm: lastTerm),
      aheadCountMax: aheadCountMax)
  }

  /// The summary of the batches read so far. A later iterator can continue from it.
  package var summary: SegmentSummary { walker.summary }

  /// Reads the next batch. Returns its header and replaces the content of `records` with its
  /// records. Nil at the end.
  ///
  /// Errors: ``LogError/damaged(segment:offset:index:reason:proof:)``. In an unsealed segment this
  /// can be a false alarm, if the writer cut the file during the read: open the segment again and
  /// compare.
  package mutating func next(into records: inout [UInt8]) throws(LogError) -> BatchHeader? {
    guard let header = try next() else { return nil }
    walker.copyRecords(into: &records)
    return header
  }

  /// Like ``next(into:)``, but returns several batches if they are small.
  package mutating func nextRun() throws(LogError) -> BatchRun? {
    guard tail == nil else { return nil }
    if let run = segment.bytes.withBytes({ walker.nextRun(in: $0) }) { return run }
    var records: [UInt8] = []
    return try next(into: &records).map { BatchRun($0, records: records, leaves: leaves) }
  }

  /// Like ``next(into:)``, but the records stay in the iterator. Read them with
  /// ``withRecords(_:)``.
  package mutating func next() throws(LogError) -> BatchHeader? {
    guard tail == nil else { return nil }
    // The footer's own hashes were verified when the segment was opened.
    if walker.offset == footerOffset, let footer = segment.footer, footer.matches(walker.summary) {
      tail = .sealed(footer)
      return nil
    }
    // `segment` keeps the memory valid for the lifetime of this iterator.
    let (pointer, supply) = (segment.bytes.pointer, segment.bytes.supply)
    supply?.hold(0..<pointer.count)
    defer { supply?.release() }
    let item: SegmentItem
    do {
      item = try walker.next(in: pointer.bytes)
    } catch {
      tail = try tornTail(error, in: pointer)
      return nil
    }
    switch item {
    case .batch(let header, _):
      return header
    case .footer(let footer, _):
      tail = .sealed(footer)
    case .end:
      tail = .whole
    }
    return nil
  }

  private func tornTail(
    _ fault: SegmentFault, in pointer: UnsafeRawBufferPointer
  ) throws(LogError) -> SegmentTail {
    let evaluate = TornWriteClassifier(
      segment: segment.id, successor: segment.successor, knownDurable: .zero,
      isSealed: segment.footer != nil)
    try evaluate.requireTorn(fault, after: walker.summary, in: pointer.bytes)
    return .torn(
      offset: UInt64(fault.offset), byteCount: UInt64(pointer.count - fault.offset),
      reason: fault.reason)
  }

  /// The leaf hashes of the last batch's records.
  package var leaves: [Digest256] { walker.leaves }

  /// Calls `body` with the records of the last batch, without copying them.
  package func withRecords<R, E: Error>(
    _ body: (borrowing RawSpan) throws(E) -> R
  ) throws(E) -> R {
    try walker.withRecords(body)
  }
}

extension SegmentSummary {
  /// Whether `next` directly continues this segment: next index and sequence, same hash chain, same
  /// cluster.
  package func isContinued(by next: SegmentHeader) -> Bool {
    next.clusterID == header.clusterID && next.firstIndex == lastIndex.next
      && next.firstSequence.rawValue == lastSequence.rawValue + 1
      && next.previousHash == lastHash
  }
}
