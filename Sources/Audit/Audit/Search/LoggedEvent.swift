import Books
package import Bytes
package import HybridTime
package import Ledger
package import LedgerRecords
package import PlainText
package import SegmentLog

/// An event with all that the ledger made of it, for reports on a few events.
package struct LoggedEvent: Sendable {
  package let sequence: EventSequence
  package let index: LogIndex
  package let stamp: Stamp
  package let batchStamp: Stamp
  /// Nil if no client sent the event.
  package let operation: ClientOperation?
  package let outcome: Outcome
  /// Of each step, the sender's entry and then the receiver's.
  package let entries: [NamedEntry]
  /// The event in words.
  package let text: String
  /// The event, if it changes the cluster.
  let change: LogEvent?

  /// Takes the event that `ledger` has just applied. The ledger must list all entries.
  package init(
    _ event: AppliedEvent, of header: BatchHeader, _ records: borrowing RawSpan,
    _ ledger: borrowing LedgerState
  ) {
    sequence = event.sequence
    index = header.index
    stamp = event.stamp(in: records)
    batchStamp = header.stamp
    operation = event.operation(in: records)
    outcome = event.outcome
    entries = ledger.entries(of: event)
    text = (try? event.record.content(in: records).text) ?? ""
    change = operation == nil ? try? LogEvent(event.record, in: records) : nil
  }

  /// The hold that the event has ended, if it is an expiry.
  var expiredHold: StepID? { if case .expiry(let expiry)? = change { expiry.hold } else { nil } }

  /// Returns the event's day in the books.
  func day(in calendar: BookCalendar) -> Day {
    calendar.day(of: sequence, time: stamp.correctedNanoseconds, valueDate: operation?.valueDate)
  }

  /// What the event has moved, and how it has changed what is reserved, in minor units.
  package var sums: [Currency: ExactAmounts] {
    var sums: [Currency: ExactAmounts] = [:]
    for one in entries where one.entry.side == .credit {
      sums[one.account.currency, default: ExactAmounts()].moved += one.entry.change
      sums[one.account.currency, default: ExactAmounts()].reserved +=
        one.entry.step?.heldChange ?? 0
    }
    return sums
  }
}

/// Amounts in one currency, in minor units.
package struct ExactAmounts: Hashable, Sendable {
  var moved: Int128 = 0
  /// It is negative if holds have released more than they have reserved.
  var reserved: Int128 = 0
}

extension [Currency: ExactAmounts] {
  mutating func add(_ other: [Currency: ExactAmounts]) {
    merge(other) { ExactAmounts(moved: $0.moved + $1.moved, reserved: $0.reserved + $1.reserved) }
  }

  /// The sums as text, such as `10.00 USD moved, 5.00 EUR reserved`.
  package var text: String {
    sorted { $0.key < $1.key }.flatMap { currency, sums in
      [("moved", sums.moved), ("reserved", sums.reserved), ("no longer held", -sums.reserved)]
        .filter { $0.1 > 0 }
        .map { "\(Amount.text(minorUnits: $0.1, currency: currency)) \(currency.code) \($0.0)" }
    }.joined(separator: ", ")
  }

  package var json: [JSONMembers] {
    sorted { $0.key < $1.key }.map { currency, sums in
      [
        "currency": currency.code, "moved": ExactNumber(sums.moved, decimals: currency.exponent),
        "reserved": ExactNumber(sums.reserved, decimals: currency.exponent),
      ]
    }
  }
}
