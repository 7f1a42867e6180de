package import Bytes
import SegmentLog

/// Checks the results of `syncpay-audit` on the disks after a crash:
///
/// - If the disks of all voters are given, no acknowledged payment is missing.
/// - What the audit calls committed is never lost later.
package struct AuditedDisks {
  /// The last batch that contains an acknowledged payment.
  private var acknowledgedLast = LogIndex.zero
  /// Batches that an audit called committed and that no node has committed yet.
  private var claims: [(index: LogIndex, hash: Digest256)] = []

  /// When the disks were last audited, nanoseconds.
  var lastAudit: Int64 = 0

  /// Starts without acknowledged payments and audits.
  package init() {}

  /// Records that a payment in that batch was acknowledged.
  package mutating func acknowledged(_ index: LogIndex) {
    acknowledgedLast = max(acknowledgedLast, index)
  }

  /// Checks an audit of all voters' disks that calls everything through `index` committed. `why`
  /// states why the audit stopped there.
  package func allDisks(through index: LogIndex, _ why: @autoclosure () -> String) throws(Violation)
  {
    guard index < acknowledgedLast else { return }
    throw Violation(
      "audit: no acknowledged payment is missing",
      "batch \(acknowledgedLast.rawValue) contains one, but the audit ends at batch "
        + "\(index.rawValue): \(why())"
    )
  }

  /// Checks an audit that calls the batch with this hash committed.
  package mutating func calls(
    _ index: LogIndex, _ hash: Digest256, _ committed: CommittedLog
  ) throws(Violation) {
    // If nothing is committed in the log yet, the audit returns index 0.
    guard index > .zero else { return }
    claims.append((index, hash))
    try compare(committed)
  }

  /// Runs the final check, after the cluster has settled.
  package mutating func checkEnd(_ committed: CommittedLog) throws(Violation) {
    try compare(committed)
    guard let lost = claims.first else { return }
    throw Violation(
      "audit: what is called committed stays committed",
      "an audit called batch \(lost.index.rawValue) committed, but the log ends at "
        + "\(committed.last.rawValue)"
    )
  }

  private mutating func compare(_ committed: CommittedLog) throws(Violation) {
    for claim in claims {
      guard let agreed = committed[claim.index], agreed.header.hash != claim.hash else { continue }
      throw Violation(
        "audit: what is called committed stays committed",
        "an audit called batch \(claim.index.rawValue) committed, but another one is committed "
          + "there"
      )
    }
    claims.removeAll { committed[$0.index] != nil }
  }
}
