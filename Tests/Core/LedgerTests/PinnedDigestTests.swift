import LedgerRecords
import BuildInfo
import Bytes
import Evidence
import HybridTime
import Ledger
import Testing

/// Nodes of different releases must compute the same from one log. The ledger of release 484cbf6a
/// has computed these digests; `OutcomeAccumulator` says what they depend on.
@Suite struct PinnedDigestTests {
  struct Pin: CustomTestStringConvertible {
    let seed: UInt64
    let accountCount: Int
    /// Whether the ledger moves old ids and ended steps to files, as that of a node does.
    let evicts: Bool
    let digest: String
    /// The root of the tree of outcomes.
    let root: String

    var testDescription: String { "seed \(seed)" }
  }

  static let pins = [
    Pin(
      seed: 1, accountCount: 12, evicts: false,
      digest: "783465c159bcf06357a3be767b6ec85d821391f4384bffd36951676f4f0222a0",
      root: "192cdc4e43a43bfb3dd84793585aa486a3f50415368b2c06c0cf8ae79a82dc5d"),
    Pin(
      seed: 2, accountCount: 60, evicts: true,
      digest: "3b17d640c8421b1c21679e97b8076fe7f51f617abb6c03487946b50189fca714",
      root: "6533acbfab90d1ff2a20fad0d027ce9ca13e6d3c04eed1d3d6a0d87445bf9af7"),
    Pin(
      seed: 3, accountCount: 300, evicts: false,
      digest: "6300435271a47296cf9eaf3574d45d03dad40a9f606ed199628c5e9e734e97c5",
      root: "7e19d538453e72ad6112f0a66af6b97674cdf02ecdba192e50a8b207a8ac96a0"),
    Pin(
      seed: 4, accountCount: 3000, evicts: true,
      digest: "16439551940526640a5b8b790da01c1a3dd0f2388519467bfad97fdb96d76f3f",
      root: "765852b68cba3283a8a6438abc95ad3b50153dcb7dd39d259b7527280aa3e34b"),
  ]

  @Test(arguments: BuildMode.current == .release ? pins : [pins[1]])
  func `a quarter of a million random operations have the digests of the release`(pin: Pin) throws {
    var log = PinnedLog(seed: pin.seed, accountCount: pin.accountCount)
    var ledger = LedgerState(seed: pin.seed)
    let past = LoggedRecords()
    if pin.evicts {
      _ = ledger.keepResults(in: IDFilesInMemory())
      _ = ledger.keep(newest: 20_000, past: past, ids: IDFilesInMemory())
    } else {
      ledger.readOriginals(from: past)
    }
    var outcomes = [Outcome]()
    var segmentStart = UInt64(0)
    while log.operationCount < 250_000 {
      let first = ledger.lastSequence.next
      let records = log.next()
      if first.rawValue > segmentStart + 10_000 { segmentStart = first.rawValue }
      let batch = BatchContext(
        firstSequence: first, count: log.eventCount + 1 - first.rawValue,
        hash: Digest256Hasher.digest(records.span.bytes), stamp: log.stamp,
        startsSegment: segmentStart == first.rawValue)
      try ledger.apply(batch, records: records.span.bytes, outcomes: &outcomes)
      past.append(records)
    }
    #expect(ledger.digest.hexadecimal == pin.digest)
    #expect(ledger.outcomeHead.root.hexadecimal == pin.root)
    let missing = Set(OutcomeCode.allCases).subtracting(outcomes.map(\.code))
    let later: Set<OutcomeCode> = [
      .checkFailed, .currenciesFull, .periodClosed, .periodNotOver, .zoneDiffers, .periodChanged,
      .belowCaptured, .aboveSpendingLimit, .amountChanged, .operationUnknown, .totalNotReached,
      .currencyDiffers, .aboveAmountMax, .stateStricter,
    ]
    #expect(missing == later.union([.balanceOverflow, .accountsFull]))
    #expect(ledger.oldTransactionCount > 0 || !pin.evicts)
  }
}
