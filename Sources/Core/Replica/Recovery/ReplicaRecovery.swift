package import LedgerRecords
package import Bytes
package import Evidence
import HybridTime
package import Ledger
import Raft
package import SegmentLog

/// Why recovery could not process a batch.
package enum RestoreError: Error, Hashable, Sendable {
  /// The ledger cannot apply the batch.
  case ledger(LedgerError)
  /// The batch does not match the last batch of the snapshot that recovery started from, or does
  /// not follow the batch before it: snapshot and log have different histories.
  case otherHistory(at: LogIndex)
}

/// A replica that is being rebuilt from its segments, batch by batch, before it joins the cluster.
///
/// Each batch header contains the leader's commit index at that time. Recovery applies everything
/// up to the highest of these indices. Later batches are applied after a leader confirms that they
/// are committed.
package struct ReplicaRecovery: ~Copyable {
  var state: AppliedState
  var entries: EntryCache
  var terms: RaftLogTerms
  var memberships: MembershipLog
  var changes: MemberChanges
  /// Highest commit index in the hard state and the batch headers.
  var commit: LogIndex
  /// The last batch that contains events.
  var lastEventful = LogIndex.zero
  /// The last batch that changes the members.
  var membershipIndex = LogIndex.zero
  /// Highest hybrid time in the log.
  var hybridLast: HybridTimestamp = .zero
  /// The sequence of the next event.
  var nextSequence = EventSequence(1)
  /// Seals of the segments that ended while batches were applied. The store skips segments that are
  /// already sealed.
  package private(set) var seals: [SegmentSeal] = []
  private let configuration: ReplicaConfiguration
  /// The last batch of the snapshot that recovery started from; nil if it started without one.
  package let began: BatchHeader?

  /// Whether the remaining batches are left to the running node, because one needs a file of
  /// results that must be restored first.
  private var isWaiting = false

  /// Starts before the first batch. `knownCommitted` is the commit index in the hard state.
  package init(
    configuration: ReplicaConfiguration, knownCommitted: LogIndex, ledger: consuming LedgerState
  ) {
    self.configuration = configuration
    began = nil
    commit = knownCommitted
    state = AppliedState(
      ledger: ledger, collectsKeys: configuration.collectsKeys)
    entries = EntryCache(byteCountMax: configuration.cacheByteCountMax)
    terms = RaftLogTerms()
    memberships = MembershipLog(initial: configuration.raft.initial)
    changes = MemberChanges(initial: configuration.members)
    state.ledger.waitsForFiles = true
  }

  /// Starts from a snapshot with the ledger as it was at `point`.
  ///
  /// Precondition: ``RecoveryPoint/isOf(_:)`` is true for `ledger`.
  package init(
    configuration: ReplicaConfiguration, knownCommitted: LogIndex, point: RecoveryPoint,
    ledger: consuming LedgerState
  ) {
    precondition(point.isOf(ledger), "the ledger does not match the recovery point")
    self.configuration = configuration
    commit = max(knownCommitted, point.applied.index)
    entries = EntryCache(byteCountMax: configuration.cacheByteCountMax)
    entries.begin(
      with: point.lastBatch, segmentByteCount: point.segmentByteCount,
      segmentFirstSequence: EventSequence(point.segmentTree.before.size + 1))
    terms = RaftLogTerms(runs: point.termRuns, last: point.applied.index)
    lastEventful = point.lastEventful
    membershipIndex = point.membershipIndex
    hybridLast = point.hybridLast
    nextSequence = point.lastBatch.header.sequenceAfter
    memberships = MembershipLog(initial: configuration.raft.initial)
    changes = MemberChanges(initial: configuration.members)
    if let change = ledger.cluster.membership {
      memberships.append(
        MembershipEntry(index: point.membershipIndex, membership: change.membership))
      changes.append(change, at: point.membershipIndex)
    }
    state = AppliedState(
      point: point, ledger: ledger,
      collectsKeys: configuration.collectsKeys)
    began = point.lastBatch.header
    state.ledger.waitsForFiles = true
  }

  /// Starts a segment with a file of `byteCount` bytes. If it is sealed, its footer says what it
  /// adds to the tree, so that this need not be computed again.
  package mutating func enter(_ segment: SegmentID, _ byteCount: Int, _ tree: SegmentTree?) {
    state.expect(segment.firstIndex, byteCount, tree)
  }

  /// Decodes the batches that ``restore(_:)`` gets next.
  package mutating func expect(_ batches: [Batch]) {
    let applied: LogIndex = state.last.index
    state.ledger.decodeAhead(batches.drop { $0.index <= applied })
  }

  /// Processes the next batch of the log, which the reader has verified. Batches that the snapshot
  /// already contains are skipped; the last of them must have the same hash as in the snapshot.
  package mutating func restore(_ batch: Batch) throws(RestoreError) {
    let header = batch.header
    try completeIDs()
    if let began, header.index <= began.index {
      guard header.index < began.index || header.hash == began.hash else {
        throw .otherHistory(at: header.index)
      }
      do throws(LedgerError) { try state.passOver(batch) } catch { throw .ledger(error) }
      return
    }
    if let last = entries.last, header.previousHash != last.header.hash {
      throw .otherHistory(at: header.index)
    }
    entries.append(batch)
    terms.append(term: header.term, count: 1)
    if let change = batch.membershipChange {
      memberships.append(MembershipEntry(index: batch.index, membership: change.membership))
      changes.append(change, at: batch.index)
    }
    commit = max(commit, header.commit)
    if header.count > 0 { lastEventful = header.index }
    if header.changesMembers { membershipIndex = header.index }
    hybridLast = max(hybridLast, header.hybridMax, header.stamp.hybrid)
    nextSequence = header.sequenceAfter
    do throws(LedgerError) { try applyCommitted() } catch { throw .ledger(error) }
  }

  /// See ``Ledger/LedgerState/completeIDs()``. The segments before the snapshot's must be readable.
  package mutating func completeIDs() throws(RestoreError) {
    do { try state.ledger.completeIDs() } catch { throw .ledger(error) }
  }

  /// The last event of the segments that the ledger has ended.
  package var endedThrough: EventSequence { state.ledger.endedThrough }

  /// The results of the ended segments whose files are not among these.
  package func results(missingFrom present: Set<ClosedRange<EventSequence>>) -> [LostResults] {
    state.ledger.results(missingFrom: present)
  }

  /// The first batch that is not applied yet and has a record of a newer version; nil if there is
  /// none. The node could not apply it once it is committed.
  package var newerBatch: (index: LogIndex, error: RestoreError)? {
    var index = state.last.index.next
    while let batch = entries[index] {
      let (records, first) = (batch.records, batch.header.firstSequence)
      if let error = RecordCursor.newerRecord(in: records.span.bytes, from: first) {
        return (index, .ledger(error))
      }
      index = index.next
    }
    return nil
  }

  /// The members with their addresses, by the part of the log read so far.
  package var members: [ClusterMember] { changes.reachable }

  /// The number of restore marks that are applied.
  package var appliedMarkCount: UInt32 { state.ledger.cluster.restores.count }

  /// The number of restore marks in the part of the log read so far, committed or not.
  package var markCount: UInt32 {
    var (count, index) = (appliedMarkCount, state.last.index.next)
    while let batch = entries[index] {
      if batch.restoreMark != nil { count += 1 }
      index = index.next
    }
    return count
  }

  /// Index and term of the last batch applied.
  package var applied: EntryID { state.last }

  /// What a checkpoint after the last batch applied states; nil if there is no ``image()``.
  package var checkpoint: LogCheckpoint? { state.position(of: configuration.cluster) }

  /// The ledger's digest after the last batch applied.
  package var ledgerDigest: Digest256 { state.ledger.digest }

  /// The present state, for a snapshot. Nil before the first batch, and in the middle of a segment
  /// whose tree is known only at its end.
  package func image() -> StateImage? { state.image() }

  private mutating func applyCommitted() throws(LedgerError) {
    if isWaiting, entries.isFull(configuration.unappliedByteCountMax) { throw .idFileUnreadable }
    while !isWaiting, state.last.index < commit, let batch = entries[state.last.index.next] {
      do throws(LedgerError) {
        guard var seal = try state.apply(batch) else { continue }
        // Most of these segments are sealed already, so keeping their keys would only use memory.
        seal.dropIndex()
        seals.append(seal)
      } catch {
        let needsFile = error == .idFileUnreadable || error == .pastUnreadable(segment: .zero)
        guard needsFile, began != nil, configuration.restoresResults else { throw error }
        isWaiting = true
      }
    }
    entries.trim(applied: state.last.index)
  }
}

extension ReplicaRecovery {
  /// Returns the applied state and ends the recovery.
  consuming func takeState() -> AppliedState {
    state.ledger.waitsForFiles = false
    return state
  }
}
