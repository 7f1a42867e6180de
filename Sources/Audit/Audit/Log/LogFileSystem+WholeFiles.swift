package import Bytes
package import SegmentLog

extension LogFileSystem {
  /// Replaces the file at `path` by one with these bytes, and syncs it. Not atomic: the old file is
  /// removed first.
  package func replace(_ path: String, _ bytes: [UInt8]) throws(FileError) {
    try? remove(path)
    let file = try open(path, .create)
    try file.write(bytes.span.bytes, at: 0)
    try file.sync()
  }

  /// Throws if one of these files exists and cannot be opened. A fault of the disk passes: readers
  /// report it as damage.
  package func requireAccess(_ paths: [String]) throws(FileError) {
    for path in paths {
      do { _ = try openIfPresent(path) } catch { if !error.isUnreadable { throw error } }
    }
  }

  /// SHA-256 of a file.
  package func digest(_ path: String) throws(FileError) -> Digest256 {
    var hasher = Digest256Hasher()
    try forEachPiece(of: path) { piece, _ in
      hasher.update(piece.span.bytes)
      return true
    }
    return hasher.finalize()
  }
}
