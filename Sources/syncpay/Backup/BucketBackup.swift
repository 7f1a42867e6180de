import Buckets
import Bytes
import CommandKit
import SegmentLog

/// Keeps a cluster's backup in a bucket up to date. It finds the history that the log continues, or
/// begins one. Its only state is what it has read from the bucket.
final class BucketBackup {
  /// After this time it asks whether the bucket still has its last manifest as the newest.
  private static let lookInterval = Duration.seconds(60)

  let client: BucketClient
  private let prefix: BucketURL
  private let trusted: String?
  private var checksAll: Bool
  private var known: (history: BucketHistory, lookedAt: ContinuousClock.Instant)?

  /// `trusted`: whose signatures count; nil for what the nodes say. `checksAll`: the first run
  /// reads and repairs what the bucket has.
  init(_ url: String, trusted: String?, checksAll: Bool) throws(BucketError) {
    prefix = try BucketURL(url)
    client = try BucketClient(for: prefix)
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
    if let (history, lookedAt) = known, lookedAt + Self.lookInterval < .now {
      known = try history.isCurrent() ? (history, .now) : nil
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
    if checksAll { try await increment.repair() }
    checksAll = false
    known = (increment.history, known?.lookedAt ?? .now)
    return increment.history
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
