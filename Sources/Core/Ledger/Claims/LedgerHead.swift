import LedgerRecords
import Bytes
import Evidence

/// The ledger's state apart from its accounts, steps and ids.
package struct LedgerHead: Sendable {
  let lastSequence: EventSequence
  let digest: Digest256
  let cluster: ClusterFacts
  let currencies: CurrencyFacts
  let counts: LedgerCounts
  let movementCount, accountCount: UInt64
  var openHoldCount: UInt64
  let unstartedCount: UInt64
  let outcomes: MerkleFrontier

  /// The head's parts with their names, each in one canonical form.
  package var parts: [(name: String, bytes: [UInt8])] {
    func part(_ name: String, _ fill: (inout ByteWriter) -> Void) -> (String, [UInt8]) {
      var writer = ByteWriter()
      fill(&writer)
      return (name, writer.bytes)
    }
    let numbers = [
      lastSequence.rawValue, counts.applied, counts.duplicates, counts.rejected, counts.noted,
      movementCount, accountCount, openHoldCount, unstartedCount,
    ]
    return [
      ("digest", digest.bytes), part("rules") { cluster.encode(into: &$0, isCanonical: true) },
      part("currencies") { currencies.encode(into: &$0) },
      part("counts") { for number in numbers { $0.integer(number) } },
      part("outcomes") { outcomes.encode(into: &$0) },
    ]
  }
}

extension LedgerHead {
  /// Reads the ``parts`` at these ranges.
  init(_ parts: [Range<Int>], in bytes: borrowing RawSpan) throws(DecodeError) {
    guard parts.count == 5, parts[0].count == Digest256.byteCount else {
      throw .invalidField("claims.head", offset: 0)
    }
    digest = Digest256(at: parts[0].lowerBound, in: bytes)
    cluster = try ClusterFacts(decoding: bytes.extracting(parts[1]))
    var reader = ByteReader(parts[2])
    var currencies = CurrencyFacts()
    try currencies.load(&reader, in: bytes)
    self.currencies = currencies
    reader = ByteReader(parts[3])
    var numbers: [UInt64] = []
    for _ in 0..<9 { numbers.append(try reader.integer(UInt64.self, in: bytes)) }
    guard numbers.allSatisfy({ $0 <= LedgerState.sequenceMax.rawValue }),
      numbers[6] <= UInt64(AccountKey.countMax)
    else { throw .invalidField("claims.counts", offset: parts[3].lowerBound) }
    lastSequence = EventSequence(numbers[0])
    var counts = LedgerCounts()
    counts.events = numbers[0]
    counts.applied = numbers[1]
    counts.duplicates = numbers[2]
    counts.rejected = numbers[3]
    counts.noted = numbers[4]
    self.counts = counts
    movementCount = numbers[5]
    accountCount = numbers[6]
    openHoldCount = numbers[7]
    unstartedCount = numbers[8]
    reader = ByteReader(parts[4])
    outcomes = try MerkleFrontier(from: &reader, in: bytes)
  }
}

/// Describes the parts of the full ledger that a ledger built from claims does not contain.
struct HiddenFacts: Sendable {
  /// For each claimed account, its number in the whole ledger.
  var numbers: [UInt32] = []
  /// The number of the accounts that the ledger lacks.
  var accountCount = 0
  /// Number of the open holds that the ledger lacks.
  var openHoldCount = 0

  /// Returns the number in the whole ledger of an account of this one.
  @inline(__always)
  func number(_ own: Int) -> UInt32 {
    own < numbers.count ? numbers[own] : UInt32(truncatingIfNeeded: own + accountCount)
  }
}

extension LedgerState {
  /// This ledger's state apart from its accounts, steps and ids.
  package var head: LedgerHead {
    LedgerHead(
      lastSequence: lastSequence, digest: digest, cluster: cluster, currencies: currencyFacts,
      counts: counts, movementCount: steps.movementCount,
      accountCount: UInt64(accounts.count + hidden.accountCount),
      openHoldCount: UInt64(steps.openHoldCount + hidden.openHoldCount),
      unstartedCount: UInt64(steps.unstartedHolds.count), outcomes: results.outcomes.frontier)
  }
}
