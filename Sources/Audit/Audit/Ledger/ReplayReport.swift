package import LedgerRecords
package import Bytes
package import PlainText
package import Ledger
package import Reports
import SegmentLog

/// The result of a replay.
package struct ReplaySummary: Hashable, Sendable {
  /// The last batch applied.
  package var index = LogIndex.zero
  /// Its term.
  package var term = Term.zero
  /// The last event applied.
  package var sequence = EventSequence.zero
  /// The hash of the last batch. It covers every batch before it.
  package var chainHash = Digest256.zero
  /// The ledger's digest. It equals the digest of a running node at this index.
  package var ledgerDigest = Digest256.zero
  /// Number of accounts.
  package var accountCount = 0
  /// Number of events, and of payments for each outcome.
  package var counts = LedgerCounts()
  /// Number of operations of all types, by outcome.
  package var operationCounts: [OutcomeCode: UInt64] = [:]
  /// Number of steps that moved money.
  package var movementCount: UInt64 = 0
  /// Uncompressed length of all records, in bytes.
  package var recordsByteCount: UInt64 = 0

  /// An empty summary.
  package init() {}
}

extension AgreedLog {
  /// Rebuilds the ledger up to `limit`, or up to the last certainly committed batch if `limit` is
  /// nil.
  package func replaySummary(through limit: LogIndex? = nil) throws(AuditError) -> ReplaySummary {
    if let limit, limit > lastIndex {
      try requireEnd()
      throw .beyondEnd(asked: limit, last: lastIndex)
    }
    let ledger = try replay(through: limit ?? committed)
    if limit == nil { try requireEnd() }
    var summary = ReplaySummary()
    summary.index = ledger.index
    summary.term = ledger.term
    summary.sequence = ledger.state.lastSequence
    summary.chainHash = ledger.hash
    summary.ledgerDigest = ledger.state.digest
    summary.accountCount = ledger.state.accountCount
    summary.counts = ledger.state.counts
    for (_, code, count) in ledger.state.operationsByOutcome {
      summary.operationCounts[code, default: 0] += count
    }
    summary.movementCount = ledger.state.movementCount
    summary.recordsByteCount = ledger.recordsByteCount
    return summary
  }

  /// Makes a report from a replay's result.
  package func report(_ summary: ReplaySummary) -> ReplayReport {
    ReplayReport(
      summary: summary, committed: committed, last: lastIndex,
      statement: statement(isPendingShown: summary.index > committed),
      provenance: provenance(through: summary.index, ledgerDigest: summary.ledgerDigest))
  }
}

/// The result of a replay, with the state of the log it was made from.
package struct ReplayReport: Sendable {
  let summary: ReplaySummary
  let committed: LogIndex
  let last: LogIndex
  let statement: CommittedStatement
  let provenance: Provenance
}

extension ReplayReport: Report {
  package var title: (heading: String, kind: String) { ("Replay", "replay report") }

  /// The figures that count operations of all types: for programs, for people, and the number.
  private var operationFigures: [(name: String, title: String, count: UInt64)] {
    let counts = summary.operationCounts
    let rejected = counts.filter(\.key.isRejection).values.reduce(0, +)
    return [
      ("operations_applied", "operations applied", counts[.applied] ?? 0),
      ("operations_repeated", "operations repeated", counts[.duplicate] ?? 0),
      ("operations_rejected", "operations rejected", rejected),
      ("movements", "movements of money", summary.movementCount),
    ]
  }

  package var sections: [ReportSection] {
    let counts = summary.counts
    let first: [[ReportCell]] = [
      ["index", .number(summary.index.rawValue)], ["term", .number(summary.term.rawValue)],
      ["events", .count(counts.events)],
    ]
    let payments: [[ReportCell]] = [
      ["applied", .count(counts.applied)], ["duplicates", .count(counts.duplicates)],
      ["rejected", .count(counts.rejected)], ["noted", .count(counts.noted)],
    ]
    let last: [[ReportCell]] = [
      ["accounts", .count(summary.accountCount)],
      ["chain hash", .text(summary.chainHash.hexadecimal)],
      ["ledger digest", .text(summary.ledgerDigest.hexadecimal)],
    ]
    func table(_ rows: [[ReportCell]]) -> ReportTable {
      ReportTable([("replayed", .left), ("", .left)], names: ["name", "value"], rows)
    }
    let named: [[ReportCell]] = operationFigures.map { [.text($0.name), .count($0.count)] }
    let titled: [[ReportCell]] = operationFigures.map { [.text($0.title), .count($0.count)] }
    return [
      ReportSection(role: .facts, table: table(first + payments + last + named)),
      ReportSection(table: table(first + titled + last)),
      ReportSection(role: .summary, sentences: statement.lines), provenance.section,
    ]
  }

  package var json: JSONMembers {
    let counts = summary.counts
    let ends: JSONMembers = [
      "index": summary.index, "term": summary.term, "sequence": summary.sequence,
      "events": counts.events, "applied": counts.applied, "duplicates": counts.duplicates,
      "rejected": counts.rejected, "noted": counts.noted, "accounts": summary.accountCount,
      "committed_index": committed, "last_index": last,
      "records_bytes": summary.recordsByteCount,
    ]
    return ends + JSONMembers(operationFigures.map { ($0.name, $0.count) }) + statement.json
      + [
        "chain_hash": summary.chainHash, "ledger_digest": summary.ledgerDigest,
        "provenance": provenance,
      ]
  }
}
