import Bytes
import Evidence
package import SegmentLog

/// What a segment needs of the log before it, to be replayed alone. Nothing proves it but the joins
/// over all segments (`SegmentClaims.md` of `Ledger`).
package struct SegmentClaims: Sendable {
  /// The name of their directory in a backup or an archive.
  package static let directoryName = "claims"
  private static let magic = Array("SPCLAIM1".utf8)
  private static let suffix = ".claims"

  /// The last batch that they are for. A segment that is not sealed may have grown since.
  let lastIndex: LogIndex
  /// The tree over the events before the segment.
  let tree: MerkleFrontier
  /// See `LedgerState.claims()`.
  let ledger: [UInt8]

  /// The names of a segment's claims among those in a directory: `FIRST-LAST.claims`.
  package static func names(of segment: SegmentID, among names: [String]) -> [String] {
    let prefix = NumberedFileName.text(segment.firstIndex, suffix: "-")
    return names.filter { $0.hasPrefix(prefix) && $0.hasSuffix(suffix) }.sorted()
  }

  /// Stores them in a directory.
  func write(
    for segment: SegmentID, to directory: String, in files: some LogFileSystem
  ) throws(FileError) {
    var writer = ByteWriter(capacity: ledger.count + 2048)
    writer.append(contentsOf: Self.magic)
    writer.integer(lastIndex.rawValue)
    tree.encode(into: &writer)
    writer.append(contentsOf: ledger)
    let check = Digest256Hasher.digest(writer.bytes.span.bytes)
    let name =
      NumberedFileName.text(segment.firstIndex, suffix: "-")
      + NumberedFileName.text(lastIndex, suffix: Self.suffix)
    try files.createDirectory(directory)
    try files.replace("\(directory)/partial", writer.bytes + check.bytes)
    try files.rename("\(directory)/partial", to: "\(directory)/\(name)")
  }
}

extension SegmentClaims {
  /// Reads a file's contents.
  init(decoding whole: [UInt8]) throws(DecodeError) {
    let body = Array(whole.dropLast(Digest256.byteCount))
    guard body.starts(with: Self.magic),
      Digest256Hasher.digest(body.span.bytes).bytes[...] == whole.suffix(Digest256.byteCount)
    else { throw .invalidField("claims.check", offset: 0) }
    var reader = ByteReader(Self.magic.count..<body.count)
    lastIndex = LogIndex(try reader.integer(UInt64.self, in: body.span.bytes))
    tree = try MerkleFrontier(from: &reader, in: body.span.bytes)
    ledger = Array(body[reader.offset...])
  }
}

/// Writes the claims of the segments that a verification replays.
final class ClaimsWriter {
  private let store: (SegmentClaims, SegmentID) throws(FileError) -> Void
  /// The first failure. Nothing is written after it.
  private(set) var failure: FileError?

  init(to directory: String, in files: some LogFileSystem) {
    let earlier = Dictionary(grouping: (try? files.list(directory)) ?? []) { $0.prefix(20) }
    store = { claims, segment throws(FileError) in
      let names = earlier[NumberedFileName.text(segment.firstIndex, suffix: "")[...]] ?? []
      for name in SegmentClaims.names(of: segment, among: names) {
        try files.remove("\(directory)/\(name)")
      }
      try claims.write(for: segment, to: directory, in: files)
    }
  }

  func write(_ claims: SegmentClaims, for segment: SegmentID) {
    guard failure == nil else { return }
    do { try store(claims, segment) } catch { failure = error }
  }
}
