import Audit
package import Bytes
package import Evidence
import HybridTime
import Ledger
import LedgerRecords
import SegmentLog
import Trust

/// Where a restore is to end, before the end of its backup.
package struct RestoreStop {
  /// The point after which no event is restored.
  package enum Limit: Sendable {
    case sequence(EventSequence)
    /// A corrected time, in nanoseconds since 1970.
    case time(Int64)
  }

  private let limit: Limit
  private let search: ((LogIndex) throws -> SignedNote?)?
  /// Whether closings may be omitted.
  let reopensPeriods: Bool
  /// Whether revocations of keys and permissions may be omitted.
  let revivesAccess: Bool
  /// Why the newest part of the backup cannot be found, or nil if it can.
  let damage: String?

  /// `search` finds the last signed checkpoint at or before a batch. Without it, the checkpoints
  /// are those in the backup's directory.
  package init(
    _ limit: Limit, reopensPeriods: Bool, revivesAccess: Bool = false, damage: String? = nil,
    search: ((LogIndex) throws -> SignedNote?)? = nil
  ) {
    self.limit = limit
    self.reopensPeriods = reopensPeriods
    self.revivesAccess = revivesAccess
    self.damage = damage
    self.search = search
  }

  /// Returns whether a membership change is not after the limit.
  func mayInclude(_ step: SuccessionStep) -> Bool {
    switch limit {
    case .sequence(let limit): step.members.sequence <= limit
    case .time(let limit): step.change.stamp.reading.correctedNanoseconds <= limit
    }
  }

  /// The batches of a log that have no event after the limit.
  struct Reach {
    /// The last of these batches, and its last event.
    var last = LogIndex.zero
    var sequence = EventSequence.zero
    /// Whether a batch after the limit follows them.
    var isPassed: Bool = false
    /// Why the next batch could not be read.
    var failure: String?
  }

  /// Reads a log up to the limit. Throws if the limit is a time, and a clock step leaves it open
  /// which events came before that.
  func reach(
    in log: AgreedLog<some LogFileSystem>, through end: LogIndex
  ) throws(BackupProblem) -> Reach {
    var reach = Reach()
    var doubt: String?
    do throws(AuditError) {
      var steps: [EraStep] = []
      if case .time = limit { steps = try log.eraSteps(through: log.lastIndex) }
      try log.forEachBatch(through: end) { header, _ in
        switch limit {
        case .sequence(let limit): reach.isPassed = header.lastSequence > limit
        case .time(let limit):
          let times: ClosedRange<Int64>? = steps.interval(
            of: header.stamp, batchStamp: header.stamp)
          reach.isPassed = times?.upperBound ?? header.correctedMax > limit
          if reach.isPassed, times?.contains(limit) == true {
            doubt = steps.first { $0.discredits(header.stamp) }?.doubt(from: header.firstSequence)
          }
        }
        guard !reach.isPassed else { return .stop }
        reach.last = header.index
        reach.sequence = header.lastSequence
        return .proceed
      }
    } catch {
      reach.failure = error.description
    }
    if let doubt { throw .notReached(doubt) }
    return reach
  }

  /// Returns the checkpoint for the copy `log` of a backup that ends with `end`. `unread` says why
  /// the copy lacks a part, if that is known.
  func checkpoint<Files: LogFileSystem>(
    in log: AgreedLog<Files>, of backup: String, end: FoundCheckpoint, unread: String?
  ) throws(BackupProblem) -> SignedNote {
    let reach: Reach = try reach(in: log, through: end.checkpoint.index)
    let last: LogIndex = reach.last
    let sequence: EventSequence = reach.sequence
    let cause: String? = unread ?? reach.failure ?? log.base.fault?.sentence
    var isPassed: Bool = reach.isPassed
    if case .sequence(sequence) = limit { isPassed = true }
    if !isPassed, last < end.checkpoint.index || damage != nil {
      throw .notReached(
        "the backup can be read only up to event \(sequence.rawValue), so try --until"
          + " \(sequence.rawValue). \(damage ?? cause ?? "Its log is cut.")")
    }
    if !isPassed, case .sequence = limit {
      throw .notReached(
        "the backup ends with event \(sequence.rawValue). A time is written like"
          + " 2026-01-02T03:04:05Z.")
    }
    if last == end.checkpoint.index { return end.note }
    var note: SignedNote?
    if let search {
      do {
        note = try search(last)
        // A fork of the log may have written manifests here, before it noticed this one.
        while let found = try note.map({ try LogCheckpoint($0) }), found.index > .zero,
          log.hash(at: found.index) ?? found.hash != found.hash
        {
          note = try search(found.index.previous)
        }
      } catch { throw .notReached("\(error)") }
    } else {
      note = try EarlierBackup.checkpoints(of: backup, in: log.files)
        .last { $0.checkpoint.index <= last }?.note
    }
    guard let note, (try? LogCheckpoint(note))?.index ?? last.next <= last else {
      throw .notReached(
        "the backup has no signed checkpoint that early: its oldest checkpoint is from its "
          + "first run.")
    }
    return note
  }
}

extension EraStep {
  /// Says why a time does not select a place among the discredited events from `first` on.
  fileprivate func doubt(from first: EventSequence) -> String {
    let last: UInt64 = events.upperBound.rawValue
    return "events \(min(first.rawValue, last)) to \(last) may lie on either side of that time. "
      + "\(sentence) Pass a sequence instead: --until \(first.rawValue - 1) omits all of them. "
      + "The step is event \(last + 1). A restore ends at the last checkpoint up to --until, so "
      + "keeping the step may take a later sequence, or the whole backup."
  }
}
