import LedgerRecords
import Bytes
import HybridTime
import SegmentLog

/// Small valid values for the seeds. They are identical in every run.
enum Samples {
  static let cluster = ClusterID(name: "fuzzing")

  static func stamp(
    _ number: Int64, status: ClockStatus = .synchronized, reference: ClockReference = .external
  ) -> Stamp {
    let time = 1_790_000_000_000_000_000 + number * 1_000_000
    return Stamp(
      reading: ClockReading(
        rawNanoseconds: time, correctionNanoseconds: -7, boundNanoseconds: 1_000, epoch: 3,
        status: status, reference: reference),
      hybrid: HybridTimestamp(wallNanoseconds: time, logical: 2),
      node: NodeID(UInt16(truncatingIfNeeded: number & 1) + 1))
  }

  /// A validated payment.
  static func draft(
    amount: String = "150.75", currency: String = "USD", sender: String = "alice",
    receiver: String = "bob", id: String? = nil, reference: String? = nil
  ) -> PaymentDraft {
    let request = PaymentRequest(
      amount: Array(amount.utf8), sender: Array(sender.utf8), receiver: Array(receiver.utf8),
      currency: Array(currency.utf8), transactionID: id.map { Array($0.utf8) },
      reference: reference.map { Array($0.utf8) })
    let made = TransactionID(high: 0x0199_4f3a_7c00_0001, low: 0x1234_5678_9abc_def0)
    do throws(PaymentProblem) {
      return try PaymentDraft(validating: request, rules: PaymentRules(), makeID: { made })
    } catch {
      preconditionFailure("a sample is a valid payment: \(error)")
    }
  }

  /// Events of every kind, payments first.
  static var events: [any EventContent] {
    EventKind.allCases.enumerated().flatMap { number, kind in
      kind.type.samples(stamp(Int64(number))).map { $0 as any EventContent }
    }
  }

  static func records(_ events: [any EventContent]) -> [UInt8] {
    var writer = ByteWriter()
    for event in events { event.encode(into: &writer) }
    return writer.bytes
  }

  /// Consecutive batches. Each element of `contents` has the records of one batch and their number.
  static func batches(
    _ contents: [(records: [UInt8], count: Int)], startsSegment: Bool = true,
    from first: UInt64 = 1, sequence: UInt64 = 1, previousHash: Digest256 = .zero
  ) -> [Batch] {
    var builder = BatchBuilder()
    var (index, sequence, hash) = (first, sequence, previousHash)
    return contents.map { content in
      let stamp = stamp(Int64(index))
      let fields = BatchFields(
        startsSegment: startsSegment && index == first, index: LogIndex(index),
        term: Term(1 + index / 3), firstSequence: EventSequence(sequence), count: content.count,
        commit: LogIndex(index - 1), stamp: stamp, correctedMin: stamp.correctedNanoseconds - 5,
        correctedMax: stamp.correctedNanoseconds + 5, hybridMax: stamp.hybrid, previousHash: hash)
      guard let batch = try? builder.build(fields, records: content.records) else {
        preconditionFailure("a sample is a valid batch")
      }
      (index, sequence, hash) = (index + 1, sequence + UInt64(content.count), batch.header.hash)
      return batch
    }
  }

  /// The batch with its records in an uncompressed LZ4 block.
  static func stored(_ batch: Batch) -> [UInt8] {
    guard !batch.records.isEmpty else { return batch.bytes }
    let frame = StoredFrame.frame(batch.records)
    var writer = ByteWriter()
    writer.append(contentsOf: batch.bytes[..<BatchHeader.byteCount])
    BatchHeader.setFrame(byteCount: frame.count, in: &writer)
    writer.append(contentsOf: frame)
    return writer.bytes
  }
}
