package import LedgerRecords
package import PaymentFiles

/// A row of a proposal that is about to be paid. The ledger may have got the same money since.
package struct ProposedRow: Sendable {
  package let id: String
  package let stamp: ProposalStamp
  /// The account that mirrors the bank's. If the row was edited so that its id no longer shows
  /// that, this is the sender.
  package let account: AccountKey
  package let other: String
  /// The change of the balance of ``account``, in minor units.
  package let amount: Int128
  /// The row's day at the bank, and in the books. They differ if the first was closed.
  let days: (bank: Day, books: Day)

  /// Returns nil for a row that was not proposed, or that no node accepts. Throws if its stamp is
  /// damaged.
  package init?(_ payment: ReadPayment) throws(FileFault) {
    id = payment[.transactionID]
    guard let day = ProposalID.parts(of: id)?.day, let draft = try? payment.draft() else {
      return nil
    }
    guard let stamp = ProposalStamp(text: payment.proposalBasis) else {
      throw FileFault(
        "line \(payment.line): the column \(PaymentFile.basisColumn) was changed. Run 'syncpay "
          + "reconcile' again.")
    }
    let sender = String(decoding: draft.sender, as: UTF8.self)
    let receiver = String(decoding: draft.receiver, as: UTF8.self)
    let isReceiver: Bool = ProposalID(account: receiver, currency: draft.currency)
      .isOwn(id, amount: draft.amountMinorUnits)
    self.stamp = stamp
    account = AccountKey(name: isReceiver ? draft.receiver : draft.sender, currency: draft.currency)
    other = isReceiver ? sender : receiver
    amount = isReceiver ? draft.amountMinorUnits : -draft.amountMinorUnits
    days = (day, payment.day ?? day)
  }

  /// The days on which the ledger may have the same money. A bank may move an entry further than
  /// the window.
  package var searchedDays: ClosedRange<Day> {
    let reach: Int = max(stamp.window, Matcher.monthDayCount)
    let first: Day = min(days.bank, days.books) + -reach
    let last: Day = max(days.bank, days.books) + reach
    return max(first, .first)...min(last, .last)
  }

  /// Returns the day at the bank of an entry that was proposed for the same bank account.
  func bankDay(of entry: Movement) -> Day? {
    let ids = ProposalID(
      account: String(decoding: account.name, as: UTF8.self), currency: account.currency)
    return ids.isOwn(entry.id, amount: entry.amount) ? ProposalID.parts(of: entry.id)?.day : nil
  }
}
