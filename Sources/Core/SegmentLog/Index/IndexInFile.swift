import Bytes

/// What to look up in a segment's index.
package enum LookupSubject: Hashable, Sendable {
  /// Payments with this transaction id, as the bytes that are indexed.
  case id([UInt8])
  /// Payments from or to the account of this name, in UTF-8.
  case account([UInt8])
}

/// The position of a sealed segment's index in its file. Opening it reads a few hundred bytes and
/// verifies each of them.
struct IndexInFile: Sendable {
  /// The segment's id.
  let segment: SegmentID
  private let first: EventSequence
  private let hash: SipHash
  private let ids: IndexPlace
  private let names: IndexPlace

  /// Locates the index of a sealed segment. Errors: damage, file errors.
  init(_ segment: SegmentID, _ file: some LogFile) throws(LogError) {
    self.segment = segment
    let size = try files { () throws(FileError) in try file.size() }
    let head = try Self.read(0, SegmentHeader.byteCount, of: file, segment)
    guard let header = try? SegmentHeader.decode(head.span.bytes),
      header.firstIndex == segment.firstIndex
    else { throw Self.damaged(segment, at: 0, .fileHeader) }
    first = header.firstSequence
    hash = header.lookupHash
    let endByteCount = UInt64(SegmentFooter.trailerByteCount)
    guard size > endByteCount else { throw Self.damaged(segment, at: size, .footer) }
    let end = try Self.read(size - endByteCount, Int(endByteCount), of: file, segment)
    guard let byteCount = SegmentFooter.announcedByteCount(end.span.bytes, fileByteCount: size)
    else { throw Self.damaged(segment, at: size, .footer) }
    let offset = size - UInt64(byteCount)
    let fixed = try Self.read(offset, SegmentFooter.fixedByteCount, of: file, segment)
    ids = try IndexPlace(
      at: offset + UInt64(SegmentFooter.plainEnd(fixed.span.bytes)), .ids, of: file, segment)
    names = try IndexPlace(
      at: ids.body + UInt64(ids.head.bodyByteCount), .names, of: file, segment)
    guard names.body + UInt64(names.head.bodyByteCount + SegmentFooter.endByteCount) == size
    else { throw Self.damaged(segment, at: offset, .footer) }
  }

  /// Returns the ranges of events that may contain the subject, ascending. There are no false
  /// negatives and few false positives. Errors: damage, file errors.
  func stretches(
    of subject: LookupSubject, in file: some LogFile
  ) throws(LogError) -> [ClosedRange<EventSequence>] {
    switch subject {
    case .id(let bytes): try stretches(bytes, ids, .ids, in: file)
    case .account(let name): try stretches(name, names, .names, in: file)
    }
  }

  private func stretches(
    _ subject: [UInt8], _ place: IndexPlace, _ layout: IndexLayout, in file: some LogFile
  ) throws(LogError) -> [ClosedRange<EventSequence>] {
    let head = place.head
    let hash = hash.hash(0..<subject.count, in: subject.span.bytes)
    let bucket = Int(hash >> (64 - head.bucketBits))
    let bounds = try place.words(bucket..<bucket + 2, of: file, segment)
    let start = Int(bounds[0])
    let end = Int(bounds[1])
    guard start <= end, end <= head.count else {
      throw Self.damaged(segment, at: place.body, .footer)
    }
    guard start < end else { return [] }
    let entries = 1 << Int(head.bucketBits) + 1
    let print = layout.print(hash, bucketBits: head.bucketBits)
    let base = (first.rawValue &- 1) >> head.shift
    var found: [ClosedRange<EventSequence>] = []
    for entry in try place.words(entries + start..<entries + end, of: file, segment)
    where entry & (UInt32.max >> UInt32(layout.stretchBits)) == print {
      let stretch = base + UInt64(entry >> UInt32(layout.printBits))
      let from = max(first, EventSequence(stretch << head.shift + 1))
      let through = EventSequence((stretch + 1) << head.shift)
      guard from <= through else { throw Self.damaged(segment, at: place.body, .footer) }
      if found.last?.lowerBound != from { found.append(from...through) }
    }
    return found
  }

  /// Reads exactly `count` bytes. Fewer bytes are reported as damage.
  static func read(
    _ offset: UInt64, _ count: Int, of file: some LogFile, _ segment: SegmentID
  ) throws(LogError) -> [UInt8] {
    let bytes = try files { () throws(FileError) in try file.read(at: offset, count: count) }
    guard bytes.count == count else { throw damaged(segment, at: offset, .truncated) }
    return bytes
  }

  /// `index`: the damaged batch; nil if the damage is in the footer, which belongs to no batch.
  static func damaged(
    _ segment: SegmentID, at offset: UInt64, index: LogIndex? = nil, _ reason: Damage
  ) -> LogError {
    .damaged(
      segment: segment, offset: offset, index: index ?? segment.firstIndex, reason: reason,
      proof: .sealed)
  }
}

/// The position of one index section in its file.
private struct IndexPlace: Sendable {
  let head: IndexHead
  /// Offset of the body in the file.
  let body: UInt64

  /// Reads the head of the section that begins at `offset`.
  init(
    at offset: UInt64, _ layout: IndexLayout, of file: some LogFile, _ segment: SegmentID
  ) throws(LogError) {
    let bytes = try IndexInFile.read(
      offset, SegmentFooter.indexHeadByteCount, of: file, segment)
    do throws(Damage) { head = try IndexHead(at: 0, in: bytes.span.bytes, layout) } catch {
      throw IndexInFile.damaged(segment, at: offset, error)
    }
    body = offset + UInt64(SegmentFooter.indexHeadByteCount)
  }

  /// Returns the 32-bit words at `range` of the content. Reads and verifies the pages that contain
  /// them.
  func words(
    _ range: Range<Int>, of file: some LogFile, _ segment: SegmentID
  ) throws(LogError) -> [UInt32] {
    let size = IndexHead.pageByteCount
    let pages = range.lowerBound * 4 / size...(range.upperBound * 4 - 1) / size
    let start = pages.lowerBound * size
    let end = min((pages.upperBound + 1) * size, head.contentByteCount)
    guard range.upperBound * 4 <= end else {
      throw IndexInFile.damaged(segment, at: body, .footer)
    }
    let bytes = try IndexInFile.read(body + UInt64(start), end - start, of: file, segment)
    let checks = try IndexInFile.read(
      body + UInt64(head.contentByteCount + pages.lowerBound * IndexHead.checkByteCount),
      pages.count * IndexHead.checkByteCount, of: file, segment)
    for page in pages {
      let place = page * size - start
      let content = bytes.span.bytes.extracting(place..<min(place + size, bytes.count))
      let check = checks.span.bytes.littleEndian(
        at: (page - pages.lowerBound) * IndexHead.checkByteCount, as: UInt64.self)
      guard Digest256Hasher.digest(content).check == check else {
        throw IndexInFile.damaged(segment, at: body + UInt64(page * size), .footer)
      }
    }
    return range.map { bytes.span.bytes.littleEndian(at: $0 * 4 - start) }
  }
}
