import LedgerRecords
import Audit
import Bytes
import HybridTime
import Ledger
import PlainText
import SegmentLog

/// What a backup has after the checkpoint at which a restore stops. The restored ledger knows none
/// of it: these ids can be used again, these periods are open, and these keys are valid.
package struct LeftOut: Sendable {
  /// An applied closing.
  package struct Closing: Sendable {
    package let id: String
    /// The last day that the closing has closed.
    package let through: String
  }

  private static let firstIDCountMax = 20

  /// The number of operations, without repetitions of an id.
  package private(set) var operationCount = 0
  /// The number of omitted operations that were applied.
  package private(set) var appliedCount = 0
  /// The ids of the first omitted operations.
  package private(set) var firstIDs: [String] = []
  package private(set) var closings: [Closing] = []
  /// Why the list may lack the end of the backup, or nil if it is complete.
  package private(set) var unread: String?
  /// The permissions and keys where the restore stops, and at the end of what could be read.
  private var restoredAccess = AccessTable()
  private var newestAccess = AccessTable()

  /// Replays a log, and writes the operations after batch `last` to `path`. The log should reach
  /// batch `end`.
  init<Files: LogFileSystem>(
    of log: AgreedLog<Files>, after last: LogIndex, end: LogIndex, unread: String?, to path: String
  ) throws(BackupProblem) {
    self.unread = unread
    let file = try backing { () throws(FileError) in try log.files.open(path, .create) }
    var json = JSONWriter()
    var offset = UInt64(0)
    var failure = FileError?.none
    do throws(AuditError) {
      let replayed = try log.replay(through: end, listing: .none) {
        header, records, outcomes, ledger in
        newestAccess = ledger.cluster.access
        guard header.index > last else {
          restoredAccess = newestAccess
          return .proceed
        }
        var events = AppliedEvents(records, outcomes)
        while let event = events.next(in: records, of: ledger) {
          guard let operation = event.operation(in: records), event.outcome.code != .duplicate
          else { continue }
          take(operation, event, at: event.stamp(in: records).correctedNanoseconds, &json)
        }
        do throws(FileError) { try file.write(json.bytes.span.bytes, at: offset) } catch {
          failure = error
          return .stop
        }
        offset += UInt64(json.bytes.count)
        json.removeAll()
        return .proceed
      }
      if replayed.index < end {
        self.unread = unread ?? log.base.fault?.sentence ?? "It is truncated."
      }
    } catch {
      self.unread = unread ?? error.description
    }
    if let failure { throw .audit(.file(failure)) }
    try backing { () throws(FileError) in try file.sync() }
  }

  private mutating func take(
    _ operation: ClientOperation, _ event: AppliedEvent, at time: Int64, _ json: inout JSONWriter
  ) {
    let isApplied = event.outcome.code == .applied
    operationCount += 1
    appliedCount += isApplied ? 1 : 0
    if firstIDs.count < Self.firstIDCountMax { firstIDs.append(operation.id.text) }
    if isApplied, let closing = operation.content.closing {
      closings.append(Closing(id: operation.id.text, through: "\(closing.through)"))
    }
    json.beginObject()
    json.key("sequence")
    json.verbatim(String(event.sequence.rawValue).utf8)
    json.key("time")
    json.string { TimeText.append(nanoseconds: time, decimals: 9, to: &$0) }
    json.key("transaction_id")
    json.string(utf8: operation.id.bytes)
    json.key("type")
    json.string(operation.typeName)
    json.key("status")
    json.string(event.outcome.code.isRejection ? "rejected" : event.outcome.code.name)
    json.key("request")
    OperationRequest(operation).write(to: &json)
    json.endObject()
    json.endLine()
  }

  /// What the restored ledger allows, and the backup's end does not.
  package var revivedAccess: [String] {
    guard restoredAccess.hasHadPrincipal else {
      return newestAccess.hasHadPrincipal
        ? ["access without credentials, at nodes that do not set http.authentication"] : []
    }
    let keys: [String] = restoredAccess.keys.values.filter { newestAccess.keys[$0.id] != $0 }
      .map { "the API key \(APIKey.text(ofID: $0.id)) of \($0.principal)" }
    let permissions: [String] = restoredAccess.rules.flatMap { principal, rules in
      rules.filter { !newestAccess.grants($0.role, to: principal, for: $0.prefix) }
        .map { "the permission \($0.text) of \(principal)" }
    }
    return (keys + permissions).sorted()
  }

  /// Throws if a revocation is omitted, or may be.
  func requireNoRevocation() throws(BackupProblem) {
    guard revivedAccess.isEmpty else {
      throw .revives("it revives \(revivedAccess.joined(separator: ", ")).")
    }
    guard let unread, !restoredAccess.isEmpty else { return }
    throw .revives("the rest of the backup cannot be read, and may revoke keys. \(unread)")
  }

  /// Throws if a closing is omitted, or may be.
  func requireNoClosing() throws(BackupProblem) {
    guard unread != nil || !closings.isEmpty else { return }
    let named = closings.map { "through \($0.through) (\($0.id))" }.joined(separator: ", ")
    let known = "it omits \(ReportText.count(closings.count, "closing")): \(named)."
    let unknown = unread.map {
      "the rest of the backup cannot be read, and may contain a period closing. \($0)"
    }
    throw .reopens(closings.isEmpty ? unknown ?? known : known)
  }
}
