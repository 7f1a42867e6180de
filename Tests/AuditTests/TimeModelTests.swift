// swift-format-ignore-file: NeverForceUnwrap
import Bytes
import Foundation
import HybridTime
import Ledger
import LedgerRecords
import Reports
import SegmentLog
import Testing

@testable import Audit
@testable import ClockAudit

/// Reports on logs whose true times are known.
@Suite struct TimeModelTests {
  enum Incident: CaseIterable {
    case aheadAndStepped, aheadFromStart, steppedTwice, aheadAndAwaited, slowFollower
    case fastFollower, fastLeader, unsynchronized
  }

  private static let second = TrueLog.second

  private func log(_ incident: Incident?, seed: UInt64) throws -> TrueLog {
    var log = TrueLog(seed: seed)
    let error = Int64.random(in: 100...100_000, using: &log.random) * Self.second
    if incident == .aheadFromStart { try log.set([0, 1, 2], to: error) }
    try log.pay(count: 20)
    // An outage, such as that of a restore.
    try log.set([0, 1, 2], to: log.clocks[0].error, pause: 80 * Self.second)
    try log.pay(count: 5)
    switch incident {
    case nil: break
    case .aheadAndStepped, .aheadFromStart, .steppedTwice:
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
    options.eraMin = try opened.era(at: start)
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
