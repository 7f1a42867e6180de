import TerminalKit
import Audit
import Bytes
import ClockAudit
import HostFiles
import Ledger
import SegmentLog

/// Settings of the benchmarks that take one log through a node's steps: replay and budget.
struct ReplaySettings: Sendable {
  var events = 2_000_000
  var accounts = 1_000
  var batch = 1_000
  var runs = 3
  /// Directory in which the log is kept for later runs. If nil, it is generated and removed
  /// afterwards.
  var directory: String?
  var seed: UInt64 = 1

  static var toy: ReplaySettings {
    var settings = ReplaySettings()
    settings.events = 2_500
    settings.accounts = 10
    settings.batch = 100
    settings.runs = 2
    return settings
  }
}

/// Replays a log to account balances, and measures the individual steps.
struct ReplayBenchmark: Sendable {
  /// Measured times of all runs.
  private struct Times {
    var recovery: [Took] = []
    var recoveryAlone: [Took] = []
    var audit: [Took] = []
    var auditAlone: [Took] = []
    var parts: [PartTimes] = []
  }

  private struct PartTimes {
    var apply = Took()
    var hash = Took()
    var decode = Took()
  }

  private let settings: ReplaySettings

  init(_ settings: ReplaySettings) { self.settings = settings }

  func run() throws -> BenchSection {
    guard let directory = settings.directory else {
      let scratch = try ScratchDirectory()
      defer { scratch.remove() }
      return try measure(try ReplayLog(settings, in: scratch.path))
    }
    try PosixFileSystem().createDirectory(directory)
    return try measure(try ReplayLog(settings, in: directory))
  }

  private func measure(_ log: ReplayLog) throws -> BenchSection {
    var times = Times()
    var digests: [Digest256] = []
    for run in 1...settings.runs {
      Terminal.progress("replay: run \(run) of \(settings.runs) …")
      let (files, alone) = (PosixFileSystem(), PosixFileSystem(isAlone: true))
      times.recovery.append(try took { digests.append(try recover(log, files)) })
      times.recoveryAlone.append(try took { digests.append(try recover(log, alone)) })
      times.audit.append(try took { digests.append(try audit(log, files)) })
      times.auditAlone.append(try took { digests.append(try audit(log, alone)) })
      times.parts.append(try parts(log))
    }
    var section = section(log, times)
    if let first = digests.first, digests.contains(where: { $0 != first }) {
      section.failures.append("Replays of the same log gave different ledgers.")
    }
    return section
  }

  /// Replays like a starting node: verifies and applies the whole log.
  private func recover(_ log: ReplayLog, _ files: PosixFileSystem) throws -> Digest256 {
    var ledger = LedgerState(seed: 1)
    var outcomes: [Outcome] = []
    let store = try SegmentStore.openItemwise(
      files, directory: log.directory, clusterID: BatchMaker.cluster, recovery: RecoveryOptions()
    ) { item in
      switch item {
      case .segment(_, let byteCount, _): ledger.reserve(forFileOf: byteCount)
      case .upcoming(let batches):
        ledger.beginRun()
        for batch in batches {
          let header: BatchHeader = batch.header
          let records: [UInt8] = batch.records
          ledger.addToRun(
            first: header.firstSequence, count: header.count, records: records.span.bytes,
            batchHash: header.hash)
        }
      case .batch(let batch): try ledger.apply(batch, &outcomes)
      }
    }
    _ = store.lastIndex
    try requireAll(ledger.counts.applied)
    return ledger.digest
  }

  /// Replays like `syncpay-audit replay`.
  private func audit(_ log: ReplayLog, _ files: PosixFileSystem) throws -> Digest256 {
    let agreed = try AgreedLog([log.directory], in: files)
    let summary = try agreed.replaySummary(through: agreed.lastIndex)
    try requireAll(summary.counts.applied)
    return summary.ledgerDigest
  }

  private func requireAll(_ applied: UInt64) throws(CommandFailure) {
    guard applied == UInt64(settings.events) else {
      throw CommandFailure(.refused, "\(applied) of \(settings.events) payments were applied.")
    }
  }

  /// Measures applying, hashing and decoding separately over the same batches.
  private func parts(_ log: ReplayLog) throws -> PartTimes {
    var ledger = LedgerState(seed: 1)
    var outcomes: [Outcome] = []
    var times = PartTimes()
    let decoder = try FrameDecoder(byteCountMax: SegmentFormat.recordsByteCountMax)
    _ = try SegmentStore.open(
      PosixFileSystem(), directory: log.directory, clusterID: BatchMaker.cluster
    ) { batch in
      times.apply += try took { try ledger.apply(batch, &outcomes) }
      let records = batch.records
      times.hash += took { _ = Digest256Hasher.digest(records.span.bytes) }
      times.decode += try took { try decoder.decodeRecords(of: batch) }
    }
    return times
  }

  private func section(_ log: ReplayLog, _ times: Times) -> BenchSection {
    var section = BenchSection(
      name: "replay",
      settings: [
        .count("events", settings.events), .count("accounts", settings.accounts),
        .count("batch_events", settings.batch), .count("runs", settings.runs),
        .count("records_bytes", log.recordsByteCount), .count("file_bytes", log.fileByteCount),
      ])
    section.results = [
      row("recovery", log, times.recovery),
      row("recovery, one core", log, times.recoveryAlone),
      row("audit", log, times.audit), row("audit, one core", log, times.auditAlone),
      row("apply alone", log, times.parts.map(\.apply)),
      row("SHA-256 alone", log, times.parts.map(\.hash)),
      row("LZ4 alone", log, times.parts.map(\.decode)),
    ]
    section.limits = [
      .count("events_per_second_min", 6_000_000), .count("on_one_core_min", 4_000_000),
    ]
    section.notes.append(
      "Medians. MB are uncompressed records. The individual steps run over batches that were just "
        + "read, so their bytes are in the processor cache.")
    return section
  }

  private func row(_ name: String, _ log: ReplayLog, _ times: [Took]) -> [Field] {
    let median = Spread(times.map(\.wall)).median
    return [.text("path", name)] + times.rateFields(events: settings.events)
      + [.real("mb_per_second", Double(log.recordsByteCount) / median / 1e6)]
  }
}

extension LedgerState {
  fileprivate mutating func apply(
    _ batch: Batch, _ outcomes: inout [Outcome]
  ) throws(LedgerError) {
    outcomes.removeAll(keepingCapacity: true)
    let records = batch.records
    try apply(
      batch.header.context, records: records.span.bytes, outcomes: &outcomes)
  }
}

extension FrameDecoder {
  fileprivate func decodeRecords(of batch: Batch) throws {
    let count = try batch.bytes.withUnsafeBytes { bytes in
      try decode(UnsafeRawBufferPointer(rebasing: bytes[BatchHeader.byteCount...]))
    }
    guard count == batch.records.count else {
      throw CommandFailure(.refused, "a frame decodes wrongly.")
    }
  }
}
