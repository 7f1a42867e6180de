import Audit
import Buckets
import Bytes
import CommandKit
import SegmentLog

/// Keeps a cluster's backup in a bucket up to date. It finds the history that the log continues, or
/// begins one. Its only state is what it has read from the bucket.
final class BucketBackup {
  /// After the first time it asks whether the store still lists what was added meanwhile. After the
  /// second it begins anew, as at its start.
  private static let intervals = (look: Duration.seconds(60), start: Duration.seconds(3600))
  /// At its start it asks whether the store lists so many of the log's last objects.
  private static let listedCount = 1000

  private struct Known {
    var history: BucketHistory
    /// The history at the last look.
    var seen: (history: BucketHistory, time: ContinuousClock.Instant)
    let start = ContinuousClock.now
  }

  let client: BucketClient
  private let prefix: BucketURL
  private let trusted: String?
  private var checksAll: Bool
  private var known: Known?

  /// `trusted`: whose signatures count; nil for what the nodes say. `checksAll`: the first run
  /// reads and repairs what the bucket has.
  init(_ url: String, trusted: String?, checksAll: Bool, patience: Duration) throws(BucketError) {
    prefix = try BucketURL(url)
    client = try BucketClient(for: prefix, patience: patience)
    (self.trusted, self.checksAll) = (trusted, checksAll)
  }

  /// Adds all that was acknowledged before this call, from the first of these nodes.
  func run(from sources: [BackupSource]) async throws -> BucketHistory {
    do {
      return try await add(from: sources)
    } catch let error as BucketError {
      // A store that has failed may come back with less.
      known = nil
      throw error
    } catch let error as FileError {
      throw CommandFailure(.refused, "\(error). Set TMPDIR to a directory with room for a segment.")
    }
  }

  private func add(from sources: [BackupSource]) async throws -> BucketHistory {
    if let before = known, before.seen.time + Self.intervals.look < .now {
      let new = before.history.objects(since: before.seen.history)
      let isWhole = try before.history.folder.missing(among: new).isEmpty
      known?.seen = (before.history, .now)
      if !isWhole { Terminal.complain("warning: \(before.history.url) has lost objects.") }
      if !isWhole || before.start + Self.intervals.start < .now { known = nil }
    }
    if let history = known?.history {
      let end = try await SignedEnd(from: sources[0], trusted: trusted)
      if let added = try await add(to: history, end, sources) { return added }
      known = nil
    }
    let cluster = try await sources[0].checkpoint().1.cluster
    let folder = try ClusterFolder(of: cluster, in: prefix, client)
    let numbers = try folder.historyNumbers()
    var (histories, damage) = ([BucketHistory](), BucketError?.none)
    for number in numbers.reversed() {
      do throws(BucketError) {
        histories += try BucketHistory.newest(number, in: folder).map { [$0] } ?? []
      } catch {
        guard case .damaged = error else { throw error }
        damage = damage ?? error
      }
    }
    // After the manifests, so that those of another writer cannot be ahead of it.
    let end = try await SignedEnd(from: sources[0], trusted: trusted)
    for history in histories where history.damage == nil {
      if let added = try await add(to: history, end, sources) { return added }
    }
    let shared = try await sharedSegments(of: histories.first, with: sources[0])
    let new = BucketHistory((numbers.last ?? 0) + 1, in: folder, sharing: shared)
    guard let added = try await add(to: new, end, sources) else {
      throw SourceLost.unsound("its log has changed meanwhile.")
    }
    if !numbers.isEmpty {
      let reason = (damage ?? histories.compactMap(\.damage).first)?.failure.message
      Terminal.complain(
        "warning: \(reason ?? "the log continues no history in the bucket, as after a restore.")"
          + " \(new.url) begins, and the others stay.")
    }
    return added
  }

  /// Nil if the log does not continue the history.
  private func add(to history: BucketHistory, _ end: SignedEnd, _ sources: [BackupSource])
    async throws -> BucketHistory?
  {
    guard history.folder.url.description.hasSuffix(end.checkpoint.cluster.description) else {
      known = nil
      throw SourceLost.unreachable("it belongs to another cluster now")
    }
    var increment = BucketIncrement(sources: sources, end: end, history: history)
    guard try await increment.run() else { return nil }
    if known == nil {
      let earlier = Set(history.pieces)
      try await increment.repair(
        damaged(increment.history.pieces.filter(earlier.contains), of: history))
      known = Known(history: increment.history, seen: (history, .now))
    }
    known?.history = increment.history
    checksAll = false
    return increment.history
  }

  /// Those pieces of a history that are missing, or with `checksAll` changed.
  private func damaged(_ pieces: [LogPiece], of history: BucketHistory) throws -> [LogPiece] {
    guard checksAll else {
      let listed = history.newest == nil ? pieces[...] : pieces.suffix(Self.listedCount)
      let missing = try history.folder.missing(among: listed.map(\.object))
      return listed.filter { missing.contains($0.object) }
    }
    let meter = Terminal.meter("checked")
    meter.begin(total: pieces.reduce(0) { $0 + UInt64($1.range.count) })
    return try pieces.filter { piece in
      defer { meter.advance(by: UInt64(piece.range.count)) }
      return try !history.folder.isIntact(piece.object)
    }
  }

  /// The sealed segments of a history that the node's log has too. A segment's header has the hash
  /// of all batches before it.
  private func sharedSegments(of history: BucketHistory?, with source: BackupSource) async throws
    -> [LogPiece]
  {
    guard let history else { return [] }
    let own = Set(try await source.listed().map(\.id))
    let firsts = history.pieces.filter { $0.range.lowerBound == 0 }
    var (same, other) = (0, firsts.count)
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
