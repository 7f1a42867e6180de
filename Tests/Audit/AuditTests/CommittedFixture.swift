import LedgerRecords
import Audit
import Bytes
import HostFiles
import HybridTime
import SegmentLog

/// A log that is written batch by batch. As a value it can be continued in several ways.
struct TestLog {
  private static var cluster: TestCluster { TestCluster(clocks: TestCluster.plainClocks) }
  private(set) var batches: [Batch] = []

  /// The id of a node's data directory.
  static func directoryID(_ node: UInt16) -> UInt64 { 1000 + UInt64(node) }

  /// Appends a batch without events, as a new leader does.
  func empty(_ term: UInt64, commit: UInt64 = 0) throws -> TestLog {
    try appending([], term, commit, changesMembers: false)
  }

  /// Appends a payment of one dollar from a to b.
  func payment(_ term: UInt64, _ id: String = "paid", commit: UInt64 = 0) throws -> TestLog {
    let event = try Self.cluster.payment(1, at: TestCluster.start, id)
    return try appending([event], term, commit, changesMembers: false)
  }

  /// Appends a hold of one dollar from a to b.
  func hold(_ term: UInt64, commit: UInt64) throws -> TestLog {
    let text = Array(#"{"type":"hold","sender":"a","receiver":"b","amount":1}"#.utf8)
    let hold = try ClientOperation(json: text, rules: PaymentRules()) {
      TransactionID(high: 1, low: 1)
    }
    let stamp = Self.cluster.stamp(1, at: TestCluster.start)
    return try appending([.operation(hold, stamp)], term, commit, changesMembers: false)
  }

  /// Appends a change to these voters.
  func members(
    _ term: UInt64, _ voters: [UInt16], outgoing: [UInt16] = [], commit: UInt64 = 0
  ) throws -> TestLog {
    let change = MembershipChange(
      stamp: Self.cluster.stamp(1, at: TestCluster.start), voters: voters.map { NodeID($0) },
      outgoing: outgoing.map { NodeID($0) }, learners: [],
      members: Set(voters + outgoing).sorted().map {
        ClusterMember(
          id: NodeID($0), peerAddress: "node\($0):6001", directoryID: Self.directoryID($0))
      })
    return try appending([.membership(change)], term, commit, changesMembers: true)
  }

  /// Appends a change to these voters, in a batch whose header does not mention it.
  func hiddenMembers(_ term: UInt64, _ voters: [UInt16]) throws -> TestLog {
    var log = try members(term, voters)
    let last = log.batches.removeLast()
    var fields = last.header.fields
    fields.changesMembers = false
    var builder = BatchBuilder()
    log.batches.append(try builder.build(fields, records: last.records))
    return log
  }

  /// The start of a log with three nodes: a leader's first batch, and the members.
  static func begun(_ voters: [UInt16] = [1, 2, 3]) throws -> TestLog {
    try TestLog().empty(1).members(1, voters)
  }

  private func appending(
    _ events: [LogEvent], _ term: UInt64, _ commit: UInt64, changesMembers: Bool
  ) throws -> TestLog {
    var writer = ByteWriter()
    for event in events { event.encode(into: &writer) }
    let stamp = Self.cluster.stamp(1, at: TestCluster.start)
    var builder = BatchBuilder()
    let fields = BatchFields(
      startsSegment: batches.isEmpty, changesMembers: changesMembers,
      index: LogIndex(UInt64(batches.count + 1)), term: Term(term),
      firstSequence: EventSequence((batches.last?.header.lastSequence.rawValue ?? 0) + 1),
      count: events.count, commit: LogIndex(commit), stamp: stamp,
      correctedMin: stamp.correctedNanoseconds, correctedMax: stamp.correctedNanoseconds,
      hybridMax: stamp.hybrid, previousHash: batches.last?.header.hash ?? .zero)
    var log = self
    log.batches.append(try builder.build(fields, records: writer.bytes))
    return log
  }
}

/// Data directories of killed nodes, each with a log and a hard state.
struct KilledCluster {
  let directory = TemporaryDirectory()

  func data(_ node: UInt16) -> String { "\(directory.path)/node\(node)" }

  /// Writes a node's directory and returns its path. Without `state` it gets no hard state.
  @discardableResult
  func write(
    _ node: UInt16, _ log: TestLog, _ state: HardState?, to name: String? = nil,
    cluster: String = "test"
  ) throws -> String {
    let data = name.map { "\(directory.path)/\($0)" } ?? data(node)
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: "\(data)/log", clusterID: ClusterID(name: cluster),
      visiting: { _ in })
    try store.append(log.batches)
    try store.sync()
    guard var state else { return data }
    var file = try HardStateFile(
      PosixFileSystem(), directory: data, clusterID: ClusterID(name: cluster), logIsEmpty: true)
    state.directoryID = TestLog.directoryID(node)
    try file.write(state)
    return data
  }

  /// Changes bytes in the header of the batch that follows `earlier` in a node's log.
  func damage(_ node: UInt16, after earlier: TestLog) throws {
    let path = "\(data(node))/log/\(SegmentID(LogIndex(1)).fileName)"
    let offset = earlier.batches.reduce(SegmentHeader.byteCount) { $0 + $1.header.batchByteCount }
    let bytes = [UInt8](repeating: 0xa5, count: 8)
    try PosixFileSystem().open(path, .update).write(bytes.span.bytes, at: UInt64(offset + 100))
  }

  /// As ``write(_:_:_:to:cluster:)``, for a node whose hard state contains only a term.
  @discardableResult
  func write(_ node: UInt16, _ log: TestLog, term: UInt64) throws -> String {
    try write(node, log, HardState(term: Term(term)))
  }
}
