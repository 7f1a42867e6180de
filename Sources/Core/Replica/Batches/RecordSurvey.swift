import Ledger
import LedgerRecords
import Bytes
package import SegmentLog

/// The result of checking records before they are logged. Every record is readable, and of a kind
/// that a log may contain.
struct RecordSurvey {
  private(set) var count = 0
  /// The number of membership changes.
  private(set) var membershipCount = 0
  /// Whether a record sets the log's feature level, or is a restore mark.
  private(set) var needsOwnBatch = false
  /// The highest feature level that a record needs.
  private(set) var featureLevel = FeatureLevel.base

  init(_ records: [UInt8]) throws(DecodeError) {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    count = cursor.skipUsualPayments(in: span)
    while let record = try cursor.next(in: span) {
      if let client = try ClientRecord(record, in: span) {
        featureLevel = max(featureLevel, client.featureLevel)
      } else {
        let event = try LogEvent(record, in: span)
        featureLevel = max(featureLevel, event.content.featureLevel)
        if case .membership = event { membershipCount += 1 }
        if case .policy(let change) = event, change.key == .featureLevel { needsOwnBatch = true }
        if case .restoreMark = event { needsOwnBatch = true }
      }
      count += 1 + cursor.skipUsualPayments(in: span)
    }
  }
}

extension Batch {
  /// The feature level that the records need, or nil unless they are sound. Sound records are
  /// readable, match the count in the header, are of kinds allowed in a log, and include a
  /// membership change exactly if the header says so. Such a change, one of the level, and a
  /// restore mark are alone in their batches.
  var levelOfSoundRecords: Int64? {
    recordsVerdict { batch in
      guard let survey = try? RecordSurvey(batch.records), survey.count == batch.header.count,
        survey.membershipCount == (batch.header.changesMembers ? 1 : 0),
        survey.count == 1 || !(batch.header.changesMembers || survey.needsOwnBatch)
      else { return nil }
      return survey.featureLevel
    }
  }

  /// Checks the records now, so that the replica need not do it.
  package func checkRecords() { _ = levelOfSoundRecords }

  /// The feature level that this batch gives the log, or nil if it sets none.
  package var raisedLevel: Int64? {
    guard header.count == 1 else { return nil }
    let records = records
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    guard let record = try? cursor.next(in: span), record.kind == .policy,
      let change = try? PolicyChange(record.body, in: span), change.key == .featureLevel
    else { return nil }
    return change.value
  }
}
