package import Bytes

/// What is wrong with the bytes at one offset of a segment.
package enum Damage: Error, Hashable, Sendable {
  /// The file ends inside the frame that begins here.
  case truncated
  /// The bytes here are not the start of a syncpay frame.
  case unknownFrame
  /// A batch begins here, but its bytes have changed since they were written.
  case batch(BatchError)
  /// The file header's bytes have changed since they were written.
  case fileHeader
  /// The first index in the file header differs from the one in the file name.
  case misnamed(found: LogIndex)
  /// This build cannot read the frame's format version.
  case unsupportedVersion(UInt16)
  /// The frame is intact, but has flags or reserved fields that this build does not know.
  case unknownFlags
  /// The batch is intact, but its index is not the expected one.
  case outOfOrder(expected: LogIndex, found: LogIndex)
  /// The batch is intact, but its first sequence is not the expected one.
  case sequenceGap(expected: EventSequence, found: EventSequence)
  /// The batch is intact, but its previous hash is not the hash of the batch before it.
  case brokenChain
  /// The batch is intact, but its term is lower than the term of the batch before it.
  case termBelow(Term)
  /// A batch marked as the start of a segment is inside a segment, or the first batch is not
  /// marked.
  case misplacedBoundary
  /// The footer's bytes have changed since they were written.
  case footer
  /// The footer is intact, but does not match the batches before it.
  case footerMismatch
  /// Bytes follow the footer.
  case afterFooter
  /// The file is missing.
  case missingFile

  /// Converts the error of a batch into the damage at its offset.
  init(_ error: BatchError) {
    self =
      switch error {
      case .truncated: .truncated
      case .notABatch: .unknownFrame
      case .unsupportedVersion(let version): .unsupportedVersion(version)
      case .recordsTooLarge, .trailingBytes, .invalidField, .checkMismatch, .invalidFrame,
        .invalidRecords, .hashMismatch:
        .batch(error)
      }
  }

  /// Whether an interrupted write can cause this. It cannot cause a complete frame, with a valid
  /// check, whose content is wrong.
  var canBeTorn: Bool {
    switch self {
    case .truncated, .unknownFrame, .fileHeader, .footer: true
    case .batch(let error): !error.isOfNewerVersion
    case .misnamed, .unsupportedVersion, .unknownFlags, .outOfOrder, .sequenceGap, .brokenChain,
      .termBelow,
      .misplacedBoundary, .footerMismatch, .afterFooter, .missingFile:
      false
    }
  }
}

/// Why bytes are classified as damaged, not torn: the evidence that they were once written
/// completely.
///
/// The commit index in a batch has no case here. It is lower than the batch's own index, so only a
/// batch after the fault could prove that the lost one was committed, and such a batch is already
/// covered by ``laterBatch(offset:index:)``.
package enum DamageProof: Hashable, Sendable {
  /// The index is not above the last index known to be durable on this node.
  case knownDurable(LogIndex)
  /// An intact batch follows later in the file.
  case laterBatch(offset: UInt64, index: LogIndex)
  /// A later segment exists. This segment was synced before the later one was created.
  case laterSegment
  /// The segment is sealed.
  case sealed
  /// The disk returned a read error for these bytes.
  case unreadable
  /// The frame is complete, but its content is not valid at this position.
  case wholeFrame
}

/// Why a log could not be opened, read or written.
///
/// A failed write closes the store. A refused operation changes nothing.
package enum LogError: Error, Sendable {
  /// A file operation failed.
  case file(FileError)
  /// Bytes that were once written completely are damaged. They may have been acknowledged, and must
  /// not be cut.
  case damaged(
    segment: SegmentID, offset: UInt64, index: LogIndex, reason: Damage, proof: DamageProof)
  /// The segment belongs to another cluster.
  case wrongCluster(segment: SegmentID)
  /// No file contains the batches before `found`.
  case missingSegment(expected: LogIndex, found: SegmentID)
  /// The segment's header does not continue the segment before it.
  case brokenSegmentChain(SegmentID)
  /// The log ends before the last index known to be durable.
  case lost(last: LogIndex, knownDurable: LogIndex)
  /// The batch at the snapshot's index is not the one that the snapshot was taken after.
  case otherHistory(at: LogIndex)
  /// The intact local batch at this index belongs to another history than the batches supplied for
  /// the repair. If those are committed, inspect the log again and exclude this index.
  case contradicted(LogIndex)
  /// A file begins at this index, but the batch supplied for the repair does not begin a segment.
  /// If it is committed, the file belongs to another history.
  case notSegmentStart(LogIndex)
  /// The batches that would be cut may be committed.
  case notCuttable(from: LogIndex)
  /// The visitor of a replay threw an error.
  case stopped(at: LogIndex, any Error)
  /// The batch to append does not have the next index.
  case outOfOrder(expected: LogIndex, found: LogIndex)
  /// The batch to append does not continue this log: its previous hash, sequence or term is wrong.
  case brokenChain(at: LogIndex)
  /// The index is before the log's first index.
  case beforeStart(LogIndex, first: LogIndex)
  /// The log ends before a requested event.
  case ended(before: EventSequence)
  /// The segment is sealed: it cannot be cut or extended.
  case sealed(SegmentID)
  /// The segment does not exist, or it is the last one, which cannot be sealed.
  case notSealable(SegmentID)
  /// The segment is already sealed with different evidence.
  case sealMismatch(SegmentID)
  /// An earlier error has left the files in an unknown state. Open the log again.
  case failed
  /// Both slots of the hard state are unreadable, and the log is not empty.
  case hardStateDamaged(path: String)
  /// The hard-state file is missing, and the log is not empty.
  case hardStateMissing(path: String)
  /// The hard state belongs to another cluster.
  case hardStateOfOtherCluster(path: String, isSandbox: Bool = false)
  /// The data directory belongs to a node with another number.
  case directoryOfOtherNode(path: String, owner: NodeID)

}

extension LogError {
  /// The segment that this error reports as damaged: changed bytes, bytes that the disk cannot
  /// read, or a missing file. Nil for other errors.
  package var damagedSegment: SegmentID? {
    switch self {
    case .damaged(let segment, _, _, let reason, _): reason.isOfNewerVersion ? nil : segment
    case .file(let error):
      error.isUnreadable || error.isMissing
        ? SegmentID(fileName: error.path.split(separator: "/").last.map(String.init) ?? "") : nil
    case .wrongCluster, .missingSegment, .brokenSegmentChain, .lost, .otherHistory, .contradicted,
      .notSegmentStart, .notCuttable, .stopped, .outOfOrder, .brokenChain, .beforeStart, .ended,
      .sealed,
      .notSealable, .sealMismatch, .failed, .hardStateDamaged, .hardStateMissing,
      .hardStateOfOtherCluster, .directoryOfOtherNode:
      nil
    }
  }

  /// Whether ``LogRepair`` can repair a log that failed to open with this error.
  package var isRepairable: Bool {
    switch self {
    case .damaged(_, _, _, let reason, _): !reason.isOfNewerVersion
    case .missingSegment, .brokenSegmentChain, .lost: true
    case .file, .wrongCluster, .otherHistory, .contradicted, .notSegmentStart, .notCuttable,
      .stopped, .outOfOrder,
      .brokenChain, .beforeStart, .ended, .sealed, .notSealable, .sealMismatch, .failed,
      .hardStateDamaged, .hardStateMissing, .hardStateOfOtherCluster, .directoryOfOtherNode:
      false
    }
  }
}

/// Runs a file operation and wraps its error in ``LogError/file(_:)``.
func files<T: ~Copyable>(_ body: () throws(FileError) -> T) throws(LogError) -> T {
  do {
    return try body()
  } catch {
    throw .file(error)
  }
}
