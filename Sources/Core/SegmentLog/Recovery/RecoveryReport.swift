package import Bytes
package import HybridTime

/// The index of a batch and its hash.
package struct LogPoint: Hashable, Sendable {
  /// The batch's index.
  package let index: LogIndex
  /// Its hash.
  package let hash: Digest256

  /// Creates a point from its parts.
  package init(index: LogIndex, hash: Digest256) {
    self.index = index
    self.hash = hash
  }
}

/// Options for opening a log.
package struct RecoveryOptions: Sendable {
  /// Highest index known to be durable on this node and committed (from the hard state). Batches up
  /// to it are never classified as torn.
  package var knownDurable: LogIndex
  /// Whether the log may begin after index 1, because its first segments were removed.
  package var mayBeginLater: Bool
  /// The last batch that a verified snapshot covers, or nil if there is no snapshot.
  ///
  /// Sealed segments that end at or before it are opened by header and footer alone. The bytes of
  /// their batches are not verified; a scrub does that later. The visitor does not receive batches
  /// up to this point, except those of ``visitedFrom``. Batches up to this point are never
  /// classified as torn.
  package var trustedThrough: LogPoint?
  /// First index from which the visitor receives batches although the snapshot covers them, if
  /// their segment is read at all. It is the start of the segment in which the snapshot was taken.
  /// Nil for none.
  package var visitedFrom: LogIndex?
  /// How to find lookup keys in records, for segments whose index must be computed from the file.
  package var keys: RecordKeys

  /// Creates options. The defaults are for a log that contains everything from index 1 on.
  package init(
    knownDurable: LogIndex = .zero, mayBeginLater: Bool = false,
    trustedThrough: LogPoint? = nil, visitedFrom: LogIndex? = nil, keys: RecordKeys = .none
  ) {
    self.visitedFrom = visitedFrom
    self.keys = keys
    self.trustedThrough = trustedThrough
    self.knownDurable = knownDurable
    self.mayBeginLater = mayBeginLater
  }
}

/// A torn part of the log that recovery removed.
package struct RecoveryCut: Hashable, Sendable {
  /// The kind of the removed part.
  package enum Kind: Hashable, Sendable {
    /// One or more batches at the end of the log.
    case batches
    /// A segment without a complete batch. The file was removed.
    case segment
    /// An incomplete footer. The segment will be sealed again.
    case footer
  }

  /// The segment's id.
  package let segment: SegmentID
  /// Offset at which the file was cut.
  package let offset: UInt64
  /// Number of removed bytes.
  package let byteCount: UInt64
  /// The kind of the removed part.
  package let kind: Kind
  /// What was wrong with the removed bytes.
  package let reason: Damage
}

/// The result of opening a log.
package struct RecoveryReport: Hashable, Sendable {
  /// Number of segments.
  package internal(set) var segmentCount = 0
  /// Number of sealed segments.
  package internal(set) var sealedCount = 0
  /// Number of sealed segments that were opened by header and footer alone.
  package internal(set) var trustedCount = 0
  /// Number of batches.
  package internal(set) var batchCount: UInt64 = 0
  /// Number of events in the batches.
  package internal(set) var eventCount: UInt64 = 0
  /// Length of the uncompressed records in bytes.
  package internal(set) var recordsByteCount: UInt64 = 0
  /// Length of the files up to the end of their last batch, in bytes.
  package internal(set) var fileByteCount: UInt64 = 0
  /// Greatest commit index in a batch header. After a restart, batches up to it may be applied.
  package internal(set) var commit = LogIndex.zero
  /// Greatest hybrid time in a batch header; zero if there is no batch.
  package internal(set) var hybridMax = HybridTimestamp.zero
  /// The removed parts, in log order.
  package internal(set) var cuts: [RecoveryCut] = []
}
