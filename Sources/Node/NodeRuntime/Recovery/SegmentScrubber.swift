package import Bytes
package import Replica
package import SegmentLog

/// Result of checking one sealed segment.
package struct ScrubFinding: Sendable {
  /// The checked segment.
  package let segment: SegmentID
  /// The segment's last batch.
  package let last: LogIndex
  /// The segment's length in bytes.
  package let byteCount: UInt64
  /// The damage that the check found, including damage that is already repaired.
  package let stretches: [DamagedStretch]
  /// The next request to another node; `nil` if the segment is whole.
  package let missing: BatchesRequest?
  /// Whether the last received batches fit the batches in the segment.
  package let fits: Bool
  /// Whether the segment is in an archive that is not mounted. That is no damage.
  package var isOutOfReach = false
}

/// Checks sealed segments of an open log, one at a time, against the values that their writer
/// recorded. It rewrites damaged segments with batches from other nodes. It reads and writes files,
/// so it must not run on the node's thread.
package struct SegmentScrubber<FileSystem: LogFileSystem>: ~Copyable, Sendable {
  /// A segment is rewritten only if the free space is at least this many times its size. The log's
  /// own writes have priority: the node stops if they find no space.
  private static var roomFactor: UInt64 { 4 }

  /// Segments of an absent archive take at most this fraction of the free space.
  private static var fetchedDivisor: UInt64 { 10 }

  private let files: FileSystem
  private let logDirectory: String
  private var segment: SealedSegment?
  private var repair: LogRepair<FileSystem>?
  private var excluding: Set<LogIndex> = []
  /// Segments that were damaged at their last check.
  private var damaged: Set<SegmentID> = []
  /// Bytes of each segment that is fetched because the archive is out of reach.
  private var fetched: [SegmentID: UInt64] = [:]

  /// Creates a scrubber for the log in `logDirectory`.
  package init(_ files: FileSystem, logDirectory: String) {
    self.files = files
    self.logDirectory = logDirectory
  }

  /// Reads a whole segment from the disk and makes the repairs that need no other node. `isNeeded`:
  /// a reader waits for it. Errors: file errors, and too little free space.
  package mutating func check(_ segment: SealedSegment, isNeeded: Bool = false) throws(LogError)
    -> ScrubFinding
  {
    self.segment = segment
    excluding.removeAll()
    if repair.take() != nil { try? files.removeUnfinished(logDirectory) }
    guard files.isOutOfReach(logDirectory + "/" + segment.id.fileName) else {
      return try inspect(segment, fits: true)
    }
    fetched[segment.id] = nil
    let room = (files.freeByteCount(logDirectory) ?? .max) / Self.fetchedDivisor
    var finding = ScrubFinding(
      segment: segment.id, last: segment.lastIndex, byteCount: 0, stretches: [], missing: nil,
      fits: true)
    if isNeeded, fetched.values.reduce(segment.byteCount, +) <= room {
      fetched[segment.id] = segment.byteCount
      finding = try inspect(segment, fits: true)
    }
    finding.isOutOfReach = true
    return finding
  }

  /// Writes batches into the segment that was checked last, starting at ``ScrubFinding/missing``.
  /// Errors: file errors; the segment must then be checked again.
  package mutating func restore(_ batches: [Batch]) throws(LogError) -> ScrubFinding {
    guard let segment, var current = repair.take() else {
      preconditionFailure("restore before check")
    }
    do throws(LogError) {
      try current.restore(batches)
      return keep(current, of: segment, fits: true)
    } catch {
      switch error {
      // A batch that was undamaged at the check is damaged now.
      case .damaged: return try inspect(segment, fits: true)
      case .outOfOrder, .brokenChain, .notSegmentStart: break
      // One of the two batches belongs to another history. Both are dropped, and committed batches
      // fill the gap.
      case .contradicted(let index): excluding.insert(index)
      case .file, .wrongCluster, .missingSegment, .brokenSegmentChain, .lost, .otherHistory,
        .notCuttable, .stopped, .beforeStart, .ended, .sealed, .notSealable, .sealMismatch,
        .failed, .hardStateDamaged, .hardStateMissing, .hardStateOfOtherCluster,
        .directoryOfOtherNode:
        throw error
      }
    }
    return try inspect(segment, fits: false)
  }

  private mutating func inspect(
    _ segment: SealedSegment, fits: Bool
  ) throws(LogError) -> ScrubFinding {
    var found = try LogRepair.inspect(
      files, directory: logDirectory, sealed: segment, excluding: excluding)
    if !found.isWhole {
      let room = files.freeByteCount(logDirectory) ?? .max
      guard room / Self.roomFactor >= segment.byteCount else {
        throw .file(.noRoom(logDirectory))
      }
      // A segment that lacks batches is not rewritten until they have arrived.
      if found.nextMissing == nil { try found.restore([]) }
    }
    return keep(found, of: segment, fits: fits)
  }

  private mutating func keep(
    _ found: consuming LogRepair<FileSystem>, of segment: SealedSegment, fits: Bool
  ) -> ScrubFinding {
    let stretches = found.stretches
    let missing = found.nextRequest(isCommitted: true)
    if missing != nil {
      damaged.insert(segment.id)
    } else if damaged.remove(segment.id) != nil, stretches.isEmpty {
      // An operator has restored the file.
      segment.fileWasReplaced()
    }
    if missing != nil { repair = consume found }
    return ScrubFinding(
      segment: segment.id, last: segment.lastIndex, byteCount: segment.byteCount,
      stretches: stretches, missing: missing, fits: fits)
  }
}
