import LedgerRecords
import Bytes
import HybridTime
import Ledger
import SegmentLog

@testable import NodeAPI
@testable import NodeServer

/// The scripted node has an empty ledger, and a log in which every event is its one payment.
extension ScriptedNode {
  func withLedger<Value: Sendable>(
    isLong: Bool, _ body: @escaping @Sendable (inout LedgerState) -> Value
  ) async -> Value {
    var ledger = LedgerState(seed: 1)
    return body(&ledger)
  }

  func visitLedger(
    _ consistency: ReadConsistency,
    _ visit: @escaping @Sendable (inout LedgerState) -> @Sendable () -> Void,
    refused: @escaping @Sendable (ReadProblem) -> Void
  ) {
    if consistency == .linearizable, let confirmation { return refused(confirmation) }
    var ledger = LedgerState(seed: 1)
    visit(&ledger)()
  }

  func publishedPolicy() -> ClusterPolicy { status().policy }
  func arrangeAccounts() async {}
  func noteBackup() async {}

  func publishedEnd() -> AppliedEnd { AppliedEnd() }
  func markedIDsAfter() -> EventSequence? { nil }
  func hash(containing sequence: EventSequence) -> Digest256? { nil }
  func appliedEnd() async -> AppliedEnd { AppliedEnd() }
  func batches(from: EventSequence, through end: AppliedEnd, byteCount: Int) -> [Batch] { [] }
  func batches(after: EventSequence, through end: AppliedEnd, byteCount: Int) -> [Batch] { [] }

  func readFiles<Value: Sendable>(
    for purpose: ReadPurpose, _ body: @escaping @Sendable (inout OperationReader) throws -> Value
  ) async throws(ReadProblem) -> Value {
    noteRead(purpose)
    var reader = OperationReader { sequence in
      guard let logged else { return nil }
      let stamp = Self.record(logged).stamp
      var writer = ByteWriter()
      logged.encode(stamp: stamp, into: &writer)
      let fields = BatchFields(
        startsSegment: false, index: LogIndex(9), term: Term(2), firstSequence: sequence, count: 1,
        commit: .zero, stamp: stamp, correctedMin: stamp.correctedNanoseconds,
        correctedMax: stamp.correctedNanoseconds, hybridMax: stamp.hybrid, previousHash: .zero)
      var builder = BatchBuilder()
      return BatchPart(try builder.build(fields, records: writer.bytes))
    }
    do { return try body(&reader) } catch { throw .unreadable(reason: "\(error)") }
  }
}
