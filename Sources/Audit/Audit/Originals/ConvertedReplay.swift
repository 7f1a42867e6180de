package import Bytes
package import Evidence
import FormatOne
import Ledger
import DerivedFiles
package import SegmentLog
import Synchronization

/// Replays a converted log from its first batch, and computes its checkpoints in both formats.
package struct ConvertedReplay<Files: LogFileSystem>: ~Copyable {
  /// For each wanted batch that was reached: its checkpoint of format 1, and the checkpoint of the
  /// converted log that says the same.
  package private(set) var translations: [LogCheckpoint: LogCheckpoint] = [:]

  private let directory: String
  private let files: Files
  private let ids: [SegmentID]
  private let wanted: Set<LogIndex>
  private let sealedThrough = SealedEnd()
  private var ledger: LedgerState
  private var history: FormatOneHistory?
  private var tree = EventTree()
  private var members: MembersReference?
  private var outcomes: [Outcome] = []

  /// The last event of the sealed segments so far. The ledger reads old payments up to there.
  private final class SealedEnd: Sendable {
    let sequence = Atomic<UInt64>(0)
  }

  /// Prepares the replay of the log in `directory`, up to the last of the `wanted` batches.
  /// `heldCount` payments stay in memory, or as many as fit if it is nil.
  package init(
    _ directory: String, wanted: Set<LogIndex>, in files: Files, holding heldCount: Int? = nil
  ) {
    let scanner = SegmentScanner(files, directory: directory)
    let last = wanted.max() ?? .zero
    let ids = ((try? scanner.segments()) ?? []).filter { $0.firstIndex <= last }
    self.directory = directory
    self.files = files
    self.ids = ids
    self.wanted = wanted
    let before = min(ids.last.flatMap(scanner.firstSequence) ?? .zero, LedgerState.sequenceMax)
    let end = sealedThrough
    let past = SealedTransactions(directory: directory, in: files, ids) {
      EventSequence(end.sequence.load(ordering: .relaxed))
    }
    ledger = LedgerState(
      for: before.rawValue + scanner.byteCount(of: ids.suffix(1)) / LedgerState.eventByteCount,
      of: past, in: files, holding: heldCount)
  }

  /// Applies the batches. Stops early at a batch that was not converted from format 1. Writes the
  /// footers of the segments that end with one of the batches `sealing`.
  package mutating func run(sealing: Set<LogIndex> = [], meter: ProgressMeter) throws(AuditError) {
    guard ids.first?.firstIndex == LogIndex(1) else { return }
    let scanner = SegmentScanner(files, directory: directory)
    meter.begin(total: scanner.byteCount(of: ids), verb: "replayed")
    for id in ids {
      let segment = try reading { () throws(LogError) in try scanner.open(id, successor: nil) }
      guard let segment, try replay(segment, sealing: sealing) else { return }
      meter.advance(by: UInt64(segment.bytes.byteCount))
    }
  }

  /// Replays one segment, and returns whether to continue with the next.
  private mutating func replay(
    _ segment: ScannedSegment, sealing: Set<LogIndex>
  ) throws(AuditError) -> Bool {
    if history == nil { history = FormatOneHistory(cluster: segment.header.clusterID) }
    let before = ledger.digest
    let last = wanted.max() ?? .zero
    tree.beginSegment()
    var keys = SegmentKeys(segment.header, .payments)
    var iterator = SegmentIterator(segment)
    var records: [UInt8] = []
    while iterator.summary.lastIndex < last {
      let header: BatchHeader?
      do { header = try iterator.next(into: &records) } catch {
        throw AuditError(error, directory: directory)
      }
      guard let header else { break }
      tree.append(iterator.leaves)
      guard try apply(header, records) else { return false }
      if !sealing.isEmpty { _ = keys.append(records.span.bytes, of: header) }
    }
    let summary = iterator.summary
    if sealing.contains(summary.lastIndex) {
      let (files, path) = (files, "\(directory)/\(segment.id.fileName)")
      let evidence = SegmentEvidence(
        ledgerBefore: before, ledgerAfter: ledger.digest, tree: tree.segment)
      let index = keys.index(through: summary.lastSequence)
      try reading { () throws(LogError) in
        try SegmentWriter.seal(files, path: path, summary, evidence, index)
      }
    } else if segment.footer == nil {
      return true
    }
    sealedThrough.sequence.store(summary.lastSequence.rawValue, ordering: .relaxed)
    return true
  }

  /// Applies a batch, or returns false if it was not converted from format 1.
  private mutating func apply(_ header: BatchHeader, _ records: [UInt8]) throws(AuditError) -> Bool
  {
    outcomes.removeAll(keepingCapacity: true)
    do throws(LedgerError) {
      try ledger.apply(
        header.context, records: records.span.bytes, outcomes: &outcomes)
    } catch {
      throw .ledger(index: header.index, error)
    }
    guard history?.append(header, records: records, outcomes: outcomes) == true else {
      return false
    }
    if header.changesMembers {
      members = MembersReference(sequence: header.firstSequence, record: records.span.bytes)
    }
    if wanted.contains(header.index), let original = history?.checkpoint {
      translations[original] = LogCheckpoint(
        cluster: original.cluster, index: header.index, hash: header.hash,
        lastSequence: header.lastSequence, root: tree.frontier.root, ledgerDigest: ledger.digest,
        members: members)
    }
    return true
  }

  private func reading<T>(_ body: () throws(LogError) -> T) throws(AuditError) -> T {
    do { return try body() } catch { throw AuditError(error, directory: directory) }
  }
}

extension [LogCheckpoint: LogCheckpoint] {
  /// Adds the translations of those checkpoints that the log in `directory` had in format 1. Such a
  /// checkpoint names no members. A log that cannot be read adds what precedes the fault.
  mutating func translate(
    _ checkpoints: [LogCheckpoint], by directory: String, in files: some LogFileSystem,
    meter: ProgressMeter
  ) {
    let wanted = Set(checkpoints.filter { $0.members == nil && self[$0] == nil }.map(\.index))
    guard !wanted.isEmpty else { return }
    var replay = ConvertedReplay(directory, wanted: wanted, in: files)
    try? replay.run(meter: meter)
    merge(replay.translations) { known, _ in known }
  }
}
