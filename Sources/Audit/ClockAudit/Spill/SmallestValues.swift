import Bytes

/// The smallest of many values.
struct SmallestValues<Value: Comparable & Sendable>: Sendable {
  private let countMax: Int
  /// Ascending.
  private(set) var values: [Value] = []

  init(countMax: Int) { self.countMax = countMax }

  /// No greater value can still be among them; nil while there is room.
  var limit: Value? { values.count == countMax ? values.last : nil }

  /// Takes a value. Returns false if `countMax` of the values before are smaller.
  @discardableResult
  mutating func take(_ value: Value) -> Bool {
    if values.count == countMax {
      guard let last = values.last, value < last else { return values.last == value }
      values.removeLast()
    }
    values.insert(value, at: partition(values.count) { values[$0] < value })
    return true
  }
}
