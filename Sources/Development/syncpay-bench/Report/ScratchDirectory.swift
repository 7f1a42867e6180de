import TerminalKit
import CommandKit
import FoundationEssentials
import Glibc

/// A new temporary directory. ``remove()`` deletes it, and so does an interruption of the command.
struct ScratchDirectory: Sendable {
  let path: String
  private let token: Int

  static var usualParent: String { getenv("TMPDIR").map { String(cString: $0) } ?? "/var/tmp" }

  /// Creates a directory under `parent`; by default in `TMPDIR` or `/var/tmp`, because `/tmp` may
  /// not be on a disk.
  init(in parent: String? = nil) throws(CommandFailure) {
    let home = parent ?? Self.usualParent
    var template = Array("\(home)/syncpay-bench-XXXXXX".utf8CString)
    guard mkdtemp(&template) != nil else {
      throw CommandFailure(
        .refused, "No directory can be created in \(home): \(String(cString: strerror(errno)))")
    }
    let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    self.path = path
    token = Interruption.onEnd { try? FileManager.default.removeItem(atPath: path) }
  }

  /// Deletes the directory and everything in it.
  func remove() { Interruption.perform(token) }
}

extension Files {
  /// The relative paths of everything under a directory; none if it cannot be read.
  static func paths(under directory: String) -> [String] {
    (try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []
  }

  /// Total size of all files under a directory, bytes.
  static func byteCount(under directory: String) -> Int {
    paths(under: directory).reduce(0) { sum, name in
      let facts = try? FileManager.default.attributesOfItem(atPath: "\(directory)/\(name)")
      guard facts?[.type] as? FileAttributeType == .typeRegular else { return sum }
      // The size is unsigned. It can be cast to `Int` only if all of Foundation is linked.
      let size = facts?[.size]
      return sum + (size as? Int ?? (size as? any BinaryInteger).map { Int($0) } ?? 0)
    }
  }

  /// The type of the file system that contains a path (proc(5), `/proc/self/mountinfo`). On a
  /// `tmpfs` nothing is durable.
  static func fileSystemName(_ path: String) -> String {
    var best: (point: Substring, name: Substring) = ("", "unknown")
    for line in (small("/proc/self/mountinfo") ?? "").split(separator: "\n") {
      let fields = line.split(separator: " ")
      guard let dash = fields.firstIndex(of: "-"), dash + 1 < fields.count, dash > 4 else {
        continue
      }
      let point = fields[4]
      let holds = point == "/" || path == point || path.hasPrefix(point + "/")
      if holds, point.count >= best.point.count { best = (point, fields[dash + 1]) }
    }
    return String(best.name)
  }
}
