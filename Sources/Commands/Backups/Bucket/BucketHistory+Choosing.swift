import Buckets
import Bytes
import Evidence
import HybridTime
package import LedgerRecords
import SegmentLog

/// Chooses among a ledger's histories when a URL does not name one.
extension BucketHistory {
  /// The restore marks in the history's log, as its newest checkpoint states them.
  package var marks: RestoreLineage {
    RestoreLineage(among: newest?.checkpoint.otherLines ?? []) ?? RestoreLineage()
  }

  private var lastSequence: EventSequence { newest?.checkpoint.lastSequence ?? .zero }

  var summary: String {
    "\(url) has \(lastSequence.rawValue) events up to "
      + TimeText.text(nanoseconds: newest?.timeNanoseconds ?? 0, decimals: 0)
      + (marks.count > 0 ? " with \(marks.words)" : "")
  }

  /// Returns the history that no restore has abandoned. Of several, one must contain the others.
  /// Times play no part, because an abandoned site that is switched on again writes the latest
  /// events.
  static func live(among histories: [BucketHistory], advice: String) throws(BucketError)
    -> BucketHistory
  {
    let marks: [RestoreLineage] = histories.map(\.marks)
    let candidates: [BucketHistory] = zip(histories, marks)
      .filter { _, own in !marks.contains { $0.supersedes(own) } }.map(\.0)
      .sorted { ($0.lastSequence, $0.number) < ($1.lastSequence, $1.number) }
    guard let longest = candidates.last else { preconditionFailure("the most marks remain") }
    for other in candidates.dropLast() where try !longest.contains(other) {
      throw .settings(
        "two histories of the log differ, and no restore mark shows which one was abandoned:"
          + " \(other.summary), and \(longest.summary). \(advice)")
    }
    return longest
  }

  /// Returns whether the history's log begins with all events of another history.
  private func contains(_ other: BucketHistory) throws(BucketError) -> Bool {
    guard let theirs = other.newest?.checkpoint, theirs.root != newest?.checkpoint.root else {
      return true
    }
    let segment: SegmentID? = pieces.last { $0.segment.firstIndex <= theirs.index }?.segment
    var own: ArraySlice<LogPiece> = pieces.filter { $0.segment == segment }[...]
    while own.count > 1 {
      let middle: Int = own.startIndex + own.count / 2
      let isBefore: Bool =
        try folder.firstIndex(of: own[middle]).map { $0 <= theirs.index } ?? false
      own = isBefore ? own[middle...] : own[..<middle]
    }
    guard let piece = own.first else { return false }
    return try folder.hash(after: piece, through: theirs.index) == theirs.hash
  }
}
