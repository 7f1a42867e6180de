import Bytes
import Ledger
import SegmentLog

/// A `ChainedFact` by the SHA-256 of its parts, so that the join, which takes one segment at a
/// time, neither allocates nor frees.
private struct Link {
  /// Stands for an opening or a closing that is absent.
  static let absent = Digest256.zero

  let key, opening, closing: Digest256

  init(_ fact: ChainedFact) {
    func digest(_ bytes: [UInt8]) -> Digest256 {
      bytes.isEmpty ? Self.absent : Digest256Hasher.digest(bytes.span.bytes)
    }
    (key, opening, closing) = (digest(fact.key), digest(fact.opening), digest(fact.closing))
  }
}

/// What a segment that was replayed from its claims has used of the ledger, and has left.
struct SegmentUse {
  fileprivate let opening, closing: [[UInt8]]?
  fileprivate var accounts: [Link] = []
  /// `isOwn`: the event is in the segment, so no earlier one can have used its steps.
  fileprivate var steps: [(fact: Link, isOwn: Bool)] = []
  /// The ids of earlier segments, and those that were found absent.
  let ids: [IDRow]

  /// `ledger` has applied the segment that begins with the event `first`.
  init(_ ledger: borrowing LedgerState, from first: EventSequence) {
    (opening, closing) = (ledger.openingHead?.parts.map(\.bytes), ledger.head.parts.map(\.bytes))
    ids = ledger.soughtIDs
    ledger.forEachUsedAccount { fact, _, _, _ in accounts.append(Link(fact)) }
    ledger.forEachUsedEvent { fact, event in steps.append((Link(fact), event >= first)) }
  }
}

/// Compares what segments have used with what earlier ones have left (`SegmentClaims.md` of
/// `Ledger`). It takes them from the last to the first, so it keeps only what is still unproven.
struct ClaimsJoin {
  /// The first event of each segment.
  private let firsts: [EventSequence]
  /// How the segment that was taken last opens.
  private var head: [[UInt8]]?
  /// By key, the opening in the earliest segment so far.
  private var accounts: [Digest256: Digest256] = [:]
  private var steps: [Digest256: Digest256] = [:]
  /// For each segment, what later ones know of its ids.
  private var known: [[IDRow]]

  /// `firsts`: the first event of each segment.
  init(firsts: [EventSequence]) {
    self.firsts = firsts
    known = Array(repeating: [], count: firsts.count)
  }

  /// Takes the segment before the last one taken. Returns what later segments know of its ids,
  /// which the caller must prove; nil if it has not left what they have used.
  mutating func take(_ use: SegmentUse, at position: Int) -> [IDRow]? {
    guard head == nil || head == use.closing else { return nil }
    head = use.opening
    for fact in use.accounts {
      let later = accounts.updateValue(fact.opening, forKey: fact.key)
      guard later ?? fact.closing == fact.closing else { return nil }
    }
    for (fact, isOwn) in use.steps {
      let later =
        isOwn
        ? steps.removeValue(forKey: fact.key) : steps.updateValue(fact.opening, forKey: fact.key)
      guard later ?? fact.closing == fact.closing else { return nil }
    }
    for row in use.ids where row.role != .absent {
      let count = partition(position) { firsts[$0] <= row.recordedAt }
      guard count > 0 else { return nil }
      known[count - 1].append(row)
    }
    defer { known[position] = [] }
    return known[position]
  }

  /// After the first segment: whether all was absent before its first use.
  var beginsEmpty: Bool {
    [accounts, steps].allSatisfy { $0.values.allSatisfy { $0 == Link.absent } }
  }
}
