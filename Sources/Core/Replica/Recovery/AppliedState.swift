import LedgerRecords
package import Bytes
package import Evidence
package import HybridTime
package import Ledger
import Raft
package import SegmentLog

/// The ledger and the position in the log up to which it was applied. Used during recovery and in
/// normal operation.
package struct AppliedState: ~Copyable {
  /// The ledger after the batch `last`.
  package var ledger: LedgerState
  /// The last batch applied.
  package private(set) var last: EntryID
  /// The chain hash of that batch.
  package private(set) var lastHash: Digest256
  /// The same batch; nil before the first.
  private var lastBatch: Batch?
  /// Highest hybrid time up to that batch.
  private var hybridLast: HybridTimestamp = .zero
  /// The last batch that contains events; zero if there is none.
  private var lastEventful = LogIndex.zero
  /// The last batch that changed the members; zero if there is none.
  private var membershipIndex = LogIndex.zero
  /// Bytes of the batches in the segment of ``last``, that one included.
  private var segmentByteCount = 0
  /// The terms of the log up to ``last``.
  private var terms = RaftLogTerms()
  /// The first index of the segment that contains `last`.
  private(set) var segmentFirst: LogIndex
  /// The ledger's digest before that segment.
  private(set) var segmentLedgerBefore: Digest256
  /// The Merkle tree over all applied events. Events of a segment whose tree is already known are
  /// not added one by one.
  private var tree: EventTree
  /// What sealed segments add to the tree, by their first index. Read from the footers of segments
  /// that were not started yet.
  private var knownTrees: [LogIndex: SegmentTree] = [:]
  /// What the current segment adds to the tree, if its footer says so. Its events are then not
  /// hashed again.
  private var knownTree: SegmentTree?
  /// What the batch with this hash will add to the tree, see ``prepareAhead(_:)``.
  private var treeAhead: (batch: Digest256, part: SegmentTree)?
  /// Ledger time after the last batch.
  package private(set) var time = LedgerTime()
  /// The time of the last batch's stamp, seconds since 1970 by hybrid time.
  private var second: Int64 = 0
  /// The last change of members applied; nil if there was none.
  private(set) var members: MembersReference?
  /// Whether the nodes sign a checkpoint after the last batch.
  private var endsInCheckpoint = false
  /// Whether a segment's lookup keys are collected while it is applied.
  private let collectsKeys: Bool
  /// The outcomes of the last batch, one per event.
  private(set) var outcomes: [Outcome] = []
  /// The features that this node knows.
  var features = FeatureSet()

  /// The state before the first batch, with an empty ledger.
  package init(ledger: consuming LedgerState, collectsKeys: Bool = false) {
    self.collectsKeys = collectsKeys
    segmentLedgerBefore = ledger.digest
    self.ledger = ledger
    last = EntryID(index: .zero, term: .zero)
    lastHash = .zero
    segmentFirst = LogIndex(1)
    tree = EventTree()
  }

  /// The state at the point of a snapshot, with the snapshot's ledger.
  init(point: RecoveryPoint, ledger: consuming LedgerState, collectsKeys: Bool) {
    self.collectsKeys = collectsKeys
    self.ledger = ledger
    last = point.applied
    lastHash = point.lastBatch.header.hash
    lastBatch = point.lastBatch
    hybridLast = point.hybridLast
    lastEventful = point.lastEventful
    membershipIndex = point.membershipIndex
    segmentByteCount = point.segmentByteCount
    terms = RaftLogTerms(runs: point.termRuns, last: point.applied.index)
    segmentFirst = point.segmentFirst
    segmentLedgerBefore = point.segmentLedgerBefore
    tree = EventTree(point.segmentTree)
    second = Self.second(of: point.lastBatch.header)
    time = point.time
    members = Self.members(of: self.ledger)
  }

  private static func members(of ledger: borrowing LedgerState) -> MembersReference? {
    guard let change = ledger.cluster.membership else { return nil }
    var writer = ByteWriter()
    change.encode(into: &writer)
    return MembersReference(
      sequence: ledger.cluster.membershipSequence, record: writer.bytes.span.bytes)
  }

  /// Prepares for the events of a segment with a file of `byteCount` bytes. Records what it adds to
  /// the tree, if its footer says so.
  mutating func expect(_ segment: LogIndex, _ byteCount: Int, _ tree: SegmentTree?) {
    if let tree { knownTrees[segment] = tree }
    ledger.reserve(forFileOf: byteCount)
  }

  /// What the current segment has added to the tree so far. Nil in the middle of a segment whose
  /// tree is known only at its end, because its events are not hashed.
  package var segmentTree: SegmentTree? {
    guard let knownTree else { return tree.segment }
    return knownTree.after.size == ledger.lastSequence.rawValue ? knownTree : nil
  }

  /// Collects the lookup keys of a batch that the snapshot already contains, if it is in the
  /// snapshot's last segment.
  ///
  /// Without these keys, that segment's index must be built from its file.
  mutating func passOver(_ batch: Batch) throws(LedgerError) {
    guard collectsKeys, batch.index >= segmentFirst else { return }
    if batch.index == segmentFirst { beginKeys(batch.header) }
    let records = batch.records
    try ledger.collectKeys(of: records.span.bytes, from: batch.header.firstSequence)
  }

  private mutating func beginKeys(_ header: BatchHeader) {
    ledger.collectKeys(from: header.firstSequence, under: SipHash(keyOf: header.previousHash))
  }

  /// Decodes the next batch and hashes its nodes of the tree, while it is not committed yet. That
  /// is half the work of applying it. It changes no result, so another batch may take its place.
  mutating func prepareAhead(_ batch: Batch) {
    let (header, records) = (batch.header, batch.records)
    precondition(header.index == last.index.next, "only the next batch can be prepared")
    ledger.decodeAhead(
      count: UInt64(header.count), records: records.span.bytes, batchHash: header.hash)
    var part = EventTree(tree.frontier)
    part.append(batch.leaves)
    treeAhead = (header.hash, part.segment)
  }

  private mutating func addToTree(_ batch: Batch) {
    if let (hash, part) = treeAhead.take(), hash == batch.header.hash, part.before == tree.frontier
    {
      tree.append(part)
    } else {
      tree.append(batch.leaves)
    }
  }

  /// Applies the next batch. If it starts a segment, returns the seal of the segment before it.
  ///
  /// Throws ``LedgerError/pastUnreadable(segment:)`` if an older segment cannot be read; the caller
  /// can try again. Throws ``LedgerError/mustReadFiles`` if the batch takes too long for a thread
  /// with a budget of `stepsLeft`. Throws other errors if the log contains something that this
  /// version cannot apply; the node must stop.
  package mutating func apply(
    _ batch: Batch, stepsLeft: Int? = nil
  ) throws(LedgerError) -> SegmentSeal? {
    let header = batch.header
    precondition(header.index == last.index.next, "batches are applied in order")
    let records = batch.records
    // All steps that can fail come first, so that nothing has changed if this throws.
    try ledger.prepare(
      header.context, records: records.span.bytes, stepsLeft: stepsLeft)
    var seal: SegmentSeal?
    if header.startsSegment && last.index > .zero {
      let segmentTree = knownTree ?? tree.segment
      seal = SegmentSeal(
        segment: segmentFirst, last: last, lastSequence: ledger.lastSequence,
        evidence: SegmentEvidence(
          ledgerBefore: segmentLedgerBefore, ledgerAfter: ledger.digest, tree: segmentTree),
        keys: ledger.takeKeys())
      tree = EventTree(segmentTree.after)
      knownTree = nil
      segmentFirst = header.index
      segmentLedgerBefore = ledger.digest
    }
    if header.index == segmentFirst, let known = knownTrees.removeValue(forKey: segmentFirst),
      known.before == tree.frontier
    {
      knownTree = known
    }
    // A segment whose tree is known has a footer already and needs no keys.
    if header.index == segmentFirst, collectsKeys, knownTree == nil { beginKeys(header) }
    outcomes.removeAll(keepingCapacity: true)
    ledger.applyPrepared(
      records: records.span.bytes, outcomes: &outcomes)
    ledger.handOver(header.context, records: records, outcomes: outcomes)
    if knownTree == nil { addToTree(batch) }
    last = EntryID(index: header.index, term: header.term)
    lastHash = header.hash
    lastBatch = batch
    hybridLast = max(hybridLast, header.hybridMax, header.stamp.hybrid)
    if header.count > 0 { lastEventful = header.index }
    if header.changesMembers { membershipIndex = header.index }
    segmentByteCount = (header.index == segmentFirst ? 0 : segmentByteCount) + batch.bytes.count
    terms.append(term: header.term, count: 1)
    time.take(header.stamp)
    if header.changesMembers { members = Self.members(of: ledger) }
    endsInCheckpoint =
      header.count == 0 || header.changesMembers || Self.second(of: header) != second
    second = Self.second(of: header)
    return seal
  }

  /// The recovery point after the last batch. Nil before the first batch, and in the middle of a
  /// segment whose tree is known only at its end.
  package var point: RecoveryPoint? {
    guard let lastBatch, let segmentTree else { return nil }
    return RecoveryPoint(
      lastBatch: lastBatch, ledgerDigest: ledger.digest, hybridLast: hybridLast,
      lastEventful: lastEventful, membershipIndex: membershipIndex, segmentFirst: segmentFirst,
      segmentLedgerBefore: segmentLedgerBefore, segmentTree: segmentTree,
      segmentByteCount: segmentByteCount, time: time, termRuns: terms.runs)
  }

  /// The state as it is now, to be written as a snapshot on another thread. Nil while there is no
  /// ``point``: try again later.
  package func image() -> StateImage? {
    guard let point else { return nil }
    return StateImage(point: point, ledger: ledger.image())
  }

  private static func second(of header: BatchHeader) -> Int64 {
    header.stamp.hybrid.wallNanoseconds / 1_000_000_000
  }

  /// The checkpoint to sign after the last batch; nil if there is none. The nodes sign after each
  /// batch without events or with a change of members, and after the first batch of each second.
  /// Also nil in the middle of a segment whose tree is known only at its end.
  package func checkpoint(of cluster: ClusterID) -> LogCheckpoint? {
    endsInCheckpoint ? position(of: cluster) : nil
  }

  /// What a checkpoint after the last batch states, whether or not the nodes sign one there.
  func position(of cluster: ClusterID) -> LogCheckpoint? {
    guard let segmentTree else { return nil }
    return LogCheckpoint(
      cluster: cluster, index: last.index, hash: lastHash, lastSequence: ledger.lastSequence,
      root: segmentTree.after.root, ledgerDigest: ledger.digest, members: members,
      otherLines: laterCheckpointLines)
  }

  /// The lines that later feature levels add to the checkpoint after the last batch.
  ///
  /// Only the log's level at that batch selects them. A node that signed another text than the
  /// others, because it knows more, would be outvoted and halt.
  var laterCheckpointLines: [String] {
    let level = ledger.cluster.policy[.featureLevel]
    return (level >= FeatureLevel.outcomes ? [ledger.outcomeHead.line] : [])
      + [ledger.cluster.restores.line].compactMap(\.self)
      + features.checkpointLines.filter { $0.featureLevel <= level }.map(\.text)
  }
}

extension LedgerState {
  /// Decodes the small ones among batches that will probably be applied next.
  package mutating func decodeAhead(_ batches: ArraySlice<Batch>) {
    beginRun()
    for batch in batches {
      let records: [UInt8] = batch.records
      addToRun(
        first: batch.header.firstSequence, count: batch.header.count, records: records.span.bytes,
        batchHash: batch.header.hash)
    }
  }
}
