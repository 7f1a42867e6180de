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
    (options.moment, options.format, options.includesUncommitted) = (.time(time), .json, true)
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
    (options.order, options.groupsUncertain, options.format) = (.earliest, true, .json)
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

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `an ordinary log loses no certainty`(seed: UInt64) throws {
    let log = try log(nil, seed: seed)
    for (place, time) in log.times.values.sorted().enumerated() {
      #expect(try range(log, at: time + 5_000_000) == place + 1...place + 1)
    }
    #expect(try groups(log).count == log.times.count)
  }
}
