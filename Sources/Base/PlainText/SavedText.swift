/// Text files as editors, mail programs and Windows save them.
package enum SavedText {
  /// The forms of Unicode that a file reveals by its first bytes.
  package enum Encoding: String, Sendable {
    /// UTF-8, which is also the default.
    case utf8 = "UTF-8"
    /// Little-endian UTF-16, which Windows calls Unicode.
    case utf16LittleEndian = "UTF-16LE"
    /// Big-endian UTF-16.
    case utf16BigEndian = "UTF-16BE"
  }

  /// Returns the encoding of a file that begins with these bytes, and the length of its byte order
  /// mark. Without a mark, UTF-16 is known by the zero bytes of its first two characters.
  package static func encoding(of start: [UInt8]) -> (encoding: Encoding, markByteCount: Int) {
    if start.starts(with: [0xef, 0xbb, 0xbf]) { return (.utf8, 3) }
    if start.starts(with: [0xff, 0xfe]) { return (.utf16LittleEndian, 2) }
    if start.starts(with: [0xfe, 0xff]) { return (.utf16BigEndian, 2) }
    return switch start.prefix(4).map({ $0 == 0 }) {
    case [false, true, false, true]: (.utf16LittleEndian, 0)
    case [true, false, true, false]: (.utf16BigEndian, 0)
    default: (.utf8, 0)
    }
  }

  /// Returns a file as UTF-8 without a byte order mark. What is neither UTF-8 nor UTF-16 is not
  /// changed.
  package static func utf8(_ file: [UInt8]) -> [UInt8] {
    let (encoding, markByteCount) = encoding(of: file)
    guard encoding != .utf8 else { return Array(file.dropFirst(markByteCount)) }
    guard file.count.isMultiple(of: 2) else { return file }
    let units = stride(from: markByteCount, to: file.count, by: 2).map { offset in
      let unit = UInt16(file[offset]) | UInt16(file[offset + 1]) << 8
      return encoding == .utf16LittleEndian ? unit : unit.byteSwapped
    }
    return String(validating: units, as: UTF16.self).map { Array($0.utf8) } ?? file
  }

  /// Returns the lines of a file as a program wrote them: each ends with LF alone, and no empty one
  /// is the first or the last. Returns nil if the file is not text.
  package static func lines(_ file: [UInt8]) -> String? {
    var text: [UInt8] = []
    var returnCount = 0
    for byte in utf8(file) {
      guard byte != 0x0d else {
        returnCount += 1
        continue
      }
      // Each conversion for Windows may have put another CR before the LF.
      if byte != 0x0a { text.append(contentsOf: repeatElement(0x0a, count: returnCount)) }
      returnCount = 0
      text.append(byte)
    }
    while let last = text.last, [0x0a, 0x20, 0x09].contains(last) { text.removeLast() }
    if !text.isEmpty { text.append(0x0a) }
    return String(validating: text.drop { $0 == 0x0a }, as: UTF8.self)
  }
}
