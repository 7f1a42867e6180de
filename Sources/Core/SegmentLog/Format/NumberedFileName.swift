package import Bytes
package import Evidence

/// File names that contain a log index: twenty digits, so that names sort as numbers, and a suffix.
package enum NumberedFileName {
  private static let digitCount = 20

  /// The file name for `index`.
  package static func text(_ index: LogIndex, suffix: String) -> String {
    let digits = String(index.rawValue)
    return String(repeating: "0", count: digitCount - digits.utf8.count) + digits + suffix
  }

  /// The index in a file name. Nil if the name does not have this form with that suffix.
  package static func index(of name: String, suffix: String) -> LogIndex? {
    guard name.utf8.count == digitCount + suffix.utf8.count, name.hasSuffix(suffix),
      name.utf8.prefix(digitCount).allSatisfy({ (0x30...0x39).contains($0) }),
      let index = UInt64(name.prefix(digitCount)), index > 0
    else { return nil }
    return LogIndex(index)
  }
}

extension LogCheckpoint {
  /// The name of a signed checkpoint's file: the batch index in twenty digits, and ``fileSuffix``.
  package static func fileName(at index: LogIndex) -> String {
    NumberedFileName.text(index, suffix: fileSuffix)
  }

  /// The suffix of signed checkpoint files.
  package static let fileSuffix = ".checkpoint"
}
