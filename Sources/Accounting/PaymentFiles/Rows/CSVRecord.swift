/// Splits lines into cells (RFC 4180, with any separator).
struct CSVRecord {
  private static let quote = UInt8(ascii: "\"")

  private let separator: UInt8
  private(set) var cells: [Cell] = []
  /// Whether the last cell is quoted, and continues on the next line.
  private(set) var isOpen = false
  /// Whether text follows the closing quotation mark of a cell.
  private(set) var isMalformed = false

  init(_ line: [UInt8], separator: UInt8) {
    self.separator = separator
    cells.reserveCapacity(9)
    add(line)
  }

  /// Adds the cells of a line.
  mutating func add(_ line: [UInt8]) {
    var position = 0
    if isOpen {
      cells[cells.count - 1].bytes.append(0x0a)
      position = readQuoted(line, from: 0) + 1
    }
    while position <= line.count, !isOpen, !isMalformed {
      let start = line[position...].firstIndex { $0 != 0x20 } ?? line.count
      if start < line.count, line[start] == Self.quote {
        cells.append(Cell(bytes: [], kind: .quoted))
        let end = readQuoted(line, from: start + 1)
        // After a space, a quotation mark that does not enclose the cell is a part of its text.
        guard start > position, isOpen || isMalformed else {
          position = end + 1
          continue
        }
        cells.removeLast()
        isOpen = false
        isMalformed = false
      }
      let end = line[position...].firstIndex(of: separator) ?? line.count
      cells.append(Cell(bytes: Array(line[position..<end]), kind: .plain))
      position = end + 1
    }
  }

  /// Continues the last cell. Returns the position of the separator after it, or the line's end.
  private mutating func readQuoted(_ line: [UInt8], from start: Int) -> Int {
    var position = start
    while let mark = line[position...].firstIndex(of: Self.quote) {
      let isDoubled = mark + 1 < line.count && line[mark + 1] == Self.quote
      cells[cells.count - 1].bytes += line[position..<mark + (isDoubled ? 1 : 0)]
      position = mark + (isDoubled ? 2 : 1)
      guard !isDoubled else { continue }
      let end = line[position...].firstIndex { $0 != 0x20 } ?? line.count
      isOpen = false
      isMalformed = end < line.count && line[end] != separator
      return end
    }
    cells[cells.count - 1].bytes += line[position...]
    isOpen = true
    return line.count
  }
}

extension TextSource {
  /// Removes the next record that is not empty, and returns it with its first line and its text.
  mutating func nextRecord(separator: UInt8) throws(FileFault) -> (Int, [UInt8], CSVRecord)? {
    while case let line = line, var whole = try nextLine() {
      var record = CSVRecord(whole, separator: separator)
      while record.isOpen {
        guard whole.count <= Self.rowByteCountMax, let more = try nextLine() else {
          throw FileFault(
            line: line,
            "a quotation mark is missing in \(Array(whole.prefix { $0 != 0x0a }).shown).")
        }
        whole += [0x0a] + more
        record.add(more)
      }
      if !record.cells.allSatisfy(\.isBlank) { return (line, whole, record) }
    }
    return nil
  }
}
