package import Bytes

/// Looks up events in a sealed segment of a log that no process on this host has open. Reads only
/// small parts of the file.
package struct SegmentLookup<File: LogFile>: Sendable {
  /// The segment's id.
  package let id: SegmentID
  private let file: File
  private let index: IndexInFile
  private var known: FooterInFile?

  /// Bytes read in one step while searching batches.
  private static var stepByteCount: Int { 4 << 10 }

  /// Opens a segment's file. Nil if it is not sealed. Errors: damage, file errors.
  package init?(_ id: SegmentID, _ file: File) throws(LogError) {
    let size = try files { () throws(FileError) in try file.size() }
    let tail = try files { () throws(FileError) in
      try file.read(at: size - min(size, 4), count: 4)
    }
    guard tail.count == 4, tail.span.bytes.littleEndian(at: 0) == FrameTag.trailer else {
      return nil
    }
    index = try IndexInFile(id, file)
    self.id = id
    self.file = file
  }

  /// The footer without the index bodies. It is read on first use.
  private mutating func footer() throws(LogError) -> FooterInFile {
    if let known { return known }
    let file = file
    guard let found = try files({ () throws(FileError) in try FooterInFile(file) }) else {
      throw IndexInFile.damaged(id, at: 0, .footer)
    }
    known = found
    return found
  }

  /// The index of the segment's last batch.
  package mutating func lastIndex() throws(LogError) -> LogIndex {
    try footer().footer.totals.lastIndex
  }

  /// Returns the ranges of events that may contain the subject, ascending.
  package func stretches(
    of subject: LookupSubject
  ) throws(LogError) -> [ClosedRange<EventSequence>] {
    try index.stretches(of: subject, in: file)
  }

  /// Returns a range of events that contains the first one with a corrected time of at least
  /// `time`. Nil if the segment has none.
  package mutating func stretch(
    atOrAfter time: Int64
  ) throws(LogError) -> ClosedRange<EventSequence>? {
    let footer = try footer().footer
    let totals = footer.totals
    guard totals.correctedMax >= time, totals.firstSequence <= totals.lastSequence,
      let entry = footer.sparseIndex.first(where: { $0.correctedMax >= time }),
      entry.firstSequence <= totals.lastSequence
    else { return nil }
    return entry.firstSequence...totals.lastSequence
  }

  /// Calls `visit` with the verified batches that contain the events of `range`, in order. Stops
  /// when `visit` returns false.
  package mutating func visit(
    _ range: ClosedRange<EventSequence>, _ visit: (Batch) throws(LogError) -> Bool
  ) throws(LogError) {
    let found = try footer()
    let (sparseIndex, end) = (found.footer.sparseIndex, found.offset)
    var opener = BatchOpener()
    let place = partition(sparseIndex.count) { sparseIndex[$0].firstSequence <= range.lowerBound }
    guard place > 0 else { return }
    var window = ReadWindow(file: file, end: end, stepByteCount: Self.stepByteCount)
    var (offset, index) = (sparseIndex[place - 1].offset, sparseIndex[place - 1].index)
    var previousHash: Digest256?
    while offset < end {
      let header: BatchHeader
      let head = try window.load(offset, count: BatchHeader.byteCount)
      do throws(BatchError) {
        header = try BatchHeader.decode(at: head.lowerBound, in: window.bytes.span.bytes)
      } catch {
        throw damaged(offset, index, error)
      }
      guard header.index == index else {
        throw IndexInFile.damaged(
          id, at: offset, index: index, .outOfOrder(expected: index, found: header.index))
      }
      guard header.previousHash == previousHash ?? header.previousHash else {
        throw IndexInFile.damaged(id, at: offset, index: index, .brokenChain)
      }
      guard header.firstSequence <= range.upperBound else { return }
      if header.count > 0, header.lastSequence >= range.lowerBound {
        let place = try window.load(offset, count: header.batchByteCount)
        let batch: Batch
        do throws(BatchError) { batch = try opener.open(Array(window.bytes[place])) } catch {
          throw damaged(offset, index, error)
        }
        guard try visit(batch) else { return }
      }
      offset += UInt64(header.batchByteCount)
      (index, previousHash) = (index.next, header.hash)
    }
    guard index == found.footer.totals.lastIndex.next else {
      throw IndexInFile.damaged(id, at: end, index: index, .footerMismatch)
    }
  }

  private func damaged(_ offset: UInt64, _ index: LogIndex, _ error: BatchError) -> LogError {
    IndexInFile.damaged(id, at: offset, index: index, Damage(error))
  }
}
