package import Audit
import Books
import Bytes
import HybridTime
import Ledger
import PlainText
package import Reports
import SegmentLog

extension AgreedLog {
  /// Writes the timeline of all events. Memory is bounded by the number of events within the
  /// window.
  package func writeTimeline(
    _ options: TimelineOptions, to writer: BufferedOutput
  ) throws(AuditError) -> TimelineSummary {
    let readers = options.showsJournals ? journalReaders() : []
    defer { for reader in readers { for note in reader.notes { self.note(note) } } }
    let limit = options.showsUncommitted ? lastIndex : committed
    let groups: CertainOrder? =
      !options.groupsUncertain
      ? nil : try CertainOrder(self, through: limit, windowNanoseconds: options.windowNanoseconds)
    for sentence in groups?.model.sentences ?? [] { note(sentence) }
    var pass = TimelinePass(
      options, writer, journals: readers, pendingReason: finding.reason?.sentence, groups: groups)
    pass.selection.found = try search(options.filter, through: limit)
    try pass.begin()
    let end: PassEnd
    if let found = try readLastRows(options, through: limit, into: &pass) {
      end = found
    } else {
      end = try readFromBeginning(options, through: limit, into: &pass)
    }
    try pass.end()
    let statement = statement(isPendingShown: options.showsUncommitted, of: options.account)
    let provenance = provenance(through: end.index, ledgerDigest: end.digest)
    let summary = pass.summary
    let absence = absence(options, summary, statement)
    let remark =
      summary.hasMore ? "Stopped at --limit \(options.limit): there are more events." : absence
    if options.format == .json, !options.showsProvenance, let remark { note(remark) }
    for line in options.showsProvenance ? [] : provenance.shortcuts?.lines ?? [] { note(line) }
    try writing { () throws(OutputError) in
      let output = try writer.endRows(options.format)
      if options.format != .json {
        for line in (remark.map { [$0] } ?? []) + statement.lines { try output.line(line) }
      }
      if options.showsProvenance {
        let members: JSONMembers = ["more": summary.hasMore, "absence": absence]
        try provenance.write(options.format, after: statement.json + members, to: output)
      }
      try output.flush()
    }
    return summary
  }

  /// The last batch that a pass has read, and the ledger's digest after it.
  private typealias PassEnd = (index: LogIndex, digest: Digest256?)

  private func readFromBeginning(
    _ options: TimelineOptions, through limit: LogIndex, into pass: inout TimelinePass<Files>
  ) throws(AuditError) -> PassEnd {
    let committed = committed
    // The last batch that can have one of the first rows.
    var needed: LogIndex?
    let ledger = try replay(through: limit, isPartial: options.limit < .max, listing: .stepped) {
      header, records, outcomes, ledger throws(AuditError) in
      let action: VisitAction = try pass.take(
        header, records, outcomes, isCommitted: header.index <= committed, of: ledger)
      if isSkimmed, needed == nil, let time = pass.firstRowsEnd {
        needed = batches(during: .min..<time.plus(1), through: limit)?.upperBound ?? header.index
      }
      return header.index >= needed ?? LogIndex(.max) ? .stop : action
    }
    let known = pass.knownNodes
    if let node = options.node, pass.summary.shownCount == 0, !known.contains(node) {
      try requireEnd()
      throw .unknownNode(node, known: known)
    }
    try pass.drainAll()
    return (ledger.index, ledger.state.digest)
  }

  /// Reads only as much of the end of a skimmed log as its last rows need. Returns nil, and leaves
  /// the pass as it is, if they need its beginning.
  private func readLastRows(
    _ options: TimelineOptions, through limit: LogIndex, into given: inout TimelinePass<Files>
  ) throws(AuditError) -> PassEnd? {
    guard options.isSmall, let count = options.last, hasDerivedFiles, let end = header(at: limit)
    else {
      return nil
    }
    let committed = committed
    // Many events have no row, and it costs little to read them, but much to begin again.
    var eventCount = UInt64(4 * count + 256)
    var start: LogIndex = limit
    while eventCount < end.lastSequence.rawValue,
      let guess = index(containing: EventSequence(end.lastSequence.rawValue - eventCount))
    {
      start = min(start, guess)
      var pass: TimelinePass<Files> = given
      let digest: Digest256? = try replay(parts: [start...limit], listing: .stepped) {
        header, records, outcomes, ledger throws(AuditError) in
        _ = try pass.take(
          header, records, outcomes, isCommitted: header.index <= committed, of: ledger)
      }
      try pass.drainAll()
      if let stamps = pass.lastStamps {
        let needed: LogIndex? = options.order == .log ? nil : firstBatch(notBefore: stamps)
        guard let needed, needed < start else {
          given = pass
          return (limit, digest)
        }
        start = needed
      } else {
        eventCount *= 32
      }
    }
    return nil
  }

  /// Returns the first batch that may have an event which comes after one of these in a timeline by
  /// corrected time.
  private func firstBatch(notBefore stamps: [Stamp]) -> LogIndex? {
    guard let era = stamps.map(\.hybrid.era).min(),
      let time = stamps.filter({ $0.hybrid.era == era }).map(\.correctedNanoseconds).min()
    else { return nil }
    let later: LogIndex? =
      batches(during: time..<Int64.max, from: firstBatch(era: era), through: lastIndex)?
      .lowerBound
    let nextEra: LogIndex = firstBatch { $0.stamp.hybrid.era > era }
    return min(later ?? nextEra, nextEra)
  }

  /// The sequences of the operations that the filter's search finds; nil if it has none.
  private func search(
    _ filter: EventFilter, through limit: LogIndex
  ) throws(AuditError) -> PositionSet? {
    guard !filter.operations.clauses.isEmpty else { return nil }
    var found = PositionSet(capacity: Int(lastSequence.rawValue) + 2)
    try forEachOperation(matching: filter, through: limit) {
      if !found.contains(Int($0.rawValue)) { found.insert(Int($0.rawValue)) }
    }
    return found
  }

  /// Why no payment of the requested account was shown; nil if one was, or if none was requested.
  private func absence(
    _ options: TimelineOptions, _ summary: TimelineSummary, _ statement: CommittedStatement
  ) -> String? {
    guard let account = options.account, summary.shownCount == 0, !summary.hasMore else {
      return nil
    }
    let absence =
      summary.concerningCount > 0
      ? AccountAbsence.notRequested(summary.concerningCount) : statement.absence
    return absence.sentence(account)
  }
}
