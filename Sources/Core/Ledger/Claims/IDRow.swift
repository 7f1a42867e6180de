import LedgerRecords
package import Bytes

/// What a segment says of a transaction id.
package enum IDRole: UInt64, Sendable {
  /// This segment has the id's first record.
  case new
  /// An earlier segment has the id's first record.
  case known
  /// An earlier segment has the id's first record, and this one has refunded that payment.
  case refunded
  /// No earlier segment has the id.
  case absent
}

/// A segment's statement about one transaction id (<doc:SegmentClaims>).
package struct IDRow: Sendable {
  /// The names of a row's words. `key_high` and `key_low` are a compact id, or the
  /// beginning of a text's SHA-256. `entry` has the first record's event from bit 9 on, in bit 8
  /// whether the id is a text, and its outcome's code. `use` has the ``IDRole`` in its two lowest
  /// bits, and above them the event that needed the id.
  package static let columns = [
    "key_high", "key_low", "fingerprint", "entry", "parties", "amount", "use",
  ]

  fileprivate let entry: TransactionEntry
  fileprivate let payment: StatedPayment
  /// What the segment claims about the id.
  package let role: IDRole
  /// The first event of the segment that needed the id.
  fileprivate let usedAt: EventSequence

  /// The event with the id's first record, or zero if it is absent.
  package var recordedAt: EventSequence { entry.sequence }

  /// For a new or absent id, the claim that must be consistent with those of all other segments.
  package var novelty: IDNovelty {
    IDNovelty(entry.key, at: usedAt, isRecorded: role == .new)
  }

  /// Returns whether the row of the id's first record confirms everything that this row claims.
  package func isProven(by first: IDRow) -> Bool {
    entry.words == first.entry.words && (role != .refunded || payment == first.payment)
  }

  /// Adds one word for each of the ``columns``.
  package func append(to words: inout [UInt64]) {
    words.append(entry.keyHigh)
    words.append(entry.keyLow)
    words.append(entry.fingerprint)
    words.append(entry.packed)
    words.append(payment.parties)
    words.append(UInt64(payment.minorUnits))
    words.append(usedAt.rawValue << 2 | role.rawValue)
  }
}

/// Reports the ids that a ledger built from claims has used, so that the claims of all segments can
/// be checked against each other.
extension LedgerState {
  /// Visits the ids whose first record is in the segment, in the order of their events.
  package func forEachNewID(_ visit: (IDRow) -> Void) {
    guard let used, let claimed else { return }
    let first = used.head.lastSequence.next
    for offset in 0..<transactions.count {
      let entry = transactions.recent.entry(at: offset)
      guard entry.sequence >= first else { continue }
      let payment = claimed.own[Int(entry.sequence.rawValue - first.rawValue)]
      visit(IDRow(entry: entry, payment: payment, role: .new, usedAt: entry.sequence))
    }
  }

  /// The ids that the segment has taken from earlier ones or found absent, in the order of use.
  package var soughtIDs: [IDRow] {
    guard let used else { return [] }
    return used.ids.sorted { $0.value.usedAt < $1.value.usedAt }.compactMap { key, known in
      guard known.entry.isEmpty else {
        return IDRow(
          entry: known.entry, payment: known.payment ?? StatedPayment(),
          role: known.payment == nil ? .known : .refunded, usedAt: known.usedAt)
      }
      // If this segment has since recorded the id, its row as a new id makes the same claim.
      guard transactions.locate(key, at: transactions.position(key)).entry.isEmpty else {
        return nil
      }
      return IDRow(
        entry: TransactionEntry(key: key, fingerprint: 0, sequence: .zero, code: .noted),
        payment: StatedPayment(), role: .absent, usedAt: known.usedAt)
    }
  }
}
