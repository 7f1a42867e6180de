import Books
import Bytes
import Ledger
import LedgerRecords
import Synchronization
import Testing

@testable import NodeAPI

@Suite struct ReadPurposeTests {
  private func refund(_ number: Int) throws -> ClientOperation {
    let text = Array(#"{"type":"refund","payment":"order-\#(number)"}"#.utf8)
    return try ClientOperation(json: text, rules: PaymentRules()) {
      TransactionID(high: 1, low: UInt64(number))
    }
  }

  @Test func `a record whose accounts differ from those in the ledger is refused`() throws {
    let text = Array(#"{"type":"payment","sender":"a","receiver":"b","amount":"1"}"#.utf8)
    let payment = try ClientOperation(json: text, rules: PaymentRules()) {
      TransactionID(high: 1, low: 1)
    }
    var request = OperationRows.Request()
    request.add(applied: EventSequence(1), [])
    let rows = LedgerState(seed: 1).rows(request, withArchive: false)
    #expect(throws: DerivedFileProblem.damaged) {
      try rows.completing([DecidedOperation(payment, sequence: EventSequence(1), outcome: .applied)]
      )
    }
  }

  @Test(arguments: [(1, ReadPurpose.shortRequest), (300, .batchRequest)])
  func `the response to a write never uses the threads of long reads`(
    count: Int, expected: ReadPurpose
  ) async throws {
    let purposes = Mutex<[ReadPurpose]>([])
    var node = ScriptedNode()
    node.noteRead = { purpose in purposes.withLock { $0.append(purpose) } }
    let operations = try (0..<count).map(refund)
    let rejected = operations.map {
      DecidedOperation($0, outcome: .rejected(Rejection(.insufficientFunds)))
    }
    _ = await node.resources.explained(rejected, to: .anyone)
    #expect(purposes.withLock { Set($0) } == [expected])
    purposes.withLock { $0 = [] }
    _ = try await node.resources.prechecks(operations.map { ($0.id, $0.fingerprint) })
    #expect(purposes.withLock { $0 } == [expected])
  }
}
