import CommandKit
import Buckets
import Evidence
import TerminalKit
import Audit
import Bytes
import SegmentLog

/// Brings one history in a bucket up to a signed checkpoint. The first node names the segments, and
/// each comes from the first node that sends it intact.
struct BucketIncrement {
  private typealias Link = FetchedPiece.Link

  /// After these numbers of manifests, their small pieces are uploaded again as one object. Reading
  /// a slowly growing segment then takes a few hundred objects instead of one per second.
  private static let mergedCounts = [4096, 64]
  private static let mergedByteCountMax = 4 << 20

  let sources: [BackupSource]
  let end: SignedEnd
  private(set) var history: BucketHistory

  /// Returns false, with nothing written, if the nodes' log does not continue the history.
  mutating func run() async throws -> Bool {
    guard let known = history.newest?.checkpoint, let last = history.pieces.last else {
      return try await addSegments(after: nil)
    }
    // Nodes that were restored have new keys.
    guard history.policy == end.policy || end.rejection(by: history.policy) == nil else {
      return false
    }
    guard end.checkpoint.index > known.index else {
      // This node's checkpoint may lack only batches without events.
      return end.checkpoint.index < known.index
        ? end.checkpoint.root == known.root : end.checkpoint.hash == known.hash
    }
    let link = Link(index: known.index, hash: known.hash)
    // A log without that segment has another history, which only the list shows.
    guard
      let tail = try? await FetchedPiece(
        of: last.segment, after: (link, last.range.upperBound), through: end.checkpoint,
        marking: nil, from: sources[0])
    else { return try await addSegments(after: link) }
    let piece = if let merged = try await merged(with: tail) { merged } else { try store(tail) }
    try finish([piece], at: tail.timeNanoseconds)
    return true
  }

  /// Returns whether the bucket's newest manifest is this history's, or a later one of the same
  /// log. If a fork has written it, readers do not find what is added here.
  func isFoundByReaders() async throws -> Bool {
    guard let own = history.newest?.checkpoint, let last = history.pieces.last,
      let stored = try history.storedCheckpoint()
    else { return false }
    guard stored.index > own.index else { return stored.hash == own.hash }
    let start: (Link, Int) = (Link(index: own.index, hash: own.hash), last.range.upperBound)
    return
      (try? await FetchedPiece(
        of: last.segment, after: start, through: stored, marking: nil, from: sources[0])) != nil
  }

  /// Copies the segment that has the history's last batch again, and all after it.
  private mutating func addSegments(after known: Link?) async throws -> Bool {
    var listed = try await sealedSegments()
    if let last = history.pieces.last {
      listed.removeAll { $0.id < last.segment || known == nil && $0.id == last.segment }
      guard known == nil || listed.first?.id == last.segment else { return false }
    }
    let meter = Terminal.meter("uploaded")
    meter.begin(total: listed.reduce(0) { $0 + $1.byteCount }, isEstimated: true)
    defer { Terminal.endProgress() }
    var pieces = [LogPiece]()
    var before = history.pieces.isEmpty ? Link() : nil
    var time = Int64(0)
    for (place, segment) in listed.enumerated() {
      let successor = listed.dropFirst(place + 1).first?.id
      let piece = try await fetch(segment, successor: successor, marking: known?.index)
      guard place > 0 || piece.marked == known else { return false }
      guard piece.before == before ?? piece.before else {
        throw SourceLost.unsound("\(segment.id) does not continue the segment before it.")
      }
      pieces.append(try store(piece, meter))
      before = piece.last
      time = piece.timeNanoseconds
    }
    try finish(pieces, at: time)
    return true
  }

  /// Returns the segments up to the checkpoint, once all but the last are sealed.
  private func sealedSegments() async throws -> [BackupSource.Listed] {
    let deadline = ContinuousClock.now + sources[0].timeout
    while true {
      let listed = try await sources[0].listed().filter { $0.id.firstIndex <= end.checkpoint.index }
      if !listed.isEmpty, listed.dropLast().allSatisfy(\.isSealed) { return listed }
      guard .now < deadline else {
        throw SourceLost.unreachable("the node has not sealed a finished segment")
      }
      try await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Downloads a segment. The last one, which has no successor, is truncated after the checkpoint.
  private func fetch(_ segment: BackupSource.Listed, successor: SegmentID?, marking: LogIndex?)
    async throws -> FetchedPiece
  {
    var lost = SourceLost?.none
    for source in sources {
      do {
        let piece =
          if let successor {
            try await FetchedPiece(
              sealed: segment, successor: successor, marking: marking, from: source)
          } else {
            try await FetchedPiece(
              of: segment.id, after: nil, through: end.checkpoint, marking: marking, from: source)
          }
        if let piece { return piece }
        // Another node may lag behind.
        if source === sources[0] { await source.reportDamage(of: segment.id) }
      } catch let error as SourceLost {
        if source === sources[0] { lost = error }
      }
    }
    throw lost
      ?? .final(CommandFailure(.refused, "no node has sent an intact copy of \(segment.id)."))
  }

  private func store(_ piece: FetchedPiece, _ meter: ProgressMeter = ProgressMeter()) throws
    -> LogPiece
  {
    let stem =
      piece.isSealed
      ? StoredObject.stem(of: piece.segment)
      : StoredObject.stem(of: piece.segment, offset: piece.offset)
    return Self.piece(try history.folder.store(piece.bytes, stem: stem, meter: meter))
  }

  private static func piece(_ object: StoredObject) -> LogPiece {
    guard let piece = LogPiece(object) else { preconditionFailure("the stem is that of a piece") }
    return piece
  }

  /// Stores the last pieces and the new one as one, if that is due.
  private func merged(with tail: FetchedPiece) async throws -> LogPiece? {
    let number = (history.newest?.number ?? 0) + 1
    for count in Self.mergedCounts where number.isMultiple(of: count) {
      let pieces = history.pieces(ofLast: count).filter { $0.segment == tail.segment }
      guard pieces.count >= 32, let start = pieces.first?.range.lowerBound,
        tail.offset + tail.bytes.byteCount - start <= Self.mergedByteCountMax
      else { continue }
      let bytes = try await sources[0].bytes(of: tail.segment, from: start)
      let isSame = pieces.allSatisfy { piece in
        let range = piece.range.lowerBound - start..<piece.range.upperBound - start
        return range.upperBound <= bytes.count
          && Digest256Hasher.digest(bytes.span.bytes.extracting(range)) == piece.object.digest
      }
      guard isSame else { continue }
      let whole =
        bytes[..<(tail.offset - start)] + tail.bytes.withBytes { $0.withUnsafeBytes { Array($0) } }
      return Self.piece(
        try history.folder.store(
          Array(whole), stem: StoredObject.stem(of: tail.segment, offset: start)))
    }
    return nil
  }

  private mutating func finish(_ pieces: [LogPiece], at time: Int64) throws {
    try history.add(
      pieces, through: end.note, end.checkpoint, timeNanoseconds: time, policy: end.policy,
      succession: end.succession)
  }

  // MARK: Repairing

  /// Stores pieces of the history again. Precondition: ``run()`` has returned true.
  mutating func repair(_ damaged: [LogPiece]) async throws {
    var tail: FetchedPiece?
    for piece in damaged {
      Terminal.complain(
        "warning: \(history.folder.url.appending(piece.object.key)) is changed or missing, and is"
          + " stored again. Find out who can write to that bucket.")
      let segment = BackupSource.Listed(
        id: piece.segment, byteCount: UInt64(piece.range.upperBound), isSealed: piece.isSealed)
      if piece.isSealed, let next = history.pieces.first(where: { $0.segment > piece.segment }) {
        let fetched = try await fetch(segment, successor: next.segment, marking: nil)
        history.replace(piece, with: try store(fetched))
        continue
      }
      if tail == nil { tail = try await fetch(segment, successor: nil, marking: nil) }
      guard let tail else { continue }
      let bytes = tail.bytes.withBytes {
        $0.extracting(piece.range.clamped(to: 0..<$0.byteCount)).withUnsafeBytes { Array($0) }
      }
      // A node's archive has the same batches in other bytes.
      guard Digest256Hasher.digest(bytes.span.bytes) == piece.object.digest else {
        return try finishRepair([try store(tail)])
      }
      history.replace(
        piece, with: Self.piece(try history.folder.store(bytes, stem: piece.object.stem)))
    }
    if history.isRepaired { try finishRepair([]) }
  }

  private mutating func finishRepair(_ pieces: [LogPiece]) throws {
    guard history.newest?.checkpoint == end.checkpoint else {
      throw SourceLost.unreachable("its checkpoint is older than the bucket's")
    }
    try finish(pieces, at: history.newest?.timeNanoseconds ?? 0)
  }
}
