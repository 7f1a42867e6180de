package import Bytes

/// The constants of the segment format, version 2 (`Formats.md`).
package enum SegmentFormat {
  /// The version field of every syncpay frame.
  package static let version: UInt16 = 2
  /// The magic number of a skippable frame (LZ4 frame format 1.6.4, "Skippable Frames").
  package static let skippableMagic: UInt32 = 0x184D_2A50
  /// Length of the magic number and the size field before the content of a skippable frame.
  package static let framePrefixByteCount = 8
  /// Maximum length of a batch's uncompressed records in bytes. A leader writes at most 1 MiB. A
  /// batch that was converted from format 1 has one more byte for each of up to 65,536 events.
  package static let recordsByteCountMax = (1 << 20) + (1 << 16)
  /// Maximum number of bytes that an LZ4 frame adds to incompressible records: header (19), size
  /// and checksum of three blocks (24), end mark (4), and a reserve.
  package static let frameOverheadByteCountMax = 64
  /// Maximum length of a batch's LZ4 frame in bytes.
  package static let frameByteCountMax = recordsByteCountMax + frameOverheadByteCountMax
  /// Maximum length of a batch in bytes, on the wire and on disk.
  package static let batchByteCountMax = BatchHeader.byteCount + frameByteCountMax
  /// Minimum distance between the entries of a footer's sparse index, in bytes of the file.
  package static let indexIntervalByteCount = 64 << 10
  /// Maximum number of events in a segment. The leader starts a new segment before the limit is
  /// exceeded. Older logs may have larger segments.
  package static let segmentEventCountMax = 4 << 20
  /// Maximum length of a footer frame in bytes. A segment with ``segmentEventCountMax`` payments,
  /// each with account names that no other payment has, needs four fifths of it.
  package static let footerByteCountMax = 64 << 20
}

/// The first four bytes of the content of a syncpay skippable frame: ASCII letters as a
/// little-endian word.
enum FrameTag {
  /// "SPFH": file header.
  static let fileHeader: UInt32 = 0x4846_5053
  /// "SPBH": batch header.
  static let batchHeader: UInt32 = 0x4842_5053
  /// "SPFT": footer of a sealed file.
  static let footer: UInt32 = 0x5446_5053
  /// "SPFE": the last four bytes of a sealed file.
  static let trailer: UInt32 = 0x4546_5053
  /// "SIDX": the footer's sparse index.
  static let sparseIndex: UInt32 = 0x5844_4953
  /// "SMAX": the footer's greatest commit index and greatest hybrid time.
  static let maxima: UInt32 = 0x5841_4d53
  /// "STRM": the footer's list of terms.
  static let terms: UInt32 = 0x4d52_5453
  /// "STRE": the footer's Merkle tree.
  static let tree: UInt32 = 0x4552_5453
  /// "STXN": the footer's index by transaction id.
  static let transactions: UInt32 = 0x4e58_5453
  /// "SACC": the footer's index by account name.
  static let accounts: UInt32 = 0x4343_4153
}

/// Identifies a segment of a log by the index of its first batch, which is also the file's name.
package struct SegmentID: Hashable, Comparable, Sendable, CustomStringConvertible {
  /// The index of the segment's first batch.
  package let firstIndex: LogIndex

  private static let suffix = ".lz4"

  /// Creates the id of the segment that begins with the batch at `firstIndex`.
  package init(_ firstIndex: LogIndex) { self.firstIndex = firstIndex }

  /// Parses a file name. Nil if it is not the name of a segment.
  package init?(fileName: String) {
    guard let index = NumberedFileName.index(of: fileName, suffix: Self.suffix) else { return nil }
    firstIndex = index
  }

  /// The file name: the first index in twenty digits, so that names sort as numbers, and `.lz4`.
  package var fileName: String { NumberedFileName.text(firstIndex, suffix: Self.suffix) }

  /// The temporary name of a file that is written to replace the segment's file.
  var unfinishedFileName: String { fileName + Self.unfinishedSuffix }

  private static let unfinishedSuffix = ".repair"

  /// Whether a file name is such a temporary name.
  static func isUnfinished(fileName: String) -> Bool {
    fileName.hasSuffix(suffix + unfinishedSuffix)
  }

  /// The file name.
  package var description: String { fileName }

  /// Orders by first index.
  package static func < (left: Self, right: Self) -> Bool { left.firstIndex < right.firstIndex }
}

extension RawSpan {
  /// Loads a fixed-width little-endian integer. Precondition: it lies inside the span.
  @inline(__always)
  func littleEndian<T: FixedWidthInteger & BitwiseCopyable>(
    at offset: Int, as type: T.Type = T.self
  ) -> T {
    T(littleEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: T.self))
  }
}

extension Digest256 {
  /// The first eight bytes as a little-endian integer, used as the check of headers.
  package var check: UInt64 {
    withBytes { UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: 0, as: UInt64.self)) }
  }
}

extension ByteWriter {
  mutating func digest(_ digest: Digest256) {
    digest.withBytes { append(contentsOf: $0) }
  }

  /// Appends the start of a skippable frame whose total length is `byteCount`.
  mutating func skippablePrefix(byteCount: Int, tag: UInt32) {
    integer(SegmentFormat.skippableMagic)
    integer(UInt32(byteCount - SegmentFormat.framePrefixByteCount))
    integer(tag)
  }
}
