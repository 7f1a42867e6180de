package import Bytes

/// The result of compressing one sealed segment again.
package struct ArchivedSegment: Hashable, Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// Index of its last batch.
  package let lastIndex: LogIndex
  /// Number of its events.
  package let eventCount: UInt64
  /// Length of its uncompressed records in bytes.
  package let recordsByteCount: UInt64
  /// Length of the source file in bytes.
  package let byteCountBefore: UInt64
  /// Length of the file in the archive in bytes.
  package let byteCountAfter: UInt64
  /// Whether the archive already held the segment.
  package let wasThere: Bool
}

/// Why a segment could not be archived.
package enum ArchiveProblem: Error, Sendable {
  /// The source segment cannot be read, or the archive's file cannot be written.
  case source(LogError)
  /// The archive's file of that name cannot be read.
  case archive(LogError)
  /// The archive's file of that name is not sealed, or its content differs from the source.
  case differs(SegmentID)
}

/// Compresses sealed segments again into another directory. No hash or proof changes: the batch
/// hashes, the hash chain, the Merkle tree and the ledger digests cover uncompressed data.
///
/// A segment gets its final name in the archive only when it is complete, durable and was read
/// back. An interrupted one is written again from the start.
package struct SegmentRecompressor<FS: LogFileSystem>: ~Copyable {
  private let fileSystem: FS
  private let scanner: SegmentScanner<FS>
  private let target: String
  private var compressor: FrameCompressor

  /// Creates a recompressor from the log in `directory` into the directory `target`, which is
  /// created if it is missing. `level` is the LZ4 level; 3 to 12 are the high-compression levels.
  package init(
    _ fileSystem: FS, directory: String, target: String, level: Int
  ) throws(LogError) {
    self.fileSystem = fileSystem
    self.target = target
    scanner = SegmentScanner(fileSystem, directory: directory)
    compressor = FrameCompressor(level: level)
    try files { () throws(FileError) in
      try fileSystem.createDirectory(target)
      try fileSystem.removeUnfinished(target)
    }
  }

  /// Archives one segment. Returns nil if the segment is not sealed.
  ///
  /// Errors: damage in the segment or in the archive's file of that name; an archive file with
  /// other content; file errors.
  package mutating func archive(
    _ id: SegmentID, successor: SegmentID?
  ) throws(ArchiveProblem) -> ArchivedSegment? {
    let sealed: ScannedSegment?
    let wasThere: Bool
    do throws(LogError) {
      let segment = try scanner.open(id, successor: successor)
      sealed = segment?.footer == nil ? nil : segment
      wasThere = try list().contains(id.fileName)
      if let sealed, !wasThere { try write(sealed) }
    } catch {
      throw .source(error)
    }
    guard let sealed else { return nil }
    if wasThere { return try compare(sealed, wasThere: true) }
    let archived = try compare(sealed, named: id.unfinishedFileName, wasThere: false)
    let (fileSystem, target) = (fileSystem, target)
    do throws(FileError) {
      try fileSystem.rename(
        target + "/" + id.unfinishedFileName, to: target + "/" + id.fileName)
      try fileSystem.syncDirectory(target)
    } catch {
      throw .source(.file(error))
    }
    return archived
  }

  private func list() throws(LogError) -> [String] {
    let (fileSystem, target) = (fileSystem, target)
    return try files { () throws(FileError) in try fileSystem.list(target) }
  }

  /// Writes the segment under its temporary name. Each batch is verified before it is written.
  private mutating func write(_ source: ScannedSegment) throws(LogError) {
    let (fileSystem, path) = (fileSystem, target + "/" + source.id.unfinishedFileName)
    let file = try files { () throws(FileError) in try fileSystem.open(path, .create) }
    var output = SegmentOutput<FS>(
      file: file, summary: SegmentSummary(header: source.header, lastTerm: .zero),
      buffer: source.header.encoded)
    var iterator = SegmentIterator(source)
    while let header = try iterator.next() {
      let (again, bytes) = iterator.withRecords { records in compress(header, records) }
      output.summary.append(again)
      try output.append(bytes)
    }
    // The index refers to events, not to offsets, so it stays valid when the batches move.
    guard case .sealed(let footer) = iterator.tail, let index = source.index else {
      throw .notSealable(source.id)
    }
    try output.flush()
    let (end, tail) = (
      output.summary.byteCount,
      SegmentFooter(output.summary, footer.evidence, index).encoded(index)
    )
    try files { () throws(FileError) in
      try file.write(tail.span.bytes, at: end)
      try file.sync()
    }
  }

  private mutating func compress(
    _ header: BatchHeader, _ records: borrowing RawSpan
  ) -> (header: BatchHeader, bytes: [UInt8]) {
    var writer = ByteWriter(capacity: BatchHeader.byteCount + header.frameByteCount)
    BatchHeader.encodeHashed(header.fields, recordsByteCount: records.byteCount, into: &writer)
    let frame = records.byteCount == 0 ? nil : compressor.compress(records)
    let again = BatchHeader(
      fields: header.fields, recordsByteCount: records.byteCount, hash: header.hash,
      frameByteCount: frame?.count ?? 0)
    again.encodeRest(into: &writer)
    if let frame { writer.append(contentsOf: frame) }
    return (again, writer.bytes)
  }

  /// Reads every byte of the archive's file and requires that its content equals the source's.
  private func compare(
    _ source: ScannedSegment, named name: String? = nil, wasThere: Bool
  ) throws(ArchiveProblem) -> ArchivedSegment {
    let archive = SegmentScanner(fileSystem, directory: target)
    let found: (segment: ScannedSegment, lastHash: Digest256)?
    do throws(LogError) {
      let segment = try archive.open(
        source.id, named: name ?? source.id.fileName, successor: nil)
      if let segment {
        var iterator = SegmentIterator(segment)
        while try iterator.next() != nil {}
        found = (segment, iterator.summary.lastHash)
      } else {
        found = nil
      }
    } catch {
      throw .archive(error)
    }
    guard let (archived, lastHash) = found, let footer = archived.footer,
      let expected = source.footer, archived.header == source.header,
      footer.totals == expected.totals, footer.evidence == expected.evidence,
      footer.ids == expected.ids, footer.names == expected.names,
      lastHash == expected.totals.lastHash
    else { throw .differs(source.id) }
    return ArchivedSegment(
      id: source.id, lastIndex: expected.totals.lastIndex, eventCount: expected.totals.eventCount,
      recordsByteCount: expected.totals.recordsByteCount,
      byteCountBefore: UInt64(source.bytes.byteCount),
      byteCountAfter: UInt64(archived.bytes.byteCount), wasThere: wasThere)
  }
}
