import LedgerRecords

/// Submissions of this node's clients that wait until the log has the feature level that they need.
/// They have no timestamps yet, and no other node has seen them.
struct HeldSubmissions {
  struct Held {
    let submission: Submission
    /// The records with a provisional timestamp, in which their ids are looked up.
    let stamped: [UInt8]
    /// The level that the submission's records need.
    let level: Int64
    /// The tick of the submission's arrival.
    let tick: Int
  }

  /// The waiting submissions, in order of arrival.
  private var held: [Held] = []
  /// The number of records in all submissions.
  private(set) var recordCount = 0
  /// The tick from which on the leader is asked for the level, or asked again.
  var askTick = 0

  var isEmpty: Bool { held.isEmpty }

  /// The encoded records of each submission.
  var lists: [[UInt8]] { held.map(\.stamped) }

  /// The lowest level that a submission needs, or nil if there is none.
  var lowestLevel: Int64? { held.lazy.map(\.level).min() }

  mutating func add(_ submission: Submission, stamped: [UInt8], level: Int64, tick: Int) {
    if held.isEmpty { askTick = tick }
    held.append(Held(submission: submission, stamped: stamped, level: level, tick: tick))
    recordCount += submission.records.count
  }

  /// Removes and returns the submissions for which `isOver` returns true, in order of arrival.
  mutating func remove(where isOver: (Held) -> Bool) -> [Submission] {
    let over = held.filter(isOver).map(\.submission)
    if !over.isEmpty { held.removeAll(where: isOver) }
    for submission in over { recordCount -= submission.records.count }
    return over
  }
}
