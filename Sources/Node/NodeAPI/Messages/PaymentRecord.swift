package import LedgerRecords
package import Bytes
package import HybridTime

/// An applied or logged payment, read from the log.
package struct PaymentRecord: Hashable, Sendable {
  /// The event's sequence in the log.
  package var sequence: EventSequence
  /// The Raft index of its batch.
  package var index: LogIndex
  /// The term of its batch; nil if unknown.
  package var term: Term?
  /// Stamp of the node that received the payment.
  package var stamp: Stamp
  /// Transaction id, which makes the payment idempotent.
  package var id: TransactionID
  /// Amount in minor units of `currency`.
  package var amountMinorUnits: Int128
  /// Whether that is certainly what moved. Otherwise only the ledger's results say it.
  package var isAmountStated = true
  /// The currency.
  package var currency: Currency
  /// Sender's account name, UTF-8.
  package var sender: [UInt8]
  /// Receiver's account name, UTF-8.
  package var receiver: [UInt8]
  /// Free text of the client, UTF-8; nil if there is none.
  package var reference: [UInt8]?
  /// The principal for whom the client acted; nil if it was not authenticated.
  package var principal: String?
  /// The day that its client has given it in the books.
  package var valueDate: Day?
  package var isForced: Bool = false
  /// For a capture, a refund or a member of a group: what it is.
  package var step: EntryStep?
  /// The position of that step among those of its operation, from 0.
  package var stepPlace = 0

  /// Creates the record of a logged draft.
  package init(
    _ draft: PaymentDraft, stamp: Stamp, sequence: EventSequence, index: LogIndex,
    term: Term? = nil
  ) {
    self.sequence = sequence
    self.index = index
    self.term = term
    self.stamp = stamp
    id = draft.id
    amountMinorUnits = draft.amountMinorUnits
    currency = draft.currency
    sender = draft.sender
    receiver = draft.receiver
    reference = draft.reference
    principal = draft.principal
  }
}
