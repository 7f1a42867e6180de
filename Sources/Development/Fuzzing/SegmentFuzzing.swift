import Bytes
import SegmentLog

/// Fuzzing of segment files with both readers: the scanner, which stops at the first fault, and the
/// inspection for repair, which continues after it.
enum SegmentFuzzing {
  private static let directory = "log"
  /// Maximum size of records that are compressed again for comparison, bytes.
  private static let rebuiltByteCountMax = 64 << 10

  /// Reads the bytes unchanged, then with corrected checksums, then also with a corrected hash
  /// chain.
  static func run(_ bytes: [UInt8]) {
    var again = Recoder()
    check(bytes, &again)
    for isChained in [false, true] {
      let repaired = FormatRepair.segment(bytes, isChained: isChained)
      if repaired != bytes { check(repaired, &again) }
    }
  }

  /// Builds and opens batches for comparison. It is reused because its buffers are expensive to
  /// allocate.
  private struct Recoder: ~Copyable {
    var builder = BatchBuilder()
    var opener = BatchOpener()
  }

  private static func check(_ bytes: [UInt8], _ again: inout Recoder) {
    let id = SegmentID(LogIndex(max(bytes.count < 40 ? 1 : integer(at: 32, in: bytes), 1)))
    let scanned = scan(id, bytes, &again)
    inspect(id, bytes, scanned)
    lookUp(id, bytes)
    if let scanned, case .sealed(let footer) = scanned.tail {
      checkRewritten(scanned.segment, footer, bytes, &again)
    }
  }

  /// Reads the file as an index look-up does, in pieces and without a previous check.
  private static func lookUp(_ id: SegmentID, _ bytes: [UInt8]) {
    guard var lookup = try? SegmentLookup(id, FileInMemory.File(bytes)) else { return }
    var stretches: [ClosedRange<EventSequence>] = []
    for name in ["alice", "bob", "invoice-1"] {
      stretches += (try? lookup.stretches(of: .account(Array(name.utf8)))) ?? []
      stretches += (try? lookup.stretches(of: .id(Array(name.utf8)))) ?? []
    }
    stretches += [(try? lookup.stretch(atOrAfter: 0)) ?? nil].compactMap { $0 }
    stretches.append(EventSequence(1)...EventSequence(.max))
    for stretch in stretches {
      var previous: BatchHeader?
      try? lookup.visit(stretch) { batch in
        precondition(
          batch.header.lastSequence >= stretch.lowerBound, "a visited batch overlaps the stretch")
        previous = batch.header
        return true
      }
      precondition(previous.map { $0.firstSequence <= stretch.upperBound } ?? true)
    }
  }

  /// Result of the scanner, which stops at the first fault.
  private struct Scan {
    var segment: ScannedSegment
    var headers: [BatchHeader] = []
    var tail: SegmentTail?
    var last: LogIndex? { headers.last?.index }
  }

  private static func scan(_ id: SegmentID, _ bytes: [UInt8], _ again: inout Recoder) -> Scan? {
    let files = FileInMemory(name: id.fileName, bytes: bytes)
    let scanner = SegmentScanner(files, directory: directory)
    guard let segment = try? scanner.open(id, successor: nil) else { return nil }
    precondition(
      segment.header.firstIndex == id.firstIndex, "the file name matches the segment header")
    var scan = Scan(segment: segment)
    var iterator = SegmentIterator(segment)
    var records: [UInt8] = []
    var offset = SegmentHeader.byteCount
    var hash = segment.header.previousHash
    do throws(LogError) {
      while let header = try iterator.next(into: &records) {
        let end = offset + header.batchByteCount
        precondition(end <= bytes.count, "a batch lies within its file")
        precondition(header.previousHash == hash, "a batch contains the hash of the previous one")
        checkBatch(header, Array(bytes[offset..<end]), records, &again)
        scan.headers.append(header)
        (offset, hash) = (end, header.hash)
      }
      precondition(iterator.tail != nil, "a completed scan has a tail")
      scan.tail = iterator.tail
      let isFollowed = iterator.summary.isContinued(by: segment.header)
      precondition(!isFollowed || scan.headers.isEmpty, "a segment does not continue itself")
    } catch {
      precondition(
        error.damagedSegment == id || error.newerVersion(in: directory) != nil,
        "a scan fails only because of damage or a newer version")
    }
    return scan
  }

  /// Checks that an opened batch matches its hash, and that only its compression can vary.
  private static func checkBatch(
    _ header: BatchHeader, _ bytes: [UInt8], _ records: [UInt8], _ again: inout Recoder
  ) {
    let hashed =
      Array(bytes[8..<192]) + (FormatRepair.leaves(records[...]) ?? []).flatMap(\.bytes)
    precondition(
      Digest256Hasher.digest(hashed.span.bytes) == header.hash, "the hash matches the batch")
    precondition(
      records.count == header.recordsByteCount, "the records have the length in the header")
    guard records.count <= rebuiltByteCountMax else { return }
    guard let built = try? again.builder.build(header.fields, records: records) else {
      preconditionFailure("an opened batch can be built again")
    }
    precondition(built.bytes[..<224] == bytes[..<224], "a batch header has exactly one encoding")
    guard let opened = try? again.opener.open(built.bytes) else {
      preconditionFailure("a built batch can be opened")
    }
    precondition(opened.records == records, "compression preserves the records")
  }

  /// Runs the inspection for repair on the same bytes.
  private static func inspect(_ id: SegmentID, _ bytes: [UInt8], _ scan: Scan?) {
    let files = FileInMemory(name: id.fileName, bytes: bytes)
    let cluster = bytes.count < 32 ? nil : ClusterID(bytes: Array(bytes[16..<32]))
    let due = LogIndex((scan?.last ?? id.firstIndex).rawValue &+ 1)
    for excluding: Set<LogIndex> in [[], [id.firstIndex, due]] {
      do throws(LogError) {
        let repair = try LogRepair.inspect(
          files, directory: directory, clusterID: cluster ?? ClusterID(name: "fuzzing"),
          recovery: RecoveryOptions(mayBeginLater: id.firstIndex > LogIndex(1)),
          excluding: excluding)
        precondition(
          repair.isWhole == repair.stretches.isEmpty, "a damaged log has a damaged range")
        _ = (repair.nextMissing, repair.vouchedCommit, repair.memberChanges)
        if excluding.isEmpty, let scan { compare(repair, scan) }
      } catch {
        // Segments of another version are not repaired.
        precondition(
          error.damagedSegment == id || error.newerVersion(in: directory) != nil,
          "an inspection fails only because of the file")
      }
    }
  }

  /// Checks that both readers agree on a segment without faults, if it can be part of a log.
  private static func compare(_ repair: borrowing LogRepair<FileInMemory>, _ scan: Scan) {
    let header = scan.segment.header
    let isStart =
      header.firstIndex > LogIndex(1)
      || (header.previousHash == .zero && header.firstSequence == EventSequence(1))
    // If two neighbouring batches contradict each other, the inspection marks both as damaged, the
    // scanner only the second.
    guard isStart, let last = scan.headers.last, let tail = scan.tail else { return }
    switch tail {
    case .sealed, .whole:
      precondition(repair.isWhole, "a segment without a fault needs no repair")
    case .torn: break
    }
    let found = try? repair.batch(at: last.index)
    precondition(found?.header == last, "both readers find the same batches")
  }

  /// Checks that a footer can be encoded again and then decodes to the same value.
  private static func checkRewritten(
    _ segment: ScannedSegment, _ footer: SegmentFooter, _ bytes: [UInt8], _ anew: inout Recoder
  ) {
    let size: UInt32 = integer(at: bytes.count - 8, in: bytes)
    guard let index = segment.index else {
      preconditionFailure("a valid footer has an index")
    }
    let rewritten = Array(bytes.dropLast(Int(size))) + footer.encoded(index)
    guard case .sealed(let again) = scan(segment.id, rewritten, &anew)?.tail else {
      preconditionFailure("a decoded footer can be encoded again")
    }
    precondition(again == footer, "an encoded footer decodes to the same value")
    if sectionTags(bytes.suffix(Int(size))) == ["SIDX", "SMAX", "STRM", "STRE", "STXN", "SACC"] {
      precondition(rewritten == bytes, "a footer without unknown sections has exactly one encoding")
    }
  }

  /// The section tags of a valid footer.
  private static func sectionTags(_ footer: ArraySlice<UInt8>) -> [String] {
    let bytes = Array(footer)
    var tags: [String] = []
    var offset = 192
    while offset < bytes.count - 40 {
      tags.append(String(decoding: bytes[offset..<offset + 4], as: UTF8.self))
      let length: UInt32 = integer(at: offset + 4, in: bytes)
      offset += 8 + Int(length)
    }
    return tags
  }

  private static func integer<T: FixedWidthInteger & BitwiseCopyable>(
    at offset: Int, in bytes: [UInt8]
  ) -> T {
    bytes.withUnsafeBytes {
      T(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: T.self))
    }
  }
}
