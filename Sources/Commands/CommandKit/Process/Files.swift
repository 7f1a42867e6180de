package import TerminalKit
import FoundationEssentials
import Glibc
import HostFiles
import PlainText

/// Reads and writes small files as a whole.
package enum Files {
  /// The first 64 KiB of a file; nil if it cannot be read. This works in `/proc` too, where a
  /// file's size is not known in advance.
  package static func small(_ path: String) -> String? {
    start(of: path).map { String(decoding: $0, as: UTF8.self) }
  }

  private static func start(of path: String) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: 65_536)
    var count = 0
    while count < bytes.count {
      let got = bytes.withUnsafeMutableBytes {
        read(descriptor, $0.baseAddress?.advanced(by: count), $0.count - count)
      }
      if got < 0 && errno == EINTR { continue }
      guard got > 0 else { break }
      count += got
    }
    return Array(bytes[..<count])
  }

  /// The text of a small file that a person has saved, with any line ends and byte order mark.
  package static func settings(_ path: String) throws(CommandFailure) -> String {
    guard let bytes = start(of: path),
      bytes.count < 65_536, let text = SavedText.lines(bytes)
    else {
      throw CommandFailure(
        .usage, "\(path) cannot be read, or is not a text file of less than 64 KiB.")
    }
    return text
  }

  /// The last lines of a file, searched for in its last 64 KiB.
  package static func lastLines(_ count: Int, of path: String) -> [String] {
    let bytes = FileManager.default.contents(atPath: path)?.suffix(65_536) ?? Data()
    return String(decoding: bytes, as: UTF8.self).split(separator: "\n").suffix(count)
      .map { String($0).printable }
  }

  /// Writes a file atomically: readers never see a part of the text.
  package static func write(_ text: String, to path: String) throws(CommandFailure) {
    do {
      try replace(path, with: Array(text.utf8))
    } catch {
      throw CommandFailure(.refused, "\(path) cannot be written.")
    }
  }

  /// Appends to a file, which it creates if necessary, and waits until the disk has that.
  package static func append(_ bytes: [UInt8], to path: String) throws(CommandFailure) {
    FileModes.restrict(existing: path)
    let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o666)
    defer { close(descriptor) }
    guard descriptor >= 0, HostOutput.write(bytes, to: descriptor) == 0, fsync(descriptor) == 0
    else {
      throw CommandFailure(.refused, "\(path) cannot be written.")
    }
  }

  /// Replaces a file that a user named. After an error, a regular file is as it was. Symbolic links
  /// are followed. A pipe or a device, such as `/dev/stdout`, is written directly.
  package static func replace(_ path: String, with bytes: [UInt8]) throws {
    var status = stat()
    let isRegular = stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG
    let file = URL(filePath: path)
    guard isRegular, !path.hasPrefix("/dev/std") else { return try Data(bytes).write(to: file) }
    FileModes.restrict(existing: path)
    try Data(bytes).write(to: file.resolvingSymlinksInPath(), options: .atomic)
  }

  /// The cause of an error of ``replace(_:with:)``, in the words of the system.
  package static func reason(of error: any Error) -> String {
    guard let cause = (error as? CocoaError)?.underlying as? POSIXError else { return "\(error)" }
    return String(cString: strerror(cause.code.rawValue))
  }

  /// Creates a directory and its missing parents.
  package static func makeDirectory(_ path: String) throws(CommandFailure) {
    do {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    } catch {
      throw CommandFailure(.refused, "the directory \(path) cannot be created.")
    }
  }

  /// Removes a file if it exists.
  package static func remove(_ path: String) { unlink(path) }

  /// Whether something may have this path: false only if it certainly does not exist.
  package static func mayExist(_ path: String) -> Bool {
    access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR)
  }

  /// Whether both paths lead to one file or directory.
  package static func areSame(_ one: String, _ other: String) -> Bool {
    var (first, second) = (stat(), stat())
    return stat(one, &first) == 0 && stat(other, &second) == 0
      && (first.st_dev, first.st_ino) == (second.st_dev, second.st_ino)
  }

  /// The absolute path.
  package static func absolute(_ path: String) -> String {
    path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
  }

  /// The directory that contains this program.
  package static var ownDirectory: String {
    let own = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
    return "/" + own.split(separator: "/").dropLast().joined(separator: "/")
  }

  /// The path of a program in the same directory as this one.
  package static func sibling(_ name: String) -> String { ownDirectory + "/" + name }
}

/// The commit that this program was built from, according to the repository that contains it.
package enum SourceCommit {
  /// The first 12 digits of its hash, with `+changes` if the working tree has changes; `unknown`
  /// outside a repository.
  package static func current() async -> String {
    let home = ["-C", Files.ownDirectory]
    guard let hash = await git(home + ["rev-parse", "--short=12", "HEAD"]) else { return "unknown" }
    let changes = await git(home + ["status", "--porcelain", "--untracked-files=no"]) ?? ""
    return hash.filter { $0 != "\n" } + (changes.isEmpty ? "" : "+changes")
  }

  private static func git(_ arguments: [String]) async -> String? {
    let result = try? await ChildProcess.run("git", arguments, within: .seconds(10))
    return result?.exitCode == 0 ? result?.output : nil
  }
}
