package import Bytes
package import SegmentLog

/// Why a snapshot cannot be used or written. The node continues without it, because a snapshot only
/// saves the time of a replay.
package enum SnapshotProblem: Error, Hashable, Sendable {
  /// A file operation failed.
  case file(FileError)
  /// The file's length does not match its content or exceeds the limit for snapshots.
  case length(UInt64)
  /// The file lacks the magic numbers at its start or end.
  case notASnapshot
  /// This build does not support the file's format version.
  case unsupportedVersion(UInt16)
  /// The file's data has changed since it was written. The digest of the block at this offset does
  /// not match; offset 0 stands for the digest over the header and all block digests.
  case digestMismatch(offset: UInt64)
  /// The snapshot belongs to another cluster.
  case otherCluster
  /// The index in the file's name differs from the one in its header.
  case misnamed(found: LogIndex)
  /// The digest is correct, but the content is not a valid snapshot.
  case malformed(DecodeError, offset: UInt64)
  /// The ledger tables and the recovery point belong to different positions.
  case otherLedger
  /// The log contains another batch at the snapshot's index: the two have different histories.
  case otherHistory(at: LogIndex)
  /// A segment before the snapshot has lost its footer, which only a full replay can restore.
  case segmentNotSealed(SegmentID)
  /// Files of old transaction ids or results that the snapshot needs are missing or damaged. A
  /// replay writes them again.
  case idFilesMissing
  /// The caller cancelled the snapshot.
  case givenUp
}

/// Constants of the snapshot file format, version 1 (<doc:Snapshots>).
enum SnapshotFormat {
  static let version: UInt16 = 1
  /// "SPSNAPSH" and "SPSNEND.", as little-endian words.
  static let magic: UInt64 = 0x4853_5041_4e53_5053
  static let endMagic: UInt64 = 0x2e44_4e45_4e53_5053
  static let headerByteCount = 64
  static let indexEntryByteCount = 8 + Digest256.byteCount
  static let trailerByteCount = 64
  /// Maximum size of a block, bytes.
  static let blockByteCountMax = 1 << 20
  /// Maximum number of blocks; together 256 GiB.
  static let blockCountMax: UInt64 = 1 << 18
  /// Maximum number of blocks of a recovery point, enough for four million terms.
  static let pointBlockCountMax = 64
  /// The file is synced after this many written bytes, so that the log's own syncs never wait for
  /// more.
  static let syncByteCount = 8 << 20

  /// Kind of a block's content.
  enum BlockKind: UInt32 {
    /// A part of the recovery point.
    case point = 1
    /// A part of the ledger.
    case ledger = 2
  }

  /// An index entry.
  struct Block {
    let kind: BlockKind
    let offset: UInt64
    let byteCount: Int
    let digest: Digest256
  }

  /// The digest at the end of the file. It covers the header, the index, and the trailer before the
  /// digest.
  static func digest(
    header: borrowing RawSpan, index: borrowing RawSpan, trailer: borrowing RawSpan
  ) -> Digest256 {
    var hasher = Digest256Hasher()
    hasher.update(header)
    hasher.update(index)
    hasher.update(trailer)
    return hasher.finalize()
  }
}

/// Identifies a snapshot by the index of the last applied batch. It also gives the file name.
package struct SnapshotID: Hashable, Comparable, Sendable, CustomStringConvertible {
  /// The last batch applied.
  package let applied: LogIndex

  private static let suffix = ".snapshot"
  /// Suffix that is added to the file name while the file is being written.
  static let partialSuffix = ".partial"

  /// The id of the snapshot after the batch at `applied`.
  package init(_ applied: LogIndex) { self.applied = applied }

  /// Reads a file name; `nil` if it is not the name of a snapshot.
  package init?(fileName: String) {
    guard let index = NumberedFileName.index(of: fileName, suffix: Self.suffix) else { return nil }
    applied = index
  }

  /// The index in twenty digits, so that names sort numerically, and `.snapshot`.
  package var fileName: String { NumberedFileName.text(applied, suffix: Self.suffix) }

  /// The file name.
  package var description: String { fileName }

  /// Orders by index.
  package static func < (left: Self, right: Self) -> Bool { left.applied < right.applied }
}
