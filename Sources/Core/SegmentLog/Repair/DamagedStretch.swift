package import Bytes

/// A range of damaged or missing bytes in a segment's file, and what is known about the batches
/// that it contained.
package struct DamagedStretch: Hashable, Sendable {
  /// What follows the missing batches.
  package enum Following: Hashable, Sendable {
    /// An intact batch of the same segment.
    case batch(LogIndex)
    /// The segment's intact footer, or this process's own record of the segment.
    case footer
    /// Another segment.
    case segment(SegmentID)
    /// Nothing: the log ends with the damaged range.
    case end
  }

  /// The segment's id. For a missing file, the first id that the file can have.
  package let segment: SegmentID
  /// The range in the file; empty if the bytes are missing.
  package let bytes: Range<UInt64>
  /// The batches to fetch from another node. Nil if only a file header or footer is damaged, which
  /// can be rebuilt from the intact batches.
  package let missing: ClosedRange<LogIndex>?
  /// The required hash of the last missing batch, if it is known from what follows.
  package let lastHash: Digest256?
  /// What follows the missing batches.
  package let following: Following
  /// What is wrong with the bytes.
  package let reason: Damage
}

/// Consecutive intact batches in one file.
struct WholeRun: Hashable, Sendable {
  let first: BatchHeader
  private(set) var last: BatchHeader
  /// Their range in the file.
  private(set) var bytes: Range<Int>
  /// Offsets of some of the batches: the first one, and then the first one that begins at least
  /// 64 KiB after the previous entry.
  private(set) var marks: [Mark]
  /// Greatest commit index in one of their headers.
  private(set) var commit: LogIndex
  /// Indexes of the batches that change the members.
  private(set) var memberChanges: [LogIndex]

  struct Mark: Hashable, Sendable {
    let index: LogIndex
    let offset: Int
  }

  init(_ header: BatchHeader, at offset: Int) {
    (first, last) = (header, header)
    bytes = offset..<offset + header.batchByteCount
    marks = [Mark(index: header.index, offset: offset)]
    commit = header.commit
    memberChanges = header.changesMembers ? [header.index] : []
  }

  /// Whether a batch directly continues this run, in the file and in the hash chain.
  func isContinued(by header: BatchHeader, at offset: Int) -> Bool {
    offset == bytes.upperBound && header.index == last.index.next
      && header.previousHash == last.hash
  }

  mutating func append(_ header: BatchHeader) {
    let offset = bytes.upperBound
    if let mark = marks.last, offset - mark.offset >= SegmentFormat.indexIntervalByteCount {
      marks.append(Mark(index: header.index, offset: offset))
    }
    last = header
    commit = max(commit, header.commit)
    if header.changesMembers { memberChanges.append(header.index) }
    bytes = bytes.lowerBound..<offset + header.batchByteCount
  }

  /// Returns the offset of the batch at `index`, or of an earlier one. Precondition: the run
  /// contains `index`.
  func mark(before index: LogIndex) -> Int {
    marks[max(partition(marks.count) { marks[$0].index <= index } - 1, 0)].offset
  }

  func holds(_ index: LogIndex) -> Bool { first.index <= index && index <= last.index }
}
