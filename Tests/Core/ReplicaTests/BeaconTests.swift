// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import LedgerRecords
import Bytes
import HybridTime
import SegmentLog
import Testing

@testable import Replica

@Suite struct BeaconTests {
  private func events(_ cluster: SimulatedReplicas, at id: NodeID) -> [LogEvent] {
    cluster.disks[id]!.written.flatMap { batch -> [LogEvent] in
      let records = batch.records
      var cursor = RecordCursor(records.span.bytes)
      var found: [LogEvent] = []
      while let record = try! cursor.next(in: records.span.bytes) {
        found.append(try! LogEvent(record, in: records.span.bytes))
      }
      return found
    }
  }

  @Test func `a node's beacon is logged after all its earlier events`()
    throws
  {
    let cluster = SimulatedReplicas(count: 3, seed: 8)
    #expect(cluster.runUntilLed() != nil)
    for id in cluster.ids {
      _ = cluster.submit(draft(UInt64(id.rawValue)), at: id)
    }
    cluster.run(ticks: 30)
    for id in cluster.ids { cluster.feed(.beacon, to: id) }
    cluster.run(ticks: 30)
    for id in cluster.ids {
      let all = events(cluster, at: id)
      for node in cluster.ids {
        let stamps = all.filter { $0.stamp.node == node }
        guard case .beacon(let beacon) = stamps.last else {
          Issue.record("node \(node.rawValue)'s beacon is not in the log of \(id.rawValue)")
          continue
        }
        #expect(stamps.dropLast().allSatisfy { $0.stamp.hybrid < beacon.stamp.hybrid })
      }
    }
  }

  @Test func `no beacon is sent while a payment is pending`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 9)
    let leader = try #require(cluster.runUntilLed())
    let other = cluster.ids.first { $0 != leader }!
    _ = cluster.submit(draft(1), at: other)
    cluster.feed(.beacon, to: other)
    cluster.run(ticks: 40)
    let found = events(cluster, at: leader)
    #expect(found.contains { if case .payment = $0 { true } else { false } })
    #expect(!found.contains { if case .beacon = $0 { true } else { false } })
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func `a request that waits in a queue is not overtaken by a beacon`(seed: UInt64) throws {
    let cluster = SimulatedReplicas(count: 3, seed: seed)
    let leader = try #require(cluster.runUntilLed())
    var random = SeededGenerator(seed: seed)
    for number in 1...30 as ClosedRange<UInt64> {
      let node = cluster.ids.randomElement(using: &random)!
      let request = Submission(
        token: 1000 + number, records: draft(number).unstamped, reading: cluster.reading(node))
      cluster.run(ticks: Int.random(in: 1...5, using: &random))
      cluster.feed(.beacon, to: node)
      cluster.run(ticks: Int.random(in: 0...5, using: &random))
      cluster.feed(.submit([request]), to: node)
      cluster.run(ticks: 10)
    }
    #expect(cluster.applied(leader) == 30)
    for node in cluster.ids {
      let times = events(cluster, at: leader).map(\.stamp).filter { $0.node == node }
        .map(\.correctedNanoseconds)
      #expect(times == times.sorted())
    }
  }
}
