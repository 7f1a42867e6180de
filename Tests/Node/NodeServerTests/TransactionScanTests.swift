import Ledger
import LedgerRecords
import Audit
import Bytes
import Foundation
import HostFiles
import HybridTime
import SegmentLog
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct TransactionScanTests {
  /// A client that sends a payment again receives its first answer, which is read from the log.
  /// That once read, hashed and decoded a quarter of a megabyte.
  @Test func `one payment is read without the batches around it`() throws {
    let directory = NSTemporaryDirectory() + "syncpay-scan-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let files = ByteCountingFiles(PosixFileSystem())
    var store = try SegmentStore.open(
      files, directory: directory, clusterID: ClusterID(name: "test"),
      recovery: RecoveryOptions(keys: .payments), visiting: { _ in })
    let batches = try Self.batches(count: 400, paymentsEach: 20)
    try store.append(batches)
    try store.sync()
    let reader = LogReader(files, directory: directory, positions: store.positions)
    for batch in batches {
      let sequence = batch.header.lastSequence
      let before = files.byteCount
      let found = try TransactionScan.read(
        TransactionScan.Window(first: sequence, last: sequence), filter: .init(), from: reader
      ).payments
      #expect(found.map(\.sequence) == [sequence])
      #expect(found.first?.index == batch.index)
      // Twice: to find the batch between two known positions, and to read it.
      #expect(files.byteCount - before <= 2 * (32 << 10) + 2 * UInt64(batch.bytes.count) + 8192)
    }
  }

  @Test func `a search over many segments stops at its limit, and its cursor continues it`() throws
  {
    let directory = NSTemporaryDirectory() + "syncpay-scan-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: directory, clusterID: ClusterID(name: "test"),
      recovery: RecoveryOptions(keys: .payments), visiting: { _ in })
    try store.append(try Self.batches(count: 1101, paymentsEach: 1, isEachASegment: true))
    for range in store.unsealedSegments {
      try store.seal(segment: range.id.firstIndex, ledgerBefore: .zero, ledgerAfter: .zero)
    }
    let reader = LogReader(PosixFileSystem(), directory: directory, positions: store.positions)
    func pages(_ account: String, newestFirst: Bool) throws -> [[UInt64]] {
      var query = TransactionQuery()
      (query.account, query.newestFirst, query.limit) = (Array(account.utf8), newestFirst, 1000)
      var pages: [[UInt64]] = []
      repeat {
        var scan = TransactionScan(query: query, nodes: nil, last: EventSequence(1100))
        while scan.nextWindow() != nil {
          let step = try scan.step(from: reader)
          scan = step.scan
          if let window = step.window { scan.take(step.found.payments, of: window) }
        }
        pages.append(scan.records.map(\.sequence.rawValue))
        query.cursor = scan.nextCursor
      } while query.cursor != nil
      return pages
    }
    #expect(try pages("nobody", newestFirst: false) == [[], []])
    #expect(try pages("nobody", newestFirst: true) == [[], []])
    #expect(try pages("bob", newestFirst: false).joined().elementsEqual(1...1100))
    #expect(try pages("bob", newestFirst: true).joined().reversed().elementsEqual(1...1100))
  }

  private static func batches(count: Int, paymentsEach: Int, isEachASegment: Bool = false) throws
    -> [Batch]
  {
    var builder = BatchBuilder()
    var batches: [Batch] = []
    for number in 1...count {
      let time = Int64(number) * 1_000_000
      let stamp = Stamp(
        reading: ClockReading(
          rawNanoseconds: time, correctionNanoseconds: 0, boundNanoseconds: 1000, epoch: 1,
          status: .synchronized, reference: .external),
        hybrid: HybridTimestamp(wallNanoseconds: time, logical: 0), node: NodeID(1))
      var writer = ByteWriter()
      for payment in 0..<paymentsEach {
        let id = TransactionID(high: UInt64(number), low: UInt64(payment))
        try PaymentDraft(
          validating: PaymentRequest(
            amount: Array("1.00".utf8), sender: Array("alice".utf8), receiver: Array("bob".utf8),
            currency: Array("USD".utf8), transactionID: id.bytes),
          rules: PaymentRules(), makeID: { id }
        ).encode(stamp: stamp, into: &writer)
      }
      let last = batches.last?.header
      batches.append(
        try builder.build(
          BatchFields(
            startsSegment: number == 1 || isEachASegment, index: LogIndex(UInt64(number)),
            term: Term(1),
            firstSequence: EventSequence((last?.lastSequence.rawValue ?? 0) + 1),
            count: paymentsEach, commit: LogIndex(UInt64(number - 1)), stamp: stamp,
            correctedMin: time, correctedMax: time, hybridMax: stamp.hybrid,
            previousHash: last?.hash ?? .zero),
          records: writer.bytes))
    }
    return batches
  }
}
