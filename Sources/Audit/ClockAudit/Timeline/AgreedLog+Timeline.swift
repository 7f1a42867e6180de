package import Audit
import Books
import Bytes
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
    var pass = TimelinePass(
      options, writer, steps: try eraSteps(through: lastIndex), journals: readers,
      pendingReason: finding.reason?.sentence, groups: groups)
    pass.selection.found = try search(options.filter, through: limit)
    try pass.begin()
    let end: PassEnd = try read(options, through: limit, into: &pass)
    try pass.end()
    let steps: [EraStep] = pass.summary.discreditedCount > 0 ? pass.times.stepsInPeriod : []
    for sentence in groups?.model.sentences ?? steps.map(\.sentence) { note(sentence) }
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
