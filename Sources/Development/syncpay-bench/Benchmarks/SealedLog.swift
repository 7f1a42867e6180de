import TerminalKit
import LedgerRecords
import Bytes
import HostFiles
import Ledger
import SegmentLog

/// Settings of the benchmarks that use sealed segments.
struct EvidenceSettings: Sendable {
  var events = 2_000_000
  var accounts = 1_000
  var batch = 1_000
  var load = PaymentLoad.compact
  var hasRandomIDs = false
  var hasCheckouts: Bool = false
  /// Size limit of a segment, bytes. The first batch after it is exceeded starts a new segment.
  var segmentByteCount: UInt64 = 8 << 20
  var runs = 3
  /// Number of look-ups of each kind.
  var lookups = 500
  var directory: String?
  var seed: UInt64 = 1

  static var toy: EvidenceSettings {
    var settings = EvidenceSettings()
    settings.events = 3_000
    settings.accounts = 10
    settings.batch = 100
    settings.segmentByteCount = 32 << 10
    settings.runs = 2
    settings.lookups = 5
    return settings
  }
}

/// A newly generated log. All segments except the last are sealed.
struct SealedLog {
  let directory: String
  private(set) var fileByteCount: UInt64 = 0
  private(set) var recordsByteCount: UInt64 = 0
  private(set) var lastIndex = LogIndex.zero
  private(set) var segments: [String] = []
  /// Payments sampled at regular intervals from the whole log, with their ids, times and accounts.
  private(set) var samples: [Payment] = []
  /// Number of samples in sealed segments. They come first in `samples`.
  private(set) var sealedSampleCount = 0

  /// Generates the log in `directory`.
  init(_ settings: EvidenceSettings, in directory: String) throws {
    self.directory = directory
    let files = PosixFileSystem()
    var store = try SegmentStore.open(
      files, directory: directory, clusterID: BatchMaker.cluster,
      recovery: RecoveryOptions(keys: .payments), visiting: { _ in })
    var maker = BatchMaker(
      settings.load, accounts: settings.accounts, seed: settings.seed,
      hasRandomIDs: settings.hasRandomIDs)
    var ledger = LedgerState(seed: 1)
    var outcomes: [Outcome] = []
    var first: (index: LogIndex, digest: Digest256)?
    var left = settings.events
    let step = max(1, settings.events / settings.batch / settings.lookups)
    while left > 0 {
      Terminal.progress("generating the log, \(left) payments left …")
      let made = try maker.records(min(left, settings.batch), asCheckouts: settings.hasCheckouts)
      left -= made.count
      let starts = store.currentSegmentByteCount > settings.segmentByteCount
      let batch = try maker.close(made, startsSegment: starts)
      try store.append([batch])
      if let begun = first, batch.header.startsSegment {
        try store.seal(
          segment: begun.index, ledgerBefore: begun.digest, ledgerAfter: ledger.digest)
      }
      if batch.header.startsSegment {
        first = (batch.index, ledger.digest)
        sealedSampleCount = samples.count
      }
      outcomes.removeAll(keepingCapacity: true)
      let records = batch.records
      try ledger.apply(
        batch.header.context, records: records.span.bytes, outcomes: &outcomes)
      recordsByteCount += UInt64(records.count)
      if Int(batch.index.rawValue).isMultiple(of: step) { samples.append(try Self.first(records)) }
    }
    try store.sync()
    lastIndex = store.lastIndex
    segments = try files.list(directory).filter { SegmentID(fileName: $0) != nil }
      .map { "\(directory)/\($0)" }
    for path in segments { fileByteCount += try files.open(path, .read).size() }
  }

  /// Removes the last segment, which is not sealed, and the samples from it.
  mutating func leaveSealed() throws {
    guard segments.count > 1, let last = segments.popLast() else {
      throw CommandFailure(
        .refused, "the log has no sealed segment: ask for more events, or shorter segments.")
    }
    fileByteCount -= try PosixFileSystem().open(last, .read).size()
    try PosixFileSystem().remove(last)
    samples = Array(samples.prefix(sealedSampleCount))
  }

  private static func first(_ records: [UInt8]) throws -> Payment {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    guard let record = try cursor.next(in: span),
      case .payment(let payment) = try LogEvent(record, in: span)
    else { throw CommandFailure(.refused, "a batch has no payment.") }
    return payment
  }
}
