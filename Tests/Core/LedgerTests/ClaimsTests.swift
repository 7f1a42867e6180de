import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

@Suite struct ClaimsTests {
  /// With `recentCount`, the whole ledger finds older ids in files.
  @Test(
    arguments: [(1, nil), (2, 50), (3, 50), (4, 20), (5, nil), (6, nil), (7, 50)]
      as [(UInt64, Int?)])
  func `a segment replays alone from its claims, and all that it used is chained`(
    seed: UInt64, recentCount: Int?
  ) throws {
    var pair = LedgerAndModel(seed: seed)
    var batches = RandomBatches(seed: seed)
    let log = LoggedRecords()
    pair.log = log
    batches.refers = true
    batches.hasSafeRules = seed > 5
    batches.widens = seed % 2 == 1
    pair.ledger.readOriginals(from: log)
    if let recentCount {
      _ = pair.ledger.keep(newest: recentCount, past: log, ids: IDFilesInMemory())
    }
    var closings = [[UInt8]: [UInt8]]()
    var firsts = [[UInt64]: ArraySlice<UInt64>]()
    var roles: Set<UInt64> = []
    while pair.model.events.count < 8_000 {
      pair.ledger.beginNotingUse()
      let before = pair.ledger.head.parts.map(\.bytes)
      var segment: [(bytes: [UInt8], stamp: Stamp, count: Int)] = []
      for _ in 0..<Int.random(in: 1...6, using: &batches.random) {
        let first = pair.model.events.count
        let expiries = pair.passTime(using: &batches.random)
        // It names an id that comes later, or never.
        var early = ByteWriter()
        let later = StepName(try TransactionID(validating: "early-\(first + 40)"))
        ClientOperation(id: try TransactionID(validating: "early-\(first)"), VoidOperation(later))
          .encode(stamp: pair.now, into: &early)
        let bytes = try batches.next(countMax: 30) + early.bytes + expiries
        try pair.apply(bytes)
        segment.append((bytes, pair.now, pair.model.events.count - first))
      }
      let claims = pair.ledger.claims()
      var alone = try LedgerState(claims: claims.span.bytes, seed: 9)
      let opening = alone.head.parts.map(\.bytes)
      for (bytes, stamp, count) in segment {
        let batch = BatchContext(
          firstSequence: alone.lastSequence.next, count: UInt64(count),
          hash: Digest256Hasher.digest(bytes.span.bytes), stamp: stamp, startsSegment: false)
        var outcomes: [Outcome] = []
        try alone.apply(batch, records: bytes.span.bytes, outcomes: &outcomes)
      }
      let closing = alone.head.parts.map(\.bytes)
      let after = pair.ledger.head.parts.map(\.bytes)
      try #require(opening == before && closing == after, "event \(pair.model.events.count)")
      func chain(_ fact: ChainedFact, _ kind: UInt8) {
        #expect(closings.updateValue(fact.closing, forKey: [kind] + fact.key) ?? [] == fact.opening)
      }
      alone.forEachUsedAccount { fact, _, _, _ in chain(fact, 0) }
      alone.forEachUsedEvent { fact, _ in chain(fact, 1) }
      var rows = alone.soughtIDs
      alone.forEachNewID { rows.append($0) }
      for row in rows {
        var words: [UInt64] = []
        row.append(to: &words)
        let key = Array(words[..<2])
        let value = words[2..<6]
        roles.insert(words[6] & 3)
        switch row.role {
        case .new: #expect(firsts.updateValue(value, forKey: key) == nil)
        case .known: #expect(firsts[key]?.prefix(2) == value.prefix(2))
        case .refunded: #expect(firsts[key] == value)
        case .absent: #expect(firsts[key] == nil)
        }
      }
    }
    let oldCount = pair.ledger.oldTransactionCount
    #expect(roles == [0, 1, 2, 3])
    #expect((oldCount > 0) == (recentCount != nil))
  }
}
