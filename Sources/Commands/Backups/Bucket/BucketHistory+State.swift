package import Buckets
package import Bytes
package import Trust

/// The states that nodes have saved beside a history (`Formats.md`, "Saved state").
extension BucketHistory {
  private var stateStem: String { "state/\(ClusterFolder.name(ofHistory: number))/" }

  /// Returns the lists of the complete states, the newest first, each with the batch of its
  /// snapshot and the log's time at its upload.
  package func states() throws(BucketError) -> [(
    list: StoredObject, index: LogIndex, seconds: Int64
  )] {
    try folder.objects(startingWith: stateStem).reversed().compactMap { object in
      let numbers: [Int64] = object.stem.dropFirst(stateStem.count).split(separator: "-").compactMap
      { Int64($0) }
      return numbers.count == 2 ? (object, LogIndex(UInt64(numbers[0])), numbers[1]) : nil
    }
  }

  /// Reads the objects of the newest state, if there is one.
  package func checkState() throws(BucketError) {
    guard let newest = try states().first else { return }
    let bytes: [UInt8] = try folder.stateContent(of: newest.list)
    let list: StateList
    do { list = try StateList(parsing: bytes) } catch {
      throw folder.damage(of: newest.list, "the saved state cannot be used: \(error)")
    }
    for object in list.files.flatMap(\.objects) { _ = try folder.stateContent(of: object) }
  }

  /// Completes a state whose parts are all stored.
  package func add(_ list: StateList) throws(BucketError) {
    let seconds: Int64 = (newest?.timeNanoseconds ?? 0) / 1_000_000_000
    _ = try folder.store(
      Array(list.text.utf8),
      stem: "\(stateStem)\(String(list.index.rawValue).padded(to: 20))-\(seconds)")
  }
}

extension ClusterFolder {
  /// Returns the checked content of a list or a part. If that is corrupted, a repair may have
  /// stored a copy.
  package func stateContent(of object: StoredObject) throws(BucketError) -> [UInt8] {
    precondition(StateList.byteCountMax <= BucketManifest.byteCountMax)
    do { return try content(of: object) } catch {
      guard case .damaged = error, let copy = try objects(startingWith: object.key + ".").last
      else { throw error }
      return try content(of: copy)
    }
  }

  /// Returns whether a list or a part, or a copy of it, is intact.
  package func hasStateContent(of object: StoredObject) throws(BucketError) -> Bool {
    try unlessDamaged { () throws(BucketError) in try stateContent(of: object) } != nil
  }

  /// Returns the list in an object, or nil if it is corrupted or of another version.
  package func stateList(in object: StoredObject) throws(BucketError) -> StateList? {
    try unlessDamaged { () throws(BucketError) in try stateContent(of: object) }
      .flatMap { try? StateList(parsing: $0) }
  }
}

extension StateList.File {
  /// The object of each part.
  package var objects: [StoredObject] { digests.indices.map(object) }

  package func object(ofPart part: Int) -> StoredObject {
    StoredObject(
      stem: "state/\(folder)/\(name.prefix { $0 != "." })",
      byteCount: range(ofPart: part).count, digest: digests[part])
  }
}
