import Bytes
import HybridTime
import Ledger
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
  /// Maximum number of events that one request reads.
  static let scannedEventsMax: UInt64 = 200_000
  /// A search in the index of a segment counts as so many events.
  static let indexSearchEvents: UInt64 = 200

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
  }

  private var isAtEnd: Bool { next == 0 || next > last }

  /// Moves to the next event that may concern the requested account, using the indexes of the
  /// sealed segments. Skipped events are not read. Stops early at ``scannedEventsMax``.
  mutating func skip<FileSystem: LogFileSystem>(with reader: LogReader<FileSystem>) throws {
    guard let account = filter.account else { return }
    while !isAtEnd, scanned < Self.scannedEventsMax {
      // An unsealed segment has no index, so it is read.
      guard let segment = reader.events(ofSegmentWith: EventSequence(next)),
        segment.first.rawValue <= next,
        let stretches = try reader.stretches(of: .account(account), in: segment.id)
      else { break }
      scanned += Self.indexSearchEvents
      if newestFirst, let found = stretches.last(where: { $0.lowerBound.rawValue <= next }) {
        next = min(next, found.upperBound.rawValue)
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
    isAtEnd ? nil : EventSequence(newestFirst ? next + 1 : next - 1)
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
    let found: [PaymentRecord]
  }

  /// Skips events of other accounts, and reads the next window.
  func step<FileSystem: LogFileSystem>(from reader: LogReader<FileSystem>) throws -> Step {
    var scan = self
    try scan.skip(with: reader)
    guard let window = scan.nextWindow() else { return Step(scan: scan, window: nil, found: []) }
    return Step(
      scan: scan, window: window, found: try Self.read(window, filter: filter, from: reader))
  }

  /// Adds the applied payments of a window to the page. `found` is in the order of the log.
  mutating func take(_ found: [PaymentRecord], of window: Window) {
    scanned += window.last.rawValue - window.first.rawValue + 1
    next = newestFirst ? window.first.rawValue - 1 : window.last.rawValue + 1
    let ordered = newestFirst ? found.reversed() : found
    let room = limit - records.count
    records.append(contentsOf: ordered.prefix(room))
    if ordered.count > room, let taken = records.last?.sequence.rawValue {
      next = newestFirst ? taken - 1 : taken + 1
    }
  }

  /// Reads the payments in a window that match a filter, in the order of the log.
  static func read<FileSystem: LogFileSystem>(
    _ window: Window, filter: Filter, from reader: LogReader<FileSystem>
  ) throws -> [PaymentRecord] {
    guard var index = try reader.index(containing: window.first) else { return [] }
    // Nil if the window ends after the log.
    let last = window.last == window.first ? index : try reader.index(containing: window.last)
    var records: [PaymentRecord] = []
    while true {
      let batches = try reader.batches(
        from: index, byteLimit: index == last ? 1 : readByteCount, through: last)
      for batch in batches { try read(batch, window, filter, into: &records) }
      guard let end = batches.last, end.header.lastSequence < window.last else { return records }
      index = end.index.next
    }
  }

  /// Size of the batches that are read at once, bytes.
  private static let readByteCount = 256 << 10

  private static func read(
    _ batch: Batch, _ window: Window, _ filter: Filter, into records: inout [PaymentRecord]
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
      guard record.isPayment, sequence >= window.first, sequence <= window.last,
        let client = try ClientRecord(record, in: span), filter.passes(client, in: span),
        let draft = client.payment(in: span)
      else { continue }
      var payment = PaymentRecord(
        draft, stamp: client.stamp, sequence: sequence, index: header.index, term: header.term)
      payment.isAmountStated = record.kind == .payment
      records.append(payment)
    }
  }
}

extension TransactionScan.Filter {
  func passes(_ payment: ClientRecord, in bytes: borrowing RawSpan) -> Bool {
    let time = payment.stamp.correctedNanoseconds
    if let fromNanoseconds, time < fromNanoseconds { return false }
    if let toNanoseconds, time >= toNanoseconds { return false }
    if let nodes, !nodes.contains(payment.stamp.node) { return false }
    return account.map { payment.concerns($0, in: bytes) } ?? true
  }
}
