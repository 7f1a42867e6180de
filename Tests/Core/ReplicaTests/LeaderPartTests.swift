import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

/// Parts of a replica with their own state: batches, the hard state on disk, fitness to lead, and
/// the detection of stalled commits.
@Suite struct LeaderPartTests {
  private var configuration: ReplicaConfiguration {
    let ids = (1...3).map { NodeID($0) }
    var configuration = ReplicaConfiguration(
      cluster: ClusterID(name: "parts"),
      raft: RaftConfiguration(
        id: ids[0], initial: Membership(voters: ids), heartbeatTicks: 5, electionTicksMin: 30,
        electionTicksMax: 60, inFlightMessagesMax: 16, entriesPerMessageMax: 64))
    configuration.batchEventsMax = 4
    configuration.batchByteCountMax = 100
    configuration.openBatchesMax = 3
    configuration.recordCommitTicks = 10
    return configuration
  }

  private func stamp(_ number: Int64) -> Stamp {
    Stamp(
      reading: ClockReading(
        rawNanoseconds: 1_790_000_000_000_000_000 + number, correctionNanoseconds: 0,
        boundNanoseconds: 10, epoch: 1, status: .synchronized, reference: .cluster),
      hybrid: HybridTimestamp(
        wallNanoseconds: 1_790_000_000_000_000_000 + number, logical: 0),
      node: NodeID(1))
  }

  private func position(_ index: UInt64, after previous: Batch? = nil) -> BatchSequencer.Place {
    BatchSequencer.Place(
      index: LogIndex(index), term: Term(2), commit: LogIndex(index - 1),
      stamp: stamp(Int64(index) * 1000), closed: .zero,
      previousHash: previous?.header.hash ?? .zero,
      startsSegment: previous == nil)
  }

  // MARK: Batches

  @Test func `bulk groups and single payments take turns, and the latter need not wait`() {
    var configuration = configuration
    configuration.inlineByteCountMax = 10
    var sequencer = BatchSequencer(configuration, nextSequence: EventSequence(1))
    for number in 0..<8 {
      let isBulk = !number.isMultiple(of: 4)
      sequencer.append([UInt8](repeating: 7, count: isBulk ? 60 : 2), stamp(Int64(number)))
    }
    func next(_ mayBeBulk: Bool, _ sequencer: inout BatchSequencer) -> Int? {
      sequencer.next(mayBeBulk: mayBeBulk)?.records.count
    }
    let first = next(true, &sequencer)
    sequencer.append([1], stamp(9))
    let lengths = [
      next(true, &sequencer), next(true, &sequencer), next(false, &sequencer),
      next(true, &sequencer),
    ]
    #expect(first == 60 && lengths == [5, 60, nil, 60])
    let least = sequencer.hybridMin
    #expect(least == stamp(5).hybrid)
  }

  @Test func `records fill batches in order, up to the count and byte limits`() {
    var sequencer = BatchSequencer(configuration, nextSequence: EventSequence(1))
    for number in 0..<9 { sequencer.append([UInt8(number)], stamp(Int64(number))) }
    let (counts, hasRoom) = (sequencer.waiting.map(\.count), sequencer.hasRoom)
    #expect(counts == [4, 4, 1] && !hasRoom)
    let oldest = sequencer.next(mayBeBulk: true)
    #expect(oldest?.records == [0, 1, 2, 3])
    sequencer.append([UInt8](repeating: 9, count: 100), stamp(9))
    let lengths = sequencer.waiting.map(\.records.count)
    #expect(lengths == [4, 1, 100], "101 bytes are too many")
    sequencer.dropWaiting()
    let rest = sequencer.next(mayBeBulk: true)
    #expect(rest == nil)
  }

  @Test func `batches follow each other, also after a truncation of the log`() throws {
    var sequencer = BatchSequencer(configuration, nextSequence: EventSequence(7))
    sequencer.append([0, 0, 0, 1], stamp(40))
    sequencer.append([0, 0, 0, 2], stamp(20))
    let next = sequencer.next(mayBeBulk: true)
    let open = try #require(next)
    let first = try sequencer.build(open, at: position(1))
    #expect(first.header.firstSequence == EventSequence(7) && first.header.count == 2)
    #expect(first.header.correctedMin == stamp(20).correctedNanoseconds)
    #expect(first.header.hybridMax == stamp(40).hybrid)
    sequencer.follow(first.header)
    let empty = try sequencer.build(OpenBatch(), at: position(2, after: first))
    #expect(empty.header.firstSequence == EventSequence(9) && empty.header.count == 0)
    #expect(empty.header.hybridMax == empty.header.stamp.hybrid, "an empty batch has its stamp's")
    sequencer.follow(nil)
    let sequence = sequencer.nextSequence
    #expect(sequence == EventSequence(1))
  }

  // MARK: The hard state

  @Test func `the hard state is written on changes, and its commit never decreases`() {
    var recorder = HardStateRecorder(
      commit: LogIndex(5), isTailSuspect: true, intervalTicks: 10)
    let state = VotingState(term: Term(3), vote: nil)
    func due(_ applied: UInt64, _ isSuspect: Bool, _ tick: Int) -> (LogIndex, Bool)? {
      let command = recorder.recordIfDue(
        state, applied: LogIndex(applied), isTailSuspect: isSuspect, tick: tick)
      guard case .hardState(_, let commit, let isTailSuspect) = command else { return nil }
      return (commit, isTailSuspect)
    }
    #expect(due(9, true, 11) == nil, "only now and then")
    #expect(due(5, true, 20) == nil, "nothing is new")
    #expect(due(5, false, 20).map { $0 == (LogIndex(5), false) } == true)
    #expect(due(8, false, 30).map { $0 == (LogIndex(8), false) } == true)
    guard
      case .hardState(_, let commit, _) = recorder.record(
        state, applied: LogIndex(2), isTailSuspect: false)
    else {
      Issue.record("a vote is written")
      return
    }
    #expect(commit == LogIndex(8))
  }

  // MARK: Fitness

  @Test func `an unfit leader tries all other voters in turn, with pauses`() {
    var fitness = LeaderFitness(configuration)
    let voters = (1...3).map { NodeID($0) }
    func successor(among voters: [NodeID], tick: Int) -> NodeID? {
      fitness.successor(of: NodeID(2), among: voters, tick: tick)
    }
    #expect(successor(among: voters, tick: 0) == nil)
    fitness.setDiskShort(true, tick: 7)
    #expect(successor(among: voters, tick: 7) == NodeID(3))
    #expect(successor(among: voters, tick: 606) == nil)
    #expect(successor(among: voters, tick: 607) == NodeID(1))
    #expect(successor(among: [NodeID(2)], tick: 5000) == nil)
    fitness.setDiskShort(false, tick: 5000)
    #expect(successor(among: voters, tick: 5000) == nil)
    fitness.majorityClockOffset = -configuration.hybridAheadNanosecondsMax - 1
    #expect(!fitness.isClockNear)
    #expect(successor(among: voters, tick: 5000) == NodeID(3))
  }

  // MARK: Commits

  @Test func `uncommitted entries stall after 2 s, unapplied ones are missing after 1 s`() {
    var watch = CommitStallDetector()
    for tick in 1...100 { watch.tick(tick, commit: LogIndex(4), last: LogIndex(4)) }
    for tick in 101...300 { watch.tick(tick, commit: LogIndex(4), last: LogIndex(5)) }
    #expect(!watch.isStalled(tick: 300))
    #expect(watch.isStalled(tick: 301))
    watch.tick(301, commit: LogIndex(5), last: LogIndex(5))
    #expect(!watch.isStalled(tick: 301))
    watch.record(LogIndex(9))
    #expect(watch.missing(applied: LogIndex(5)) == nil)
    for tick in 302...500 { watch.tick(tick, commit: LogIndex(5), last: LogIndex(5)) }
    #expect(watch.missing(applied: LogIndex(5)) == 4)
    #expect(watch.missing(applied: LogIndex(9)) == nil)
  }
}

extension BatchSequencer {
  fileprivate mutating func append(_ record: [UInt8], _ stamp: Stamp) {
    append(
      record[...], count: 1, times: EventTimes(stamp), isBulk: isBulk(byteCount: record.count))
  }
}
