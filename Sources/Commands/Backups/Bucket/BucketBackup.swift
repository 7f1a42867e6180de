import CommandKit
import Evidence
import TerminalKit
import Audit
package import Buckets
import Bytes
import LedgerRecords
import SegmentLog

/// Keeps a cluster's backup in a bucket up to date. It finds the history that the log continues, or
/// begins one. Its only state is what it has read from the bucket.
package final class BucketBackup {
  /// The first interval is between checks that the store still lists recent uploads. The second is
  /// between full rereads of the bucket's state.
  private static let intervals = (look: Duration.seconds(60), start: Duration.seconds(3600))
  /// How often an idle uploader checks whether a forked cluster has written to its history.
  private static let forkInterval: Duration = .seconds(10)

  /// Another writer has added a manifest that is not known to be of this log.
  private struct OtherWriterError: Error {}

  private struct Known {
    var history: BucketHistory
    /// The history as it was at the last check.
    var seen: (history: BucketHistory, time: ContinuousClock.Instant)
    let start = ContinuousClock.now
    /// When the uploader last confirmed that readers find this history.
    var found: ContinuousClock.Instant = .now
    /// An object of the log that is in cold storage, if there is one.
    var cold: StoredObject?
  }

  package let client: BucketClient
  private let prefix: BucketURL
  private let trusted: String?
  private var checksAll: Bool
  private var allowsNewLedger: Bool
  private var known: Known?
  /// Whether a run has reached the end of its uploads.
  package private(set) var hasUploaded: Bool = false
  /// The last event in the bucket.
  package var lastSequence: UInt64? { known?.history.newest?.checkpoint.lastSequence.rawValue }

  /// Creates an uploader. `trusted` is the trust policy, or nil to use the nodes' own. With
  /// `checksAll`, the first run reads and repairs the whole bucket. With `allowsNewLedger`, it may
  /// start the history of another ledger.
  package init(
    _ prefix: BucketURL, _ client: BucketClient, trusted: String?, checksAll: Bool,
    allowsNewLedger: Bool
  ) {
    self.prefix = prefix
    self.client = client
    self.allowsNewLedger = allowsNewLedger
    self.trusted = trusted
    self.checksAll = checksAll
  }

  /// Uploads everything that was acknowledged before this call, and moves the node that served it
  /// to the front. Without a majority, it uploads what was already signed and then throws.
  package func run(from sources: inout [BackupSource]) async throws -> BucketHistory {
    let history: BucketHistory
    do {
      (history, sources) = try await sources.withFirstThatServes {
        (try await run(from: $0, isCurrent: true), $0)
      }
    } catch let failure as CommandFailure where failure.reason == .unreachable {
      var saved: UInt64?
      for source in sources {
        if (try? await run(from: [source], isCurrent: false)) != nil { saved = lastSequence }
      }
      guard let saved else { throw failure }
      throw CommandFailure(
        .unreachable,
        "the bucket has all signed events, up to event \(saved), but \(failure.message)"
      )
    }
    guard let cold = known?.cold else { return history }
    throw CommandFailure(
      .refused,
      "the new events are uploaded, but a restore would fail: "
        + "\(history.folder.url.appending(cold.key)) is in cold storage. Remove the lifecycle "
        + "rule, and upload such objects again with --check-all.")
  }

  private func run(from sources: [BackupSource], isCurrent: Bool) async throws -> BucketHistory {
    do {
      for _ in 0..<4 {
        do { return try await add(from: sources, isCurrent: isCurrent) } catch is OtherWriterError {
          known = nil
        }
      }
      throw BucketError.unreachable(
        "the store does not list the new manifest, or another log writes to \(prefix)."
      )
    } catch let error as BucketError {
      // A store that has failed may have lost objects when it returns.
      known = nil
      throw error
    } catch let error as FileError {
      throw CommandFailure(.refused, "\(error). Set TMPDIR to a directory with room for a segment.")
    }
  }

  private func add(from sources: [BackupSource], isCurrent: Bool) async throws -> BucketHistory {
    if let before = known, before.seen.time + Self.intervals.look < .now {
      let new = before.history.objects(since: before.seen.history)
      let isWhole = try before.history.folder.survey(new).missing.isEmpty
      known?.seen = (before.history, .now)
      if !isWhole {
        Terminal.complain(
          "warning: \(before.history.url) has lost objects that were uploaded earlier.")
      }
      if !isWhole || before.cold != nil || before.start + Self.intervals.start < .now {
        known = nil
      }
    }
    if let history = known?.history {
      let end = try await SignedEnd(from: sources[0], trusted: trusted, isCurrent: isCurrent)
      if let added = try await add(to: history, end, sources) { return added }
      known = nil
    }
    let cluster = try await sources[0].checkpoint().1.cluster
    let folder = try ClusterFolder(of: cluster, in: prefix, client)
    let numbers = try folder.historyNumbers()
    var histories = [BucketHistory]()
    var damage = BucketError?.none
    for number in numbers.reversed() {
      do throws(BucketError) {
        histories += try BucketHistory.newest(number, in: folder).map { [$0] } ?? []
      } catch {
        guard case .damaged = error else { throw error }
        damage = damage ?? error
      }
    }
    // Fetch the checkpoint after the manifests, so that another writer's manifests cannot be ahead
    // of it.
    let end = try await SignedEnd(from: sources[0], trusted: trusted, isCurrent: isCurrent)
    for history in histories where history.damage == nil {
      guard let added = try await add(to: history, end, sources) else { continue }
      warnIfAbandoned(added, among: histories)
      return added
    }
    let shared = try await sharedSegments(of: histories.first, with: sources[0])
    if shared.isEmpty, !allowsNewLedger {
      try await requireKnownLedger(end, histories, in: folder, sources[0])
    }
    // A node that is cut off has an old checkpoint, which looks like that of a restored log.
    guard
      isCurrent
        || histories.allSatisfy({ $0.newest?.checkpoint.index ?? .zero < end.checkpoint.index })
    else { throw SourceLost.unreachable("the node's log is shorter than the bucket's") }
    let new = BucketHistory((numbers.last ?? 0) + 1, in: folder, sharing: shared)
    guard let added = try await add(to: new, end, sources) else {
      throw SourceLost.unsound("its log has changed meanwhile.")
    }
    if !numbers.isEmpty {
      let reason = (damage ?? histories.compactMap(\.damage).first)?.failure.message
      Terminal.complain(
        "warning: "
          + "\(reason ?? "the log continues no history in the bucket, as after a restore.") "
          + "\(new.url) begins, and the earlier histories are kept.")
    }
    warnIfAbandoned(added, among: histories)
    return added
  }

  /// Warns if a restore that is given only the prefix would not choose this history.
  private func warnIfAbandoned(_ own: BucketHistory, among histories: [BucketHistory]) {
    guard let later = histories.first(where: { $0.marks.supersedes(own.marks) }) else { return }
    Terminal.complain(
      "warning: a restore from \(prefix) will not choose this backup, because \(later.summary). "
        + "If that restored cluster was given up, restore from \(own.url), or use another prefix.")
  }

  /// Throws if the log shares no batch with what the bucket has under its cluster's name.
  private func requireKnownLedger(
    _ end: SignedEnd, _ histories: [BucketHistory], in folder: ClusterFolder, _ source: BackupSource
  ) async throws {
    let bytes: [UInt8] = try await source.bytes(of: SegmentID(LogIndex(1)), from: 0)
    guard let own = ClusterFolder.ledger(beginningWith: bytes) else {
      throw SourceLost.unsound("its first segment is corrupted.")
    }
    let stored: Set<Digest256> = try folder.ledgers()
    // If the bucket has lost the log's beginning, compare the signers instead.
    let isSigned: Bool =
      histories.isEmpty || histories.contains { end.rejection(by: $0.policy) == nil }
    guard !stored.contains(own), !stored.isEmpty || !isSigned else { return }
    throw BucketError.refused(
      "\(folder.url) has another ledger with this cluster's name, so nothing is uploaded. "
        + "If these nodes replace lost ones, stop them, and restore them from the bucket. If "
        + "you intend a new ledger, use another prefix, or pass --new-ledger.")
  }

  /// Extends a history, or returns nil if the log does not continue it.
  private func add(to history: BucketHistory, _ end: SignedEnd, _ sources: [BackupSource])
    async throws -> BucketHistory?
  {
    guard history.folder.url.description.hasSuffix(end.checkpoint.cluster.description) else {
      known = nil
      throw SourceLost.unreachable("it belongs to another cluster now")
    }
    var increment = BucketIncrement(sources: sources, end: end, history: history)
    // Check for a fork's manifests before the upload, which would hide them, and after it, in case
    // they were written concurrently.
    let isNew: Bool = end.checkpoint.index > history.newest?.checkpoint.index ?? .zero
    if let found = known?.found, isNew || found + Self.forkInterval < .now {
      guard try await increment.isFoundByReaders() else { throw OtherWriterError() }
      known?.found = .now
    }
    guard try await increment.run() else { return nil }
    if known == nil {
      let pieces: [LogPiece] = increment.history.pieces.filter(Set(history.pieces).contains)
      let (missing, cold) = try history.folder.survey(checksAll ? [] : pieces.map(\.object))
      try await increment.repair(
        checksAll
          ? corruptedPieces(pieces, of: history) : pieces.filter { missing.contains($0.object) })
      // The credentials, or their KMS key, may allow writing and not reading.
      let old: Set<LogPiece> = Set(history.pieces)
      if let new = increment.history.pieces.first(where: { !old.contains($0) }) {
        _ = try history.folder.read(new.object, 0..<1)
      }
      known = Known(history: increment.history, seen: (history, .now), cold: cold)
    }
    if increment.history.newest != history.newest, try await !increment.isFoundByReaders() {
      throw OtherWriterError()
    }
    known?.history = increment.history
    checksAll = false
    allowsNewLedger = false
    hasUploaded = true
    return increment.history
  }

  /// Reads pieces of a history, and returns those that are missing, changed or unreadable.
  private func corruptedPieces(_ pieces: [LogPiece], of history: BucketHistory) throws -> [LogPiece]
  {
    let meter = Terminal.meter("checked")
    meter.begin(total: pieces.reduce(0) { $0 + UInt64($1.range.count) })
    return try pieces.filter { piece in
      defer { meter.advance(by: UInt64(piece.range.count)) }
      return try !history.folder.isIntact(piece.object)
    }
  }

  /// Returns the sealed segments of a history that the node's log has too. A segment's header has
  /// the hash of all batches before it.
  private func sharedSegments(of history: BucketHistory?, with source: BackupSource) async throws
    -> [LogPiece]
  {
    guard let history else { return [] }
    let own = Set(try await source.listed().map(\.id))
    let firsts = history.pieces.filter { $0.range.lowerBound == 0 }
    var same = 0
    var other = firsts.count
    while other - same > 1 {
      let middle = (same + other) / 2
      let piece = firsts[middle]
      let stored = try? history.folder.read(piece.object, 0..<SegmentHeader.byteCount)
      let bytes =
        own.contains(piece.segment) ? try await source.bytes(of: piece.segment, from: 0) : []
      if let stored, bytes.starts(with: stored) { same = middle } else { other = middle }
    }
    return Array(firsts.prefix(same).prefix(while: \.isSealed))
  }
}
