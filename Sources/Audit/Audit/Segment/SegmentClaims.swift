import Bytes
import Evidence
import Ledger
package import SegmentLog

/// The parts of the earlier ledger state that a segment needs to be replayed on its own. They are
/// only proven by a comparison across all segments; see `SegmentClaims.md` in `Ledger`.
package struct SegmentClaims: Sendable {
  /// The name of the directory with the claims in a backup or an archive.
  package static let directoryName = "claims"
  private static let magic = Array("SPCLAIM1".utf8)
  private static let suffix = ".claims"
  /// A longer file is taken for corrupted, and is not read.
  private static let byteCountMax: UInt64 = 2 << 30

  /// The last batch that the claims cover. An unsealed segment may have grown since.
  let lastIndex: LogIndex
  /// The tree over the events before the segment.
  let tree: MerkleFrontier
  /// The encoded ledger state, from `LedgerState.claims()`.
  let ledger: [UInt8]

  /// Returns the names of each segment's claims among those in a directory, ascending:
  /// `FIRST-LAST.claims`.
  package static func bySegment(_ names: [String]) -> [SegmentID: [String]] {
    var found: [SegmentID: [String]] = [:]
    for name in names.sorted() where name.hasSuffix(suffix) {
      let prefix = String(decoding: name.utf8.prefix(21), as: UTF8.self)
      guard let first = NumberedFileName.index(of: prefix, suffix: "-") else { continue }
      found[SegmentID(first), default: []].append(name)
    }
    return found
  }

  /// Stores the claims in a directory.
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
  /// Reads claims from a file. Without a path, it creates the empty claims of a log's first
  /// segment. Throws a `FileError` or a `DecodeError`.
  init(at path: String?, in files: some LogFileSystem) throws {
    guard let path else {
      self.init(lastIndex: LogIndex(.max), tree: .empty, ledger: [])
      return
    }
    let file = try files.open(path, .read)
    let size = try file.size()
    guard size <= Self.byteCountMax else { throw DecodeError.invalidField("claims", offset: 0) }
    try self.init(decoding: try file.read(at: 0, count: Int(size)))
  }

  private init(decoding whole: [UInt8]) throws(DecodeError) {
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

extension LedgerCheck {
  /// Starts a segment with a ledger that contains only its claims. Returns nil if they belong to
  /// another position in the log.
  init?(
    _ segment: ScannedSegment, from claims: SegmentClaims, directory: String,
    marking: Set<LogIndex>, seed: UInt64, listsEntries: Bool = false
  ) throws(DecodeError) {
    let bytes = claims.ledger
    var state = try LedgerState(claims: bytes.span.bytes, seed: seed)
    let before = segment.header.firstSequence.rawValue &- 1
    guard state.lastSequence.rawValue == before, claims.tree.size == before else { return nil }
    state.listing = listsEntries ? .all : .none
    state.reserve(forFileOf: segment.bytes.byteCount)
    self.init(state, directory: directory, marking: marking, results: nil) {
      preconditionFailure("a ledger from claims reads no files")
    }
    begin(segment)
  }
}

/// Writes the claims of the segments that a verification replays.
final class ClaimsWriter {
  private let store: (SegmentClaims, SegmentID) throws(FileError) -> Void
  /// The first failure. Nothing is written after it.
  private(set) var failure: FileError?

  init(to directory: String, in files: some LogFileSystem) {
    let earlier = SegmentClaims.bySegment((try? files.list(directory)) ?? [])
    store = { claims, segment throws(FileError) in
      for name in earlier[segment] ?? [] { try files.remove("\(directory)/\(name)") }
      try claims.write(for: segment, to: directory, in: files)
    }
  }

  func write(_ claims: SegmentClaims, for segment: SegmentID) {
    guard failure == nil else { return }
    do { try store(claims, segment) } catch { failure = error }
  }
}
