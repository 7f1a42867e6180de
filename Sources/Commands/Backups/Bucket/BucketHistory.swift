package import Buckets
package import Bytes
package import Evidence
import SegmentLog

/// One history of a cluster's log in a bucket, as far as one of its manifests reaches.
///
/// The base of manifest n is n without its lowest bit, as in a Fenwick tree. So a reader needs at
/// most log2(n) + 1 manifests, and most manifests list one or two objects.
package struct BucketHistory: Sendable {
  private typealias Link = (object: StoredObject, manifest: BucketManifest)

  /// The maximum length of a chain of base manifests, which exceeds the number of bits in a
  /// manifest's number.
  private static let chainCountMax = 64
  /// The maximum number of corrupted manifests that are skipped.
  private static let skippedCountMax = 64

  package let folder: ClusterFolder
  /// Counts the histories of the cluster from 1.
  package let number: Int
  /// The objects of the log, in its order. Invariant: without gaps.
  package private(set) var pieces: [LogPiece] = []
  /// The trust policy as text, or empty before the first manifest.
  package private(set) var policy = ""
  /// The signed membership changes as text.
  package private(set) var succession: String?
  /// Why a newer manifest, or its log, cannot be read, or nil if there is none.
  package private(set) var damage: BucketError?
  /// The corrupted objects without which the history has been read.
  package private(set) var losses: [BucketError] = []
  /// Whether the manifests name an object that ``pieces`` no longer has.
  package private(set) var isRepaired = false
  /// The newest manifest and its bases, the oldest first.
  private var manifestChain: [Link] = []

  /// Creates a history without a manifest, which begins with these sealed segments.
  package init(_ number: Int, in folder: ClusterFolder, sharing pieces: [LogPiece] = []) {
    self.folder = folder
    self.number = number
    self.pieces = pieces
  }

  /// The newest manifest.
  package var newest: BucketManifest? { manifestChain.last?.manifest }

  /// The name by which commands read the history.
  package var url: BucketURL { folder.url.appending(ClusterFolder.name(ofHistory: number)) }

  /// The name by which commands read the history as it is now.
  package var fixedURL: BucketURL {
    manifestChain.last.map { folder.url.appending($0.object.key) } ?? url
  }

  // MARK: Reading

  /// Reads the newest manifest whose bases are intact. Returns nil if there is no manifest at all.
  /// With `salvages`, only that manifest and the log's objects are needed. Such a history is for
  /// reading only.
  package static func newest(_ number: Int, in folder: ClusterFolder, salvages: Bool = false)
    throws(BucketError)
    -> BucketHistory?
  {
    var start = String?.none
    var damage = BucketError?.none
    for _ in 0..<skippedCountMax {
      guard let object = try folder.firstManifest(of: number, after: start) else { break }
      var history = BucketHistory(number, in: folder)
      var reached = object
      do throws(BucketError) {
        try history.read(&reached, salvages: salvages)
        history.damage = damage
        return history
      } catch {
        guard case .damaged = error else { throw error }
        // All manifests between the two have the corrupted one among their bases.
        (start, damage) = (max(reached.key, object.key), damage ?? error)
      }
    }
    if let damage { throw damage }
    return nil
  }

  /// Reads a manifest and its bases. `reached` is set to the last one that was requested.
  mutating func read(_ reached: inout StoredObject, salvages: Bool = false) throws(BucketError) {
    let object = reached
    let newest = try folder.manifest(reached)
    manifestChain = [(object, newest)]
    func text(_ object: StoredObject?) throws(BucketError) -> String? {
      do { return try object.map(folder.content).map { String(decoding: $0, as: UTF8.self) } } catch
      {
        guard salvages, case .damaged = error else { throw error }
        losses.append(error)
        return nil
      }
    }
    policy = try text(newest.policy) ?? ""
    succession = try text(newest.succession)
    while let base = manifestChain[0].manifest.base, manifestChain.count < Self.chainCountMax,
      pieces.isEmpty
    {
      reached = base
      do { manifestChain.insert((base, try folder.manifest(base)), at: 0) } catch {
        var later: [LogPiece] = []
        later.add(manifestChain.flatMap(\.manifest.pieces))
        guard salvages, case .damaged = error, let first = later.first,
          let found = try folder.pieces(
            before: (first.segment, first.range.lowerBound), hash: try folder.hash(before: first))
        else { throw error }
        pieces = found + later
        losses.append(error)
      }
    }
    reached = object
    let hasBeginning: Bool = !pieces.isEmpty || manifestChain[0].manifest.base == nil
    if pieces.isEmpty { pieces.add(manifestChain.flatMap(\.manifest.pieces)) }
    let isWhole = zip(pieces, pieces.dropFirst()).allSatisfy { one, next in
      one.segment == next.segment
        ? one.range.upperBound == next.range.lowerBound
        : one.segment < next.segment && next.range.lowerBound == 0
    }
    guard isWhole, pieces.first?.range.lowerBound == 0, hasBeginning else {
      throw folder.damage(of: object, "the manifest's objects do not form a log")
    }
  }

  /// Looks for other objects with the batches of corrupted ones, such as those of a second writer.
  /// False if there are none.
  mutating func avoid(_ damaged: Set<StoredObject>) throws(BucketError) -> Bool {
    guard let place = pieces.lastIndex(where: { damaged.contains($0.object) }) else { return false }
    let own = pieces[place]
    let next = pieces.dropFirst(place + 1).first
    guard
      let found = try folder.pieces(
        before: next.map { ($0.segment, $0.range.lowerBound) } ?? (
          own.segment, own.range.upperBound
        ),
        hash: try next.map(folder.hash(before:)) ?? newest?.checkpoint.hash,
        known: Array(pieces.prefix { !damaged.contains($0.object) }), avoiding: damaged)
    else { return false }
    pieces.replaceSubrange(...place, with: found)
    return true
  }

  /// Returns the history as of its last upload before a corrupted segment was sealed. That upload
  /// has the segment's batches in other objects. Returns nil if there is no such upload.
  func earlier(avoiding damaged: [StoredObject: BucketError]) throws(BucketError) -> BucketHistory?
  {
    guard let place = pieces.firstIndex(where: { damaged[$0.object] != nil }),
      pieces[place].isSealed, let next = pieces.dropFirst(place + 1).first,
      let last = try manifest(through: next.segment.firstIndex.previous),
      last.manifest.checkpoint.index >= pieces[place].segment.firstIndex
    else { return nil }
    var history = BucketHistory(number, in: folder)
    var object = last.object
    let isRead: Void? = try unlessDamaged { () throws(BucketError) in
      try history.read(&object, salvages: true)
    }
    history.damage = damaged[pieces[place].object]
    return isRead == nil ? nil : history
  }

  /// Returns the checkpoint of the last intact manifest at or before a batch.
  package func checkpoint(through index: LogIndex) throws(BucketError) -> SignedNote? {
    try manifest(through: index)?.manifest.note
  }

  private func manifest(through index: LogIndex) throws(BucketError) -> Link? {
    var start = "\(ClusterFolder.name(ofHistory: number))/\(BucketManifest.position(of: index))"
    while let object = try folder.firstManifest(of: number, after: start) {
      let manifest = try unlessDamaged { () throws(BucketError) in try folder.manifest(object) }
      if let manifest { return (object, manifest) }
      start = object.key
    }
    return nil
  }

  /// Returns the checkpoint that a reader finds now. Another writer may have added it.
  package func storedCheckpoint() throws(BucketError) -> LogCheckpoint? {
    guard let object = try folder.firstManifest(of: number) else { return nil }
    if object == manifestChain.last?.object { return newest?.checkpoint }
    return try unlessDamaged { () throws(BucketError) in try folder.manifest(object).checkpoint }
  }

  /// Returns an object that continues the log beyond the newest manifest.
  package func continuation() throws(BucketError) -> BucketURL? {
    guard let last = pieces.last else { return nil }
    let next: String = StoredObject.stem(of: last.segment, offset: last.range.upperBound)
    let sealed: [StoredObject] =
      number == 1 ? try folder.objects(startingWith: StoredObject.stem(of: last.segment)) : []
    return (try folder.objects(startingWith: next) + sealed).first.map {
      folder.url.appending($0.key)
    }
  }

  /// Returns the objects that a reader needs, except for the pieces that an earlier state of the
  /// history already has.
  package func objects(since earlier: BucketHistory? = nil) -> [StoredObject] {
    let known = Set((earlier?.manifestChain ?? []).map(\.object))
    let new = manifestChain.filter { !known.contains($0.object) }
    let listed = Set(new.flatMap(\.manifest.pieces))
    let trust = new.isEmpty ? [] : [newest?.policy, newest?.succession].compactMap(\.self)
    return new.map(\.object) + manifestChain.suffix(1).map(\.object) + trust
      + pieces.filter(listed.contains).map(\.object)
  }

  // MARK: Writing

  /// Returns the pieces that the last `count` manifests have added, counting the one that is about
  /// to be written.
  package func pieces(ofLast count: Int) -> [LogPiece] {
    var recent: [LogPiece] = []
    let first = (newest?.number ?? 0) + 1 - count
    recent.add(manifestChain.filter { $0.manifest.number > first }.flatMap(\.manifest.pieces))
    return recent
  }

  /// Puts a stored piece in the place of an earlier one. The next manifest then lists all.
  package mutating func replace(_ piece: LogPiece, with other: LogPiece) {
    guard other != piece else { return }
    pieces = pieces.map { $0 == piece ? other : $0 }
    isRepaired = true
  }

  /// Writes the next manifest. The store has the new pieces, and they end with the checkpoint.
  package mutating func add(
    _ new: [LogPiece], through note: SignedNote, _ checkpoint: LogCheckpoint,
    timeNanoseconds: Int64, policy: String, succession: String?
  ) throws(BucketError) {
    let next = (newest?.number ?? 0) + 1
    let kept = isRepaired ? [] : manifestChain.prefix { $0.manifest.number <= next & (next - 1) }
    var listed: [LogPiece] = []
    listed.add(
      kept.isEmpty ? pieces : manifestChain.dropFirst(kept.count).flatMap(\.manifest.pieces))
    listed.add(new)
    func stored(_ text: String, _ stem: String, _ known: StoredObject?) throws(BucketError)
      -> StoredObject
    {
      let bytes = Array(text.utf8)
      if let known, known.digest == Digest256Hasher.digest(bytes.span.bytes) { return known }
      return try folder.store(bytes, stem: stem)
    }
    let manifest = BucketManifest(
      number: next, note: note, checkpoint: checkpoint, timeNanoseconds: timeNanoseconds,
      policy: try stored(policy, "trust/policy", newest?.policy),
      succession: try succession.map { text throws(BucketError) in
        try stored(text, "trust/succession", newest?.succession)
      }, previous: manifestChain.last?.object, base: kept.last?.object, pieces: listed,
      newCount: min(new.count, listed.count))
    let stem = "\(ClusterFolder.name(ofHistory: number))/\(manifest.stem)"
    manifestChain = kept + [(try folder.store(manifest.bytes, stem: stem), manifest)]
    pieces.add(new)
    self.policy = policy
    self.succession = succession
    isRepaired = false
    // Only manifests have signatures, so a history must never depend on a single one.
    guard next == 1 else { return }
    try add(
      [], through: note, checkpoint, timeNanoseconds: timeNanoseconds, policy: policy,
      succession: succession)
  }
}
