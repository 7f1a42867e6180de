package import Bytes
import HybridTime
package import Ledger
package import SegmentLog

/// The corrected times of the events in some consecutive batches.
struct TimedBatches: Sendable {
  /// An unsealed segment has one of these for so many batches.
  static let countMax: UInt64 = 256

  var indexes: ClosedRange<LogIndex>
  var correctedMin: Int64
  var correctedMax: Int64

  func overlaps(_ period: Range<Int64>) -> Bool {
    correctedMin < period.upperBound && correctedMax >= period.lowerBound
  }
}

extension TimedBatches {
  init(_ header: BatchHeader) {
    self.init(
      indexes: header.index...header.index, correctedMin: header.correctedMin,
      correctedMax: header.correctedMax)
  }
}

/// Finding batches without reading all of them.
extension AgreedLog {
  /// Returns the first and the last batch from `start` to `limit` that may have an event with one
  /// of these corrected times, or nil if none does. It reads only a few headers.
  package func batches(
    during period: Range<Int64>, from start: LogIndex = .zero, through limit: LogIndex
  ) -> ClosedRange<LogIndex>? {
    let indexes = stretches(during: period, from: start, through: limit).lazy.flatMap {
      ($0.lowerBound.rawValue...$0.upperBound.rawValue).lazy.map { LogIndex($0) }
    }
    // A header that cannot be read counts, so that the report says what is wrong with it.
    func overlaps(_ index: LogIndex) -> Bool {
      header(at: index).map { TimedBatches($0).overlaps(period) } ?? true
    }
    guard let first = indexes.first(where: overlaps), let last = indexes.last(where: overlaps)
    else { return nil }
    return first...last
  }

  /// Returns the first and the last batch up to `limit` that may have a selected event, or nil if
  /// none does.
  package func batches(
    of selection: TimeSelection, through limit: LogIndex
  ) -> ClosedRange<LogIndex>? {
    var found: ClosedRange<LogIndex>? = batches(during: selection.period, through: limit)
    func indexes(of step: EraStep) -> ClosedRange<LogIndex> {
      let last: LogIndex = min(index(containing: step.events.upperBound) ?? limit, limit)
      return min(index(containing: step.events.lowerBound) ?? .zero, last)...last
    }
    for step in selection.steps where step.time < selection.period.lowerBound {
      guard let first = found?.lowerBound, indexes(of: step).contains(first) else { continue }
      let next: LogIndex = indexes(of: step).upperBound.next
      found = batches(during: selection.period, from: next, through: limit)
    }
    for step in selection.steps {
      let own: ClosedRange<LogIndex> = indexes(of: step)
      guard let times = step.claimedTimes(during: selection.period),
        let more = batches(during: times, from: own.lowerBound, through: own.upperBound)
      else { continue }
      found = found?.hull(more) ?? more
    }
    return found
  }

  /// Returns ascending ranges of the batches from `first` to `limit`, which together have all
  /// events with these corrected times. It reads the footers, and no header.
  package func stretches(
    during period: Range<Int64>, from first: LogIndex = .zero, through limit: LogIndex
  ) -> [ClosedRange<LogIndex>] {
    let start: LogIndex = max(first, base.firstIndex)
    let end: LogIndex = min(limit, base.lastIndex)
    guard start <= end else { return [] }
    var found: [TimedBatches] = base.unsealedTimes.filter { $0.overlaps(period) }
    for footer in base.segments.compactMap(\.footer)
    where footer.totals.correctedMin < period.upperBound
      && footer.totals.correctedMax >= period.lowerBound
    {
      let ends: [LogIndex] =
        footer.sparseIndex.dropFirst().map(\.index.previous) + [footer.totals.lastIndex]
      found += zip(footer.sparseIndex, ends).map { entry, end in
        TimedBatches(
          indexes: entry.index...max(entry.index, end), correctedMin: entry.correctedMin,
          correctedMax: entry.correctedMax)
      }.filter { $0.overlaps(period) }
    }
    return found.map(\.indexes).filter { $0.overlaps(start...end) }
      .map { $0.clamped(to: start...end) }.united
  }

  /// Returns ascending ranges of batches that have all events of one of the subjects. They come
  /// from the indexes of the sealed segments, and include all other segments.
  package func stretches(of subjects: [LookupSubject]) -> [ClosedRange<LogIndex>] {
    guard base.fault == nil || base.isTornTail, !base.hasBorrowed else {
      return [base.firstIndex...lastIndex]
    }
    var found: [ClosedRange<LogIndex>] = base.unsealedTimes.map(\.indexes)
    for segment in base.segments {
      guard let totals = segment.footer?.totals else { continue }
      do {
        let file: Files.File = try files.open("\(base.source.log)/\(segment.id.fileName)", .read)
        guard let lookup = try SegmentLookup(segment.id, file) else {
          found.append(totals.firstIndex...totals.lastIndex)
          continue
        }
        for events in try subjects.flatMap(lookup.stretches) {
          let first: LogIndex = index(containing: events.lowerBound) ?? totals.firstIndex
          let last: LogIndex? = index(containing: min(events.upperBound, totals.lastSequence))
          found.append(first...max(first, last ?? totals.lastIndex))
        }
      } catch {
        found.append(totals.firstIndex...totals.lastIndex)
      }
    }
    return found.united
  }

  /// Returns the batch that has an event, or nil if the log lacks it.
  package func index(containing sequence: EventSequence) -> LogIndex? {
    base.index(containing: sequence)
  }

  /// Returns the header of a batch, or nil if it cannot be read.
  package func header(at index: LogIndex) -> BatchHeader? { base.place(index).flatMap(base.header) }

  /// Returns the first batch that the leader closed in an era at or after a hybrid time, or in a
  /// later era. If there is none, the result follows the log's end.
  package func firstBatch(era: UInt32, wallNanoseconds: Int64 = .min) -> LogIndex {
    firstBatch { ($0.stamp.hybrid.era, $0.stamp.hybrid.wallNanoseconds) >= (era, wallNanoseconds) }
  }

  /// Returns the first batch that meets a condition which all later ones meet too.
  package func firstBatch(where isReached: (BatchHeader) -> Bool) -> LogIndex {
    firstIndex(from: base.firstIndex, through: lastIndex) { header(at: $0).map(isReached) ?? true }
      ?? lastIndex.next
  }

  /// Returns the last batch before `index` that has changed the members.
  package func lastMemberChange(before index: LogIndex) -> LogIndex? {
    base.memberChanges.last { $0 < index }
  }
}
