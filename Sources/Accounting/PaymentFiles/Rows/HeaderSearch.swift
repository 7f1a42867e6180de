/// A line of a CSV file that is not empty, and that may be its header.
struct HeaderLine {
  /// The line on which the text begins.
  let line: Int
  let text: [UInt8]
  /// The separators that the file may have, in the order in which they are tried.
  var separators: [UInt8] = HeaderLine.allSeparators

  /// The comma is last, because it may also be a decimal mark.
  static let allSeparators: [UInt8] = Array("\t;|,".utf8)

  /// The line's cells under each of the ``separators``.
  var splits: [(separator: UInt8, cells: [Cell])] {
    separators.map { ($0, CSVRecord(text, separator: $0).cells) }
  }
}

/// Finds the header of any CSV file. The caller decides what a header must contain.
struct HeaderSearch<Header> {
  /// The maximum number of lines above a header, and within one.
  private static var lineCountMax: Int { 50 }

  /// The header and its line, or nil if no line is one.
  private(set) var found: (header: Header, place: HeaderLine)?
  /// The lines before the header. They are not read as rows.
  private(set) var titles: [HeaderLine] = []

  /// Reads up to and including the first line that `recognize` accepts.
  init(in source: inout TextSource, _ recognize: (HeaderLine) -> Header?)
    throws(FileFault)
  {
    var separators: [UInt8] = HeaderLine.allSeparators
    while titles.count < Self.lineCountMax, case let line = source.line,
      var text = try source.nextLine()
    {
      let word: ArraySlice<UInt8> = text.drop { $0 == 0x22 }
      if titles.isEmpty, word.count > 4, Array(word.prefix(4)).text.lowercased() == "sep=" {
        separators = Array(word.dropFirst(4).prefix(1))
        continue
      }
      // A spreadsheet puts quotes around a title that contains a line break.
      while source.line - line < Self.lineCountMax, text.count <= TextSource.rowByteCountMax,
        text.count(where: { $0 == 0x22 }) % 2 == 1,
        separators.contains(where: { CSVRecord(text, separator: $0).isOpen }),
        let more = try source.nextLine()
      {
        text += [0x0a] + more
      }
      guard text.contains(where: { !$0.isBlank && $0 != 0x22 && !separators.contains($0) }) else {
        continue
      }
      let place = HeaderLine(line: line, text: text, separators: separators)
      found = recognize(place).map { ($0, place) }
      guard found == nil else { return }
      titles.append(place)
    }
  }
}
