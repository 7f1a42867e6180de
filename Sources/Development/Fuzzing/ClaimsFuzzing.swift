import LedgerRecords
import Bytes
import HybridTime
import Ledger

/// Fuzzing of a segment's claims. A ledger is made from the input, and replays a segment that uses
/// accounts, holds, payments and ids of the one before.
enum ClaimsFuzzing {
  private static let requests = [
    [
      #""a","type":"payment","sender":"ann","receiver":"bob","amount":"9""#,
      #""b","type":"hold","sender":"ann","receiver":"bob","amount":"9","timeout_seconds":5"#,
      #""z","type":"close_period","through":"1999-12-31""#,
      #""c","type":"open_account","account":"eve","floor":"0","ceiling":"50""#,
      #""w","type":"payment","sender":"ann","receiver":"bob","amount":"1e12","currency":"WETH_2""#,
      #""l","type":"open_account","account":"lea","floor":"-99","spending_limit":"#
        + #"{"amount":"50","per":"day","restore_released":true}"#,
      #""h","type":"hold","sender":"lea","receiver":"bob","amount":"9""#,
      #""i","type":"hold","sender":"lea","receiver":"ann","amount":"9""#,
    ],
    [
      #""a","type":"payment","sender":"ann","receiver":"bob","amount":"9""#,
      #""d","type":"capture","hold":"b","amount":"2""#, #""e","type":"refund","payment":"a""#,
      #""f","type":"payment","sender":"bob","receiver":"eve","amount":"all","balancing":"sender""#,
      #""g","type":"change_account","account":"eve","state":"closed""#,
      #""j","type":"adjust_hold","hold":"h","amount":"5""#, #""k","type":"void","hold":"h""#,
      #""m","type":"group","total":"20","operations":[{"type":"capture","hold":"i","#
        + #""amount":"rest","force":true},{"type":"refund","payment":"d","amount":"rest"}]"#,
      #""n","type":"capture","hold":"h","amount":"1","force":true"#,
      #""x","type":"refund","payment":"w""#,
      #""v","type":"refund","payment":"a","value_date":"1999-12-31""#,
      #""y","type":"group","operations":[{"type":"check","account":"ann","entry_count":1}]"#,
    ],
  ]

  static func run(_ input: [UInt8]) {
    guard var ledger = try? LedgerState(claims: input.span.bytes, seed: 1) else { return }
    apply(requests[1], to: &ledger)
    ledger.forEachUsedAccount { _, _, _, _ in }
    ledger.forEachUsedEvent { _, _ in }
    ledger.forEachNewID { _ in }
    _ = ledger.soughtIDs
    let again = ledger.claims()
    precondition(
      (try? LedgerState(claims: again.span.bytes, seed: 1)) != nil, "what was used is valid claims")
  }

  static var seeds: [[UInt8]] {
    guard var ledger = try? LedgerState(claims: RawSpan(), seed: 1) else { return [] }
    return requests.map { segment in
      ledger.beginNotingUse()
      apply(segment, to: &ledger)
      return ledger.claims()
    }
  }

  private static func apply(_ requests: [String], to ledger: inout LedgerState) {
    var writer = ByteWriter()
    for request in requests {
      let text = #"{"transaction_id":\#(request)}"#
      guard let operation = OperationFuzzing.operation(Array(text.utf8)) else {
        preconditionFailure("\(text) is valid")
      }
      operation.encode(stamp: Samples.stamp(1), into: &writer)
    }
    let batch = BatchContext(
      firstSequence: ledger.lastSequence.next, count: UInt64(requests.count), hash: .zero,
      stamp: Samples.stamp(2))
    var outcomes: [Outcome] = []
    try? ledger.apply(batch, records: writer.bytes.span.bytes, outcomes: &outcomes)
  }
}
