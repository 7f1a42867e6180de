package import Bytes
package import Trust

/// The states that nodes have saved beside a history (`Formats.md`, "Saved state").
extension BucketHistory {
  private var stateStem: String { "state/\(ClusterFolder.name(ofHistory: number))/" }

  /// The lists of the complete states, the newest first, each with the batch of its snapshot and
  /// the log's time at its upload.
  package func states() throws(BucketError) -> [(
    list: StoredObject, index: LogIndex, seconds: Int64
  )] {
    try folder.objects(startingWith: stateStem).reversed().compactMap { object in
      let numbers: [Int64] = object.stem.dropFirst(stateStem.count).split(separator: "-").compactMap
      { Int64($0) }
      return numbers.count == 2 ? (object, LogIndex(UInt64(numbers[0])), numbers[1]) : nil
    }
  }

  /// Reads the objects of the newest state, if there is one that this version knows.
  package func checkState() throws(BucketError) {
    guard let newest = try states().first else { return }
    let bytes: [UInt8] = try folder.stateContent(of: newest.list)
    for object in (try? StateList(parsing: bytes))?.files.flatMap(\.objects) ?? [] {
      _ = try folder.stateContent(of: object)
    }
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
  /// The checked content of a list or a part. If that is damaged, a repair may have stored a copy.
  package func stateContent(of object: StoredObject) throws(BucketError) -> [UInt8] {
    guard object.byteCount <= StateList.byteCountMax else { throw change(of: object) }
    func read(_ object: StoredObject) throws(BucketError) -> [UInt8] {
      var bytes: [UInt8] = []
      try check(object) { bytes += $0 }
      return bytes
    }
    do { return try read(object) } catch {
      guard case .damaged = error, let copy = try objects(startingWith: object.key + ".").last
      else { throw error }
      return try read(copy)
    }
  }
}

extension StateList.File {
  /// The object of each part.
  package var objects: [StoredObject] {
    let stem: String = "state/\(folder)/\(name.prefix { $0 != "." })"
    return zip(ranges, digests).map { StoredObject(stem: stem, byteCount: $0.count, digest: $1) }
  }
}
