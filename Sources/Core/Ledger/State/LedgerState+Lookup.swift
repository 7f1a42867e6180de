package import LedgerRecords
import Bytes

extension LedgerState {
  /// The id's entry, if the ledger's memory has the answer; an empty one if the id is unknown.
  private func recall(_ id: TransactionID) -> FromMemory<TransactionEntry> {
    precondition(!forgets, "this ledger does not know all ids")
    let key = TransactionKey(id)
    let position = transactions.position(key)
    let entry = transactions.locate(key, at: position).entry
    guard entry.isEmpty, old.mayContain(id, at: position), let files = oldTransactions else {
      return .known(entry)
    }
    return .search(OldTransactionSearch(id: id, key: key, position: position, files: files))
  }

  /// Like ``lookup(_:)``, without reading a file.
  package func recallLookup(_ id: TransactionID) -> FromMemory<TransactionLookup> {
    recall(id).map { TransactionLookup($0) }
  }

  /// Like ``precheck(_:fingerprint:)``, without reading a file.
  package func recallPrecheck(
    _ id: TransactionID, fingerprint: UInt64
  ) -> FromMemory<Precheck> {
    recall(id).map { Precheck($0, fingerprint: fingerprint) }
  }

  /// The status of a transaction id, as of ``lastSequence``.
  ///
  /// Errors: the transaction may be old, and the files or the log cannot be read.
  package func lookup(_ id: TransactionID) throws(TransactionHistoryError) -> TransactionLookup {
    switch recallLookup(id) {
    case .known(let lookup): lookup
    case .search(let search): try search.lookup()
    }
  }

  /// Whether a payment with this id and payload would be new, a retry or a conflict, as of
  /// ``lastSequence``.
  ///
  /// Errors: the transaction may be old, and the files or the log cannot be read.
  package func precheck(
    _ id: TransactionID, fingerprint: UInt64
  ) throws(TransactionHistoryError) -> Precheck {
    switch recallPrecheck(id, fingerprint: fingerprint) {
    case .known(let precheck): precheck
    case .search(let search): try search.precheck(fingerprint: fingerprint)
    }
  }

  /// The balance of `name` (UTF-8, trimmed) in `currency`; nil if the account does not exist.
  package func balance(of name: [UInt8], _ currency: Currency) -> Int128? {
    guard let number = accounts.find(name, currency) else {
      return nil
    }
    return accounts.balance(number)
  }

  /// Prepares ``balances(after:limit:)`` for up to `countMax` accounts that are not arranged yet.
  /// Returns true if there are no others. Payments can be applied between two calls.
  package mutating func arrangeAccounts(atMost countMax: Int) -> Bool {
    accounts.arrange(atMost: countMax)
  }

  /// The balances of the accounts after `name`, sorted by name bytes, then currency: `limit` of
  /// them, plus all others with the last one's name. `more` is true if further accounts follow. The
  /// work grows with the page and with the number of accounts that are not arranged yet.
  package mutating func balances(
    after name: [UInt8]?, limit: Int
  ) -> (balances: [AccountBalance], more: Bool) {
    let page = accounts.page(after: name, limit: limit)
    return (page.accounts, page.more)
  }

  /// All balances, sorted by name bytes, then currency. The work grows with the number of accounts.
  package func balances() -> [AccountBalance] {
    accounts.sortedNumbers().map { accounts.account($0) }
  }

  /// The first currency whose balances do not sum to zero; nil if the ledger is correct.
  ///
  /// Reads all accounts: use it in checkers and audits, not per batch.
  package func currencyOutOfBalance() -> Currency? {
    totals().first { $0.sums.balance != 0 }?.currency
  }
}
