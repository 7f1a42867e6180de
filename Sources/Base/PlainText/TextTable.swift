/// Rows of text in aligned columns, two spaces apart.
///
/// Each column is as wide as its widest cell, measured by ``Swift/String/displayWidth``. If the
/// table is wider than the terminal, text cells are wrapped. If it still does not fit, its few rows
/// stand side by side, or its rows have two lines. Otherwise each row becomes a block with one line
/// for each column.
package struct TextTable: Sendable {
  /// The side to which the cells of a column are aligned.
  package enum Alignment: Sendable { case left, right }

  /// One column.
  package struct Column: Sendable {
    /// The heading; empty for none.
    package let title: String
    /// The alignment of the cells. Numbers are aligned to the right.
    package let alignment: Alignment
    /// Minimum width in terminal columns. It keeps several pages of one list aligned.
    package let widthMin: Int

    /// A column from its parts.
    package init(_ title: String, _ alignment: Alignment = .left, widthMin: Int = 0) {
      self.title = title
      self.alignment = alignment
      self.widthMin = widthMin
    }
  }

  /// Minimum width of a wrapped column.
  private static let wrappedWidthMin = 16
  private static let gap = "  "

  /// The columns, in order.
  package let columns: [Column]
  /// Invariant: each row has one cell for each column.
  package private(set) var rows: [[String]] = []

  /// A table without rows.
  package init(_ columns: [Column]) { self.columns = columns }

  /// Adds a row. Control characters are made visible. Precondition: one cell for each column.
  package mutating func add(_ row: [String]) {
    precondition(row.count == columns.count, "a row has one cell for each column")
    rows.append(row.map(\.printable))
  }

  /// The table's lines. `width`: columns of the terminal; nil if there is no limit.
  package func lines(width: Int? = nil, withTitles: Bool = true) -> [String] {
    if let grid = grid(width: width, withTitles) { return grid }
    let width = width ?? .max
    // Without titles these are further rows of a list that has begun.
    let beside = withTitles ? turned.grid(width: width, true) : nil
    return beside ?? twoLines(width, withTitles) ?? blocks(width)
  }

  /// The table with rows as columns. The first column has the titles.
  private var turned: TextTable {
    var table = TextTable([Column(columns[0].title)] + rows.map { Column($0[0]) })
    for column in columns.indices.dropFirst() {
      table.add([columns[column].title] + rows.map { $0[column] })
    }
    return table
  }

  /// The lines with one column beside the other; nil if they cannot fit.
  private func grid(width: Int?, _ withTitles: Bool) -> [String]? {
    let natural = naturalWidths(withTitles)
    guard let width, total(natural) > width else { return grid(natural, withTitles) }
    return wrapped(natural, to: width).map { grid($0, withTitles) }
  }

  private func naturalWidths(_ withTitles: Bool) -> [Int] {
    columns.indices.map { column in
      let cells = rows.map { $0[column].displayWidth }
      return max(
        columns[column].widthMin, withTitles ? columns[column].title.displayWidth : 0,
        cells.max() ?? 0)
    }
  }

  /// The lines with the last columns of each row on a second, indented line; nil if two lines are
  /// not enough.
  private func twoLines(_ width: Int, _ withTitles: Bool) -> [String]? {
    let widths = naturalWidths(withTitles)
    let count = widths.indices.last { total(Array(widths[...$0])) <= width }.map { $0 + 1 } ?? 0
    let indent = "    "
    guard count > 0, total(Array(widths[count...])) + indent.count <= width else { return nil }
    let titles = withTitles ? [columns.map(\.title)] : []
    return (titles + rows).flatMap { row in
      [(0..<count, ""), (count..<widths.count, indent)].compactMap { part, indent in
        guard part.contains(where: { !row[$0].isEmpty }) else { return nil }
        let cells = part.map { row[$0].padded(to: widths[$0], columns[$0].alignment) }
        return (indent + cells.joined(separator: Self.gap)).withoutTrailingSpaces
      }
    }
  }

  private func total(_ widths: [Int]) -> Int {
    widths.reduce(0, +) + Self.gap.count * max(0, widths.count - 1)
  }

  /// Narrows the widest text columns until the table fits; nil if it cannot fit.
  private func wrapped(_ natural: [Int], to width: Int) -> [Int]? {
    var widths = natural
    while total(widths) > width {
      let text = columns.indices.filter {
        columns[$0].alignment == .left && widths[$0] > Self.wrappedWidthMin
          && widths[$0] > longestWord(in: $0)
      }
      guard let widest = text.max(by: { widths[$0] < widths[$1] }) else { return nil }
      widths[widest] -= 1
    }
    return widths
  }

  private func longestWord(in column: Int) -> Int {
    rows.flatMap { $0[column].split(separator: " ") }.reduce(columns[column].title.displayWidth) {
      max($0, String($1).displayWidth)
    }
  }

  private func grid(_ widths: [Int], _ withTitles: Bool) -> [String] {
    let titles = withTitles && columns.contains { !$0.title.isEmpty } ? [columns.map(\.title)] : []
    return (titles + rows).flatMap { row -> [String] in
      let cells = columns.indices.map { row[$0].wrapped(to: widths[$0]) }
      return (0..<(cells.map(\.count).max() ?? 0)).map { number in
        let line = columns.indices.map { column in
          let text = number < cells[column].count ? cells[column][number] : ""
          return text.padded(to: widths[column], columns[column].alignment)
        }
        return line.joined(separator: Self.gap).withoutTrailingSpaces
      }
    }
  }

  /// Each row as a block of lines `title value`.
  private func blocks(_ width: Int) -> [String] {
    let titleWidth = columns.map(\.title.displayWidth).max() ?? 0
    var lines: [String] = []
    for row in rows {
      if !lines.isEmpty { lines.append("") }
      for (column, cell) in row.enumerated() where !cell.isEmpty {
        let parts = cell.wrapped(to: max(Self.wrappedWidthMin, width - titleWidth - 2))
        for (number, part) in parts.enumerated() {
          let title = number == 0 ? columns[column].title : ""
          lines.append((title.padded(to: titleWidth) + Self.gap + part).withoutTrailingSpaces)
        }
      }
    }
    return lines
  }
}

extension String {
  /// The text in lines of at most `width` columns, broken at spaces. A longer word is not broken.
  package func wrapped(to width: Int) -> [String] {
    guard displayWidth > width else { return [self] }
    var lines: [String] = []
    var line = ""
    for word in split(separator: " ", omittingEmptySubsequences: false) {
      let longer = line.isEmpty ? String(word) : line + " " + word
      if !line.isEmpty, longer.displayWidth > width {
        lines.append(line)
        line = String(word)
      } else {
        line = longer
      }
    }
    return lines + [line]
  }

  /// The text in lines of at most `width` columns, broken at spaces. Lines after the first are
  /// indented by 4 more and have no gaps of more than two spaces. A longer word is not broken.
  package func folded(to width: Int) -> String {
    guard displayWidth > width else { return self }
    let indent = String(prefix { $0 == " " }) + "    "
    var lines: [String] = []
    // Each part is a word with the spaces before it.
    var line = ""
    var spaces = ""
    for word in split(separator: " ", omittingEmptySubsequences: false) {
      if word.isEmpty {
        spaces += " "
        continue
      }
      let gap = lines.isEmpty ? spaces : String(spaces.prefix(2))
      let longer = line + gap + word
      let isFirstWord = line.allSatisfy { $0 == " " }
      if longer.displayWidth > width, !isFirstWord {
        lines.append(line)
        line = indent + word
      } else {
        line = longer
      }
      spaces = " "
    }
    return (lines + [line]).joined(separator: "\n")
  }

  fileprivate var withoutTrailingSpaces: String {
    var end = endIndex
    while end > startIndex, self[index(before: end)] == " " { end = index(before: end) }
    return String(self[..<end])
  }
}
