// swift-format-ignore-file: NeverForceUnwrap
import Books
import Bytes
import Foundation
import HybridTime
import Ledger
import LedgerRecords
import Reports
import SegmentLog
import Testing

@testable import Audit
@testable import Backups
@testable import ClockAudit

/// Reports on logs whose true times are known.
@Suite struct TimeModelTests {
  enum Incident: CaseIterable {
    case aheadAndStepped, aheadFromStart, steppedTwice, aheadAndAwaited, slowFollower
    case fastFollower, fastLeader, unsynchronized, aheadThroughOutage, brieflyAhead

    static let stepped: [Incident] = [
      .aheadAndStepped, .aheadFromStart, .steppedTwice, .aheadThroughOutage, .brieflyAhead,
    ]
  }

  private static let second = TrueLog.second

  private func log(_ incident: Incident?, seed: UInt64) throws -> TrueLog {
    var log = TrueLog(seed: seed)
    let seconds: ClosedRange<Int64> =
      incident == .aheadThroughOutage || incident == .brieflyAhead ? 30...70 : 100...100_000
    let error = Int64.random(in: seconds, using: &log.random) * Self.second
    if incident == .aheadFromStart || incident == .aheadThroughOutage {
      try log.set([0, 1, 2], to: error)
    }
    try log.pay(count: 20)
    // An outage, such as that of a restore.
    try log.set([0, 1, 2], to: log.clocks[0].error, pause: 80 * Self.second)
    try log.pay(count: 5)
    switch incident {
    case nil: break
    case .aheadAndStepped, .aheadFromStart, .steppedTwice, .aheadThroughOutage, .brieflyAhead:
      for _ in 0..<(incident == .steppedTwice ? 2 : 1) {
        try log.set([0, 1, 2], to: error, pause: 3 * Self.second)
        try log.pay(count: 20)
        try log.set([0, 1, 2], to: 0, pause: 5 * Self.second)
        try log.step()
        try log.pay(count: 5)
      }
    case .aheadAndAwaited:
      try log.set([0, 1, 2], to: 20 * Self.second)
      try log.pay(count: 20)
      try log.set([0, 1, 2], to: 0, pause: Self.second)
      try log.set([], to: 0, pause: 20 * Self.second)
    case .slowFollower, .fastFollower, .fastLeader, .unsynchronized:
      let node = incident == .fastLeader ? 0 : 1
      if incident == .unsynchronized { log.clocks[node].status = .unsynchronized }
      let isSlow = incident == .slowFollower || incident == .unsynchronized
      try log.set([node], to: (isSlow ? -5 : 5) * Self.second)
      try log.pay(count: 20)
      log.clocks[node].status = .synchronized
      try log.set([node], to: 0)
    }
    try log.set([], to: 0, pause: 200 * Self.second)
    try log.pay(count: 20)
    try log.cluster.write(1, log.cluster.batches, seals: false)
    return log
  }

  /// The number of payments that `ledger --at` allows.
  private func range(_ log: TrueLog, at time: Int64) throws -> ClosedRange<Int> {
    var options = LedgerOptions()
    options.moment = .time(time)
    options.format = .json
    options.includesUncommitted = true
    let transcript = Transcript()
    _ = try openLog(log.cluster.all).writeLedger(options, to: transcript.writer)
    let report = try JSONSerialization.jsonObject(with: Data(transcript.bytes)) as? [String: Any]
    let row = (report?["accounts"] as? [[String: Any]])?.first { $0["account"] as? String == "b" }
    func value(_ name: String) -> Int { (row?[name] as? NSNumber)?.intValue ?? 0 }
    return value("least")...value("greatest")
  }

  /// The true times of the payments in each group of `timeline --certain`.
  private func groups(_ log: TrueLog) throws -> [[Int64]] {
    var options = TimelineOptions()
    options.order = .earliest
    options.groupsUncertain = true
    options.format = .json
    let transcript = Transcript()
    _ = try openLog(log.cluster.all).writeTimeline(options, to: transcript.writer)
    var groups: [[Int64]] = []
    for line in transcript.events {
      let row = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
      if row?["group"] as? Int != groups.count { groups.append([]) }
      groups[groups.count - 1].append(log.times[UInt64(row?["sequence"] as? Int ?? 0)]!)
    }
    return groups
  }

  @Test(arguments: Incident.allCases, [1, 2] as [UInt64])
  func `no report contradicts the true times`(incident: Incident, seed: UInt64) throws {
    let log = try log(incident, seed: seed)
    for time in log.times.values.sorted().map({ $0 + 5_000_000 }) {
      #expect(try range(log, at: time).contains(log.count(by: time)), "at \(time)")
    }
    let groups = try groups(log)
    #expect(groups.joined().count == log.times.count)
    for (one, next) in zip(groups, groups.dropFirst()) { #expect(one.max()! < next.min()!) }
    // Times far from the incident stay certain.
    #expect(groups.suffix(19).allSatisfy { $0.count == 1 })
    let late = log.times.values.sorted()[log.times.count - 10] + 5_000_000
    #expect(try range(log, at: late).count == 1)
    guard incident == .aheadAndStepped else { return }
    #expect(try range(log, at: log.times.values.sorted()[3] + 5_000_000) == 4...4)
  }

  @Test(arguments: Incident.allCases)
  func `a sample of the batches finds the contradictions near a time`(incident: Incident) throws {
    let log = try log(incident, seed: 3)
    let batches = log.cluster.batches
    let stamps = try batches.map { batch in
      let records = batch.records
      return try StampRun.all(in: records.span.bytes).map(\.first)
    }
    for time in log.times.values.sorted().map({ $0 + 5_000_000 }) {
      let model = TimeModel(
        near: time, in: EventSequence(1)...EventSequence(UInt64(batches.count)), loneNode: nil
      ) {
        (StampedEvents(batches[Int($0.rawValue) - 1].header.context), stamps[Int($0.rawValue) - 1])
      }
      for (sequence, truth) in log.times {
        let place = Int(sequence) - 1
        let moment = model.moment(of: stamps[place][0], batchStamp: batches[place].header.stamp)
        #expect(moment.certainty(at: time) != (truth <= time ? .after : .certain))
      }
    }
  }

  private func skew(_ log: TrueLog, during period: Range<Int64>? = nil) throws -> SkewReport {
    var options = SkewOptions()
    options.tolerance = ClockTolerance.profiles[2]
    options.period = period
    return try openLog(log.cluster.all).skew(options)
  }

  @Test(arguments: Incident.allCases)
  func `no tolerance is proven for a wrong timestamp`(incident: Incident) throws {
    let report = try skew(try log(incident, seed: 4))
    #expect(report.verdict.isViolation && !report.summary[0].hasPrefix("All"))
    guard incident == .aheadAndStepped else { return }
    #expect(report.allPairs.reversed == 0 && report.summary[1].contains("began era 1"))
  }

  /// Times around the payments, further from each than the bound of a right clock.
  private func draw(_ count: Int, from log: TrueLog, seed: UInt64) -> [Int64] {
    var random = SeededGenerator(seed: seed)
    let times = log.times.values.sorted()
    return (0..<count).map { _ in
      times.randomElement(using: &random)! + (Bool.random(using: &random) ? 4 : -4) * 1_000_000
    }
  }

  @Test(arguments: Incident.stepped, [1, 2] as [UInt64])
  func `no period omits a payment that was made in it`(incident: Incident, seed: UInt64) throws {
    let log = try log(incident, seed: seed)
    let ends = draw(24, from: log, seed: seed)
    var markedCount = 0
    for (one, other) in zip(ends, ends.dropFirst()) where one != other {
      let period = min(one, other)..<max(one, other)
      let made = Set(log.times.filter { period.contains($0.value) }.keys)
      var options = TimelineOptions()
      options.format = .json
      options.from = period.lowerBound
      options.to = period.upperBound
      let transcript = Transcript()
      let opened = try openLog(log.cluster.all)
      _ = try opened.writeTimeline(options, to: transcript.writer)
      var shown: [UInt64: Bool] = [:]
      for line in transcript.events {
        let row = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
        let sequence = UInt64(row?["sequence"] as? Int ?? 0)
        let interval = row?["discredited"] as? [String: String]
        shown[sequence] = interval != nil
        guard let interval else { continue }
        let earliest = try interval["earliest"].map(TimeText.nanoseconds) ?? .min
        let latest = try TimeText.nanoseconds(interval["latest"]!)
        #expect((earliest...latest + 400_000).contains(log.times[sequence]!))
      }
      #expect(made.isSubset(of: shown.keys))
      #expect(shown.allSatisfy { $0.value || made.contains($0.key) })
      let report = try skew(log, during: period)
      #expect(report.paymentCount == shown.count)
      #expect(report.discreditedCount == shown.values.count { $0 })
      #expect(report.verdict.isViolation || !shown.values.contains(true))
      var filter = EventFilter()
      filter.operations.from = period.lowerBound
      filter.operations.to = period.upperBound
      let found = try opened.operations(
        matching: filter, limit: .max, newestFirst: false, through: opened.lastIndex)
      #expect(found.map(\.sequence.rawValue) == shown.keys.sorted())
      markedCount += report.discreditedCount
    }
    #expect(markedCount > 0)
  }

  @Test(arguments: Incident.stepped, [1, 2] as [UInt64])
  func `a restore to a time keeps what came before it, or refuses`(
    incident: Incident, seed: UInt64
  ) throws {
    let log = try log(incident, seed: seed)
    let opened = try openLog(log.cluster.all)
    var refusedCount = 0
    let times = draw(40, from: log, seed: seed)
    for time in times {
      do throws(BackupProblem) {
        let stop = RestoreStop(.time(time), reopensPeriods: false)
        let last = try stop.reach(in: opened, through: opened.lastIndex).sequence.rawValue
        #expect(log.times.allSatisfy { ($0.key <= last) == ($0.value <= time) }, "at \(time)")
      } catch {
        #expect(error.sentence.contains("clock step") && error.sentence.contains("--until"))
        refusedCount += 1
      }
    }
    #expect((1..<times.count).contains(refusedCount))
  }

  @Test(arguments: Incident.stepped)
  func `statements count each entry once, and list those that may be theirs`(
    incident: Incident
  ) throws {
    let log = try log(incident, seed: 5)
    let opened = try openLog(log.cluster.all)
    let ends = [0] + Set(draw(12, from: log, seed: 5)).sorted() + [log.now + 9 * Self.second]
    var entries: [BookEntry] = []
    _ = try opened.forEachEntry(through: opened.lastIndex, of: Array("b".utf8)) { entry, _ in
      entries.append(entry)
      return .proceed
    }
    var counted: [UInt64] = []
    for (from, to) in zip(ends, ends.dropFirst()) {
      var statement = Statement(of: entries[0].account, period: from..<to)
      for entry in entries { statement.take(entry) }
      counted += statement.entries.map(\.sequence.rawValue)
      let listed = (statement.entries + statement.uncertain).map(\.sequence.rawValue)
      #expect(Set(log.times.filter { (from..<to).contains($0.value) }.keys).isSubset(of: listed))
    }
    #expect(counted == log.times.keys.sorted())
  }

  @Test func `a jump is no outage, and both reports count the same disorder after it`() throws {
    let log = try log(.aheadAndStepped, seed: 1)
    let report = try skew(log)
    let longest = report.outages.map { $0.times.upperBound - $0.times.lowerBound }.max()
    #expect((200..<210).contains(try #require(longest) / Self.second))
    #expect(report.page.contains("discredited timestamps"))
    let transcript = Transcript()
    let summary = try openLog(log.cluster.all).writeTimeline(.init(), to: transcript.writer)
    #expect(summary.reorderedCount > 0)
    #expect(summary.reorderedCount == UInt64(report.correctedAgainstLog.affectedCount))
  }

  @Test func `a supposed error needs a node of the log, but not of the period`() throws {
    let log = try log(nil, seed: 1)
    var options = SkewOptions()
    options.period = 0..<1
    options.whatIf = [InjectedSkew("node2=+5s")!]
    #expect(try openLog(log.cluster.all).skew(options).paymentCount == 0)
    options.whatIf = [InjectedSkew("node9=+5s")!]
    let error = #expect(throws: AuditError.self) { try openLog(log.cluster.all).skew(options) }
    #expect(error?.status == .usage)
  }

  @Test func `a setting of the system clock counts once, in whichever order it is journalled`() {
    let anchors = [(0, 1), (2, 2), (1, 1), (3, 2)].map { (second: Int64, epoch: UInt32) in
      let reading = ClockReading(
        rawNanoseconds: (second + (epoch == 2 ? 2 : 0)) * Self.second, correctionNanoseconds: 0,
        boundNanoseconds: 1000, epoch: epoch, status: .synchronized, reference: .external)
      return ClockAnchor(
        monotonic: second * Self.second, moment: ClockMoment(reading, node: NodeID(1)), process: 0)
    }
    #expect(anchors.hostSteps == [1: 0, 2: 2 * Self.second])
  }

  @Test func `a better measurement within the bounds is no setting of the clock`() {
    var log = SyncLog()
    for (correction, bound) in [(-200_000_000, 201_000_000), (0, 1000)] as [(Int64, Int64)] {
      let reading = ClockReading(
        rawNanoseconds: TestCluster.start, correctionNanoseconds: correction,
        boundNanoseconds: bound, epoch: 1, status: .synchronized, reference: .external)
      let stamp = Stamp(reading: reading, hybrid: .zero, node: NodeID(1))
      log.take(SkewSample(stamp, sequence: .zero, isPayment: false))
    }
    #expect(log.events.map(\.kind) == [.state])
  }

  @Test func `a step blames no system clock for the error of its time server`() throws {
    var log = TrueLog(seed: 6)
    for node in 0..<3 {
      log.clocks[node].offset = -3600 * Self.second
      log.clocks[node].drift = 0
    }
    try log.set([0, 1, 2], to: 3600 * Self.second)
    try log.pay(count: 5)
    for node in 0..<3 { log.clocks[node].offset = 0 }
    try log.set([0, 1, 2], to: 0)
    try log.step()
    try log.pay(count: 5)
    try log.cluster.write(1, log.cluster.batches, seals: false)
    #expect(try skew(log).episodes.isEmpty)
    var options = TimelineOptions()
    options.last = 6
    options.format = .json
    let transcript = Transcript()
    let summary = try openLog(log.cluster.all).writeTimeline(options, to: transcript.writer)
    #expect(
      summary.lateCount == 0 && transcript.events.first?.hasPrefix(#"{"sequence":6,"#) == true)
  }

  @Test func `the last minute of a log has nothing from before an earlier step`() throws {
    var log = TrueLog(seed: 7)
    try log.set([0, 1, 2], to: 3600 * Self.second)
    try log.pay(count: 5)
    try log.set([0, 1, 2], to: 0)
    try log.step()
    try log.set([], to: 0, pause: 100 * Self.second)
    try log.pay(count: 3)
    try log.cluster.write(1, log.cluster.batches, seals: false)
    let opened = try openLog(log.cluster.all)
    var options = SkewOptions()
    let start = try opened.time(beforeEnd: 60 * Self.second)
    options.period = start..<Int64.max
    let report = try opened.skew(options)
    #expect(report.paymentCount == 3 && !report.verdict.isViolation)
  }

  @Test func `a period that the log does not cover passes no check`() throws {
    let log = try log(nil, seed: 4)
    let start = TestCluster.start
    let end = log.now
    #expect(try skew(log, during: start - 1..<end - Self.second).summary[0].hasPrefix("All"))
    for period in [start..<end + Self.second, end + Self.second..<Int64.max, 0..<start] {
      let report = try skew(log, during: period)
      #expect(!report.coversPeriod && !report.summary[0].hasPrefix("All"))
    }
  }

  @Test func `each episode of a wrong clock has its own times, direction and size`() throws {
    var log = TrueLog(seed: 5)
    for node in 0..<3 {
      log.clocks[node].offset = 0
      log.clocks[node].drift = 0
    }
    var starts: [Int64] = []
    for offset in [0, Self.second / 2, 0, -120 * Self.second, -60 * Self.second, 0] {
      starts.append(log.now)
      log.clocks[1].offset = offset
      try log.pay(count: 30)
    }
    try log.cluster.write(1, log.cluster.batches, seals: false)
    let episodes = try skew(log).episodes
    #expect(episodes.map(\.isFast) == [true, false, false])
    #expect(episodes.map { $0.errors.lowerBound / 1_000_000 } == [499, 119_999, 59_999])
    for (episode, phase) in zip(episodes, [1, 3, 4]) {
      #expect(episode.node == NodeID(2) && episode.cost?.changedCount == 0)
      #expect(
        episode.times.lowerBound > starts[phase]
          && episode.times.upperBound < starts[phase + 1] + 1_000_000)
    }
  }

  @Test func `a period after a long history replays it only for the effects`() throws {
    var log = TrueLog(seed: 5)
    try log.pay(count: 300)
    try log.set([], to: 0, pause: 200 * Self.second)
    var options = SkewOptions()
    options.period = log.now..<Int64.max
    log.clocks[1].offset += Self.second / 2
    try log.pay(count: 30)
    try log.cluster.write(1, log.cluster.batches, seals: false)
    func episode() throws -> ClockEpisode {
      let episodes = try openLog(log.cluster.all).skew(options).episodes
      return try #require(episodes.first { $0.node == NodeID(2) })
    }
    options.heldByteCountMax = 310_000
    #expect(try episode().sentence.hasSuffix("it would have cost nothing."))
    options.heldByteCountMax = 290_000
    #expect(try episode().cost == nil && episode().sentence.contains("--effects"))
    options.effectsOf = .raw
    #expect(try episode().sentence.hasSuffix("it would have cost nothing."))
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `an ordinary log loses no certainty`(seed: UInt64) throws {
    let log = try log(nil, seed: seed)
    for (place, time) in log.times.values.sorted().enumerated() {
      #expect(try range(log, at: time + 5_000_000) == place + 1...place + 1)
    }
    #expect(try groups(log).count == log.times.count)
  }
}
