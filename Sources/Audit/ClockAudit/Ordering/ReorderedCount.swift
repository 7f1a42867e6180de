import DequeModule

/// Counts the values of a list that are out of ascending order with at least one other. That is the
/// measure ``Disorder/affectedCount`` of the skew report, without its second pass.
struct ReorderedCount {
  /// The maximum number of values that are remembered. Earlier ones count as in order.
  private static let valueCountMax: Int = 1 << 20

  private(set) var count: UInt64 = 0
  private var greatest: (value: Int64, tie: UInt32) = (.min, 0)
  /// The values that are in order so far, in ascending order.
  private var inOrder: Deque<(value: Int64, tie: UInt32)> = []

  /// Takes the next value. `tie` orders equal values.
  mutating func take(_ value: Int64, tie: UInt32 = 0) {
    guard (value, tie) < greatest else {
      if inOrder.count == Self.valueCountMax { inOrder.removeFirst() }
      inOrder.append((value, tie))
      greatest = (value, tie)
      return
    }
    count += 1
    while let last = inOrder.last, last > (value, tie) {
      count += 1
      inOrder.removeLast()
    }
  }
}
