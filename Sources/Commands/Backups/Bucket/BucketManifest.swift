import SyncpayClient
import Bytes
package import Evidence
import HybridTime
import SegmentLog

/// Says which objects form a log up to a signed checkpoint. It is written after them.
package struct BucketManifest: Equatable, Sendable {
  static let format = 1
  /// Enough for 500,000 segments.
  static let byteCountMax = 64 << 20

  /// Why a manifest cannot be parsed.
  package enum Problem: Error {
    case malformed, newerVersion
  }

  /// Counts the manifests of a history from 1.
  package let number: Int
  package let note: SignedNote
  /// The checkpoint, decoded from the signed note.
  package let checkpoint: LogCheckpoint
  /// The greatest corrected time of the checkpoint's batch, in nanoseconds since 1970.
  package let timeNanoseconds: Int64
  let policy: StoredObject
  let succession: StoredObject?
  /// The manifest with the number before.
  let previous: StoredObject?
  /// The manifest whose log the pieces continue, or nil if they are the whole log.
  let base: StoredObject?
  /// The objects with the log's bytes, in the order of the log.
  let pieces: [LogPiece]
  /// The number of trailing pieces that no earlier manifest may list.
  let newCount: Int

  /// Returns the part of a key with which manifests sort from the last batch to the first. No
  /// folder in it has more than 1,000 entries, because some stores read a whole folder for a list.
  static func position(of index: LogIndex) -> String {
    let digits = Array(String(UInt64.max - index.rawValue).padded(to: 20))
    return [0..<11, 11..<14, 14..<17, 17..<20].map { String(digits[$0]) }.joined(separator: "/")
  }

  /// The manifest's stem in a history's folder.
  var stem: String {
    "\(Self.position(of: checkpoint.index))-\(String(Int(UInt32.max) - number).padded(to: 10))"
  }

  /// The manifest as JSON.
  package var bytes: [UInt8] {
    func key(_ object: StoredObject?) -> JSONDocument { object.map { .string($0.key) } ?? .null }
    let document: JSONDocument = [
      "format": .number("\(Self.format)"), "number": .number("\(number)"),
      "time": .string(TimeText.text(nanoseconds: timeNanoseconds, decimals: 9)),
      "checkpoint": .string(note.description), "trust_policy": key(policy),
      "succession": key(succession), "previous": key(previous), "base": key(base),
      "objects": .array(pieces.map { key($0.object) }), "new_objects": .number("\(newCount)"),
    ]
    return Array("\(document)\n".utf8)
  }
}

extension BucketManifest {
  package init(parsing bytes: [UInt8]) throws(Problem) {
    guard let json = try? JSONDocument(parsing: bytes), let format = json["format"]?.integer else {
      throw .malformed
    }
    guard format <= Self.format else { throw .newerVersion }
    func object(_ value: JSONDocument?) throws(Problem) -> StoredObject? {
      guard value != .null else { return nil }
      guard let object = value?.text.flatMap(StoredObject.init(key:)) else { throw .malformed }
      return object
    }
    guard let number = json["number"]?.integer, (1..<Int(UInt32.max)).contains(number),
      let note = try? SignedNote(parsing: json["checkpoint"]?.text ?? ""),
      let checkpoint = try? LogCheckpoint(note),
      let time = try? TimeText.nanoseconds(json["time"]?.text ?? ""),
      let policy = try object(json["trust_policy"]), let keys = json["objects"]?.elements,
      let newCount = json["new_objects"]?.integer, (0...keys.count).contains(newCount)
    else { throw .malformed }
    let pieces = try keys.map { key throws(Problem) in
      guard let piece = try object(key).flatMap(LogPiece.init) else { throw .malformed }
      return piece
    }
    self.init(
      number: number, note: note, checkpoint: checkpoint, timeNanoseconds: time, policy: policy,
      succession: try object(json["succession"]), previous: try object(json["previous"]),
      base: try object(json["base"]), pieces: pieces, newCount: newCount)
  }
}
