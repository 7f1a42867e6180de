import LedgerRecords
import Books
import Bytes
import HybridTime
import NodeAPI
import SegmentLog

/// Reads one page of payments. It reads the log window by window, in the requested order, until the
/// page is full, the log ends, or the maximum number of events was read.
///
/// With a selective filter one request does not read the whole log: the page may be short, and its
/// cursor continues the search. In sealed segments, only the ranges are read that contain payments
/// of the requested account.
struct TransactionScan {
  /// Number of events in one window.
  static let windowEvents: UInt64 = 4096
  /// Maximum number of events and steps that one request reads.
  static let scannedEventsMax: UInt64 = 200_000
  /// A search in the index of a segment counts as so many events.
  static let indexSearchEvents: UInt64 = 200

  /// A window ends early where its captures, refunds and groups may have so many steps.
  static let windowStepCountMax = 16_384

  /// A range of events, including both ends.
  struct Window: Sendable {
    let first: EventSequence
    let last: EventSequence
  }

  /// Conditions for the payments on the page.
  struct Filter: Sendable {
    var account: [UInt8]?
    var fromNanoseconds: Int64?
    var toNanoseconds: Int64?
    var nodes: Set<NodeID>?
  }

  let filter: Filter
  private(set) var records: [PaymentRecord] = []
  private let limit: Int
  private let newestFirst: Bool
  private let last: UInt64
  /// Next event to read, in the order of the scan. 0 or above `last` at the end.
  private var next: UInt64
  private var scanned: UInt64 = 0
  /// Number of rows of the event ``next`` that a page has taken.
  private var takenRowCount: UInt64 = 0
  /// A cursor in the middle of an event has that number above so many bits of the event.
  private static let rowShift: UInt64 = 50

  init(query: TransactionQuery, nodes: Set<NodeID>?, last: EventSequence) {
    filter = Filter(
      account: query.account, fromNanoseconds: query.fromNanoseconds,
      toNanoseconds: query.toNanoseconds, nodes: nodes)
    limit = query.limit
    newestFirst = query.newestFirst
    self.last = last.rawValue
    let cursor = query.cursor?.rawValue
    next =
      newestFirst
      ? min((cursor ?? UInt64.max) &- 1, last.rawValue) : (cursor ?? 0) &+ 1
    if cursor == 0 && newestFirst { next = 0 }
    if let cursor, (1...4096).contains(cursor >> Self.rowShift) {
      (next, takenRowCount) = (cursor & (1 << Self.rowShift - 1), cursor >> Self.rowShift)
    }
  }

  private var isAtEnd: Bool { next == 0 || next > last }

  /// Moves to the next event that may concern the requested account, using the indexes of the
  /// sealed segments. Skipped events are not read. Stops early at ``scannedEventsMax``.
  mutating func skip<FileSystem: LogFileSystem>(with reader: LogReader<FileSystem>) throws {
    guard let account = filter.account, takenRowCount == 0 else { return }
    while !isAtEnd, scanned < Self.scannedEventsMax {
      // An unsealed segment has no index, so it is read.
      guard let segment = reader.events(ofSegmentWith: EventSequence(next)),
        segment.first.rawValue <= next,
        let named = try reader.stretches(of: .account(account), in: segment.id),
        let unnamed = try reader.stretches(
          of: .account(ClientOperation.unnamedAccounts), in: segment.id)
      else { break }
      let stretches = (named + unnamed).sorted { $0.lowerBound < $1.lowerBound }
      scanned += Self.indexSearchEvents
      if newestFirst,
        let end = stretches.filter({ $0.lowerBound.rawValue <= next }).map(\.upperBound).max()
      {
        next = min(next, end.rawValue)
        break
      }
      if !newestFirst, let found = stretches.first(where: { $0.upperBound.rawValue >= next }) {
        next = max(next, found.lowerBound.rawValue)
        break
      }
      next = newestFirst ? segment.first.rawValue - 1 : segment.last.rawValue + 1
    }
  }

  /// The event after which the next page begins, in the order of the scan; nil at the end.
  var nextCursor: EventSequence? {
    if isAtEnd { return nil }
    if takenRowCount > 0 { return EventSequence(takenRowCount << Self.rowShift | next) }
    return EventSequence(newestFirst ? next + 1 : next - 1)
  }

  /// The next window to read; nil when the page is complete.
  func nextWindow() -> Window? {
    guard records.count < limit, !isAtEnd, scanned < Self.scannedEventsMax else { return nil }
    if newestFirst {
      let first = next >= Self.windowEvents ? next - Self.windowEvents + 1 : 1
      return Window(first: EventSequence(first), last: EventSequence(next))
    }
    let end = min(next + Self.windowEvents - 1, last)
    return Window(first: EventSequence(next), last: EventSequence(end))
  }

  /// The result of one window: the scan after skipping, the window, and the payments found.
  struct Step: Sendable {
    let scan: TransactionScan
    let window: Window?
    let found: Found
  }

  /// What a window has that may be on the page, in the order of the log.
  struct Found: Sendable {
    var payments: [PaymentRecord] = []
    /// The captures, refunds and groups. Only the ledger knows their rows.
    var stepped: [(logged: DecidedOperation, term: Term)] = []
    /// Most steps that these have.
    fileprivate(set) var stepCount = 0
    /// The event at which the window ends early, in the order of the scan; nil if it does not.
    fileprivate(set) var cut: EventSequence?

    /// Drops what the scan would reach after ``windowStepCountMax`` steps.
    fileprivate mutating func trim(newestFirst: Bool) {
      var kept = stepped[...]
      while stepCount > windowStepCountMax, kept.count > 1 {
        let dropped = (newestFirst ? kept.removeFirst() : kept.removeLast()).logged
        stepCount -= dropped.operation.content.stepCountMax
        cut = newestFirst ? dropped.sequence.next : EventSequence(dropped.sequence.rawValue - 1)
      }
      guard kept.count < stepped.count, let cut else { return }
      stepped = Array(kept)
      payments.removeAll { newestFirst ? $0.sequence < cut : $0.sequence > cut }
    }

    /// The rows of the applied payments, and of the steps that moved money of `account`.
    func rows(applied: [Bool], steps: [[NamedEntry]], account: [UInt8]?) -> [PaymentRecord] {
      var rows = zip(payments, applied).filter(\.1).map(\.0)
      for ((logged, term), steps) in zip(stepped, steps) {
        guard let event = logged.place else { continue }
        for (place, step) in steps.enumerated()
        where step.entry.type.movesMoney && account.map(step.concerns) ?? true {
          var row = PaymentRecord(
            logged.operation.payment(of: step), stamp: event.stamp, sequence: logged.sequence,
            index: event.index, term: term)
          (row.step, row.stepPlace) = (step.entry.step, place)
          row.isForced = logged.operation.isForced(step.entry)
          row.valueDate = logged.operation.valueDate
          rows.append(row)
        }
      }
      guard !stepped.isEmpty else { return rows }
      return rows.indices.sorted { (rows[$0].sequence, $0) < (rows[$1].sequence, $1) }.map {
        rows[$0]
      }
    }
  }

  /// Skips events of other accounts, and reads the next window.
  func step<FileSystem: LogFileSystem>(from reader: LogReader<FileSystem>) throws -> Step {
    var scan = self
    try scan.skip(with: reader)
    guard let window = scan.nextWindow() else {
      return Step(scan: scan, window: nil, found: Found())
    }
    let found = try Self.read(window, filter: filter, newestFirst: newestFirst, from: reader)
    scan.scanned += UInt64(found.stepCount)
    let kept = Window(
      first: newestFirst ? found.cut ?? window.first : window.first,
      last: newestFirst ? window.last : found.cut ?? window.last)
    return Step(scan: scan, window: kept, found: found)
  }

  /// Adds the applied payments of a window to the page. `found` is in the order of the log.
  mutating func take(_ found: [PaymentRecord], of window: Window) {
    scanned += window.last.rawValue - window.first.rawValue + 1
    let ordered = newestFirst ? found.reversed() : found
    let skipped = ordered.prefix(Int(takenRowCount)).prefix { $0.sequence.rawValue == next }.count
    let end = skipped + limit - records.count
    records.append(contentsOf: ordered.prefix(end).dropFirst(skipped))
    next = newestFirst ? window.first.rawValue - 1 : window.last.rawValue + 1
    takenRowCount = 0
    guard ordered.count > end, let taken = records.last?.sequence else { return }
    if ordered[end].sequence == taken {
      (next, takenRowCount) = (
        taken.rawValue, UInt64(ordered[..<end].count { $0.sequence == taken })
      )
    } else {
      next = newestFirst ? taken.rawValue - 1 : taken.rawValue + 1
    }
  }

  /// Reads the payments in a window that match a filter, in the order of the log.
  static func read<FileSystem: LogFileSystem>(
    _ window: Window, filter: Filter, newestFirst: Bool = false, from reader: LogReader<FileSystem>
  ) throws -> Found {
    guard var index = try reader.index(containing: window.first) else { return Found() }
    // Nil if the window ends after the log.
    let last = window.last == window.first ? index : try reader.index(containing: window.last)
    var records = Found()
    while true {
      let batches = try reader.batches(
        from: index, byteLimit: index == last ? 1 : readByteCount, through: last)
      for batch in batches {
        try read(batch, window, filter, into: &records)
        records.trim(newestFirst: newestFirst)
        if !newestFirst, records.cut != nil { return records }
      }
      guard let end = batches.last, end.header.lastSequence < window.last else { return records }
      index = end.index.next
    }
  }

  /// Size of the batches that are read at once, bytes.
  private static let readByteCount = 256 << 10

  private static func read(
    _ batch: Batch, _ window: Window, _ filter: Filter, into records: inout Found
  ) throws {
    let header = batch.header
    if let from = filter.fromNanoseconds, header.correctedMax < from { return }
    if let to = filter.toNanoseconds, header.correctedMin >= to { return }
    let bytes = batch.records
    let span = bytes.span.bytes
    var cursor = RecordCursor(span)
    var sequence = header.firstSequence
    while let record = try cursor.next(in: span) {
      defer { sequence = sequence.next }
      guard record.isPayment || record.kind?.movesMoneyInSteps == true, sequence >= window.first,
        sequence <= window.last, let client = try ClientRecord(record, in: span),
        filter.passes(client.stamp)
      else { continue }
      guard record.isPayment else {
        let logged = DecidedOperation(
          client.operation(in: span), sequence: sequence,
          place: .init(index: header.index, stamp: client.stamp), outcome: .unread)
        records.stepped.append((logged, header.term))
        records.stepCount += logged.operation.content.stepCountMax
        continue
      }
      guard filter.account.map({ client.concerns($0, in: span) }) ?? true,
        let draft = client.payment(in: span)
      else { continue }
      var payment = PaymentRecord(
        draft, stamp: client.stamp, sequence: sequence, index: header.index, term: header.term)
      if record.kind != .payment {
        let operation = client.operation(in: span)
        payment.isAmountStated = operation.content.asPayment?.balancing == nil
        (payment.valueDate, payment.isForced) = (operation.valueDate, operation.content.isForced)
      }
      records.payments.append(payment)
    }
  }
}

extension TransactionScan.Filter {
  func passes(_ stamp: Stamp) -> Bool {
    let time = stamp.correctedNanoseconds
    if let fromNanoseconds, time < fromNanoseconds { return false }
    if let toNanoseconds, time >= toNanoseconds { return false }
    return nodes?.contains(stamp.node) ?? true
  }
}
