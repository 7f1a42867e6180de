import SegmentLog

extension BucketHistory {
  /// What a URL has: a prefix of backups, a cluster's folder, a history or one manifest. A history
  /// without any intact manifest is an error in the list.
  package static func all(at url: BucketURL) throws(BucketError) -> [Result<
    BucketHistory, BucketError
  >] {
    let client = try BucketClient(for: url)
    let parts = url.parts
    let place = parts.indices.dropFirst().last {
      ClusterFolder.isName(parts[$0 - 1]) && ClusterFolder.history(named: parts[$0]) != nil
    }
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
      do { found += try newest(number, in: folder).map { [.success($0)] } ?? [] } catch {
        guard case .damaged = error else { throw error }
        found.append(.failure(error))
      }
    }
    guard !found.isEmpty else { throw .refused("\(url) has no backup with a manifest.") }
    return found
  }

  /// The history at a URL. Of several it is the one that reaches the latest time.
  package static func one(at url: BucketURL) throws(BucketError) -> (
    history: BucketHistory, otherCount: Int
  ) {
    let found = try all(at: url)
    let intact = found.compactMap { try? $0.get() }
    guard Set(intact.map(\.folder.url)).count <= 1 else {
      throw .settings(
        "\(url) has backups of several clusters. Give a URL from 'syncpay backup --list \(url)'.")
    }
    let latest = intact.max {
      ($0.newest?.timeNanoseconds ?? 0, $0.number) < ($1.newest?.timeNanoseconds ?? 0, $1.number)
    }
    // A history that cannot be read may be the latest.
    for later in found.drop(while: { (try? $0.get())?.number != latest?.number }) {
      _ = try later.get()
    }
    if let latest { return (latest, found.count - 1) }
    return (try found[0].get(), 0)
  }

  /// Reads up to `count` manifests from the newest on, and the objects that only they need.
  /// Returns the number of manifests.
  package func checkManifests(count: Int) throws(BucketError) -> Int {
    let needed = Set(pieces.map(\.object))
    var (doneCount, trust) = (0, Set<StoredObject>())
    let start = newest.map {
      "\(ClusterFolder.name(ofHistory: number))/\(BucketManifest.position(of: $0.checkpoint.index))"
    }
    try folder.listManifests(of: number, after: start, pageCount: 1000) { all throws(BucketError) in
      let (page, listed) = (Array(all.prefix(count - doneCount)), Set(all))
      let named = try inParallel(page.count) { [folder] place throws(BucketError) in
        let manifest = try folder.manifest(page[place])
        let new = manifest.pieces.suffix(manifest.newCount).map(\.object)
        for object in new where !needed.contains(object) { try folder.check(object) }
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
