package import Buckets
package import Audit
package import Bytes
import Evidence
package import SegmentLog

/// The objects of one cluster in a bucket. Each is checked against its key.
package struct ClusterFolder: Sendable {
  private static let historyPrefix = "history-"
  /// The maximum number of alternative keys that are tried for the same content.
  private static let copyCountMax: UInt8 = 16

  package let client: BucketClient
  package let url: BucketURL

  /// Creates the folder of a cluster below a prefix that a user has given.
  package init(of cluster: ClusterID, in prefix: BucketURL, _ client: BucketClient)
    throws(BucketError)
  {
    guard prefix.key.utf8.count <= BucketURL.prefixByteCountMax else {
      throw .settings("a prefix has at most \(BucketURL.prefixByteCountMax) bytes.")
    }
    // Readers would take the URL for the backup that is there.
    if let place = prefix.parts.firstIndex(of: cluster.description)
      ?? Self.placeOfHistory(in: prefix).map({ $0 - 1 }),
      place == prefix.parts.count - 1 || Self.placeOfHistory(in: prefix) != nil
    {
      let outer = BucketURL(bucket: prefix.bucket, parts: Array(prefix.parts[..<place]))
      throw .settings(
        "\(prefix) is inside a backup: specify \(outer). The history is chosen automatically.")
    }
    self.init(url: prefix.appending(cluster.description), client)
  }

  init(url: BucketURL, _ client: BucketClient) {
    self.url = url
    self.client = client
  }

  static func isName(_ name: String) -> Bool {
    [UInt8](hexadecimal: name).flatMap(ClusterID.init(bytes:))?.description == name
  }

  /// Which part of a URL names a history, or nil if none does.
  static func placeOfHistory(in url: BucketURL) -> Int? {
    url.parts.indices.dropFirst().last {
      isName(url.parts[$0 - 1]) && history(named: url.parts[$0]) != nil
    }
  }

  static func name(ofHistory number: Int) -> String { historyPrefix + String(number) }

  static func history(named name: String) -> Int? {
    UInt32(name.dropFirst(historyPrefix.count)).map(Int.init)
      .flatMap { Self.name(ofHistory: $0) == name ? $0 : nil }
  }

  /// Returns the numbers of the cluster's histories, in ascending order.
  package func historyNumbers() throws(BucketError) -> [Int] {
    try client.folders(in: url).compactMap(Self.history(named:)).sorted()
  }

  func damage(of object: StoredObject, _ reason: String) -> BucketError {
    .damaged(url: url.appending(object.key).description, reason: reason)
  }

  func change(of object: StoredObject) -> BucketError {
    damage(
      of: object,
      "the object was changed or replaced: its hash or length differs from that in its key")
  }

  /// Some bytes of an object. Only its length is checked.
  package func read(_ object: StoredObject, _ range: Range<Int>) throws(BucketError) -> [UInt8] {
    guard let found = try client.get(url.prefix + object.key, range) else {
      throw damage(of: object, "the object is missing")
    }
    guard found.bytes.count == range.count, found.wholeCount ?? object.byteCount == object.byteCount
    else { throw change(of: object) }
    return found.bytes
  }

  /// Reads and checks a whole object. `body` gets its parts before the check.
  func check(_ object: StoredObject, _ body: ([UInt8]) -> Void = { _ in }) throws(BucketError) {
    var hasher = Digest256Hasher()
    for start in stride(from: 0, to: object.byteCount, by: BucketClient.partByteCount) {
      let part = try read(object, start..<min(start + BucketClient.partByteCount, object.byteCount))
      hasher.update(part.span.bytes)
      body(part)
    }
    guard hasher.finalize() == object.digest else { throw change(of: object) }
  }

  /// Returns whether an object is there and unchanged.
  package func isIntact(_ object: StoredObject) throws(BucketError) -> Bool {
    try unlessDamaged { () throws(BucketError) in try check(object) } != nil
  }

  /// Returns the checked content of a manifest, a policy or a succession.
  func content(of object: StoredObject) throws(BucketError) -> [UInt8] {
    guard object.byteCount <= BucketManifest.byteCountMax else {
      throw damage(of: object, "the object is too long for its kind")
    }
    var bytes: [UInt8] = []
    try check(object) { bytes += $0 }
    return bytes
  }

  /// Stores bytes. An object that has their key counts only after it has been read.
  package func store(_ bytes: MappedBytes, stem: String, meter: ProgressMeter = ProgressMeter())
    throws(BucketError) -> StoredObject
  {
    var hasher = Digest256Hasher()
    for start in stride(from: 0, to: bytes.byteCount, by: BucketClient.partByteCount) {
      let range = start..<min(start + BucketClient.partByteCount, bytes.byteCount)
      bytes.withBytes { hasher.update($0.extracting(range)) }
      bytes.putAside()
    }
    var object = StoredObject(stem: stem, byteCount: bytes.byteCount, digest: hasher.finalize())
    while object.copy < Self.copyCountMax {
      let isNew = try client.create(url.prefix + object.key, bytes) {
        meter.advance(by: UInt64($0))
      }
      if isNew { return object }
      if try isIntact(object) { return object }
      object.copy += 1
    }
    throw .refused(
      "the object store returns different bytes than were uploaded for "
        + "\(url.appending(object.key)).")
  }

  /// Stores content in the same way as ``store(_:stem:meter:)``.
  package func store(_ bytes: [UInt8], stem: String) throws(BucketError) -> StoredObject {
    let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 16)
    memory.copyBytes(from: bytes)
    return try store(MappedBytes(UnsafeRawBufferPointer(memory)) { $0.deallocate() }, stem: stem)
  }

  func manifest(_ object: StoredObject) throws(BucketError) -> BucketManifest {
    let bytes = try content(of: object)
    let manifest: BucketManifest
    do { manifest = try BucketManifest(parsing: bytes) } catch {
      guard error == .malformed else { throw .newerVersion(url: "\(url.appending(object.key))") }
      throw damage(of: object, "the object is not a manifest")
    }
    guard object.stem.hasSuffix("/" + manifest.stem),
      manifest.checkpoint.cluster.description == url.parts.last
    else { throw damage(of: object, "the manifest belongs to another position or cluster") }
    return manifest
  }

  /// The manifests of a history from the newest to the oldest, a page at a time while `body`
  /// returns true. `start` is a key in this folder after which they begin.
  func listManifests(
    of history: Int, after start: String? = nil, pageCount: Int,
    _ body: ([StoredObject]) throws(BucketError) -> Bool
  ) throws(BucketError) {
    let prefix = url.prefix
    try client.list(
      prefix + Self.name(ofHistory: history) + "/", after: start.map { prefix + $0 },
      pageCount: pageCount
    ) { keys throws(BucketError) in
      let objects = keys.compactMap(object)
      guard zip(objects, objects.dropFirst()).allSatisfy({ $0.key < $1.key }) else {
        throw .refused(
          "the store does not list keys in their order, so the newest manifest cannot be found.")
      }
      return try body(objects)
    }
  }

  /// Lists the objects with a key prefix whose length matches the one in their key.
  func objects(startingWith start: String, after key: String? = nil) throws(BucketError)
    -> [StoredObject]
  {
    var found: [StoredObject] = []
    try client.list(url.prefix + start, after: key.map { url.prefix + $0 }) { page in
      found += page.filter(isWhole).compactMap(object)
      return found.count < 10_000_000
    }
    return found
  }

  private func isWhole(_ listed: ListedObject) -> Bool {
    listed.byteCount == nil || listed.byteCount == object(listed)?.byteCount
  }

  private func object(_ listed: ListedObject) -> StoredObject? {
    StoredObject(
      key: String(decoding: listed.key.utf8.dropFirst(url.prefix.utf8.count), as: UTF8.self))
  }

  /// Returns the given objects that the store does not list with the right length, and one that is
  /// in cold storage. Each request covers up to 1,000 adjacent keys.
  package func survey(_ objects: some Sequence<StoredObject>) throws(BucketError)
    -> (missing: Set<StoredObject>, cold: StoredObject?)
  {
    var cold: [StoredObject] = []
    var left = Set(objects).sorted { $0.key < $1.key }[...]
    var missing = Set<StoredObject>()
    while let first = left.first {
      let folder = BucketURL.parts(of: first.key.utf8)[0] + "/"
      var listed = [StoredObject]()
      var page = [ListedObject]()
      try client.list(url.prefix + folder, after: url.prefix + first.key.dropLast()) { keys in
        listed = keys.compactMap(object)
        page = keys
        return listed.last.map { $0.key < first.key } ?? true
      }
      let found: Set<StoredObject> = Set(page.filter(isWhole).compactMap(object))
      let end: String = max(listed.last?.key ?? "", first.key)
      let covered = left.prefix { $0.key <= end }
      cold += covered.filter(Set(page.filter(\.isCold).compactMap(object)).contains)
      missing.formUnion(covered.filter { !found.contains($0) })
      left.removeFirst(covered.count)
    }
    // An object that was restored from cold storage keeps its storage class.
    for one in cold where !missing.contains(one) {
      if try unlessDamaged({ () throws(BucketError) in try read(one, 0..<1) }) == nil {
        return (missing, one)
      }
    }
    return (missing, nil)
  }

  /// Returns the newest manifest of a history, or the next one after a key.
  func firstManifest(of history: Int, after start: String? = nil) throws(BucketError)
    -> StoredObject?
  {
    var first: StoredObject?
    try listManifests(of: history, after: start, pageCount: 4) { page in
      first = page.first { $0.key > start ?? "" }
      return first == nil
    }
    return first
  }
}
