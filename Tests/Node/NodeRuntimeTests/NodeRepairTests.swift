// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import LedgerRecords
import Bytes
import HostFiles
import Raft
import Replica
import SegmentLog
import Testing

@testable import NodeRuntime

/// Damaged nodes repair each other before they take part (FAST '18, "Protocol-aware recovery").
@Suite struct NodeRepairTests {
  let batches = sampleLog(60, every: 10, seed: 4)

  func node(
    _ batches: [Batch], knownDurable: UInt64, sealing: Bool = true
  ) throws -> SampleNode {
    let node = try SampleNode(batches, sealing: sealing)
    var hardState = try HardStateFile(
      PosixFileSystem(), directory: node.directory.path, clusterID: cluster, logIsEmpty: false)
    var state = hardState.state
    state.knownDurable = LogIndex(knownDurable)
    try hardState.write(state)
    return node
  }

  func damage(_ node: SampleNode, _ index: Int) {
    damage(node, index, of: batches, every: 10)
  }

  func damage(_ node: SampleNode, _ index: Int, of batches: [Batch], every: Int) {
    let first = SegmentID(LogIndex(UInt64((index - 1) / every * every + 1)))
    let path = node.directory.path + "/log/" + first.fileName
    var bytes = readBytes(path)
    let batch = bytes.firstRange(of: batches[index - 1].bytes)!
    bytes[batch.lowerBound + batch.count / 2] ^= 0x10
    writeBytes(bytes, to: path)
  }

  /// A running node's answer to a request for batches. `isCertain`: it knows them to be committed.
  func answer(
    _ request: BatchesRequest, from log: [Batch], isCertain: Bool = true
  ) -> BatchesAnswer {
    let found = log.filter { $0.index >= request.first && $0.index <= request.last }
    if isCertain, !found.isEmpty {
      return BatchesAnswer(request, committed: Array(found.prefix(3)))
    }
    if found.last?.header.hash == request.lastHash, !found.isEmpty {
      return BatchesAnswer(request, proven: found.suffix(2))
    }
    return BatchesAnswer(request, problem: .absent, end: end(log))
  }

  func end(_ log: [Batch]) -> EntryID {
    log.last.map { EntryID(index: $0.index, term: $0.term) } ?? .zero
  }

  /// All connected nodes answer for 500 ticks that they do not have the requested batches.
  func answerAbsent(_ repair: inout NodeRepair<PosixFileSystem>) throws {
    for _ in 0..<500 where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message else { continue }
        let absent = BatchesAnswer(request, problem: .absent, end: .zero)
        _ = try repair.receive(.batches(absent), from: sending.to)
      }
    }
  }

  func repair(
    _ node: SampleNode, id: UInt16 = 1, voters: Int = 3, signedThrough: UInt64 = 0
  ) throws -> NodeRepair<PosixFileSystem> {
    let ids = (1...voters).map { NodeID(UInt16($0)) }
    let own = ReplicaConfiguration(
      cluster: cluster,
      raft: RaftConfiguration(
        id: NodeID(id), initial: Membership(voters: ids), heartbeatTicks: 5, electionTicksMin: 30,
        electionTicksMax: 60, inFlightMessagesMax: 16, entriesPerMessageMax: 64))
    return try NodeRepair.begin(
      PosixFileSystem(), directory: node.directory.path, configuration: own,
      signedThrough: LogIndex(signedThrough))
  }

  @Test func `damage in the middle is repaired from a peer, and the files are as before`() throws {
    let node = try node(batches, knownDurable: 60)
    let before = (0..<6).map {
      readBytes(node.directory.path + "/log/" + SegmentID(LogIndex(UInt64($0 * 10 + 1))).fileName)
    }
    for index in [3, 4, 17, 35, 58] { damage(node, index) }
    #expect(throws: LogError.self) { _ = try node.recover() }
    var repair = try repair(node)
    #expect(repair.stretches.count == 4)
    repair.setConnected(NodeID(2), true)
    var requests = 0
    for _ in 0..<2000 where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message else { continue }
        requests += 1
        _ = try repair.receive(.batches(answer(request, from: batches)), from: sending.to)
      }
    }
    #expect(repair.state == .whole)
    #expect(requests >= 4)
    for number in 0..<6 {
      let name = SegmentID(LogIndex(UInt64(number * 10 + 1))).fileName
      #expect(readBytes(node.directory.path + "/log/" + name) == before[number], "\(name)")
    }
    let recovered = try node.recover()
    let (applied, isAbstaining) = (recovered.applied, recovered.isAbstaining)
    #expect(applied == EntryID(index: LogIndex(60), term: batches[59].term))
    #expect(!isAbstaining)
  }

  @Test func `damaged nodes repair different damage with each other's batches alone`() throws {
    let nodes = try (0..<3).map { _ in try node(batches, knownDurable: 60) }
    for (number, node) in nodes.enumerated() {
      for index in stride(from: 2 + 2 * number, to: 58, by: 6) { damage(node, index) }
    }
    var repairs: [Box] = try nodes.enumerated().map { try Box(repair($1, id: UInt16($0 + 1))) }
    for (position, box) in repairs.enumerated() {
      for peer in 1...3 where peer != position + 1 {
        box.repair.setConnected(NodeID(UInt16(peer)), true)
      }
    }
    for _ in 0..<5000 where repairs.contains(where: { $0.repair.state == .underway }) {
      for position in repairs.indices {
        var mail = repairs[position].repair.tick().map { (from: position, $0.message, $0.to) }
        while let (from, message, to) = mail.popLast() {
          let target = Int(to.rawValue) - 1
          let answers = try repairs[target].repair.receive(message, from: NodeID(UInt16(from + 1)))
          mail += answers.map { (from: target, $0.message, $0.to) }
        }
      }
    }
    #expect(repairs.allSatisfy { $0.repair.state == .whole })
    repairs.removeAll()
    for node in nodes { #expect(try applied(node) == LogIndex(60)) }
  }

  @Test func `when no node has an undamaged copy of a batch, all stop and report it`() throws {
    let node = try node(batches, knownDurable: 60)
    damage(node, 35)
    var repair = try repair(node)
    for peer: UInt16 in [2, 3] { repair.setConnected(NodeID(peer), true) }
    for _ in 0..<2000 where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message else { continue }
        let lost = BatchesAnswer(request, problem: .lost, end: .zero)
        _ = try repair.receive(.batches(lost), from: sending.to)
      }
    }
    #expect(repair.state == .unrecoverable(LogIndex(35)))
    #expect(throws: LogError.self) { _ = try node.recover() }
  }

  @Test func `a batch that all nodes lack is requested again, since it may be repaired`() throws {
    let node = try node(batches, knownDurable: 60)
    damage(node, 35)
    var repair = try repair(node)
    for peer: UInt16 in [2, 3] { repair.setConnected(NodeID(peer), true) }
    for tick in 0..<2000 where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message else { continue }
        let isMended = tick > 250 && sending.to == NodeID(3)
        _ = try repair.receive(
          .batches(
            isMended
              ? answer(request, from: batches)
              : BatchesAnswer(request, problem: .lost, end: .zero)), from: sending.to)
      }
    }
    #expect(repair.state == .whole)
    _ = try node.recover()
  }

  @Test func `a lost tail makes the node abstain, over restarts, in a new term`() throws {
    // The lost batches must be of the term that the node knew. Otherwise it would hold a later
    // leader's batch.
    let batches = sampleLog(60, every: 10, seed: 4, terms: false)
    let node = try node(Array(batches.prefix(57)), knownDurable: 60)
    let term = batches[56].term
    #expect(throws: LogError.self) { _ = try node.recover() }
    var repair = try repair(node)
    repair.setConnected(NodeID(3), true)
    for _ in 0..<2000 where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message else { continue }
        #expect(request.lastHash == nil)
        _ = try repair.receive(.batches(answer(request, from: batches)), from: sending.to)
      }
    }
    #expect(repair.state == .whole)
    var recovered = try node.recover()
    let own = recovered.votingState.term
    #expect(own > term)
    let voteRestriction = recovered.takeReplica().raft.voteRestriction
    #expect(voteRestriction != nil)
    var again = try node.recover()
    let still = again.takeReplica().raft.voteRestriction
    #expect(still == own)
  }

  /// Runs a repair in which nodes 2 and 3 give the specified answers.
  func run(
    _ repair: inout NodeRepair<PosixFileSystem>, ticks: Int = 2000,
    _ answer: (BatchesRequest, UInt16) -> BatchesAnswer?
  ) throws {
    for peer: UInt16 in [2, 3] { repair.setConnected(NodeID(peer), true) }
    for _ in 0..<ticks where repair.state == .underway {
      for sending in repair.tick() {
        guard case .batchesRequest(let request) = sending.message,
          let found = answer(request, sending.to.rawValue)
        else { continue }
        _ = try repair.receive(.batches(found), from: sending.to)
      }
    }
  }

  @Test func `batches that an undamaged batch shows to be committed are never cut`() throws {
    let node = try node(batches, knownDurable: 10)
    damage(node, 55)
    var repair = try repair(node)
    try run(&repair) { request, _ in BatchesAnswer(request, problem: .absent, end: .zero) }
    #expect(repair.state == .unrecoverable(LogIndex(55)))
  }

  @Test func `a peer's batch of a discarded history drops nothing`() throws {
    let node = try node(batches, knownDurable: 30)
    let before = readBytes(node.directory.path + "/log/" + SegmentID(LogIndex(51)).fileName)
    damage(node, 55)
    let other = sampleLog(60, every: 10, seed: 5)
    var repair = try repair(node)
    // Node 2 has a different batch 55 and no committed one. Node 3 has the right one.
    try run(&repair) { request, peer in
      peer == 3
        ? self.answer(request, from: batches) : self.answer(request, from: other, isCertain: false)
    }
    #expect(repair.state == .whole)
    #expect(
      readBytes(node.directory.path + "/log/" + SegmentID(LogIndex(51)).fileName) == before)
  }

  @Test func `a file that the committed history does not have is removed`() throws {
    // A deposed leader began a segment with batch 51. The committed batch 51 does not begin one.
    let committed = sampleLog(60, every: 20, seed: 4, commitLag: 12)
    let log = sampleLog(58, every: 10, seed: 6, commitLag: 12, after: Array(committed.prefix(50)))
    for damaged in [[51], [51, 52], [53], [49, 51]] {
      // A segment is sealed only after the next one has a committed batch.
      let node = try node(log, knownDurable: 48, sealing: false)
      for index in damaged { damage(node, index, of: log, every: 10) }
      var repair = try repair(node)
      try run(&repair) { request, _ in self.answer(request, from: committed) }
      #expect(repair.state == .whole, "corrupted: \(damaged)")
      let recovered = try node.recover()
      let (last, isAbstaining) = (recovered.positions.last, recovered.isAbstaining)
      #expect(try #require(last?.index) >= LogIndex(50), "corrupted: \(damaged)")
      #expect(isAbstaining, "corrupted: \(damaged)")
    }
  }

  @Test func `an uncommitted batch that a peer sent does not count against this log`() throws {
    let node = try node(batches, knownDurable: 50)
    let path = node.directory.path + "/log/" + SegmentID(LogIndex(51)).fileName
    let before = readBytes(path)
    for index in [51, 52] { damage(node, index) }
    // Node 2 is damaged too. It has only a batch 51 of a discarded history.
    let other = sampleLog(51, every: 10, seed: 6, after: Array(batches.prefix(50)))
    var repair = try repair(node)
    try run(&repair) { request, peer in
      #expect(request.first <= LogIndex(52), "the undamaged batches are kept")
      return peer == 3
        ? self.answer(request, from: batches) : self.answer(request, from: other, isCertain: false)
    }
    #expect(repair.state == .whole)
    #expect(readBytes(path) == before)
  }

  @Test func `uncommitted batches that nothing proves are not written`() throws {
    let node = try node(batches, knownDurable: 50)
    let path = node.directory.path + "/log/" + SegmentID(LogIndex(51)).fileName
    let before = readBytes(path)
    damage(node, 51)
    // Node 2 has a batch 51 of a discarded history, which does not begin a segment.
    let other = sampleLog(51, every: 20, seed: 6, after: Array(batches.prefix(50)))
    var repair = try repair(node)
    try run(&repair) { request, peer in
      #expect(request.first == LogIndex(51), "the undamaged batches are kept")
      return peer == 3
        ? self.answer(request, from: batches)
        : BatchesAnswer(request, proven: [other[50]])
    }
    #expect(repair.state == .whole)
    #expect(readBytes(path) == before)
  }

  @Test func `without a quorum, uncommitted batches that fit end a repair`() throws {
    let node = try node(batches, knownDurable: 50)
    damage(node, 59)
    let other = sampleLog(60, every: 10, seed: 6, after: Array(batches.prefix(50)))
    var repair = try repair(node)
    try run(&repair) { request, peer in
      self.answer(request, from: peer == 3 ? batches : other, isCertain: false)
    }
    #expect(repair.state == .whole)
    #expect(try last(node) == LogIndex(60))
  }

  /// Two of three nodes must start, or there is no leader. But the third one's batch 55 may have
  /// been acknowledged by all.
  @Test func `two nodes with the same hole vote for nobody with less than a third one has`() throws
  {
    let log = sampleLog(60, every: 20, seed: 4, changes: false, commitLag: 9)
    let nodes = try (0..<2).map { _ in try node(log, knownDurable: 50) }
    for node in nodes {
      for index in [55, 56, 57] { damage(node, index, of: log, every: 20) }
    }
    let third = Array(log.prefix(55))
    try repairTogether(nodes) { request in answer(request, from: third, isCertain: false) }
    for node in nodes {
      #expect(try last(node) == LogIndex(54))
      #expect(try voteFloor(node) == end(third))
    }
  }

  @Test func `batches of a later term than this node knew can be fetched`() throws {
    let start = Array(sampleLog(57, every: 20, seed: 4, terms: false, changes: false).prefix(57))
    let node = try node(start, knownDurable: 50)
    damage(node, 55, of: start, every: 20)
    // The others have gone on in later terms, and their log does not have this node's last batches.
    let committed = sampleLog(
      80, every: 20, seed: 9, changes: false, after: Array(start.prefix(53)))
    #expect(committed[56].term > start[56].term || committed[79].term > start[56].term)
    var repair = try repair(node)
    try run(&repair) { request, _ in self.answer(request, from: committed) }
    #expect(repair.state == .whole)
    #expect(try last(node) ?? .zero >= LogIndex(53))
  }

  @Test func `two damaged nodes are not stopped by a third one's discarded history`() throws {
    let other = sampleLog(60, every: 10, seed: 6, after: Array(batches.prefix(50)))
    let nodes = try (0..<2).map { _ in try node(batches, knownDurable: 50) }
    for index in [51, 52, 53] { damage(nodes[0], index) }
    for index in [55, 56, 57] { damage(nodes[1], index) }
    try repairTogether(nodes) { request in answer(request, from: other, isCertain: false) }
    for node in nodes { #expect(try last(node) == LogIndex(60)) }
  }

  /// Two nodes in repair answer each other, and a running node without a quorum answers both.
  private func repairTogether(
    _ nodes: [SampleNode], _ third: (BatchesRequest) -> BatchesAnswer
  ) throws {
    let boxes = try nodes.enumerated().map { try Box(repair($1, id: UInt16($0 + 1))) }
    for (position, box) in boxes.enumerated() {
      for peer in 1...3 where peer != position + 1 {
        box.repair.setConnected(NodeID(UInt16(peer)), true)
      }
    }
    for _ in 0..<20_000 where boxes.contains(where: { $0.repair.state == .underway }) {
      for (position, box) in boxes.enumerated() {
        for (message, to) in box.repair.tick() {
          guard case .batchesRequest(let request) = message else { continue }
          let other = 1 - position
          if to != NodeID(3), boxes[other].repair.state != .whole {
            let sender = NodeID(UInt16(position + 1))
            for (reply, _) in try boxes[other].repair.receive(message, from: sender) {
              _ = try box.repair.receive(reply, from: to)
            }
          } else if request.lastHash != nil {
            // The other node is running, and has no quorum yet.
            let end = try to == NodeID(3) ? .zero : last(nodes[other]) ?? .zero
            let log = nodes[other].batches.filter { $0.index <= end }
            let reply =
              to == NodeID(3) ? third(request) : answer(request, from: log, isCertain: false)
            _ = try box.repair.receive(.batches(reply), from: to)
          }
        }
      }
    }
    #expect(boxes.allSatisfy { $0.repair.state == .whole })
  }

  @Test func `batches that were not known to be committed are not sent as such`() throws {
    // A committed batch 54 contradicts this node's history from 51 on.
    let log = sampleLog(58, every: 10, seed: 6, commitLag: 12, after: Array(batches.prefix(50)))
    let node = try node(log, knownDurable: 48, sealing: false)
    damage(node, 54, of: log, every: 10)
    var repair = try repair(node)
    try run(&repair, ticks: 3) { request, _ in self.answer(request, from: batches) }
    for index in 50...58 as ClosedRange<UInt64> {
      let request = BatchesRequest(first: LogIndex(index), last: LogIndex(index))
      for (message, _) in try repair.receive(.batchesRequest(request), from: NodeID(3)) {
        guard case .batches(let answer) = message else { continue }
        #expect(answer.batches.isEmpty, "batch \(index)")
      }
    }
  }

  @Test func `a peer that never answers does not block the repair`() throws {
    let node = try node(batches, knownDurable: 60)
    damage(node, 35)
    var repair = try repair(node)
    try run(&repair) { request, peer in peer == 2 ? nil : self.answer(request, from: batches) }
    #expect(repair.state == .whole)
  }

  @Test func `members that only the log contains are asked too`() throws {
    let node = try node(batches, knownDurable: 60)
    damage(node, 35)
    // According to its configuration the node has no other members.
    let repair = try NodeRepair.begin(
      PosixFileSystem(), directory: node.directory.path, configuration: configuration())
    #expect(repair.state == .underway)
    #expect(repair.members.map(\.id).contains(NodeID(2)))
  }

  @Test func `nodes that left long ago are not waited for`() throws {
    // Only the configuration file contains node 3. The log's members are 1 and 2.
    let batches = sampleLog(60, every: 20, seed: 4, commitLag: 9)
    #expect(batches.contains { $0.header.changesMembers })
    let node = try node(batches, knownDurable: 50)
    damage(node, 58, of: batches, every: 20)
    var repair = try repair(node)
    repair.setConnected(NodeID(2), true)
    try answerAbsent(&repair)
    #expect(repair.state == .whole)
  }

  func last(_ node: SampleNode) throws -> LogIndex? {
    let recovered = try node.recover()
    return recovered.positions.last?.index
  }

  func voteFloor(_ node: SampleNode) throws -> EntryID {
    var recovered = try node.recover()
    return recovered.takeReplica().raft.voteFloor
  }

  func applied(_ node: SampleNode) throws -> LogIndex {
    let recovered = try node.recover()
    return recovered.applied.index
  }

  /// Holds a repair so that it can be stored in an array.
  private final class Box {
    var repair: NodeRepair<PosixFileSystem>
    init(_ repair: consuming NodeRepair<PosixFileSystem>) { self.repair = repair }
  }
}
