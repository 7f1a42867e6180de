import CommandKit
import Glibc
import HostFiles
import PaymentFiles
import SegmentLog

/// A file, a pipe or standard input, as a ``PaymentFile`` reads it.
final class HostInput {
  private static let pieceByteCount = 256 << 10

  private let descriptor: Int32
  private let name: String
  private let opened: FileVersion
  /// The offset at which a file begins, or nil for a pipe or a terminal.
  private let startOffset: Int?
  /// What was read of a pipe to see its kind.
  private var peekedBytes: [UInt8]?

  /// Opens a file; `-` is standard input.
  init(_ path: String) throws(FileFault) {
    let name = path == "-" ? "standard input" : path
    let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0, let version = FileVersion(of: descriptor) else {
      throw Self.unreadable(name)
    }
    FileModes.follow(source: "/proc/self/fd/\(descriptor)")
    self.name = name
    self.descriptor = descriptor
    opened = version
    startOffset = version.isRegular ? lseek(descriptor, 0, SEEK_CUR) : nil
  }

  deinit { close(descriptor) }

  /// Returns the failure after a system call that has just set `errno`.
  private static func unreadable(_ name: String) -> FileFault {
    FileFault(file: name, "cannot be read: \(String(cString: strerror(errno))).")
  }

  /// The length of a file, or nil for a pipe.
  var byteCount: Int? { startOffset.map { opened.byteCount - $0 } }

  var input: FileInput { FileInput(isPipe: startOffset == nil, read: piece) }

  private func piece(at offset: Int) throws(FileFault) -> [UInt8] {
    if offset == 0, let peekedBytes { return peekedBytes }
    var count = -1
    let piece = [UInt8](unsafeUninitializedCapacity: Self.pieceByteCount) { buffer, filled in
      repeat {
        count =
          startOffset.map { pread(descriptor, buffer.baseAddress, buffer.count, $0 + offset) }
          ?? read(descriptor, buffer.baseAddress, buffer.count)
      } while count < 0 && errno == EINTR
      filled = max(count, 0)
    }
    guard count >= 0, let now = FileVersion(of: descriptor) else { throw Self.unreadable(name) }
    // What is paid must be what was checked.
    guard startOffset == nil || now == opened else {
      throw FileFault(file: name, "was changed while it was read.")
    }
    return piece
  }

  /// Returns whether the input is a pipe with XML, in any encoding.
  func isPipeOfXML() throws(FileFault) -> Bool {
    guard startOffset == nil else { return false }
    var bytes: [UInt8] = []
    func isSign(_ byte: UInt8) -> Bool { byte > 0x20 && byte < 0x80 }
    while bytes.count < Self.pieceByteCount, !bytes.contains(where: isSign),
      case let more = try piece(at: bytes.count), !more.isEmpty
    {
      bytes += more
    }
    peekedBytes = bytes
    return bytes.first(where: isSign) == UInt8(ascii: "<")
  }

  /// Returns the same bytes, so that they can be read several times: a pipe is copied to a
  /// temporary file.
  func whole() throws(FileFault) -> FileInput {
    guard startOffset == nil else { return input }
    let advice = "Set TMPDIR to a directory with free space."
    guard let file = PosixFileSystem().temporaryFileIfPossible() else {
      throw FileFault(file: name, "needs a temporary file. \(advice)")
    }
    var byteCount = 0
    while case let bytes = try piece(at: byteCount), !bytes.isEmpty {
      do { try file.write(bytes.span.bytes, at: UInt64(byteCount)) } catch {
        throw FileFault("\(error). \(advice)")
      }
      byteCount += bytes.count
    }
    return FileInput(isPipe: false) { offset throws(FileFault) in
      do throws(FileError) {
        return try file.read(at: UInt64(offset), count: Self.pieceByteCount)
      } catch { throw FileFault("\(error).") }
    }
  }
}

extension PaymentFile {
  /// Reads an input, with the host's temporary files.
  init(onHost input: FileInput, _ options: ReadingOptions) throws(FileFault) {
    try self.init(input, options) { PosixFileSystem().temporaryFileIfPossible() }
  }
}
