import BuildInfo
@testable import Audit
import Bytes
import HostFiles
import SegmentLog
import Testing

private typealias Log = ElectionRule.Log
private typealias Entry = ElectionRule.Entry

/// Batches given by term and letter. The hash covers the earlier batches too.
private func entries(_ batches: [(term: UInt64, name: String)]) -> [Entry] {
  var path = ""
  return batches.map { batch in
    path += "/\(batch.term)\(batch.name)"
    return Entry(
      term: Term(batch.term), hash: Digest256Hasher.digest(Array(path.utf8).span.bytes))
  }
}

private func log(_ member: UInt16, _ entries: [Entry]) -> Log {
  Log(
    member: NodeID(member),
    recency: ElectionRule.Recency(
      term: entries.last?.term ?? .zero, index: LogIndex(UInt64(entries.count))),
    entries: entries)
}

private func decide(_ logs: [Log], _ voters: ClosedRange<UInt16>) -> ElectionRule.Outcome {
  var rule = ElectionRule(
    start: ElectionRule.Recency(term: .zero, index: .zero),
    configuration: VoterConfiguration(index: .zero, voters: voters.map { NodeID($0) }),
    present: Set(voters.map { NodeID($0) }), logs: logs)
  return rule.decide()
}

@Test func `a batch of every winner can be lost after a winner fails halfway`() {
  // Raft figure 8 in two steps: only 1, 2 and 4 can win, and all hold the batch of term 1. Then 1
  // sends its batch of term 2 to 2 and 4, where it replaces the batches of term 4, and fails: 3
  // wins.
  let logs = [
    log(1, entries([(1, "a"), (2, "a"), (5, "a")])), log(2, entries([(1, "a"), (4, "p")])),
    log(3, entries([(3, "x")])), log(4, entries([(1, "a"), (4, "p")])), log(5, []),
  ]
  guard case .held(let count, _) = decide(logs, 1...5) else {
    Issue.record("a node can win")
    return
  }
  #expect(count == 0)
}

@Test func `too few voters elect no leader, and a missing one is named`() {
  #expect(decide([log(1, entries([(1, "a")]))], 1...3) == .nobody)
  var rule = ElectionRule(
    start: ElectionRule.Recency(term: .zero, index: .zero),
    configuration: VoterConfiguration(index: .zero, voters: [NodeID(1), NodeID(2)]),
    present: [NodeID(1)], logs: [log(1, [])])
  #expect(rule.decide() == .missing([NodeID(2)]))
}

/// Nodes whose logs change through elections, interrupted replication and crashes.
private struct Future {
  var logs: [[Entry]]
  var term: UInt64 = 100
  var random: SeededGenerator

  private func isAtLeastAsRecent(_ one: [Entry], as other: [Entry]) -> Bool {
    (one.last?.term ?? .zero, one.count) >= (other.last?.term ?? .zero, other.count)
  }

  /// A node becomes a candidate. Returns its log if it wins.
  func winner(_ candidate: Int) -> [Entry]? {
    let votes = logs.count { isAtLeastAsRecent(logs[candidate], as: $0) }
    return votes > logs.count / 2 ? logs[candidate] : nil
  }

  /// The leader sends the other nodes a part of its log, which they accept as followers do (Raft
  /// §5.3).
  mutating func lead(_ leader: Int) {
    term += 1
    if Bool.random(using: &random) {
      let path = "\(term)\(logs[leader].count)"
      logs[leader].append(
        Entry(term: Term(term), hash: Digest256Hasher.digest(Array(path.utf8).span.bytes)))
    }
    for node in logs.indices where node != leader && Int.random(in: 0...2, using: &random) == 0 {
      let shared = zip(logs[node], logs[leader]).prefix { $0.hash == $1.hash }.count
      let end = Int.random(in: 0...logs[leader].count, using: &random)
      guard end > shared else { continue }
      logs[node] = Array(logs[leader][..<end])
    }
  }
}

@Test(arguments: 0..<(BuildMode.current == .release ? 800 : 200) as Range<UInt64>)
func `every later winner holds what the rule found`(seed: UInt64) {
  var random = SeededGenerator(seed: seed)
  let nodeCount = [3, 5, 5, 7][Int(seed % 4)]
  // The initial logs come from a random history of elections and crashes.
  var past = Future(
    logs: Array(repeating: [], count: nodeCount), term: 0, random: SeededGenerator(seed: seed + 1))
  for _ in 0..<Int.random(in: 3...24, using: &random) {
    let candidate = Int.random(in: 0..<nodeCount, using: &random)
    if past.winner(candidate) != nil { past.lead(candidate) }
  }
  let logs = past.logs.enumerated().map { log(UInt16($0.offset + 1), $0.element) }
  guard case .held(let count, let place) = decide(logs, 1...UInt16(nodeCount)) else {
    Issue.record("all nodes can vote, seed \(seed)")
    return
  }
  let held = past.logs[place].prefix(count)
  for run in 0..<100 as Range<UInt64> {
    var future = Future(logs: past.logs, random: SeededGenerator(seed: seed * 1000 + run))
    for _ in 0..<8 {
      let candidate = Int.random(in: 0..<nodeCount, using: &random)
      guard let winner = future.winner(candidate) else { continue }
      #expect(winner.starts(with: held), "seed \(seed), run \(run)")
      future.lead(candidate)
    }
  }
}

/// A file system that records the order of operations, and reports every change as a failure.
struct WatchedFiles: LogFileSystem {
  final class Record: @unchecked Sendable {
    // Used by only one thread of one test.
    var steps: [String] = []
  }

  let base = PosixFileSystem()
  let record = Record()

  final class Watched: LogFile {
    let base: PosixFile
    let (name, record): (String, Record)
    init(_ base: PosixFile, _ name: String, _ record: Record) {
      (self.base, self.name, self.record) = (base, name, record)
    }
    func read(
      at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int {
      record.steps.append("read \(name)")
      return try base.read(at: offset, into: buffer)
    }
    func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) { refuse(.write) }
    func size() throws(FileError) -> UInt64 { try base.size() }
    func sync() throws(FileError) {
      record.steps.append("sync \(name)")
      try base.sync()
    }
    func truncate(to byteCount: UInt64) throws(FileError) { refuse(.truncate) }
    func dropCache() {}
    private func refuse(_ operation: FileOperation) {
      Issue.record("an audit must not change files: \(operation)")
    }
  }

  func createDirectory(_ path: String) throws(FileError) { refuse() }
  func list(_ directory: String) throws(FileError) -> [String] { try base.list(directory) }
  func open(_ path: String, _ mode: FileMode) throws(FileError) -> Watched {
    #expect(mode == .read)
    return Watched(try base.open(path, mode), path.hasSuffix("hardstate") ? "state" : "log", record)
  }
  func map(_ path: String) throws(FileError) -> MappedBytes { try base.map(path) }
  func remove(_ path: String) throws(FileError) { refuse() }
  func rename(_ path: String, to newPath: String) throws(FileError) { refuse() }
  func syncDirectory(_ directory: String) throws(FileError) {
    record.steps.append("sync directory")
    try base.syncDirectory(directory)
  }
  private func refuse() { Issue.record("an audit must not change files") }
}

@Test func `logs are read first, then synced, and hard states are read last`() throws {
  let cluster = KilledCluster()
  let log = try TestLog.begun().payment(1, commit: 2)
  let all = try [1, 2, 3].map { try cluster.write($0, log, term: 1) }
  let files = WatchedFiles()
  let audit = try AgreedLog(all, in: files)
  #expect(audit.committed == LogIndex(3))
  var steps: [String] = []
  for step in files.record.steps where step != steps.last { steps.append(step) }
  let firstSync = try #require(steps.firstIndex { $0.hasPrefix("sync") })
  let firstState = try #require(steps.firstIndex(of: "read state"))
  let lastSync = try #require(steps.lastIndex { $0.hasPrefix("sync") })
  #expect(steps[..<firstSync].allSatisfy { $0 == "read log" })
  #expect(!steps[firstSync...].contains("read log"))
  #expect(lastSync < firstState, "\(steps)")
}
