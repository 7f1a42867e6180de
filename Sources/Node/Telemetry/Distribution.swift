public import Synchronization

/// A histogram as a value: counts of observations by range.
package struct Distribution: Hashable, Sendable {
  /// Upper ends of the ranges, ascending and inclusive. One further range holds all greater values.
  package let bounds: [Double]
  /// Number of observations per range. Invariant: one element more than ``bounds``.
  package private(set) var counts: [UInt64]
  /// Sum of all observations.
  package private(set) var sum = 0.0
  /// The greatest observation.
  package private(set) var greatest = 0.0

  /// A distribution without observations.
  package init(bounds: [Double]) {
    self.bounds = bounds
    counts = [UInt64](repeating: 0, count: bounds.count + 1)
  }

  /// Total number of observations.
  package var count: UInt64 { counts.reduce(0, +) }

  /// Adds an observation.
  package mutating func observe(_ value: Double) {
    counts[bounds.firstIndex { value <= $0 } ?? bounds.count] += 1
    sum += value
    greatest = max(greatest, value)
  }

  /// Adds the observations of another distribution. Precondition: both have the same ranges.
  package mutating func merge(_ other: Distribution) {
    precondition(bounds == other.bounds)
    for position in counts.indices { counts[position] += other.counts[position] }
    sum += other.sum
    greatest = max(greatest, other.greatest)
  }

  /// The quantile for `share` (0 to 1), interpolated within its range; 0 if there are no
  /// observations.
  package func quantile(_ share: Double) -> Double {
    let rank = share * Double(count)
    var before: UInt64 = 0
    for (position, count) in counts.enumerated() where count > 0 {
      if Double(before + count) >= rank {
        let low = position == 0 ? 0 : bounds[position - 1]
        let high = position < bounds.count ? min(bounds[position], greatest) : greatest
        return low + (max(high, low) - low) * (rank - Double(before)) / Double(count)
      }
      before += count
    }
    return 0
  }

  /// Ranges for latencies of acknowledgements, seconds: 0.5 ms to 5 s.
  package static let latencyBounds = [
    0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
  ]
}

/// A histogram that several threads can update.
package final class Histogram: Sendable {
  private let state: Mutex<Distribution>

  /// An empty histogram; by default with the ranges for latencies.
  package init(bounds: [Double] = Distribution.latencyBounds) {
    state = Mutex(Distribution(bounds: bounds))
  }

  /// Adds an observation.
  package func observe(_ value: Double) { state.withLock { $0.observe(value) } }

  /// Adds a duration, converted to seconds.
  package func observe(nanoseconds: Int64) { observe(Double(nanoseconds) / 1e9) }

  /// A copy of the current distribution.
  package var distribution: Distribution { state.withLock { $0 } }
}

/// Counters by key that several threads can update. The caller must limit the number of keys.
///
/// Public and inlinable, because the compiler specializes no other generic code for other modules.
/// Without that, counting cost 2 % of a payment.
public final class Counters<Key: Hashable & Sendable>: Sendable {
  @usableFromInline let state: Mutex<[Key: UInt64]>

  /// Counters that start at zero for all keys known in advance.
  @inlinable public init(_ keys: [Key] = []) {
    state = Mutex(Dictionary(keys.map { ($0, 0) }, uniquingKeysWith: { first, _ in first }))
  }

  /// Adds `count` to the counter of `key`.
  @inlinable public func add(_ key: Key, _ count: UInt64 = 1) {
    state.withLock { $0[key, default: 0] += count }
  }

  /// The current value of every counter.
  @inlinable public var all: [Key: UInt64] { state.withLock { $0 } }
}
