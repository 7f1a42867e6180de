import LedgerRecords
import Audit
import Bytes
import Ledger
import Reports

/// Chooses the rows of a timeline by their kind and their account. It must see every event.
struct TimelineRows {
  private let account: [UInt8]?
  private let showsAll: Bool
  /// Nil unless particular operations are asked for.
  private let filter: EventFilter?
  /// The sequences of the operations that its search has found; nil if it has none.
  var found: PositionSet?
  private var reader = EventRowReader()
  private var trail = AccountTrail()
  /// The number of events of the requested account that were read, shown or not.
  private(set) var concerningCount: UInt64 = 0

  init(_ options: TimelineOptions) {
    account = options.account
    showsAll = options.showsAll
    filter = options.isSelective ? options.filter : nil
  }

  /// Returns whether events of this kind and outcome are shown.
  func isListed(_ event: AppliedEvent) -> Bool {
    showsAll || filter != nil || event.record.isPayment || event.movesMoney
      || event.outcome.code.isRejection
      || event.record.kind == .restoreMark
  }

  /// Returns the rows of the next event: nil if it is not shown, and no rows if its record alone
  /// has all details.
  mutating func rows(
    of event: AppliedEvent, in records: borrowing RawSpan, _ ledger: borrowing LedgerState
  ) -> [EventRow]? {
    if let account {
      guard concerns(account, event, in: records, ledger) else { return nil }
      concerningCount += 1
    }
    guard isListed(event), filter?.matches(event.record, in: records) != false,
      found?.contains(Int(event.sequence.rawValue)) != false
    else { return nil }
    guard event.hasEntries || event.outcome.movedMinorUnits != nil else { return [] }
    let whole = showsAll ? reader.row(of: event, in: records, ledger) : EventRow(event, ledger)
    guard event.movesMoney, let operation = event.operation(in: records) else { return [whole] }
    var rows = whole.divided(operation, showsAll: showsAll)
    if let account {
      rows = rows.filter { row in
        row.steps.contains { $0.concerns(account) }
          || row.content(of: operation).accounts.contains { $0.name == account }
      }
    }
    return rows.isEmpty ? nil : rows
  }

  private mutating func concerns(
    _ account: [UInt8], _ event: AppliedEvent, in records: borrowing RawSpan,
    _ ledger: borrowing LedgerState
  ) -> Bool {
    guard let client = event.client(in: records) else {
      return !ledger.entries(of: event, concerning: account).isEmpty
    }
    return trail.follows(
      client, event.record, of: account, in: records, isFirst: event.outcome.original == .zero)
  }
}
