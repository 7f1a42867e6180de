/// Account names that are adjacent in sorted order: one name, or all names with a prefix.
package struct NameRange: Hashable, Sendable {
  package static let all = NameRange(prefix: [])

  /// The name or the prefix. No name in the range sorts before it.
  package let start: [UInt8]
  /// Whether the range has only the name ``start``.
  package let isExact: Bool

  package init(prefix: [UInt8]) {
    start = prefix
    isExact = false
  }

  package init(name: [UInt8]) {
    start = name
    isExact = true
  }

  /// Bytes that sort after all names in the range, and before every later name. No name has the
  /// byte 0 or 255.
  package var end: [UInt8] { start + [isExact ? 0 : 255] }

  package func contains(_ name: some Collection<UInt8>) -> Bool {
    isExact ? name.elementsEqual(start) : name.starts(with: start)
  }

  package func includes(_ other: NameRange) -> Bool {
    isExact ? other == self : other.start.starts(with: start)
  }

  /// Returns the names that are in both ranges, or nil if there are none.
  package func intersection(_ other: NameRange) -> NameRange? {
    includes(other) ? other : other.includes(self) ? self : nil
  }

  /// The range in the feed's field `rights`. A single name ends in a line feed, which no name has.
  /// So one range includes another exactly if its text begins the other's.
  package var text: String { String(decoding: start, as: UTF8.self) + (isExact ? "\n" : "") }

  /// Returns the same names as ranges that ascend and do not overlap.
  package static func merged(_ ranges: [NameRange]) -> [NameRange] {
    let sorted: [NameRange] = ranges.sorted { left, right in
      left.start == right.start
        ? !left.isExact && right.isExact : left.start.lexicographicallyPrecedes(right.start)
    }
    return sorted.reduce(into: []) { kept, next in
      if kept.last?.includes(next) != true { kept.append(next) }
    }
  }
}
