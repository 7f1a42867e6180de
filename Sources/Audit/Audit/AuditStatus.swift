/// Exit statuses shared by all commands of `syncpay-audit`. `Outputs.md` lists them in a table.
package enum AuditStatus: Int32, CaseIterable, Sendable {
  /// Everything that was asked for was checked and is correct. Also if nothing was found: the
  /// report says so.
  case intact = 0
  /// A fault: something is damaged or contradicted, or balances do not sum to zero.
  case fault = 1
  /// Something is missing, or cannot be read or written.
  case unreadable = 2
  /// A log lacks its beginning, or ends before a batch that is signed or otherwise known to be
  /// committed.
  case cut = 3
  /// Fewer signatures than the trust policy requires.
  case notSignedEnough = 4
  /// The trust policy is older than the log's keys, and no chain of checkpoints leads from the
  /// policy to them.
  case policyOutOfDate = 5
  /// Signatures were not checked: no trust policy was given.
  case signaturesNotChecked = 6
  /// The files belong to another log, or to several clusters.
  case otherLog = 7
  /// The bound of a timestamp is contradicted, or a payment is outside the given tolerance. Only
  /// with `skew --fail-on violation`.
  case boundContradicted = 8
  /// A newer version of syncpay wrote a file or a record.
  case newerVersion = 9
  /// A receipt is valid, and proves that its request was not applied.
  case notApplied = 10
  /// The claims of a segment are false. That says nothing against the log.
  case falseClaims = 11
  /// `diff` has found that the new history lacks something, or ends in another state.
  case lost = 12
  /// The command was called wrongly.
  case usage = 64
}
