import Bytes
import HybridTime
import SegmentLog

/// Builds consecutive batches of generated payments, as a leader does.
struct BatchMaker: ~Copyable {
  static let cluster = ClusterID(name: "syncpay-bench")
  /// Maximum size of a segment, bytes; the default of the nodes.
  static let segmentByteCountMax: UInt64 = 64 << 20

  private var builder = BatchBuilder()
  private var payments: PaymentMaker
  private var index = LogIndex(1)
  private var sequence = EventSequence(1)
  private var hash = Digest256.zero

  init(_ load: PaymentLoad = .compact, accounts: Int, seed: UInt64, hasRandomIDs: Bool = false) {
    payments = PaymentMaker(load, accounts: accounts, seed: seed, hasRandomIDs: hasRandomIDs)
  }

  /// Generates the next payments, to be passed to ``close(_:startsSegment:)``.
  mutating func records(_ count: Int, asCheckouts: Bool = false) throws -> MadeRecords {
    try asCheckouts ? payments.checkouts(operationCount: count) : payments.records(count)
  }

  /// Compresses and hashes the next batch.
  mutating func close(_ made: consuming MadeRecords, startsSegment: Bool) throws -> Batch {
    let batch = try builder.build(
      BatchFields(
        startsSegment: startsSegment || index == LogIndex(1), index: index, term: Term(1),
        firstSequence: sequence, count: made.count, commit: index.previous, stamp: made.stamp,
        correctedMin: made.correctedMin, correctedMax: made.correctedMax,
        hybridMax: made.stamp.hybrid, previousHash: hash),
      records: made.bytes)
    index = index.next
    sequence = EventSequence(batch.header.lastSequence.rawValue + 1)
    hash = batch.header.hash
    return batch
  }
}
