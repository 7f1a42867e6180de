import LedgerRecords
import Audit
import Bytes
import HybridTime
import Ledger
import SegmentLog

/// The part of a log that a skew report covers.
struct SkewScope: Sendable {
  /// How far beyond a period the journals are read, in nanoseconds. Time servers' responses from
  /// then still narrow its bounds.
  private static let journalMargin: Int64 = 120_000_000_000

  /// The corrected times of the events that count, or nil for all.
  let period: Range<Int64>?
  /// The events that count.
  let selection: TimeSelection
  /// The first and the last batch that may have such events. `last` is zero if there is none.
  let first: LogIndex
  let last: LogIndex
  /// The last batch that the report may read.
  let limit: LogIndex
  /// The corrected times of the log's first and last batch, if the period reaches beyond its end or
  /// lies wholly before it.
  var uncovered: (first: Int64, last: Int64)?
  /// The voters before the first batch.
  var voters: [NodeID] = []
  /// The analysed period is split into equal intervals, and these are their starts in corrected
  /// time. There is at least one. Earlier timestamps count toward the first interval.
  var partStarts: [Int64] = [0]

  var journalPeriod: Range<Int64>? {
    let margin = Int128(Self.journalMargin)
    return period.map {
      Int64(
        clamping: Int128($0.lowerBound) - margin)..<Int64(clamping: Int128($0.upperBound) + margin)
    }
  }

  func overlaps(_ times: ClosedRange<Int64>) -> Bool { period?.overlaps(times) ?? true }
}

extension AgreedLog {
  /// Returns the batches up to `limit` that a report with these options reads.
  func scope(of options: SkewOptions, through limit: LogIndex) throws(AuditError) -> SkewScope {
    var first = base.firstIndex
    var last = limit
    let steps: [EraStep] = try eraSteps(through: lastIndex)
    let selection = TimeSelection(options.period ?? .min ..< .max, steps: steps)
    if options.period != nil {
      let found: ClosedRange<LogIndex>? = batches(of: selection, through: limit)
      (first, last) = (found?.lowerBound ?? first, found?.upperBound ?? .zero)
    }
    var scope = SkewScope(
      period: options.period, selection: selection, first: first, last: last, limit: limit)
    if let period = options.period, limit >= base.firstIndex {
      let begin: Int64 = try withBatch(base.firstIndex) { header, _ in header.correctedMin }
      let end: Int64 = try withBatch(limit) { header, _ in header.stamp.correctedNanoseconds }
      let needed: Int64 = period.upperBound == .max ? period.lowerBound : period.upperBound - 1
      if needed > end || period.upperBound <= begin && last == .zero {
        scope.uncovered = (begin, end)
      }
    }
    guard last >= first else { return scope }
    if let index = lastMemberChange(before: first) {
      scope.voters = try withBatch(index) { _, records in
        MembershipChange(firstOf: records)?.voters ?? []
      }
    }
    let earliest: Int64 = try withBatch(first) { header, _ in
      steps.limited(header.correctedMin, at: header.firstSequence)
    }
    let latest: Int64 = try withBatch(last) { header, _ in
      steps.limited(header.correctedMax, at: header.firstSequence)
    }
    let end: Int64 = min(latest, options.period?.upperBound ?? .max)
    let start: Int64 = max(min(earliest, end), options.period?.lowerBound ?? .min)
    let count = Int64(max(1, options.bucketCount))
    let width: Int64 = max(1, max(0, end &- start) / count + 1)
    scope.partStarts = (0..<count).map { start &+ $0 &* width }
    return scope
  }
}
