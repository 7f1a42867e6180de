import Bytes

/// Purpose of a random stream. Each purpose has its own stream, so additional draws in one do not
/// change the others.
enum RandomStream: UInt64 {
  case options = 1
  case network, disk, clock, workload, faults, nodes, probes, levelOptions, levels
}

extension SeededGenerator {
  /// The random stream for one purpose, derived from the world's seed.
  init(seed: UInt64, concern: RandomStream) {
    var mixer = SeededGenerator(seed: seed ^ (concern.rawValue &* 0x9e37_79b9_7f4a_7c15))
    self.init(seed: mixer.next() ^ mixer.next())
  }

  /// Returns true with a probability of `permille` / 1000.
  mutating func chance(_ permille: Int) -> Bool {
    permille > 0 && Int.random(in: 0..<1000, using: &self) < permille
  }

  /// A uniformly distributed number in the range, both ends included.
  mutating func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &self) }

  /// A uniformly distributed duration in the range, nanoseconds.
  mutating func span(_ range: ClosedRange<Int64>) -> Int64 { Int64.random(in: range, using: &self) }

  /// A duration whose logarithm is uniformly distributed, so short durations are as likely as long
  /// ones.
  mutating func logarithmicSpan(_ range: ClosedRange<Int64>) -> Int64 {
    let low = 63 - max(range.lowerBound, 1).leadingZeroBitCount
    let high = 63 - max(range.upperBound, 1).leadingZeroBitCount
    let bit = number(low...high)
    return min(
      max((1 << Int64(bit)) + span(0...(1 << Int64(bit)) - 1), range.lowerBound), range.upperBound)
  }

  /// A random element. `elements` must not be empty.
  mutating func pick<T>(_ elements: [T]) -> T { elements[number(0...elements.count - 1)] }
}

/// Units of virtual time, in nanoseconds.
enum Span {
  static let microsecond: Int64 = 1_000
  static let millisecond: Int64 = 1_000_000
  static let second: Int64 = 1_000_000_000
}
