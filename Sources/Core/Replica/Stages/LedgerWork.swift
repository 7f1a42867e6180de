import Evidence
package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger
import SegmentLog

/// The ledger and its position in the log. One thread at a time uses them: the node's event loop,
/// or the ledger stage while it has a ``LedgerWork``.
///
/// `@unchecked Sendable`: the replica hands it over with the work, and does not touch it before the
/// work is back.
final class LedgerBox: @unchecked Sendable {
  var state: AppliedState

  init(_ state: consuming AppliedState) { self.state = state }
}

/// What the replica knows of the ledger while the ledger stage has it.
package struct AppliedFacts: Sendable {
  /// The last batch applied.
  package fileprivate(set) var last: EntryID
  /// The chain hash of that batch.
  package fileprivate(set) var lastHash: Digest256
  /// The ledger's digest after that batch.
  package fileprivate(set) var ledgerDigest: Digest256
  /// Numbers of events by outcome.
  package fileprivate(set) var counts: LedgerCounts
  /// Whether the log has an operation of a client.
  fileprivate(set) var hasOperations: Bool
  /// Number of steps that moved money.
  package fileprivate(set) var movementCount: UInt64
  /// See `LedgerState.openSegmentSteps`.
  fileprivate(set) var segmentSteps: (first: EventSequence, count: UInt64)?
  /// The cluster's members and policy.
  package fileprivate(set) var cluster: ClusterFacts
  /// Ledger time.
  package fileprivate(set) var time: LedgerTime
  /// The transactions that the ledger no longer holds in memory; nil if there are none.
  package fileprivate(set) var oldTransactions: OldTransactionFiles?
  /// The last change of members; nil if there was none.
  fileprivate(set) var members: MembersReference?
  /// The earliest deadline of an open hold, nanoseconds since 1970.
  fileprivate(set) var nextDeadline: Int64?
  /// The first holds that were due at the time of the last batch.
  fileprivate(set) var dueHolds: (time: Int64, holds: [StepID])?

  init(_ state: borrowing AppliedState) {
    last = state.last
    lastHash = state.lastHash
    ledgerDigest = state.ledger.digest
    counts = state.ledger.counts
    hasOperations = state.ledger.hasOperations
    movementCount = state.ledger.movementCount
    segmentSteps = state.ledger.openSegmentSteps
    cluster = state.ledger.cluster
    time = state.time
    oldTransactions = state.ledger.oldTransactions
    members = state.members
    nextDeadline = state.ledger.nextDeadline
    if let time = state.ledger.provenNanoseconds, nextDeadline ?? .max <= time {
      dueHolds = (time, state.ledger.dueHolds(by: time, limit: Replica.expiryCountMax))
    }
  }
}

/// A batch that was applied, with everything that the replica needs to know of it.
struct AppliedBatch: Sendable {
  let batch: Batch
  /// The segment that ended before this batch, if one did.
  let ended: EndedSegment?
  /// The ledger's digest after the batch.
  let ledgerDigest: Digest256
  /// The checkpoint to sign after the batch; nil if there is none.
  let checkpoint: LogCheckpoint?
  /// The last change of members, if there is a checkpoint to sign.
  let members: MembershipChange?
  /// The results of this node's records, in order.
  let results: [StampedResults]
  /// The payments in the batch whose clients were answered "in doubt".
  let doubted: [TransactionID]

  struct EndedSegment: Sendable {
    let seal: SegmentSeal
    /// The checkpoint to sign at the end of the segment.
    let checkpoint: LogCheckpoint
    /// The last change of members in the segment or before it.
    let members: MembershipChange?
  }
}

/// The results of records with successive hybrid times: usually those of one submission.
struct StampedResults: Sendable {
  /// The hybrid time of the first record.
  let first: HybridTimestamp
  let results: [SubmissionResult]
  /// Of the records whose clients want entries.
  let decisions: [Decision]
}

/// The ledger, with committed batches that it must apply or with the next batch to prepare.
///
/// Small batches are applied on the node's event loop. Others go to the ledger stage
/// (``ReplicaEffect/apply(_:)``) and return as ``ReplicaInput/applied(_:)``.
package struct LedgerWork: Sendable {
  private let ledger: LedgerBox
  private let cluster: ClusterID
  private let batches: [Batch]
  /// A batch that is only prepared, before its commit (<doc:0013-batches-are-prepared-early>).
  private var ahead: Batch?
  /// The node whose records' results are collected; nil if none of its records waits for one.
  private let node: NodeID?
  /// The hybrid times of its records whose clients want entries, ascending.
  private let wanted: [ClosedRange<HybridTimestamp>]
  /// The payments whose clients were answered "in doubt".
  private var doubts: [TransactionID: Term]
  /// On the event loop, which waits for no file: the steps that operations may still make there.
  var stepsLeft: Int?
  /// The batches applied so far.
  private(set) var applied: [AppliedBatch] = []
  /// Why the next batch could not be applied; nil if all were.
  private(set) var failure: LedgerError?

  init(
    _ ledger: LedgerBox, cluster: ClusterID, batches: [Batch], resultsOf node: NodeID?,
    entriesOf wanted: [ClosedRange<HybridTimestamp>] = [], doubts: [TransactionID: Term] = [:]
  ) {
    self.wanted = wanted
    self.ledger = ledger
    self.cluster = cluster
    self.batches = batches
    self.node = node
    self.doubts = doubts
  }

  /// Creates work that applies nothing, and prepares the next batch.
  init(_ ledger: LedgerBox, cluster: ClusterID, preparing batch: Batch) {
    self.init(ledger, cluster: cluster, batches: [], resultsOf: nil)
    ahead = batch
  }

  /// Number of events in the batches.
  package var eventCount: Int { batches.reduce(ahead?.header.count ?? 0) { $0 + $1.header.count } }

  /// Applies or prepares the batches. On the thread that has the work.
  package mutating func run() {
    // While they are shared, the replica copies them for each change.
    defer { doubts = [:] }
    if let ahead { ledger.state.prepareAhead(ahead) }
    applied.reserveCapacity(batches.count)
    for (place, batch) in batches.enumerated() {
      if place.isMultiple(of: BatchRun.countMax), batches.count - place > 1 {
        ledger.state.ledger.decodeAhead(batches[place...].prefix(BatchRun.countMax))
      }
      do throws(LedgerError) { applied.append(try apply(batch)) } catch {
        failure = error
        return
      }
      stepsLeft? -= ledger.state.ledger.stepCountMax
    }
  }

  /// Calls `body` with the ledger. On the thread that has the work. `body` must not apply events.
  package func withLedger<R>(_ body: (inout LedgerState) -> R) -> R { body(&ledger.state.ledger) }

  /// The ledger and its position as they are now; see ``AppliedState/image()``. On the thread that
  /// has the work.
  package func image() -> StateImage? { ledger.state.image() }

  private func apply(_ batch: Batch) throws(LedgerError) -> AppliedBatch {
    // The checkpoint of the previous segment has the members and the level before this batch.
    let lines = batch.header.startsSegment ? ledger.state.laterCheckpointLines : []
    let before = batch.header.startsSegment ? ledger.state.members : nil
    let changeBefore =
      batch.header.startsSegment ? ledger.state.ledger.cluster.membership : nil
    ledger.state.ledger.listing = wantsEntries(of: batch) ? .all : .none
    let seal = try ledger.state.apply(batch, stepsLeft: stepsLeft)
    let checkpoint = ledger.state.checkpoint(of: cluster)
    return AppliedBatch(
      batch: batch,
      ended: seal.map {
        AppliedBatch.EndedSegment(
          seal: $0,
          checkpoint: $0.checkpoint(
            of: cluster, hash: batch.header.previousHash, members: before, lines: lines),
          members: changeBefore)
      },
      ledgerDigest: ledger.state.ledger.digest, checkpoint: checkpoint,
      members: checkpoint == nil ? nil : ledger.state.ledger.cluster.membership,
      results: node.map { results(of: batch, from: $0) } ?? [], doubted: doubted(in: batch))
  }

  /// Listing them slows the ledger down, so a batch of others' records does not.
  private func wantsEntries(of batch: Batch) -> Bool {
    guard !wanted.isEmpty else { return false }
    let records = batch.records
    return ((try? StampRun.all(in: records.span.bytes)) ?? []).contains { run in
      run.first.node == node
        && isWanted(run.first.hybrid, through: run.first.hybrid.advanced(by: run.places.count - 1))
    }
  }

  private func isWanted(_ first: HybridTimestamp, through last: HybridTimestamp) -> Bool {
    let place = partition(wanted.count) { wanted[$0].upperBound < first }
    return place < wanted.count && wanted[place].lowerBound <= last
  }

  private func doubted(in batch: Batch) -> [TransactionID] {
    guard !doubts.isEmpty else { return [] }
    let records = batch.records
    return ClientRecord.identities(in: records.span.bytes).map(\.id).filter { doubts[$0] != nil }
  }

  private func results(of batch: Batch, from node: NodeID) -> [StampedResults] {
    let (records, outcomes, header) = (batch.records, ledger.state.outcomes, batch.header)
    let known = ledger.state.ledger.lastStampRuns
    guard let runs = known ?? (try? StampRun.all(in: records.span.bytes)) else {
      preconditionFailure("the ledger has read these records")
    }
    let (index, firstSequence) = (header.index, header.firstSequence.rawValue)
    let listsEntries = ledger.state.ledger.listing == .all
    return runs.filter { $0.first.node == node }.map { run in
      let (first, places) = (run.first, run.places)
      func stamp(_ place: Int) -> Stamp {
        let hybrid = first.hybrid.advanced(by: place - places.lowerBound)
        return Stamp(reading: first.reading, hybrid: hybrid, node: node)
      }
      let results = places.map { place in
        SubmissionResult(
          outcomes[place], sequence: EventSequence(firstSequence + UInt64(place)), index: index,
          stamp: stamp(place))
      }
      var decisions: [Decision] = []
      for place in listsEntries ? places : 0..<0 {
        let (outcome, stamp) = (outcomes[place], stamp(place))
        guard outcome.code == .applied || outcome.rejection != nil,
          isWanted(stamp.hybrid, through: stamp.hybrid)
        else { continue }
        let sequence = EventSequence(firstSequence + UInt64(place))
        decisions.append(
          Decision(
            sequence: sequence, index: index, stamp: stamp, rejection: outcome.rejection,
            entries: ledger.state.ledger.entries(of: sequence)))
      }
      return StampedResults(first: first.hybrid, results: results, decisions: decisions)
    }
  }
}
