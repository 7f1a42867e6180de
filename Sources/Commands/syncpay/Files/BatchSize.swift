/// Chooses how many operations a batch request has.
///
/// A request that outlasts its time limit is sent again to another node, which logs every operation
/// a second time. So batches start small, and grow only while the responses come quickly.
struct BatchSize {
  static let countMax: Int = 8192
  /// The maximum number of bytes in a request. Nodes accept more by default.
  static let byteCountMax: Int = 2 << 20

  private(set) var count: Int = 512

  mutating func note(_ sentCount: Int, took duration: Duration) {
    if duration > .seconds(1) {
      count = max(min(count, sentCount) / 2, 64)
    } else if duration < .milliseconds(400), sentCount >= count {
      count = min(2 * count, Self.countMax)
    }
  }
}
