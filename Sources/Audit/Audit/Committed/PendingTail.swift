import LedgerRecords
package import Bytes
package import PlainText
import SegmentLog

/// The batches at the end of a log that are not proven committed.
package struct PendingTail: Hashable, Sendable {
  /// Number of batches.
  package let batchCount: UInt64
  /// Number of events in these batches.
  package private(set) var eventCount: UInt64 = 0
  /// Number of payments among these events.
  package private(set) var paymentCount: UInt64 = 0
  /// Number of operations of all types among these events.
  package private(set) var operationCount: UInt64 = 0
  /// Number of these operations that concern the requested account.
  package private(set) var concerningCount: UInt64 = 0
  /// Index of the first batch that cannot be read. Batches from there on are not counted. Nil if
  /// all can be read.
  package private(set) var unreadFrom: LogIndex?
  /// The first pending batch.
  package let firstIndex: LogIndex
  /// The last pending batch.
  package let lastIndex: LogIndex
  /// Why these batches are pending; nil for a node's journal, which is not replicated.
  package let reason: PendingReason?

  /// Count and reason, in one line. `isShown`: the report includes these batches.
  package func line(isShown: Bool) -> String {
    let what = ReportText.count(batchCount, "batch", "batches")
    var payments = ReportText.count(
      operationCount, operationCount == paymentCount ? "payment" : "operation")
    if let unreadFrom {
      payments =
        "\(operationCount == 0 ? "" : "at least ")"
        + "\(operationCount == 0 ? "payments unknown" : payments): the batches from index "
        + "\(unreadFrom.rawValue) on cannot be read"
    }
    return "Pending: \(what) (\(payments)) after index \(firstIndex.previous.rawValue) "
      + (batchCount == 1 ? "is" : "are") + " not proven committed, and "
      + (isShown ? "included here" : "omitted") + (reason.map { ": \($0.sentence)." } ?? ".")
  }
}

extension PendingTail: JSONObject {
  package var json: JSONMembers {
    [
      "batches": batchCount, "events": eventCount, "payments": paymentCount,
      "unread_from": unreadFrom, "first_index": firstIndex, "last_index": lastIndex,
      "reason": reason, "operations": operationCount,
    ]
  }
}

extension PendingReason: JSONObject {
  package var json: JSONMembers {
    ["majority": majority.name, "election": election?.name, "sentence": sentence]
  }
}

/// How far a report's log is committed, and what follows. Part of every report.
package struct CommittedStatement: Hashable, Sendable {
  /// The last committed batch, and the rule that proves it.
  package let finding: CommittedFinding
  /// The batches after it; nil if there are none.
  package let pending: PendingTail?
  /// Whether the report includes the pending batches.
  package let isPendingShown: Bool
  /// Membership changes by which one node made itself the only voter. Payments that only other
  /// nodes had acknowledged may be missing before them.
  package let forcedChanges: [ForcedChange]
  /// One sentence for each log that ends in an interrupted write, whose content is ignored.
  package let leftOut: [String]
  /// One sentence for each damaged log: where the damage begins, and which log was read instead.
  package let repaired: [String]

  /// The lines for a report's text output.
  package var lines: [String] {
    ["Committed up to index \(finding.index.rawValue): \(finding.rule.sentence)."]
      + (pending.map { [$0.line(isShown: isPendingShown)] } ?? []) + forcedChanges.map(\.sentence)
      + leftOut + repaired
  }

  /// The members `committed`, `pending`, `forced_members`, `left_out` and `repaired` of a report's
  /// JSON object.
  package var json: JSONMembers {
    [
      "committed": ["index": finding.index, "by": finding.rule.rawValue] as JSONMembers,
      "pending": pending, "forced_members": forcedChanges.map(\.sequence), "left_out": leftOut,
      "repaired": repaired,
    ]
  }
}

extension ReportText {
  /// Number and noun: `1 batch`, `2 batches`.
  static func count(_ value: UInt64, _ noun: String, _ plural: String) -> String {
    "\(grouped(value)) \(value == 1 ? noun : plural)"
  }
}

extension PendingTail {
  /// A tail whose batches have not been counted yet.
  init(_ finding: CommittedFinding, through last: LogIndex) {
    batchCount = last.rawValue - finding.index.rawValue
    firstIndex = finding.index.next
    lastIndex = last
    reason = finding.reason
  }

  /// Records that the batches from `index` on cannot be read.
  mutating func end(at index: LogIndex) { unreadFrom = index }

  /// Counts the events and payments of one batch.
  mutating func take(
    count: Int, _ records: borrowing RawSpan, account: [UInt8]?
  ) throws(DecodeError) {
    eventCount += UInt64(count)
    var cursor = RecordCursor(records)
    while let record = try cursor.next(in: records) {
      guard record.isFromClient else { continue }
      operationCount += 1
      if record.isPayment { paymentCount += 1 }
      guard let account else { continue }
      if try ClientRecord(record, in: records)?.concerns(account, in: records) == true {
        concerningCount += 1
      }
    }
  }
}

extension AgreedLog {
  /// The batches after ``committed``; nil if there are none. Counting stops, with a note, at a
  /// batch that is damaged in every copy.
  package func pending(of account: [UInt8]? = nil) -> PendingTail? {
    guard tailCount > 0 else { return nil }
    var tail = PendingTail(finding, through: lastIndex)
    var index = max(committed.next, base.firstIndex)
    while index <= lastIndex {
      do throws(AuditError) {
        try withBatch(index) { header, records throws(AuditError) in
          try decoding(index) { () throws(DecodeError) in
            try tail.take(count: header.count, records, account: account)
          }
        }
      } catch {
        tail.end(at: index)
        note("Of the pending batches, those from \(index.rawValue) on are not counted: \(error)")
        break
      }
      index = index.next
    }
    return tail
  }

  /// How far the log is committed, for a report. `isPendingShown`: the report includes the pending
  /// batches.
  package func statement(
    isPendingShown: Bool = false, of account: [UInt8]? = nil
  ) -> CommittedStatement {
    // Reading the pending batches may find more damage.
    let pending = pending(of: account)
    return CommittedStatement(
      finding: finding, pending: pending, isPendingShown: isPendingShown,
      forcedChanges: forcedChanges, leftOut: leftOut, repaired: damagedLogs.map(\.sentence))
  }
}

extension CommittedStatement {
  /// The statement for one node's directory alone, for a report that shows batches up to `shown`.
  /// Reads only the end of the log if that is sufficient.
  init?(
    _ path: String, of shown: LogIndex, in files: some LogFileSystem,
    isInUse: @escaping (String) -> Bool
  ) {
    guard
      let end = try? AgreedLog(
        [path], in: files, isInUse: isInUse, fromLastSeal: true, canary: [])
    else { return nil }
    guard shown > end.committed else {
      self = end.statement(isPendingShown: true)
      return
    }
    // The voters may be named in an earlier segment.
    guard let whole = try? AgreedLog([path], in: files, isInUse: isInUse) else { return nil }
    self = whole.statement(isPendingShown: true)
  }
}
