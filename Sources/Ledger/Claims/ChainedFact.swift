package import Bytes

/// An account, or the steps of one event, before and after a segment. Each opening must equal the
/// closing in the last segment before that has the key (<doc:SegmentClaims>).
package struct ChainedFact: Sendable {
  /// Equal in all segments.
  package let key: [UInt8]
  /// Empty if it was absent.
  package let opening: [UInt8]
  /// Empty if it is absent.
  package let closing: [UInt8]

  /// A hash of the key, equal in all processes.
  package var hash: UInt64 { HashMixer.hash(0..<key.count, in: key.span.bytes, seed: 0) }
}

/// What a segment says of a transaction id.
package enum IDRole: UInt64, Sendable {
  /// The segment has its first record.
  case new
  /// An earlier segment has that record.
  case known
  /// The same, and the segment has used what the record states of a payment.
  case refunded
  /// No earlier segment has it.
  case absent
}

/// What the joins need of a ledger that was made from claims, after its segment.
extension LedgerState {
  /// The names of the words of an id's row. `key_high` and `key_low` are a compact id, or the
  /// beginning of a text's SHA-256. `entry` has the first record's event from bit 9 on, in bit 8
  /// whether the id is a text, and its outcome's code. `use` has the ``IDRole`` in its two lowest
  /// bits, and above them the event that needed the id.
  package static let idColumns = [
    "key_high", "key_low", "fingerprint", "entry", "parties", "amount", "use",
  ]

  /// The head before the segment.
  package var openingHead: LedgerHead? { used?.head }

  /// Visits the accounts that the segment has used, opened or found absent.
  package func forEachUsedAccount(
    _ visit: (ChainedFact, AccountKey, _ opening: AccountState?, _ closing: AccountState?) -> Void
  ) {
    guard let used else { return }
    let opened = (used.isUsed.count..<accounts.count).map { ($0, AccountState?.none) }
    for (number, opening) in used.accounts.map({ ($0.number, Optional($0.opening)) }) + opened {
      let (account, closing) = (accounts.key(number), accounts.state(number))
      let fact = ChainedFact(
        key: key(of: account), opening: opening.map { value(of: number, $0) } ?? [],
        closing: value(of: number, closing))
      visit(fact, account, opening, closing)
    }
    for account in used.absent.sorted() where accounts.find(account.name, account.currency) == nil {
      visit(ChainedFact(key: key(of: account), opening: [], closing: []), account, nil, nil)
    }
  }

  /// Visits the events whose steps the segment has used or made.
  package func forEachUsedEvent(_ visit: (ChainedFact, EventSequence) -> Void) {
    guard let used else { return }
    var events = used.steps.keys.sorted()
    for facts in steps.parts.joined() where facts.id.sequence > used.head.lastSequence {
      if events.last != facts.id.sequence { events.append(facts.id.sequence) }
    }
    for event in events {
      let fact = ChainedFact(
        key: withUnsafeBytes(of: event.rawValue.bigEndian) { Array($0) },
        opening: value(of: used.steps[event] ?? []), closing: value(of: steps.all(of: event)))
      visit(fact, event)
    }
  }

  /// Visits the rows of the ids in pieces: see ``idColumns``.
  package func forEachIDRows(_ visit: ([UInt64]) -> Void) {
    guard let used, let claimed else { return }
    var words: [UInt64] = []
    func add(_ entry: TransactionEntry, _ payment: StatedPayment, _ role: IDRole, _ at: UInt64) {
      words.append(entry.keyHigh)
      words.append(entry.keyLow)
      words.append(entry.fingerprint)
      words.append(entry.packed)
      words.append(payment.parties)
      words.append(UInt64(payment.minorUnits))
      words.append(at << 2 | role.rawValue)
      guard words.count >= 1 << 16 else { return }
      visit(words)
      words.removeAll(keepingCapacity: true)
    }
    let first = used.head.lastSequence.next.rawValue
    for offset in 0..<transactions.count {
      let entry = transactions.recent.entry(at: offset)
      let event = entry.sequence.rawValue
      if event >= first { add(entry, claimed.own[Int(event - first)], .new, event) }
    }
    for (id, known) in used.ids.sorted(by: { $0.value.usedAt < $1.value.usedAt }) {
      let (key, at) = (id.key, known.usedAt.rawValue)
      if !known.entry.isEmpty {
        add(known.entry, known.payment ?? .init(), known.payment == nil ? .known : .refunded, at)
      } else if transactions.locate(key, at: transactions.position(key)).entry.isEmpty {
        // Otherwise its row as a new id claims the same.
        let entry = TransactionEntry(key: key, fingerprint: 0, sequence: .zero, code: .noted)
        add(entry, StatedPayment(), .absent, at)
      }
    }
    visit(words)
  }
}
