// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import LedgerRecords
import Bytes
import HostFiles
import Ledger
import DerivedFiles
import SegmentLog
import Synchronization
import Testing

@testable import Replica

/// A lone node that holds few payments in memory, and has the ids of the others in files.
private final class AgingNode {
  private final class Log: Sendable {
    let batches = Mutex<[Batch]>([])
  }

  let cluster = SimulatedReplicas(count: 1, seed: 5) {
    $0.answerTicksMax = 1000
    $0.searchesMax = 4
  }
  let id: NodeID
  private let log = Log()
  /// The number of the last payment.
  private(set) var last: UInt64 = 0

  /// Without a filter every id is suspected, unless it ascends with time.
  init(hasFilter: Bool = true) {
    id = cluster.runUntilLed()!
    let past = SealedTransactions(
      through: { [log] in log.batches.withLock { $0.last?.header.lastSequence ?? .zero } },
      { [log] sequence in
        let batch = log.batches.withLock { $0.first { $0.header.lastSequence >= sequence }! }
        return LoggedBatch(batch.header, records: batch.records, segment: LogIndex(1))
      })
    cluster.withLedger(id) { ledger in
      ledger.awaitFiles(of: 16)
      _ = ledger.keep(
        newest: 10, past: past, ids: TemporaryIDFiles(PosixFileSystem()),
        filterByteCountMax: hasFilter ? LedgerState.filterByteCountDefault : 0)
    }
    pay(100)
  }

  /// Number of events in the log.
  var eventCount: Int { cluster.disks[id]!.written.reduce(0) { $0 + $1.header.count } }

  /// Makes new payments, one after the other.
  func pay(_ count: Int) {
    for _ in 0..<count {
      last += 1
      _ = result(of: cluster.submit(draft(last), at: id))
      log.batches.withLock { $0 = cluster.disks[id]!.written }
    }
  }

  func result(of token: UInt64) -> SubmissionResult? {
    for _ in 0..<100 where cluster.settled[token] == nil { cluster.tick() }
    return cluster.settled[token]
  }

  /// Calls `body` while another thread has the ledger.
  func withoutLedger<R>(_ body: () -> R) -> R {
    let work = cluster.boxes[id]!.replica.lendLedger()
    defer { cluster.feed(.applied(work), to: id) }
    return body()
  }

  /// Submits a payment with the token 0. Returns its finished search, which the node does not get.
  func search(for number: UInt64) -> SubmissionSearch? {
    var effects: [ReplicaEffect] = []
    cluster.boxes[id]!.replica.submit(
      Submission(token: 0, records: draft(number).unstamped, reading: cluster.reading(id)),
      into: &effects)
    guard case .search(var search)? = effects.first else { return nil }
    search.run()
    return search
  }

  /// Whether the payment's id has to be searched for in files.
  func isOld(_ number: UInt64) -> Bool {
    cluster.withLedger(id) {
      if case .search = $0.recallLookup(draft(number).id) { true } else { false }
    }
  }
}

@Suite struct EvictedIDTests {
  @Test func `an old payment is answered and not logged while the ledger stage is busy`() {
    let node = AgingNode()
    #expect(node.isOld(3))
    let eventCount = node.eventCount
    let results = node.withoutLedger {
      [draft(3), draft(3, cents: 7)].map { node.result(of: node.cluster.submit($0, at: node.id)) }
    }
    #expect(node.eventCount == eventCount)
    guard case .duplicate = results[0], case .refused(.idReused) = results[1] else {
      Issue.record("\(results)")
      return
    }
  }

  @Test func `a payment whose search takes too long is answered once, as in doubt`() throws {
    let node = AgingNode()
    let search = try #require(node.search(for: 3))
    node.cluster.run(ticks: 1000)
    node.cluster.feed(.searched(search), to: node.id)
    #expect(node.cluster.settled[0]?.isInDoubt == true)
  }

  @Test func `only a limited number of searches wait`() throws {
    let node = AgingNode()
    let searches = (1...5).compactMap { node.search(for: $0) }
    #expect(searches.count == 4)
    node.cluster.feed(.searched(try #require(searches.first)), to: node.id)
    #expect(node.search(for: 5) != nil)
  }

  /// The copy is in the ledger's memory, which another thread has; or it has left the memory.
  @Test(arguments: [true, false])
  func `a payment whose copy is applied during its search is not taken for new`(isAway: Bool) throws
  {
    let node = AgingNode(hasFilter: false)
    let search = try #require(node.search(for: 0))
    guard case .applied = node.result(of: node.cluster.submit(draft(0), at: node.id)) else {
      Issue.record("the copy was not applied")
      return
    }
    if !isAway { node.pay(100) }
    // A node that is short of disk space says of new payments that they were not recorded.
    node.cluster.feed(.diskRoom(isShort: true), to: node.id)
    let end = { node.cluster.feed(.searched(search), to: node.id) }
    if isAway { node.withoutLedger(end) } else { end() }
    guard case .duplicate = node.result(of: 0) else {
      Issue.record("\(String(describing: node.result(of: 0)))")
      return
    }
  }

  @Test func `a payment that leaves the memory during its search is not taken for new`() throws {
    let node = AgingNode()
    // The filter has the id of a payment as soon as its file is written, before it is evicted.
    var found: UInt64?
    while found == nil, node.last < 300 {
      node.pay(1)
      let files = node.cluster.boxes[node.id]!.replica.state.oldTransactions!
      found = (1...node.last).first { files.search(for: draft($0).id) != nil && !node.isOld($0) }
    }
    let suspect = try #require(found)
    let search = try #require(node.withoutLedger { node.search(for: suspect) })
    node.pay(100)
    #expect(node.isOld(suspect))
    // A node that is short of disk space says of new payments that they were not recorded.
    node.cluster.feed(.diskRoom(isShort: true), to: node.id)
    node.cluster.feed(.searched(search), to: node.id)
    guard case .duplicate = node.result(of: 0) else {
      Issue.record("\(String(describing: node.result(of: 0)))")
      return
    }
  }
}
