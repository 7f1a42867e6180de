/// The text of a file as UTF-8, by byte or by line. A line ends with LF, CR LF, CR CR LF or CR.
struct TextSource {
  /// The maximum number of bytes in a row, so that a missing quote does not make the rest of the
  /// file one cell.
  static let rowByteCountMax = 64 << 10

  private let input: FileInput
  private let converter: Converter
  private var buffer: [UInt8] = []
  private var position = 0
  private var isAtEnd = false
  private let isOwn: Bool
  /// Whether the last returned line had a line ending.
  private(set) var wasLineEnded = true
  /// The number of bytes that were read from the input.
  private(set) var byteCount = 0
  /// The name of the encoding.
  let encoding: String
  /// The line of the next byte, from 1.
  private(set) var line = 1

  private static let otherFiles: [(start: [UInt8], kind: String)] = [
    ([0x50, 0x4b, 3, 4], "a workbook (xlsx, ods) or a zip archive"),
    ([0xd0, 0xcf, 0x11, 0xe0], "an Excel workbook (xls)"), (Array("%PDF".utf8), "a PDF document"),
    ([0x1f, 0x8b], "compressed with gzip"),
  ]

  private static let marks: [(bytes: [UInt8], encoding: String)] = [
    ([0xef, 0xbb, 0xbf], "UTF-8"), ([0xff, 0xfe, 0, 0], "UTF-32LE"),
    ([0, 0, 0xfe, 0xff], "UTF-32BE"), ([0xff, 0xfe], "UTF-16LE"), ([0xfe, 0xff], "UTF-16BE"),
  ]

  /// Begins at the first byte. The encoding is that of the byte order mark, or else the `named`
  /// one, or else that of the declaration, or else UTF-8. No option names that of a file which
  /// `isOwn`, such as one of rules.
  init(_ input: FileInput, encoding named: String? = nil, isOwn: Bool = false) throws(FileFault) {
    var start: [UInt8] = []
    while !isAtEnd, start.count < 4 || start.count < 1024 && Self.mayBeInDeclaration(start) {
      let piece: [UInt8] = try input.read(start.count)
      start += piece
      isAtEnd = piece.isEmpty
    }
    if let other = Self.otherFiles.first(where: { start.starts(with: $0.start) }) {
      throw FileFault("the file is \(other.kind), not text: unpack it, or save it as CSV.")
    }
    let mark: (bytes: [UInt8], encoding: String)? = Self.marks.first {
      start.starts(with: $0.bytes)
    }
    encoding = mark?.encoding ?? named ?? Self.declaredEncoding(in: start) ?? "UTF-8"
    guard let converter = Converter(from: encoding) else {
      throw FileFault(
        "the encoding '\(encoding)' is not known here. Pass an --encoding that 'iconv -l' lists.")
    }
    self.input = input
    self.isOwn = isOwn
    self.converter = converter
    byteCount = start.count
    buffer = converter.convert(Array(start.dropFirst(mark?.bytes.count ?? 0)))
    if isAtEnd { _ = converter.convert([]) }
    // Text has no zero bytes, but UTF-16 without a byte order mark does, and is valid UTF-8.
    if buffer.prefix(4).contains(0) { throw invalid(line: 1) }
  }

  private static func mayBeInDeclaration(_ start: [UInt8]) -> Bool {
    let text: ArraySlice<UInt8> = start.drop(while: \.isBlank)
    return (text.first ?? 0x3c == 0x3c || text.starts(with: "OFXH".utf8)) && !text.contains(0x3e)
  }

  /// Returns the encoding that an XML declaration or an OFX header names, unless it is Unicode.
  private static func declaredEncoding(in start: [UInt8]) -> String? {
    guard [0x3c, 0x4f].contains(start.first { !$0.isBlank }) else { return nil }
    let text: String = Array(start.prefix(1024)).text
    let xml = #/\s*<\?xml[^>]*\sencoding\s*=\s*["']([A-Za-z][\w.-]*)["']/#
    let ofx = #/\s*OFXHEADER[^<]*?ENCODING: *USASCII\s*CHARSET: *([A-Z0-9-]*[0-9])/#
    guard let name = (text.prefixMatch(of: xml) ?? text.prefixMatch(of: ofx))?.1 else { return nil }
    guard name.first?.isLetter == true else { return (Int(name) == nil ? "ISO-" : "CP") + name }
    return name.uppercased().hasPrefix("UTF") ? nil : String(name)
  }

  private func invalid(line: Int) -> FileFault {
    let example: String = encoding == "UTF-8" ? "windows-1252" : "UTF-8"
    let advice: String =
      isOwn
      ? "as --encoding does not apply to it" : "or pass another --encoding, such as \(example)"
    return FileFault(line: line, "it is not \(encoding). Save the file as UTF-8, \(advice).")
  }

  /// Returns a byte that is not removed: the next one, or a later one. Nil at the end.
  mutating func peek(_ ahead: Int = 0) throws(FileFault) -> UInt8? {
    while position + ahead >= buffer.count {
      guard !converter.hasFailed else { throw invalid(line: line + bufferedLineCount) }
      guard !isAtEnd else { return nil }
      let piece: [UInt8] = try input.read(byteCount)
      byteCount += piece.count
      isAtEnd = piece.isEmpty
      buffer.removeFirst(position)
      position = 0
      buffer += converter.convert(piece)
    }
    return buffer[position + ahead]
  }

  private var bufferedLineCount: Int { buffer[position...].count { $0 == 0x0a } }

  /// Removes and returns the next byte; LF for any end of a line. Nil at the end.
  mutating func next() throws(FileFault) -> UInt8? {
    guard let byte = try peek() else { return nil }
    position += 1
    guard byte == 0x0a || byte == 0x0d else { return byte }
    if byte == 0x0d {
      var count = 0
      while count < 4, try peek(count) == 0x0d { count += 1 }
      if try peek(count) == 0x0a { position += count + 1 }
    }
    line += 1
    return 0x0a
  }

  /// Removes and returns the next bytes as they are, or none at the end.
  mutating func nextPiece() throws(FileFault) -> [UInt8] {
    _ = try peek()
    line += bufferedLineCount
    defer { position = buffer.count }
    return Array(buffer[position...])
  }

  /// Removes the next line and returns it without its end. Nil at the end of the text.
  mutating func nextLine() throws(FileFault) -> [UInt8]? {
    guard try peek() != nil else { return nil }
    var text: [UInt8] = []
    while try peek() != nil {
      let end = buffer[position...].firstIndex { $0 == 0x0a || $0 == 0x0d } ?? buffer.count
      text += buffer[position..<end]
      position = end
      guard text.count <= Self.rowByteCountMax else {
        throw FileFault(line: line, "the line is too long: the limit is 64 KiB.")
      }
      if end < buffer.count { break }
    }
    wasLineEnded = try next() != nil
    // Files that were joined have a byte order mark each.
    return text.starts(with: [0xef, 0xbb, 0xbf]) ? Array(text.dropFirst(3)) : text
  }

  /// Puts back a line of CSV, so that it is read again.
  mutating func putBack(_ last: HeaderLine) {
    buffer.replaceSubrange(..<position, with: last.text + (wasLineEnded ? [0x0a] : []))
    position = 0
    line = last.line
  }

  /// Returns the first bytes that are not white space. Nothing is removed.
  mutating func firstSigns(_ count: Int) throws(FileFault) -> [UInt8] {
    var signs: [UInt8] = []
    for ahead in 0..<Self.rowByteCountMax where signs.count < count {
      guard let byte = try peek(ahead) else { break }
      if !byte.isBlank { signs.append(byte) }
    }
    return signs
  }
}

extension UInt8 {
  /// White space of ASCII, or the mark that DOS puts at the end of a file.
  var isBlank: Bool { self == 0x20 || self == 0x09 || self == 0x0a || self == 0x0d || self == 0x1a }

  var isDigit: Bool { self &- 0x30 < 10 }
}

extension [UInt8] {
  var text: String { String(decoding: self, as: UTF8.self) }

  /// The text for an error message: quoted, and shortened if it is long.
  var shown: String { "'" + Array(prefix(120)).text + (count > 120 ? "…'" : "'") }
}
