package import Bytes

/// Consecutive batches of one term.
package struct TermRun: Hashable, Sendable {
  /// The index of the first batch.
  package let firstIndex: LogIndex
  /// The term of the batches.
  package let term: Term
}

/// A segment that is ready to be sealed.
package struct SegmentRange: Hashable, Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// The index of its last batch.
  package let lastIndex: LogIndex
  /// The ledger's digest before the segment, if the previous segment's footer contains it.
  package let ledgerBefore: Digest256?
  /// The ledger's digest after the segment, if the next segment's footer contains it.
  package let ledgerAfter: Digest256?
}

/// A segment in the store's memory.
struct StoredSegment: Sendable {
  var summary: SegmentSummary
  /// The footer's evidence; nil until the footer is durable.
  var seal: EvidenceEnds?
  /// Length of the sealed file with its footer when the log was opened.
  var sealedByteCount: UInt64?

  var id: SegmentID { summary.id }
}

/// Writes a log. Each log has exactly one writer.
///
/// Use it on one thread. Other threads read with ``LogReader`` over ``positions``. After an error
/// that leaves the files in an unknown state, every call fails: nothing is retried (Rebello et al.,
/// "Can applications recover from fsync failures?", ATC '20).
package struct SegmentStore<FS: LogFileSystem>: ~Copyable {
  let fileSystem: FS
  let directory: String
  let clusterID: ClusterID
  /// The positions of all written batches. Shared with readers.
  package let positions: LogPositions
  /// What opening the log found and changed.
  package let recoveryReport: RecoveryReport
  /// How to find lookup keys in records, for segments whose index must be computed from the file.
  let keys: RecordKeys
  /// Ascending and contiguous. Invariant: each has at least one batch.
  var segments: [StoredSegment]
  /// The last segment's file; nil if there is no segment or the last one is sealed.
  var file: FS.File?
  /// Whether `file` has bytes that may not be durable.
  var isFileDirty = false
  /// Whether the directory has entries that may not be durable.
  var isDirectoryDirty = false
  /// Whether an earlier error has left the files in an unknown state.
  var hasFailed = false
  /// The first index of each term. Ascending by index and by term.
  package internal(set) var termRuns: [TermRun]
  /// Greatest commit index in a batch header that this log has ever contained.
  package internal(set) var commit: LogIndex
  /// Batches that the next write includes.
  var pending: [Batch] = []
  /// Their length in bytes.
  var pendingByteCount = 0
  var writeBuffer: [UInt8] = []

  /// Maximum number of bytes collected for one write.
  static var writeByteCountMax: Int { 4 << 20 }

  init(
    fileSystem: FS, directory: String, clusterID: ClusterID,
    positions: LogPositions, recovered: consuming RecoveredLog, file: FS.File?, keys: RecordKeys
  ) {
    self.keys = keys
    self.fileSystem = fileSystem
    self.directory = directory
    self.clusterID = clusterID
    self.positions = positions
    self.file = file
    segments = recovered.segments
    termRuns = recovered.termRuns
    commit = recovered.report.commit
    recoveryReport = recovered.report
  }

  /// Index of the first batch; 0 while the log is empty.
  package var firstIndex: LogIndex { segments.first?.id.firstIndex ?? .zero }
  /// Index of the last batch; 0 while the log is empty.
  package var lastIndex: LogIndex { segments.last?.summary.lastIndex ?? .zero }
  /// Term of the last batch; 0 while the log is empty.
  package var lastTerm: Term { segments.last?.summary.lastTerm ?? .zero }
  /// Hash of the last batch; zeros while the log is empty.
  package var lastHash: Digest256 { segments.last?.summary.lastHash ?? .zero }
  /// Sequence of the last event; 0 while there is none.
  package var lastSequence: EventSequence { segments.last?.summary.lastSequence ?? .zero }
  /// Length in bytes of the last segment up to its last batch; 0 if there is no segment.
  package var currentSegmentByteCount: UInt64 { segments.last?.summary.byteCount ?? 0 }

  /// The segments that have a successor and no footer. Seal each one after the first batch of its
  /// successor was applied. If a snapshot covers such a segment because its footer was damaged,
  /// seal it with the digests from its neighbours' footers.
  package var unsealedSegments: [SegmentRange] {
    segments.indices.dropLast().filter { segments[$0].seal == nil }.map { place in
      SegmentRange(
        id: segments[place].id, lastIndex: segments[place].summary.lastIndex,
        ledgerBefore: place > 0 ? segments[place - 1].seal?.ledgerAfter : nil,
        ledgerAfter: segments[place + 1].seal?.ledgerBefore)
    }
  }

  /// Returns the term of a batch. Nil if the log does not contain the batch.
  package func term(at index: LogIndex) -> Term? {
    guard index >= firstIndex, index <= lastIndex, index > .zero else { return nil }
    return termRuns.last { $0.firstIndex <= index }?.term
  }

  /// Writes batches that continue the log. They are durable only after ``sync()``.
  ///
  /// If a new segment begins, the previous one is synced first. So the existence of a segment file
  /// proves that the segments before it are durable.
  package mutating func append(_ batches: [Batch]) throws(LogError) {
    try requireUsable()
    try requireFollowing(batches)
    do {
      for batch in batches { try enqueue(batch) }
      try flush()
    } catch {
      hasFailed = true
      throw error
    }
  }

  /// Makes all written batches durable. After an error every later call fails.
  package mutating func sync() throws(LogError) {
    try requireUsable()
    do {
      try syncWritten()
    } catch {
      hasFailed = true
      throw error
    }
  }

  /// Removes the batches from `index` on and makes the removal durable.
  ///
  /// Errors, after which nothing has changed: ``LogError/sealed(_:)`` if one of the batches is in a
  /// sealed segment; ``LogError/beforeStart(_:first:)``. Precondition: the hard state's
  /// `knownDurable` is lower than `index`.
  package mutating func truncate(from index: LogIndex) throws(LogError) {
    try requireUsable()
    guard index <= lastIndex, let first = segments.first else { return }
    guard index >= first.id.firstIndex, index > .zero else {
      throw .beforeStart(index, first: first.id.firstIndex)
    }
    for segment in segments where segment.seal != nil && segment.summary.lastIndex >= index {
      throw .sealed(segment.id)
    }
    do {
      try cut(from: index)
    } catch {
      hasFailed = true
      throw error
    }
  }

  func requireUsable() throws(LogError) {
    guard !hasFailed else { throw .failed }
  }

  func path(_ id: SegmentID) -> String { directory + "/" + id.fileName }
}
