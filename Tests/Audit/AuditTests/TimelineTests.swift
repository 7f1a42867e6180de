import LedgerRecords
import Bytes
import HostFiles
import HybridTime
import PlainText
import SegmentLog
import Testing

@testable import Audit
@testable import ClockAudit
@testable import Reports

/// The sequence numbers in a JSON timeline, in its order.
private func sequences(_ cluster: TestCluster, _ change: (inout TimelineOptions) -> Void) throws
  -> (sequences: [UInt64], summary: TimelineSummary)
{
  var options = TimelineOptions()
  options.format = .json
  change(&options)
  let transcript = Transcript()
  let summary = try openLog(cluster.all).writeTimeline(options, to: transcript.writer)
  let found = transcript.events.map { line in
    UInt64(line.dropFirst(#"{"sequence":"#.count).prefix { $0.isNumber }) ?? 0
  }
  return (found, summary)
}

private func stamps(_ cluster: TestCluster) -> [Stamp] {
  // The fixture uses the clock of the node that the records of a batch name.
  cluster.batches.flatMap { batch in
    var stamps: [Stamp] = []
    forEachStamp(batch) { stamps.append($0) }
    return stamps
  }
}

@Test func `the timeline has the events of the highest node number`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  cluster.firstNodeNumber = NodeID.countMax - 2
  try cluster.build(batchCount: 4, eventsPerBatch: 5)
  try cluster.writeAll()
  #expect(stamps(cluster).contains { $0.node == NodeID(NodeID.countMax) })
  #expect(try sequences(cluster) { _ in }.sequences == Array(1...20))
}

@Test(arguments: 0..<10 as Range<UInt64>)
func `the timeline is the log sorted by the requested order`(seed: UInt64) throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks, seed: seed)
  try cluster.build(batchCount: 40, eventsPerBatch: 5)
  try cluster.writeAll()
  let stamps = stamps(cluster)
  for order in TimelineOrder.allCases {
    let expected = stamps.indices.sorted { left, right in
      let key = { (place: Int) -> (Int64, HybridTimestamp, NodeID, Int) in
        let stamp = stamps[place]
        let time =
          switch order {
          case .corrected: stamp.correctedNanoseconds
          case .hlc: stamp.hybrid.wallNanoseconds
          case .raw: stamp.reading.rawNanoseconds
          case .earliest: stamp.earliestNanoseconds
          case .log: Int64(place)
          }
        return (time, stamp.hybrid, stamp.node, place)
      }
      return key(left) < key(right)
    }.map { UInt64($0 + 1) }
    let (found, summary) = try sequences(cluster) { $0.order = order }
    #expect(found == expected, "seed \(seed), \(order)")
    #expect(summary.lateCount == 0 && summary.shownCount == 200, "seed \(seed), \(order)")
    #expect(summary.uncommittedCount == 5, "seed \(seed), \(order)")
  }
}

@Test func `a window too small shows every event and marks the late ones`() throws {
  var clocks = TestCluster.plainClocks
  // Two seconds behind, and the node does not know it.
  clocks[2] = TestClock(offset: -2_000_000_000, correction: 0)
  var cluster = TestCluster(clocks: clocks)
  try cluster.build(batchCount: 100, eventsPerBatch: 5)
  try cluster.writeAll()
  let (found, summary) = try sequences(cluster) { $0.windowNanoseconds = 100_000_000 }
  #expect(found.sorted() == Array(1...500))
  #expect(summary.lateCount > 0)
  let (_, wide) = try sequences(cluster) { $0.windowNanoseconds = 3_000_000_000 }
  #expect(wide.lateCount == 0)
}

@Test func `filters keep only the requested events`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 20, eventsPerBatch: 5)
  try cluster.writeAll()
  let stamps = stamps(cluster)
  let middle = stamps[50].correctedNanoseconds
  let (after, _) = try sequences(cluster) { $0.from = middle }
  let (before, _) = try sequences(cluster) { $0.to = middle }
  #expect((after + before).sorted() == Array(1...100) && after.contains(51))
  let (second, _) = try sequences(cluster) { $0.node = NodeID(2) }
  #expect(
    second.sorted() == stamps.indices.filter { stamps[$0].node == NodeID(2) }.map { UInt64($0 + 1) }
  )
  let (account, _) = try sequences(cluster) { $0.account = Array("account 3".utf8) }
  let expected = cluster.payments.indices.filter {
    cluster.payments[$0].sender == "account 3" || cluster.payments[$0].receiver == "account 3"
  }
  #expect(account.sorted() == expected.map { UInt64($0 + 1) } && !account.isEmpty)
  let (limited, _) = try sequences(cluster) { $0.limit = 7 }
  #expect(try limited == Array(sequences(cluster) { _ in }.sequences.prefix(7)))
}

@Test func `the table shows amounts, names and a closing line`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 3, eventsPerBatch: 2)
  try cluster.writeAll()
  let transcript = Transcript()
  _ = try openLog(cluster.all).writeTimeline(TimelineOptions(), to: transcript.writer)
  #expect(transcript.events.count == 9)
  let first = cluster.payments[0]
  #expect(transcript.text.contains("\(first.sender) → \(first.receiver)"))
  #expect(transcript.events[7].hasPrefix("6 events, "))
  #expect(transcript.events[8].hasPrefix("Error bounds are relative to cluster time"))
}

@Test func `a timeline says that it stopped at the limit, and what it does not show`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 6, eventsPerBatch: 5)
  try cluster.writeAll()
  func text(_ change: (inout TimelineOptions) -> Void) throws -> (String, TimelineSummary) {
    var options = TimelineOptions()
    change(&options)
    let transcript = Transcript()
    let summary = try openLog(cluster.all).writeTimeline(options, to: transcript.writer)
    return (transcript.text, summary)
  }
  let stopped = "Stopped at --limit 29: there are more events."
  let (cut, summary) = try text { $0.limit = 29 }
  #expect(cut.contains(stopped) && summary.hasMore && summary.shownCount == 29)
  let (all, whole) = try text { $0.limit = 30 }
  #expect(!all.contains("Stopped") && !whole.hasMore && whole.shownCount == 30)
  #expect(all.contains("30 events, payments received by 3 of 3 nodes, "), "\(all)")
  let (one, _) = try text { $0.node = NodeID(2) }
  #expect(one.contains("payments received by 1 of 3 nodes"))
  let (unknown, _) = try text { $0.account = Array("zzz".utf8) }
  #expect(unknown.contains("Account 'zzz' is in no payment of this log."))
  let (early, _) = try text {
    $0.account = Array(cluster.payments[0].sender.utf8)
    $0.to = 0
  }
  #expect(early.contains("none of them matches the filters."), "\(early)")
  let error = #expect(throws: AuditError.self) { try text { $0.node = NodeID(9) } }
  #expect(error?.description == "Node 9 is not in this log. Its nodes are: 1, 2, 3.")
  #expect(error?.status == .usage)
}

@Test func `a timeline in CSV has one record for each payment, with its outcome`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 3, eventsPerBatch: 2)
  try cluster.writeAll()
  var options = TimelineOptions()
  options.format = .csv
  options.order = .log
  var rows: [UInt8] = []
  var rest: [UInt8] = []
  let summary = BufferedOutput { (piece: [UInt8]) throws(OutputError) in rest += piece }
  let writer = BufferedOutput(summary: summary) { (piece: [UInt8]) throws(OutputError) in
    rows += piece
  }
  _ = try openLog(cluster.all).writeTimeline(options, to: writer)
  let lines = String(decoding: rows, as: UTF8.self).split(separator: "\r\n")
  #expect(
    lines.count == 7 && lines[0].hasPrefix("time,sequence,index,journal,kind,transaction_id,"))
  let payment = cluster.payments[0]
  #expect(lines[1].contains(",1,1,false,payment,\(payment.id.text),\(payment.sender),"))
  let count = lines[0].split(separator: ",", omittingEmptySubsequences: false).count
  #expect(
    lines.allSatisfy { line in
      line.split(separator: ",", omittingEmptySubsequences: false).count == count
    })
  #expect(String(decoding: rest, as: UTF8.self).hasPrefix("6 events, "))
}

@Test func `a batch damaged at one node is read from another`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 20, eventsPerBatch: 5)
  try cluster.writeAll()
  let whole = try sequences(cluster) { _ in }.sequences
  let places = (1...3).map { cluster.segment($0, first: 9) }
  let offset = 96 + 236 + 20
  try setByte(places[0], offset, try fileBytes(places[0])[offset] ^ 1)
  try setByte(places[2], offset, try fileBytes(places[2])[offset] ^ 1)
  #expect(try sequences(cluster) { _ in }.sequences == whole)
  let log = try openLog(cluster.all)
  let summary = try log.replaySummary()
  let report = log.report(summary)
  let input = try #require(report.provenance.inputs.first { $0.damagedFrom != nil })
  #expect(input.damagedFrom == LogIndex(9) && input.directory != cluster.data(2))
  #expect(report.provenance.lines.contains { $0.hasSuffix("intact up to index 8") })
  let sentence = "\(input.directory): corrupted at batch 9 "
  #expect(report.statement.repaired.contains { $0.hasPrefix(sentence) }, "\(report.statement)")
  #expect(report.page.contains(sentence))
  try setByte(places[1], offset, try fileBytes(places[1])[offset] ^ 1)
  #expect(throws: AuditError.self) { try sequences(cluster) { _ in } }
}

/// The union of touching intervals, by brute force: groups that no chain of touching intervals
/// joins.
@Test(arguments: 1...6 as ClosedRange<UInt64>)
func `only events that time cannot order share a group`(seed: UInt64) throws {
  let clocks = [
    TestClock(offset: 0, correction: 0, bound: 2_000_000),
    TestClock(offset: 0, correction: 0, bound: 30_000_000),
    TestClock(offset: 0, correction: 0, bound: 200_000),
  ]
  var cluster = TestCluster(clocks: clocks, seed: seed)
  try cluster.build(batchCount: 20, eventsPerBatch: 5)
  try cluster.writeAll()
  let stamps = stamps(cluster)
  var options = TimelineOptions()
  options.format = .json
  options.order = .earliest
  options.groupsUncertain = true
  let transcript = Transcript()
  let summary = try openLog(cluster.all).writeTimeline(options, to: transcript.writer)
  var groups: [Int: Int] = [:]
  for line in transcript.events {
    let numbers = line.split { !$0.isNumber }.prefix(2).compactMap { Int($0) }
    groups[numbers[1] - 1] = numbers[0]
  }
  #expect(groups.count == stamps.count && summary.groupCount == Set(groups.values).count)
  #expect(summary.groupCount > 3 && summary.groupEventCountMax > 1)
  for (place, first) in stamps.enumerated() {
    for (other, second) in stamps.enumerated() where other != place {
      let isTouching =
        first.earliestNanoseconds <= second.latestNanoseconds
        && second.earliestNanoseconds <= first.latestNanoseconds
      let (one, two) = (groups[place] ?? 0, groups[other] ?? 0)
      #expect(!isTouching || one == two, "seed \(seed)")
      #expect(one >= two || first.latestNanoseconds < second.earliestNanoseconds, "seed \(seed)")
    }
  }
}

@Test(arguments: [(2000, 1), (2001, 2)] as [(Int64, Int)])
func `intervals that share one nanosecond are in one group`(distance: Int64, count: Int) throws {
  let clock = TestClock(offset: 0, correction: 0, bound: 1000)
  var cluster = TestCluster(clocks: [clock, clock, clock])
  let first = try cluster.payment(1, at: TestCluster.start, "first")
  let second = try cluster.payment(2, at: TestCluster.start + distance, "second")
  for payment in [first, second] { try cluster.append([payment]) }
  try cluster.writeAll()
  let summary = try sequences(cluster) { ($0.order, $0.groupsUncertain) = (.earliest, true) }
    .summary
  #expect(summary.shownCount == 2 && summary.groupCount == count)
}

@Test func `an operation without a row counts among those out of log order`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  let hold = ClientOperation(id: TransactionID(high: 1, low: 1), HoldOperation.samples[0])
  let earlier = LogEvent.operation(hold, cluster.stamp(2, at: TestCluster.start))
  let payment = try cluster.payment(1, at: TestCluster.start + 1_000_000_000, "later")
  try cluster.append([payment, earlier])
  try cluster.writeAll()
  let (shown, summary) = try sequences(cluster) { _ in }
  #expect(shown == [1] && summary.reorderedCount == 2)
}

@Test func `events that are certainly behind the limit are not held`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  let payments = try (0..<50).map { try cluster.payment(1, at: TestCluster.start + $0, "p\($0)") }
  try cluster.append(payments)
  try cluster.writeAll()
  let (shown, summary) = try sequences(cluster) { $0.limit = 3 }
  #expect(shown == [1, 2, 3] && summary.hasMore)
  #expect(summary.heldCountMax <= 4)
}

@Test func `a new era follows the old one, whose late events keep their places`() {
  var scale = ContinuousHybridTime()
  let times: [(era: UInt32, wall: Int64)] = [
    (0, 1000), (1, 10), (0, 990), (1, 20), (2, 5), (1, 15), (2, 6), (3, 5000),
  ]
  let positions = times.map {
    scale.position(HybridTimestamp(era: $0.era, wallNanoseconds: $0.wall, logical: 0))
  }
  #expect(positions == [1000, 1001, 990, 1011, 1012, 1006, 1013, 5000])
}

/// The logs that an auditor may give: duplicate, empty, damaged, or of an idle node.
@Test func `duplicate, empty, damaged and idle logs are noted and change no timeline`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks, seed: 4)
  try cluster.build(batchCount: 30, eventsPerBatch: 5)
  try cluster.writeAll()
  func timeline(
    _ directories: [String], shows count: UInt64 = 150
  ) throws -> (text: String, notes: [String]) {
    let transcript = Transcript()
    let log = try openLog(directories)
    let summary = try log.writeTimeline(TimelineOptions(), to: transcript.writer)
    #expect(summary.shownCount == count && summary.lateCount == 0)
    return (transcript.text, log.notes)
  }
  let whole = try timeline(cluster.all)
  #expect(whole.notes.isEmpty)
  let twice = try timeline([cluster.data(1), cluster.data(1), cluster.data(2)])
  #expect(twice.text == whole.text && twice.notes.isEmpty)
  // A node that has just been added.
  let empty = cluster.directory.path + "/fresh"
  try PosixFileSystem().createDirectory(empty)
  try PosixFileSystem().createDirectory(empty + "/log")
  let fresh = try timeline([empty] + cluster.all)
  #expect(fresh.text == whole.text)
  #expect(fresh.notes.count == 1 && fresh.notes[0].contains("contains no batch"), "\(fresh.notes)")
  // One byte in one of three logs is damaged.
  let segment = cluster.segment(2, first: 9)
  let bytes = try fileBytes(segment)
  try setByte(segment, bytes.count / 3, bytes[bytes.count / 3] ^ 0x10)
  let damaged = try timeline(cluster.all)
  let sentence = try #require(
    damaged.text.split(separator: "\n").first { $0.contains("corrupted at") })
  #expect(
    sentence.hasPrefix("\(cluster.data(2)): corrupted at batch ")
      && sentence.hasSuffix(", read from \(cluster.data(1))."), "\(sentence)")
  #expect(damaged.text.replacing("\(sentence)\n", with: "") == whole.text)
  #expect(
    damaged.notes.contains { $0.contains("corrupted") && $0.contains("node2") }, "\(damaged.notes)")
  // No other log has the batch, so the timeline ends before it, with a note.
  let alone = try timeline([cluster.data(2)], shows: 55)
  #expect(alone.notes.contains { $0.contains("corrupted") }, "\(alone.notes)")
  #expect(throws: AuditError.self) { try timeline([empty], shows: 0) }
}

/// A node without payments delays the merge by the window, unless its beacons show that it has
/// none.
@Test func `beacons let a merge advance without the window`() throws {
  func heldMax(withBeacons: Bool) throws -> Int {
    var cluster = TestCluster(
      nodeCount: 2,
      clocks: [TestClock(offset: 0, correction: 0), TestClock(offset: 0, correction: 0)])
    try cluster.append([
      .membership(
        MembershipChange(
          stamp: cluster.stamp(1, at: TestCluster.start), voters: [NodeID(1), NodeID(2)],
          outgoing: [], learners: [],
          members: [NodeID(1), NodeID(2)].map { ClusterMember(id: $0, peerAddress: "h:1") }))
    ])
    for second in 0..<60 as Range<Int64> {
      let time = TestCluster.start + second * 1_000_000_000
      var events = try (0..<5 as Range<Int64>).map { place in
        try cluster.payment(1, at: time + place * 1_000_000, "p\(second)-\(place)")
      }
      // The second node has only one payment, at the start.
      if second == 0 { events.append(try cluster.payment(2, at: time + 9_000_000, "only")) }
      if withBeacons {
        events.append(.beacon(Beacon(stamp: cluster.stamp(1, at: time + 10_000_000))))
        events.append(.beacon(Beacon(stamp: cluster.stamp(2, at: time + 11_000_000))))
      }
      try cluster.append(events)
    }
    try cluster.write(1, cluster.batches)
    let transcript = Transcript()
    var options = TimelineOptions()
    options.format = .json
    let summary = try openLog([cluster.data(1)]).writeTimeline(options, to: transcript.writer)
    #expect(summary.shownCount == 301 && summary.lateCount == 0 && summary.reorderedCount == 0)
    return summary.heldCountMax
  }
  let (without, with) = (try heldMax(withBeacons: false), try heldMax(withBeacons: true))
  #expect(without > 40 && with < 12, "\(without) without beacons, \(with) with")
}

extension TestCluster {
  /// A payment of one dollar that a node received at a true time.
  func payment(_ node: Int, at time: Int64, _ id: String) throws -> LogEvent {
    let draft = try PaymentDraft(
      validating: PaymentRequest(
        amount: Amount.formatted(minorUnits: 100, exponent: 2), sender: Array("a".utf8),
        receiver: Array("b".utf8), currency: Array("USD".utf8), transactionID: Array(id.utf8)),
      rules: PaymentRules(), makeID: { fatalError("has an id") })
    return .payment(Payment(draft: draft, stamp: stamp(node, at: time)))
  }
}

@Test func `a payment that a beacon has overtaken is still shown in order`() throws {
  var cluster = TestCluster(clocks: (0..<3).map { _ in TestClock(offset: 0, correction: 0) })
  func pay(_ node: Int, _ milliseconds: Int64) throws {
    let request = PaymentRequest(
      amount: [0x31], sender: [0x61], receiver: [0x62],
      transactionID: Array("p\(milliseconds)".utf8))
    let draft = try PaymentDraft(validating: request, rules: PaymentRules()) { fatalError("no id") }
    var writer = ByteWriter()
    let stamp = cluster.stamp(node, at: TestCluster.start + milliseconds * 1_000_000)
    ClientOperation(draft).encode(stamp: stamp, into: &writer)
    let bytes = writer.bytes
    try cluster.append([LogEvent(Record(firstOf: bytes.span.bytes), in: bytes.span.bytes)])
  }
  try pay(1, 100)
  try pay(1, 300)
  try cluster.append([.beacon(Beacon(stamp: cluster.stamp(2, at: TestCluster.start + 250_000_000)))]
  )
  try pay(2, 200)
  try cluster.writeAll()
  let found = try sequences(cluster) { _ in }
  #expect(found.sequences == [1, 4, 2] && found.summary.lateCount == 0)
}

@Test func `operations that a step back leaves behind the window are counted as reordered`() throws
{
  var cluster = TestCluster(nodeCount: 1, clocks: [TestClock(offset: 0, correction: 0)])
  for second in [0, 1, 100, 200, 300, 400, 2, 3] as [Int64] {
    let request = PaymentRequest(
      amount: [0x31], sender: [0x61], receiver: [0x62], transactionID: Array("p\(second)".utf8))
    let draft = try PaymentDraft(validating: request, rules: PaymentRules()) { fatalError("no id") }
    let reading = ClockReading(
      rawNanoseconds: TestCluster.start + second * 1_000_000_000, correctionNanoseconds: 0,
      boundNanoseconds: 1000, epoch: 1, status: .synchronized, reference: .external)
    let stamp = Stamp(reading, of: NodeID(1))
    try cluster.append([.payment(Payment(draft: draft, stamp: stamp))])
  }
  try cluster.writeAll()
  let summary = try sequences(cluster) { _ in }.summary
  #expect(summary.lateCount == 2 && summary.reorderedCount == 6)
  let lines = try openLog(cluster.all).skew(SkewOptions()).summary.joined()
  #expect(lines.contains("6 of 8") && !lines.contains("That is normal"))
  #expect(lines.contains("The order of the log contradicts"))
}

@Test(arguments: 0..<5 as Range<UInt64>)
func `the timeline and the skew report count the same reordered operations`(seed: UInt64) throws {
  let clocks = [0, 3_000_000, -9_000_000].map { TestClock(offset: $0, correction: 0) }
  var cluster = TestCluster(clocks: clocks, seed: seed)
  try cluster.build(batchCount: 40, eventsPerBatch: 5)
  try cluster.writeAll()
  let affected = try openLog(cluster.all).skew(SkewOptions()).correctedAgainstLog.affectedCount
  #expect(try affected > 0 && sequences(cluster) { _ in }.summary.reorderedCount == affected)
}
