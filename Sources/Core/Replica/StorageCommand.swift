package import Bytes
import Evidence
package import Raft
package import SegmentLog

/// A change of the stored state. Commands are carried out in the order given.
package enum StorageCommand: Sendable {
  /// Write term and vote, the index up to which the log is committed and durable, and whether the
  /// log may lack batches that this node acknowledged.
  case hardState(VotingState, commit: LogIndex, isTailSuspect: Bool)
  /// Write this start number. It is greater than that of a newer state of the data directory.
  case startNumber(UInt64)
  /// Remove the batch at this index and all after it.
  case truncate(from: LogIndex)
  /// Append batches to the log.
  case append([Batch])
  /// From now on, store index positions of batches at least every `byteCount` bytes of file.
  case indexInterval(byteCount: Int)
  /// Write the footer of the segment that starts at this index.
  case seal(SegmentSeal)
}

/// The contents of a segment's footer that do not follow from its batches alone.
package struct SegmentSeal: Hashable, Sendable {
  /// The segment's first index.
  package var segment: LogIndex
  /// The segment's last batch.
  package var last: EntryID
  /// The last event up to and including the segment's last batch.
  package var lastSequence: EventSequence
  /// The ledger's digests before and after the segment, and what the segment adds to the tree.
  package var evidence: SegmentEvidence
  /// The lookup keys of the segment's records; nil if they must be read from the file again, or if
  /// there is an ``index``.
  package private(set) var keys: LookupKeys?
  /// The segment's index, once it is built.
  package private(set) var index: SegmentIndex?

  /// The checkpoint that the nodes sign at the segment's end. `hash`: the chain hash of its last
  /// batch. `members`: the last change of members up to that batch. `lines`: those of later feature
  /// levels at that batch.
  func checkpoint(
    of cluster: ClusterID, hash: Digest256, members: MembersReference?, lines: [String]
  ) -> LogCheckpoint {
    LogCheckpoint(
      cluster: cluster, index: last.index, hash: hash, lastSequence: lastSequence,
      root: evidence.tree.after.root, ledgerDigest: evidence.ledgerAfter,
      members: members, otherLines: lines)
  }

  /// Builds the index from the keys, if there are any. For a million events this takes a third of a
  /// second.
  package mutating func buildIndex() {
    guard let keys else { return }
    index = SegmentIndex(keys, EventSequence(evidence.tree.before.size + 1), lastSequence)
    self.keys = nil
  }

  /// Frees the keys and the index.
  package mutating func dropIndex() { (keys, index) = (nil, nil) }

  /// A seal with these fields.
  package init(
    segment: LogIndex, last: EntryID, lastSequence: EventSequence, evidence: SegmentEvidence,
    keys: LookupKeys? = nil
  ) {
    self.keys = keys
    self.segment = segment
    self.last = last
    self.lastSequence = lastSequence
    self.evidence = evidence
  }
}
