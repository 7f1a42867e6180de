package import Audit
import Bytes
import HybridTime
import Ledger
package import Reports
import SegmentLog

extension AgreedLog {
  /// Writes the timeline of the committed events, and goes on while the logs grow.
  ///
  /// `wait` pauses for a tenth of a second whenever there is no new batch. Once `isEnding` returns
  /// true, `reopen` opens the logs again, for the last batches that are committed. It also does
  /// that if a batch stays unreadable. Before an error, the rows that wait are still written.
  /// `warn` gets a sentence about each clock step that is logged meanwhile.
  package func followTimeline(
    _ options: TimelineOptions, to writer: BufferedOutput, isEnding: () -> Bool,
    wait: () -> Void, reopen: () throws(AuditError) -> AgreedLog, warn: (String) -> Void
  ) throws(AuditError) {
    var pass = TimelinePass<Files>(options, writer, steps: try eraSteps(through: lastIndex))
    let follower = try LogFollower(self, listing: .stepped)
    var era: (known: UInt32, seen: UInt32) = (pass.times.steps.last?.stamp.hybrid.era ?? 0, 0)
    let take: LogFollower<Files>.Visit = { header, records, outcomes, ledger throws(AuditError) in
      era.seen = header.stamp.hybrid.era
      return try pass.take(header, records, outcomes, isCommitted: true, of: ledger)
    }
    try pass.begin()
    if options.last != nil { try follower.finish(with: self, take) }
    var failure: AuditError?
    do throws(AuditError) {
      var idleCount: Int = 0
      var isCaughtUp: Bool = false
      while !pass.summary.hasMore, !isEnding() {
        idleCount = try follower.advance(take) ? 0 : idleCount + 1
        guard idleCount > 0 else { continue }
        if !exchange(&isCaughtUp, with: true) { try follower.finish(with: self, take) }
        if idleCount.isMultiple(of: Self.idleCountMax), follower.isBlocked {
          try follower.finish(with: try reopen(), take)
        }
        if idleCount == Self.idleCountMax { try pass.releaseIfAlone() }
        if era.seen > era.known, case let log = try reopen() {
          for step in try log.eraSteps(through: log.lastIndex)
          where step.stamp.hybrid.era > era.known {
            warn(
              "\(step.sentence) Run the command again to select and mark them by their intervals.")
          }
          era.known = era.seen
        }
        try pass.showLastRows()
        try writing { () throws(OutputError) in try writer.flush() }
        wait()
      }
      if !pass.summary.hasMore {
        let log: AgreedLog = try reopen()
        try follower.finish(with: log, take)
        for step in try log.eraSteps(through: log.committed) { note(step.sentence) }
      }
    } catch {
      if case .output = error { throw error }
      failure = error
    }
    try pass.finish()
    try writing { () throws(OutputError) in try writer.flush() }
    if let failure { throw failure }
  }

  /// After so many pauses without a batch, no operation of a single node is still in flight.
  private static var idleCountMax: Int { 10 }
}
