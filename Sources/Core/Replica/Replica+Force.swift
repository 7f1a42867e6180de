import LedgerRecords
import Bytes
package import HybridTime
package import Raft
package import SegmentLog

extension Replica {
  /// Returns the batch and the term with which this node makes itself the only voter, on the
  /// operator's command. Nil if it already is the only voter, or is not a voter in its log.
  ///
  /// HAZARD: no other node is asked. Entries that other voters acknowledged and this log lacks are
  /// lost. If a majority of the other voters still runs, there are two clusters afterwards.
  package mutating func forcedChange(
    reading: ClockReading
  ) throws(BatchError) -> (batch: Batch, votingState: VotingState)? {
    guard raft.membership.isVoter(id), raft.membership.voters != [id] || raft.membership.isJoint,
      let last = entries.last?.header
    else { return nil }
    let stamp = batchStamp(reading)
    var own = changes.current.first { $0.id == id } ?? ClusterMember(id: id)
    own.directoryID = configuration.directoryID
    // A restored node has other keys than the log names.
    if own.publicKey != configuration.publicKey { own.evidenceKey = [] }
    own.publicKey = configuration.publicKey
    let change = MembershipChange(
      stamp: stamp, voters: [id], outgoing: [], learners: [], members: [own], isForced: true)
    var writer = ByteWriter(capacity: 256)
    change.encode(into: &writer)
    let term = raft.term.next
    var open = OpenBatch()
    open.append(writer.bytes[...], count: 1, times: EventTimes(stamp))
    let batch = try sequencer.build(
      open,
      at: BatchSequencer.Place(
        index: last.index.next, term: term, commit: raft.commit, stamp: stamp, closed: last.closed,
        previousHash: last.hash, startsSegment: true, changesMembers: true))
    return (batch, VotingState(term: term, vote: nil))
  }
}
