package import Bytes
import HybridTime
import PlainText

/// Why a report shows no payment of the requested account. Every command uses the same sentences.
package enum AccountAbsence: Hashable, Sendable {
  /// No payment of the log names the account.
  case unknown
  /// No payment that could be read names it.
  case unread
  /// Only pending payments name it, and the report leaves them out.
  case pending(UInt64)
  /// Operations name it, but none of them moved money.
  case notApplied(UInt64)
  /// Its first posting is after the requested moment.
  case later(than: String, first: EventSequence, time: Int64)
  /// Payments name it, but none of them is in the requested part of the timeline.
  case notRequested(UInt64)

  /// The sentence for the report.
  package func sentence(_ account: [UInt8]) -> String {
    let name = "'\(ReportText.safe(account))'"
    return switch self {
    case .unknown: "Account \(name) is in no payment of this log."
    case .unread: "Account \(name) is in no payment of this log that could be read."
    case .pending(let count):
      "No posting of account \(name) is proven committed; of the pending payments "
        + "\(ReportText.grouped(count)) \(count == 1 ? "concerns" : "concern") it."
    case .notApplied(let count):
      "Account \(name) has no postings: \(ReportText.count(count, "operation")) "
        + "\(count == 1 ? "names" : "name") it, and none moved money."
    case .later(let moment, let first, let time):
      "Account \(name) has no postings up to \(moment); the first is event \(first.rawValue) at "
        + "\(TimeText.exact(time))."
    case .notRequested(let count):
      "Account \(name) is in \(ReportText.count(count, "event")) of this log, but none of "
        + "them matches the filters."
    }
  }
}

extension CommittedStatement {
  /// Why the part of the log that was read has no payment of an account.
  package var absence: AccountAbsence {
    guard let pending else { return .unknown }
    if !isPendingShown, pending.concerningCount > 0 { return .pending(pending.concerningCount) }
    return pending.unreadFrom == nil ? .unknown : .unread
  }
}
