/// Some rows of a file by their positions, from 0. It takes one bit for each row.
package struct RowSet: Sendable {
  private var words: [UInt64] = []
  package private(set) var count: Int = 0

  package init() {}

  package func contains(_ row: Int) -> Bool {
    row / 64 < words.count && words[row / 64] >> (row % 64) & 1 == 1
  }

  package mutating func insert(_ row: Int) {
    guard !contains(row) else { return }
    while words.count <= row / 64 { words.append(0) }
    words[row / 64] |= 1 << (row % 64)
    count += 1
  }
}
