import Bytes
import PlainText

/// What a report on a skimmed log has left out, and what it has taken on trust.
package struct Shortcuts: Hashable, Sendable {
  /// The batches whose records were not read, in ascending order.
  let unread: [ClosedRange<LogIndex>]
  /// The claims, snapshots and results that outcomes came from.
  let derivedPaths: [String]

  /// Returns nil if the report has read and replayed all of `indexes`.
  init?(of indexes: ClosedRange<LogIndex>, read: [ClosedRange<LogIndex>], derivedPaths: [String]) {
    let parts: [ClosedRange<LogIndex>] = read.united
    let starts: [LogIndex] = [indexes.lowerBound] + parts.map(\.upperBound.next)
    let ends: [LogIndex] = parts.map(\.lowerBound) + [indexes.upperBound.next]
    unread = zip(starts, ends).filter(<).map { $0...$1.previous }
    self.derivedPaths = derivedPaths
    if unread.isEmpty, derivedPaths.isEmpty { return nil }
  }

  private var unreadCount: UInt64 {
    unread.reduce(0) { $0 + $1.upperBound.rawValue - $1.lowerBound.rawValue + 1 }
  }

  package var lines: [String] {
    var lines: [String] = []
    if let first = unread.first?.lowerBound, let last = unread.last?.upperBound {
      lines.append(
        "Not read: \(ReportText.count(unreadCount, "batch", "batches")) "
          + "\(unread.count == 1 ? "from" : "between") index \(first.rawValue) "
          + "\(unread.count == 1 ? "to" : "and") \(last.rawValue). The report relies on the "
          + "segments' footers there, and has not looked for damage.")
    }
    if !derivedPaths.isEmpty {
      lines.append(
        "The outcomes, entries and balances come from derived files, which only 'verify' proves: "
          + "\(derivedPaths.joined(separator: ", ")).")
    }
    return lines
  }

  var json: JSONMembers {
    let range: JSONMembers = [
      "batches": unreadCount, "first_index": unread.first?.lowerBound,
      "last_index": unread.last?.upperBound,
    ]
    return ["not_read": range, "derived_from": derivedPaths]
  }
}
