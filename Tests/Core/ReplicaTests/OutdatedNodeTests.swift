import Bytes
import LedgerRecords
import Raft
import Testing

@testable import Replica

/// A node that was left out of a restore.
@Suite struct OutdatedNodeTests {
  @Test func `a leader of another history commits no mark by its index and term alone`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 5)
    cluster.heal()
    let id = try #require(cluster.runUntilLed())
    cluster.run(ticks: 300)
    cluster.isolate(id)
    let node = try #require(cluster.boxes[id])
    let other = try #require(cluster.ids.first { $0 != id })
    var owing = node.replica.history
    owing.owedMarkCount = 1
    cluster.feed(.receive(.history(owing), from: other), to: id)
    cluster.run(ticks: 2)
    let mark = try #require(node.replica.histories.logged.last?.index)
    let request = AppendRequest(
      term: node.replica.raft.term.next, previous: node.replica.raft.last,
      commit: node.replica.raft.last.index, entryTerms: [])
    cluster.feed(.receive(.append(request, batches: []), from: other), to: id)
    #expect(node.replica.raft.leader == other)
    #expect(node.replica.raft.commit < mark)
  }

  @Test func `a restarted follower asks again for an entry that it cannot prove`() throws {
    let cluster = SimulatedReplicas(count: 2, seed: 5)
    cluster.heal()
    let id = try #require(cluster.runUntilLed())
    cluster.run(ticks: 300)
    let node = try #require(cluster.boxes[cluster.ids.first { $0 != id } ?? id])
    let leader = try #require(cluster.boxes[id])
    cluster.isolate(id)
    cluster.feed(.beacon, to: id)
    cluster.run(ticks: 1)
    let last = leader.replica.raft.last
    let batch = try #require(leader.replica.entries[last.index])
    var request = AppendRequest(
      term: last.term, previous: node.replica.raft.last, commit: last.index.previous,
      entryTerms: [last.term])
    cluster.feed(.receive(.append(request, batches: [batch]), from: id), to: node.replica.id)
    node.replica.match.forget(id)
    request.previous = last
    request.entryTerms = []
    var effects: [ReplicaEffect] = []
    node.replica.step(
      .receive(.append(request, batches: []), from: id), reading: cluster.reading(id),
      into: &effects)
    #expect("\(effects)".contains("rejected"))
  }

  @Test func `a read waits until a hash proves that the applied log is the leader's`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 5)
    cluster.heal()
    let leader = try #require(cluster.runUntilLed())
    cluster.run(ticks: 300)
    let id = try #require(cluster.ids.first { $0 != leader })
    let node = try #require(cluster.boxes[id])
    cluster.isolate(id)
    _ = cluster.read(at: id)
    node.replica.reads.giveUp(askedUpTo: .max)
    node.replica.reads.confirm(node.replica.reads.ask(tick: 0), index: node.replica.raft.commit)
    node.replica.match.forget(leader)
    var effects: [ReplicaEffect] = []
    node.replica.answerReads(into: &effects)
    #expect(effects.isEmpty)
    node.replica.noteMatch(through: node.replica.state.last.index)
    node.replica.answerReads(into: &effects)
    #expect("\(effects)".contains("granted"))
  }

  /// A restored leader may confirm reads of a node with the abandoned history, which is elected
  /// next.
  @Test func `a read that one leader has confirmed is not answered under another`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 5)
    cluster.heal()
    let first = try #require(cluster.runUntilLed())
    cluster.run(ticks: 300)
    let id = try #require(cluster.ids.first { $0 != first })
    let other = try #require(cluster.ids.last { $0 != first })
    let node = try #require(cluster.boxes[id])
    cluster.isolate(id)
    let read = cluster.read(at: id)
    node.replica.reads.giveUp(askedUpTo: .max)
    node.replica.reads.confirm(node.replica.reads.ask(tick: 0), index: node.replica.raft.commit)
    node.replica.match.forget(first)
    let term = node.replica.raft.term.next
    let last = node.replica.state.last.index
    let heartbeat = RaftMessage.heartbeatRequest(term: term, commit: .zero, round: 1)
    cluster.feed(.receive(.raft(heartbeat), from: other), to: id)
    cluster.feed(
      .receive(.digest(index: last, node.replica.state.ledgerDigest), from: other), to: id)
    #expect(node.replica.matchedIndex == last && cluster.readAnswers[read] == nil)
  }

  @Test func `a node stays outdated after a second restore, which had no keys`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 5) { $0.owedMarkCount = 1 }
    cluster.heal()
    let leader = try #require(cluster.runUntilLed())
    cluster.run(ticks: 300)
    let old = try #require(cluster.ids.first { $0 != leader })
    let node = try #require(cluster.boxes[old])
    #expect(node.replica.appliedMarks.count == 1)
    cluster.isolate(old)
    cluster.run(ticks: 200)
    #expect(node.replica.outdatedness == nil)

    var restored = node.replica.history
    let mark = RestoreMark(
      stamp: node.replica.batchStamp(cluster.reading(old)), id: 7,
      previous: restored.marks.ids.first)
    restored.marks = restored.marks.adding(mark, at: restored.appliedSequence)
    node.replica.noteUnauthenticated(restored, at: leader)
    // Meanwhile the node compares the histories that its peers had before the restore again.
    cluster.run(ticks: 2 * node.replica.configuration.digestTicks)
    #expect(node.replica.outdatedness?.marks == restored.marks)

    cluster.heal()
    cluster.run(ticks: 200)
    #expect(node.replica.outdatedness == nil)
  }
}
