import Bytes
import HostFiles
import Raft
import Replica
import SegmentLog
import Testing

@testable import NodeRuntime

/// When a repair cuts the end of a log, and what that means for the node's votes.
extension NodeRepairTests {
  @Test func `after a cut, the newest log of the others limits the votes`() throws {
    let log = sampleLog(60, every: 20, seed: 4, terms: false, changes: false, commitLag: 12)
    let newest = end(Array(log.prefix(56)))
    let discarded = EntryID(index: LogIndex(70), term: Term(newest.term.rawValue - 1))
    for (others, floor) in [
      // Batches 55 and 56 may be committed. The longer log of an earlier term lacks them.
      ([discarded, newest], newest), ([newest, discarded], newest),
      // The other logs end before the cut: nothing after it can have been committed.
      ([end(Array(log.prefix(54))), .zero], .zero),
    ] {
      let node = try node(log, knownDurable: 48)
      for index in [55, 56, 57] { damage(node, index, of: log, every: 20) }
      var repair = try repair(node)
      try run(&repair) { request, peer in
        BatchesAnswer(request, problem: .absent, end: others[Int(peer) - 2])
      }
      #expect(repair.state == .whole && repair.cutFrom == LogIndex(55))
      #expect(try last(node) == LogIndex(54))
      #expect(try voteFloor(node) == floor)
    }
  }

  /// A header names the commit index, so the node knows that batch 55 was committed. The others
  /// have it, but cannot know that before they have a leader.
  @Test(arguments: [true, false]) func `committed batches that nobody knows to be are waited for`(
    hasLeader: Bool
  ) throws {
    let log = sampleLog(60, every: 20, seed: 4, changes: false, commitLag: 3)
    let node = try node(log, knownDurable: 48)
    for index in [55, 56, 57] { damage(node, index, of: log, every: 20) }
    let others = Array(log.prefix(56))
    var repair = try repair(node)
    var answered = 0
    try run(&repair) { request, _ in
      answered += 1
      return self.answer(request, from: others, isCertain: hasLeader && answered > 6)
    }
    #expect(repair.state == .whole)
    // With a leader, the rest is known. Without one, this node must help to elect it.
    #expect(try last(node) == LogIndex(hasLeader ? 56 : 54))
    #expect(try voteFloor(node) == (hasLeader ? .zero : end(others)))
  }

  @Test func `nothing is cut while another node in repair may get its log back`() throws {
    let log = sampleLog(60, every: 20, seed: 4, changes: false, commitLag: 9)
    let node = try node(log, knownDurable: 50)
    damage(node, 58, of: log, every: 20)
    var repair = try repair(node)
    try run(&repair) { request, peer in
      BatchesAnswer(request, problem: .damaged, end: peer == 2 ? nil : .zero)
    }
    #expect(repair.state == .underway)
    try answerAbsent(&repair)
    #expect(repair.state == .whole)
  }

  @Test func `nobody is waited for if all other members have left`() {
    let sources = RepairSources([NodeID(2), NodeID(3)], decisive: [NodeID(1)])
    #expect(sources.areExhausted && !sources.areAwaited && sources.ends == [])
  }

  @Test func `unacknowledged batches are cut only after every other node has answered`() throws {
    // A crash kept a later write of the same group: batch 58 is damaged, 60 is not. Nothing on this
    // node shows that any batch after 50 was committed.
    let batches = sampleLog(60, every: 20, seed: 4, changes: false, commitLag: 9)
    let node = try node(batches, knownDurable: 50)
    damage(node, 58, of: batches, every: 20)
    var repair = try repair(node)
    repair.setConnected(NodeID(2), true)
    try answerAbsent(&repair)
    #expect(repair.state == .underway, "node 3 may have it")
    repair.setConnected(NodeID(3), true)
    try answerAbsent(&repair)
    #expect(repair.state == .whole)
    #expect(try applied(node) >= LogIndex(50))
    #expect(try last(node) == LogIndex(57))
  }

  /// A power failure kept a later part of a write and lost an earlier one.
  @Test func `a node without other members cuts uncommitted batches and keeps a copy`()
    throws
  {
    let batches = sampleLog(60, every: 20, seed: 4, changes: false, commitLag: 9)
    let node = try node(batches, knownDurable: 50)
    damage(node, 58, of: batches, every: 20)
    let name = SegmentID(LogIndex(41)).fileName
    let damaged = readBytes(node.directory.path + "/log/" + name)
    let alone = try repair(node, voters: 1)
    #expect(alone.state == .whole && alone.cutFrom == LogIndex(58))
    #expect(try last(node) == LogIndex(57))
    #expect(readBytes(node.directory.path + "/cut/58/" + name) == damaged)
    // Batches known to be committed from the hard state are never cut automatically.
    let other = try self.node(batches, knownDurable: 59)
    damage(other, 58, of: batches, every: 20)
    #expect(try repair(other, voters: 1).state == .unrecoverable(LogIndex(58)))
    #expect(readBytes(other.directory.path + "/log/" + name) == damaged)
    #expect(throws: FileError.self) { try PosixFileSystem().list(other.directory.path + "/cut") }
    // They are cut only on the decision of the operator, who has no other copy.
    var givenUp = try repair(other, voters: 1)
    try givenUp.giveUp()
    #expect(givenUp.state == .whole && givenUp.cutFrom == LogIndex(58))
    #expect(readBytes(other.directory.path + "/cut/58/" + name) == damaged)
    // Batches that this node has signed are not cut either.
    let signed = try self.node(batches, knownDurable: 50)
    damage(signed, 58, of: batches, every: 20)
    #expect(try repair(signed, voters: 1, signedThrough: 59).state == .unrecoverable(LogIndex(58)))
  }
}
