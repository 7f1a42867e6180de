package import Buckets
import Bytes
import Evidence
import HostFiles
import SegmentLog

extension BucketHistory {
  /// Returns all histories under a URL, which may name a prefix, a cluster's folder, a history or a
  /// manifest. A history without an intact manifest appears as an error.
  package static func all(at url: BucketURL, patience: Duration, salvages: Bool) throws(BucketError)
    -> [Result<
      BucketHistory, BucketError
    >]
  {
    let client = try BucketClient(for: url, patience: patience)
    let parts = url.parts
    let place = ClusterFolder.placeOfHistory(in: url)
    var wanted: [(folder: ClusterFolder, number: Int)] = []
    if let place, let number = ClusterFolder.history(named: parts[place]) {
      let own = BucketURL(bucket: url.bucket, parts: Array(parts[..<place]))
      wanted = [(ClusterFolder(url: own, client), number)]
      if var object = StoredObject(key: parts[place...].joined(separator: "/")) {
        var history = BucketHistory(number, in: wanted[0].folder)
        try history.read(&object)
        return [.success(history)]
      }
      if place + 1 < parts.count { wanted = [] }
    } else {
      let names = try client.folders(in: url).filter(ClusterFolder.isName)
      let isOwn = names.isEmpty && parts.last.map(ClusterFolder.isName) ?? false
      for folder in (isOwn ? [url] : names.map(url.appending)).map({
        ClusterFolder(url: $0, client)
      }) {
        wanted += try folder.historyNumbers().map { (folder, $0) }
      }
    }
    var found: [Result<BucketHistory, BucketError>] = []
    for (folder, number) in wanted {
      do {
        found += try newest(number, in: folder, salvages: salvages).map { [.success($0)] } ?? []
      } catch {
        guard case .damaged = error else { throw error }
        found.append(.failure(error))
      }
    }
    guard !found.isEmpty else { throw .refused("\(url) has no backup with a manifest.") }
    return found
  }

  /// Returns the history at a URL, the others there, and why further ones cannot be read. Several
  /// must be of one ledger.
  static func one(at url: BucketURL, patience: Duration, salvages: Bool) throws(BucketError) -> (
    history: BucketHistory, others: [BucketHistory], unreadable: [BucketError]
  ) {
    var found = try all(at: url, patience: patience, salvages: salvages)
    let last = try found.removeLast().get()
    let earlier = found.compactMap { try? $0.get() }
    let unreadable: [BucketError] = found.compactMap {
      if case .failure(let error) = $0 { error } else { nil }
    }
    let advice = "Specify a URL from 'syncpay backup --list \(url)'."
    guard earlier.allSatisfy({ $0.folder.url == last.folder.url }) else {
      throw .settings("\(url) has backups of several clusters. \(advice)")
    }
    var isOneLedger: Bool = true
    if !unreadable.isEmpty { isOneLedger = try last.folder.ledgers().count < 2 }
    for other in earlier where isOneLedger { isOneLedger = try last.isOfLedger(of: other) }
    guard isOneLedger else {
      let all: [String] = (earlier + [last]).map(\.summary)
      throw .settings("\(url) has several ledgers: \(all.joined(separator: "; ")). \(advice)")
    }
    let live: BucketHistory = try live(among: earlier + [last], advice: advice)
    return (live, (earlier + [last]).filter { $0.number != live.number }, unreadable)
  }

  private func isOfLedger(of other: BucketHistory) throws(BucketError) -> Bool {
    guard Set(pieces).isDisjoint(with: other.pieces) else { return true }
    guard let own = try folder.ledger(of: pieces[0].object) else { return false }
    guard let theirs = try folder.ledger(of: other.pieces[0].object) else {
      return !policy.isEmpty && policy == other.policy
    }
    return own == theirs
  }

  /// Throws if a directory has a copy of a bucket's objects, at any level of their keys.
  package static func requireNoDownload(at path: String) throws(BucketError) {
    func hasObjects(_ path: String, depth: Int) -> Bool {
      let names: [String] = (try? PosixFileSystem().list(path)) ?? []
      if names.contains("pieces"),
        names.contains(where: { ClusterFolder.history(named: $0) != nil })
      {
        return true
      }
      return depth > 0 && names.count <= 8 && !names.contains("log")
        && names.contains { hasObjects("\(path)/\($0)", depth: depth - 1) }
    }
    guard hasObjects(path, depth: 3) || hasObjects(path + "/..", depth: 0) else { return }
    throw .refused(
      "\(path) contains the objects of a bucket, and is not a backup directory. Copy them "
        + "into an object store with the same keys (aws s3 sync; a local MinIO will do), and "
        + "specify s3://BUCKET/PREFIX.")
  }

  /// Reads up to `count` manifests from the newest on, and the objects that only they need.
  /// Returns the number of manifests.
  package func checkManifests(count: Int) throws(BucketError) -> Int {
    // A repair may have stored the same bytes under another key.
    let needed = Set(pieces.map(\.object.digest))
    var doneCount = 0
    var trust = Set<StoredObject>()
    let start = newest.map {
      "\(ClusterFolder.name(ofHistory: number))/\(BucketManifest.position(of: $0.checkpoint.index))"
    }
    try folder.listManifests(of: number, after: start, pageCount: 1000) { all throws(BucketError) in
      let page = Array(all.prefix(count - doneCount))
      let listed = Set(all)
      let named = try inParallel(page.count) { [folder] place throws(BucketError) in
        let manifest = try folder.manifest(page[place])
        let new = manifest.pieces.suffix(manifest.newCount).map(\.object)
        for object in new where !needed.contains(object.digest) { try folder.check(object) }
        if let previous = manifest.previous, !listed.contains(previous) {
          try folder.check(previous)
        }
        return [manifest.policy, manifest.succession].compactMap(\.self)
      }
      for object in named.joined() where trust.insert(object).inserted { try folder.check(object) }
      doneCount += page.count
      return doneCount < count
    }
    return doneCount
  }
}
