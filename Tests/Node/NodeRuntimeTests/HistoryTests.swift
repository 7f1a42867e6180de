import LedgerRecords
import Bytes
import HostFiles
import Ledger
import NodeRuntime
import DerivedFiles
import Raft
import Replica
import SegmentLog
import Testing

/// Looks up old transactions in the segments of a real log.
@Suite struct HistoryTests {
  /// The first event with each transaction id.
  private func firsts(_ batches: [Batch]) throws -> [TransactionID: EventSequence] {
    var firsts: [TransactionID: EventSequence] = [:]
    for batch in batches {
      let records = batch.records
      var cursor = RecordCursor(records.span.bytes)
      var sequence = batch.header.firstSequence
      while let record = try cursor.next(in: records.span.bytes) {
        if record.kind == .payment {
          let payment = try TransferView(record, in: records.span.bytes)
          let id = payment.id(in: records.span.bytes)
          if firsts[id] == nil { firsts[id] = sequence }
        }
        sequence = sequence.next
      }
    }
    return firsts
  }

  @Test func `a payment is found at its event only`() throws {
    let node = try SampleNode(sampleLog(400, every: 25, seed: 61))
    let recovery = try node.recover()
    let history = SealedTransactions(
      LogReader(
        PosixFileSystem(), directory: recovery.logDirectory, positions: recovery.positions))
    let last = history.searchableThrough
    #expect(last == node.batches[374].header.lastSequence)
    for (id, sequence) in try firsts(node.batches) {
      #expect(try history.find(id, at: sequence) != nil, "\(id.text)")
      #expect(try history.find(TransactionID(high: 8, low: 8), at: sequence) == nil)
      if sequence.rawValue > 1 {
        let before = EventSequence(sequence.rawValue - 1)
        #expect(try history.find(id, at: before) == nil, "\(id.text)")
      }
    }
    #expect(throws: TransactionHistoryError.segment(.zero)) {
      try history.find(TransactionID(high: 8, low: 8), at: EventSequence(1 << 40))
    }
  }

  @Test func `an error names the damaged segment`() throws {
    let node = try SampleNode(sampleLog(100, every: 25, seed: 62))
    let recovery = try node.recover()
    let path = recovery.logDirectory + "/" + SegmentID(LogIndex(26)).fileName
    let batch = node.batches[30]
    var bytes = readBytes(path)
    let place = try #require(bytes.firstRange(of: batch.bytes))
    bytes[place.upperBound - 3] ^= 1
    writeBytes(bytes, to: path)
    let history = SealedTransactions(
      LogReader(
        PosixFileSystem(), directory: recovery.logDirectory, positions: recovery.positions))
    #expect(throws: TransactionHistoryError.segment(LogIndex(26))) {
      try history.find(TransactionID(high: 8, low: 8), at: batch.header.firstSequence)
    }
  }

  @Test(arguments: [1, 30, 1000])
  func `a node that holds few transactions reaches the same ledger, with and without a snapshot`(
    heldCount: Int
  ) throws {
    let batches = sampleLog(300, every: 10, seed: 63)
    let node = try SampleNode(batches)
    let whole = try recovered(batches).ledgerDigest
    // The files of old ids are written beside the replay. On a busy machine it may end first.
    var hasEvicted = heldCount > 30
    for run in 0..<50 where run < 2 || !hasEvicted {
      var configuration = configuration()
      configuration.heldTransactionsMax = heldCount
      var recovery = try NodeRecovery(
        PosixFileSystem(), directory: node.directory.path, configuration: configuration,
        ledgerSeed: 5, seed: 1)
      var replica = recovery.takeReplica()
      let counts = replica.withLedger {
        ($0.digest, $0.recentTransactionCount, $0.oldTransactionCount)
      }
      let (digest, held, evicted) = try #require(counts)
      let expected = try recovered(Array(batches.prefix(Int(recovery.applied.index.rawValue))))
      let isSame = digest == expected.ledgerDigest
      #expect(isSame)
      hasEvicted = hasEvicted || (held < 600 && evicted > 800)
      // The second run starts from this snapshot.
      try node.snapshot(150)
    }
    #expect(hasEvicted)
    #expect(node.snapshots.ids().count == 1 && whole != .zero)
  }
}
