/// Minimum, median and maximum of some values.
package struct Spread: Hashable, Sendable {
  /// The smallest value.
  package let min: Int64
  /// The median; the lower of the middle two for an even number of values.
  package let median: Int64
  /// The largest value.
  package let max: Int64
}

/// Finds the ``Spread`` of many values with little memory, by reading them several times.
///
/// The first reading finds the least and the greatest value. Each further one counts the values in
/// 65,536 parts of the range that contains the median, and so finds a narrower range. A few
/// thousand values are kept, and need one reading only.
struct SpreadSearch {
  private static let heldCountMax = 4096
  private static let partCount = 1 << 16

  private var count = 0
  private var least = Int64.max
  private var greatest = Int64.min
  /// All values of the first reading, if they are few.
  private var held: [Int64] = []
  /// The range that contains the median; nil in the first reading.
  private var range: ClosedRange<Int64>?
  /// Number of values in `range` that precede the median.
  private var rank = 0
  /// Number of values in each part of `range`; empty before the first one.
  private var parts: [Int] = []
  /// Each part has 2^shift values.
  private var shift = 0

  /// Whether no further reading is needed.
  var isFound: Bool { range.map { $0.lowerBound == $0.upperBound } ?? false }

  /// The result, when it is found; nil if there is no value.
  var spread: Spread? {
    guard isFound, count > 0, let range else { return nil }
    return Spread(min: least, median: range.lowerBound, max: greatest)
  }

  /// Takes the next value of a reading.
  @inline(__always)
  mutating func take(_ value: Int64) {
    guard let range else { return takeFirst(value) }
    guard range.lowerBound < range.upperBound, range.contains(value) else { return }
    if parts.isEmpty { parts = [Int](repeating: 0, count: Self.partCount) }
    parts[Int(UInt64(bitPattern: value &- range.lowerBound) &>> shift)] += 1
  }

  @inline(__always)
  private mutating func takeFirst(_ value: Int64) {
    count += 1
    least = min(least, value)
    greatest = max(greatest, value)
    if count <= Self.heldCountMax {
      held.append(value)
    } else if !held.isEmpty {
      held = []
    }
  }

  /// Ends a reading of all values.
  mutating func endReading() {
    guard let range else {
      rank = (count - 1) / 2
      if count == 0 {
        narrow(to: 0...0)
      } else if held.isEmpty {
        narrow(to: least...greatest)
      } else {
        let median = held.sorted()[rank]
        narrow(to: median...median)
      }
      held = []
      return
    }
    guard !isFound, !parts.isEmpty else { return }
    var part = 0
    while rank >= parts[part] {
      rank -= parts[part]
      part += 1
    }
    let first = range.lowerBound &+ Int64(part) << Int64(shift)
    let width: UInt64 = 1 << UInt64(shift) - 1
    let isLast = UInt64(bitPattern: range.upperBound &- first) <= width
    narrow(to: first...(isLast ? range.upperBound : first &+ Int64(bitPattern: width)))
  }

  private mutating func narrow(to range: ClosedRange<Int64>) {
    self.range = range
    parts = []
    let width = UInt64(bitPattern: range.upperBound &- range.lowerBound)
    shift = max(0, UInt64.bitWidth - width.leadingZeroBitCount - 16)
  }
}
