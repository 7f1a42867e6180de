import Glibc
package import SegmentLog

extension LogFileSystem {
  /// The whole content of a file of at most `byteCountMax` bytes. Errors: file errors; `EFBIG` for
  /// a longer file.
  package func content(_ path: String, byteCountMax: Int = 1 << 20) throws(FileError) -> [UInt8] {
    let file = try open(path, .read)
    let size = try file.size()
    guard size <= byteCountMax else { throw FileError(operation: .read, path: path, errno: EFBIG) }
    var bytes = [UInt8](repeating: 0, count: Int(size))
    let count = try bytes.withUnsafeMutableBytes { buffer -> Result<Int, FileError> in
      Result { () throws(FileError) in try file.read(at: 0, into: buffer) }
    }.get()
    return Array(bytes[..<count])
  }

  /// Writes a file atomically and durably, and replaces an earlier one: readers see either content.
  /// `isSecret`: only the owner may read it.
  package func replace(
    _ path: String, with content: [UInt8], isSecret: Bool = false
  ) throws(FileError) {
    let partial = path + ".partial"
    try? remove(partial)
    let file = try open(partial, isSecret ? .createSecret : .create)
    try file.write(content.span.bytes, at: 0)
    try file.sync()
    try rename(partial, to: path)
  }
}
