// swift-format-ignore-file: NeverForceUnwrap
import Bytes
import HybridTime
import LedgerRecords
import SegmentLog

/// Makes a log as three nodes would, and keeps the true time of each payment. Each payment brings
/// one dollar to the account `b`.
struct TrueLog {
  static let second: Int64 = 1_000_000_000

  struct Clock {
    /// Corrected − true time, beyond the noise within the bound.
    var error: Int64 = 0
    /// Raw − corrected time, and its change each second.
    var offset: Int64 = 0, drift: Int64 = 0
    var epoch: UInt32 = 1
    var status = ClockStatus.synchronized
    var hybrid = HybridClock(aheadNanosecondsMax: 500_000_000, run: 0)
  }

  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  var clocks = [Clock](repeating: Clock(), count: 3)
  var now = TestCluster.start
  var leader = 0
  var segmentBatchCount = Int.max
  var random: SeededGenerator
  /// The true time of each payment, by its sequence.
  private(set) var times: [UInt64: Int64] = [:]

  init(seed: UInt64) {
    random = SeededGenerator(seed: seed)
    for node in 0..<3 {
      clocks[node].offset = .random(in: -3 * Self.second...3 * Self.second, using: &random)
      clocks[node].drift = .random(in: -200_000...200_000, using: &random)
    }
  }

  private mutating func stamp(_ node: Int, beginsEra: Bool = false) -> Stamp {
    let clock = clocks[node]
    let bound = Int64(400_000)
    let corrected = now + clock.error + .random(in: -bound...bound, using: &random)
    let offset = clock.offset + clock.drift * ((now - TestCluster.start) / Self.second)
    let agreed = now + clocks.map(\.error).sorted()[1]
    let hybrid =
      beginsEra
      ? clocks[node].hybrid.beginEra(correctedNanoseconds: corrected, agreedNanoseconds: agreed)
      : clocks[node].hybrid.tick(correctedNanoseconds: corrected, agreedNanoseconds: agreed)
    let reading = ClockReading(
      rawNanoseconds: corrected + offset, correctionNanoseconds: -offset, boundNanoseconds: bound,
      epoch: clock.epoch, status: clock.status, reference: .external)
    return Stamp(reading: reading, hybrid: hybrid, node: NodeID(UInt16(node + 1)))
  }

  private mutating func log(_ event: LogEvent, _ stamp: Stamp) throws {
    now += .random(in: 100_000...3_000_000, using: &random)
    clocks[leader].hybrid.restore(stamp.hybrid)
    let closed = self.stamp(leader)
    for node in 0..<3 { clocks[node].hybrid.restore(closed.hybrid) }
    var writer = ByteWriter()
    var builder = BatchBuilder()
    event.encode(into: &writer)
    let previous = cluster.batches.last?.header
    let fields = BatchFields(
      startsSegment: cluster.batches.count.isMultiple(of: segmentBatchCount),
      index: previous?.index.next ?? LogIndex(1), term: Term(1),
      firstSequence: previous?.sequenceAfter ?? EventSequence(1), count: 1,
      commit: previous?.index ?? .zero, stamp: closed, correctedMin: stamp.correctedNanoseconds,
      correctedMax: stamp.correctedNanoseconds, hybridMax: stamp.hybrid,
      previousHash: previous?.hash ?? .zero)
    cluster.batches.append(try builder.build(fields, records: writer.bytes))
  }

  /// Makes payments through random nodes, up to half a second apart.
  mutating func pay(count: Int) throws {
    for _ in 0..<count {
      now += .random(in: 10_000_000...Self.second / 2, using: &random)
      let sequence = UInt64(cluster.batches.count + 1)
      let stamp = stamp(.random(in: 0..<3, using: &random))
      let request = PaymentRequest(
        amount: Array("1".utf8), sender: Array("a".utf8), receiver: Array("b".utf8),
        currency: Array("USD".utf8), transactionID: Array("p\(sequence)".utf8))
      let draft = try PaymentDraft(validating: request, rules: PaymentRules()) { fatalError() }
      times[sequence] = now
      try log(.payment(Payment(draft: draft, stamp: stamp)), stamp)
    }
  }

  /// Gives some clocks another error, as after a restart that takes `pause`.
  mutating func set(_ nodes: [Int], to error: Int64, pause: Int64 = 0) throws {
    now += pause
    for node in nodes {
      clocks[node].error = error
      clocks[node].epoch += pause > 0 ? 1024 : 1
    }
    let stamp = stamp(leader)
    try log(.beacon(Beacon(stamp: stamp)), stamp)
  }

  /// Does what `syncpay clock step` does.
  mutating func step() throws {
    now += 2 * Self.second
    let stamp = stamp(leader, beginsEra: true)
    try log(
      .policy(PolicyChange(stamp: stamp, key: .clockEra, value: Int64(stamp.hybrid.era))), stamp)
  }

  /// The number of payments that were made by `time`.
  func count(by time: Int64) -> Int { times.values.count { $0 <= time } }
}
