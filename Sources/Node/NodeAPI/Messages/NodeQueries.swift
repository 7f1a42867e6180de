package import Bytes
package import Ledger
package import SegmentLog

/// Filters, order and page of `GET /transactions`.
package struct TransactionQuery: Hashable, Sendable {
  /// Number of payments on a page if the request has no limit.
  package static let limitDefault = 100
  /// Maximum number of payments on a page.
  package static let limitMax = 1000

  /// Continue after this sequence; with ``newestFirst``, before it.
  package var cursor: EventSequence?
  /// Maximum number of payments on this page. Invariant: 1 … ``limitMax``.
  package var limit = limitDefault
  /// Only payments that this account sent or received, UTF-8.
  package var account: [UInt8]?
  /// Only payments at this corrected time or later, nanoseconds since 1970.
  package var fromNanoseconds: Int64?
  /// Only payments before this corrected time, nanoseconds since 1970.
  package var toNanoseconds: Int64?
  /// Only payments that the node with this name received from a client.
  package var node: String?
  /// Whether the payment with the highest sequence comes first.
  package var newestFirst = false
  /// Required consistency.
  package var consistency = ReadConsistency.linearizable
}

/// A page of payments.
package struct TransactionPage: Sendable {
  /// The payments, in the requested order.
  package var records: [PaymentRecord]
  /// Sequence of the last record that was examined, where the next page continues; nil at the end
  /// of the list.
  package var nextCursor: EventSequence?
  /// Number of all payments applied on this node, without filters; nil if the client may not know
  /// it.
  package var totalCount: UInt64?

  /// Creates a page from its parts.
  package init(records: [PaymentRecord], nextCursor: EventSequence?, totalCount: UInt64) {
    self.records = records
    self.nextCursor = nextCursor
    self.totalCount = totalCount
  }
}

/// Why a read failed.
package enum ReadProblem: Error, Hashable, Sendable {
  /// The node has too many reads in progress. This is not a fault.
  case busy(retryAfterSeconds: Int)
  /// No leader confirmed in time that this node's state is up to date.
  case unconfirmed(retryAfterSeconds: Int)
  /// The node is stopping.
  case stopping
  /// No node has or had the requested name.
  case unknownNode(String, known: [String])
  /// The log could not be read. The reason is for the node's log, not for the client.
  case unreadable(reason: String)
  /// A file of segment results is missing or damaged.
  case resultsUnreadable

  package init(_ error: LogError) {
    self = .unreadable(
      reason: error.damagedSegment.map { "segment \($0) is corrupted or missing" } ?? error.sentence
    )
  }
}

/// Filter and page of `GET /get_ledger`.
package struct BalanceQuery: Hashable, Sendable {
  /// Number of accounts on a page if the request has no limit.
  package static let limitDefault = 1000
  /// Maximum number of accounts on a page.
  package static let limitMax = 10_000

  /// Only this account, UTF-8.
  package var account: [UInt8]?
  /// Continue after this account name, in byte order.
  package var cursor: [UInt8]?
  /// Maximum number of accounts on this page. Invariant: 1 … ``limitMax``.
  package var limit = limitDefault
  /// Required consistency. Clients act on balances, so the default is linearizable.
  package var consistency = ReadConsistency.linearizable
}

/// A page of balances. All currencies of an account are on the same page.
package struct BalancePage: Sendable {
  /// The balances, sorted by account, then currency.
  package var balances: [AccountBalance]
  /// The last account on the page; nil if no account follows.
  package var nextCursor: [UInt8]?
  /// Total number of accounts; nil if the client may not know it.
  package var totalAccounts: Int?

  /// Creates a page from its parts.
  package init(balances: [AccountBalance], nextCursor: [UInt8]?, totalAccounts: Int) {
    self.balances = balances
    self.nextCursor = nextCursor
    self.totalAccounts = totalAccounts
  }
}
