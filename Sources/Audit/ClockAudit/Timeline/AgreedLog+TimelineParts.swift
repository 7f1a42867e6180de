package import Audit
import Bytes
import HybridTime
import Ledger
import SegmentLog

/// Reading the batches of a timeline: all of them, or of a skimmed log only those that its rows
/// need.
extension AgreedLog {
  /// The last batch that a pass has read, and the ledger's digest after it.
  typealias PassEnd = (index: LogIndex, digest: Digest256?)

  /// Whether the period of these options has few events, and can be read without those before it.
  package func hasSmallPeriod(_ options: TimelineOptions) -> Bool {
    guard let steps = try? eraSteps(through: lastIndex),
      let first = part(for: options, steps: steps, through: lastIndex)?.lowerBound,
      let start = header(at: first)?.firstSequence
    else { return false }
    return lastSequence.rawValue < start.rawValue + UInt64(TimelineOptions.smallCountMax)
  }

  /// Gives a pass its events, and puts them in order.
  func read(
    _ options: TimelineOptions, through limit: LogIndex, into pass: inout TimelinePass<Files>
  ) throws(AuditError) -> PassEnd {
    let part: ClosedRange<LogIndex>? = part(for: options, steps: pass.times.steps, through: limit)
    if let part, let count = options.last {
      return try readLastRows(count, options, in: part, into: &pass)
    }
    let committed: LogIndex = committed
    var reached: LogIndex = .zero
    // The last batch that can have one of the first rows.
    var needed: LogIndex?
    func visit(
      _ header: BatchHeader, _ records: borrowing RawSpan, _ outcomes: [Outcome],
      _ ledger: borrowing LedgerState
    ) throws(AuditError) -> VisitAction {
      reached = header.index
      let action: VisitAction = try pass.take(
        header, records, outcomes, isCommitted: header.index <= committed, of: ledger)
      if isSkimmed, needed == nil, let time = pass.firstRowsEnd {
        needed = batches(during: .min..<time.plus(1), through: limit)?.upperBound ?? header.index
      }
      return header.index >= needed ?? LogIndex(.max) ? .stop : action
    }
    let digest: Digest256?
    if let part, part.lowerBound > base.firstIndex {
      digest = try replay(parts: [part], listing: .stepped, visit)
    } else {
      digest = try replay(
        through: part?.upperBound ?? limit, isPartial: options.limit < .max, listing: .stepped,
        visit
      ).state.digest
    }
    try requireKnownNode(options, pass)
    try pass.drainAll()
    return (reached, digest)
  }

  private func requireKnownNode(
    _ options: TimelineOptions, _ pass: TimelinePass<Files>
  ) throws(AuditError) {
    let known: [NodeID] = pass.knownNodes
    guard let node = options.node, pass.summary.shownCount == 0, !known.contains(node) else {
      return
    }
    try requireEnd()
    throw .unknownNode(node, known: known)
  }

  /// Returns the batches that concern the options' period, or nil if the log must be replayed from
  /// its beginning.
  private func part(
    for options: TimelineOptions, steps: [EraStep], through limit: LogIndex
  ) -> ClosedRange<LogIndex>? {
    guard options.needsNoEarlierEvents, hasDerivedFiles, limit >= base.firstIndex else {
      return nil
    }
    let earlier = TimeSelection(.min..<options.to, steps: steps)
    let later = TimeSelection(options.from..<Int64.max, steps: steps)
    let first: LogIndex? = batches(of: later, through: limit)?.lowerBound
    // The timestamp of the batch before decides whether the first events are late.
    let start: LogIndex = max((first ?? limit).previous, base.firstIndex)
    let last: LogIndex? =
      options.to == .max ? limit : batches(of: earlier, through: limit)?.upperBound
    return start...max(start, last ?? start)
  }

  /// Reads only as much of the end of a part as its last rows need.
  private func readLastRows(
    _ count: Int, _ options: TimelineOptions, in part: ClosedRange<LogIndex>,
    into given: inout TimelinePass<Files>
  ) throws(AuditError) -> PassEnd {
    let committed: LogIndex = committed
    let end: UInt64 = try withBatch(part.upperBound) { header, _ in header.sequenceAfter.rawValue }
    // Many events have no row. It costs little to read them, but much to begin again.
    var eventCount = UInt64(4 * count + 256)
    var start: LogIndex = part.upperBound
    while true {
      let guess: LogIndex? = index(containing: EventSequence(end - min(end, eventCount)))
      start = max(min(start, guess ?? .zero), part.lowerBound)
      var pass: TimelinePass<Files> = given
      let digest: Digest256? = try replay(parts: [start...part.upperBound], listing: .stepped) {
        header, records, outcomes, ledger throws(AuditError) in
        try pass.take(header, records, outcomes, isCommitted: header.index <= committed, of: ledger)
      }
      try pass.drainAll()
      let stamps: [Stamp]? = pass.lastStamps
      let needed: LogIndex? = stamps.flatMap { firstBatch(notBefore: $0, options, pass.times) }
      if start == part.lowerBound || stamps != nil && needed ?? start >= start {
        try requireKnownNode(options, pass)
        given = pass
        return (part.upperBound, digest)
      }
      if let needed { start = needed } else { eventCount *= 32 }
    }
  }

  /// Returns the first batch that may have an event which comes after one of these in the timeline.
  private func firstBatch(
    notBefore stamps: [Stamp], _ options: TimelineOptions, _ times: TimeSelection
  ) -> LogIndex? {
    guard options.order == .corrected, let era = stamps.map(\.hybrid.era).min(),
      let time = stamps.filter({ $0.hybrid.era == era }).map(\.correctedNanoseconds).min()
    else { return nil }
    // A discredited event may belong to the period although its timestamp is after the end.
    let end: Int64 = times.stepsInPeriod.isEmpty ? max(time, options.to) : .max
    let later: LogIndex? = batches(
      during: time..<end, from: firstBatch(era: era), through: lastIndex)?
      .lowerBound
    let nextEra: LogIndex = firstBatch { $0.stamp.hybrid.era > era }
    return min(later ?? nextEra, nextEra)
  }
}
