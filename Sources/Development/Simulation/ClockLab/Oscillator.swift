import Bytes
import Glibc

/// A monotonic clock with a rate error that changes randomly over true time.
struct Oscillator {
  /// True time of the last rate change, nanoseconds since the start.
  private(set) var now: Int64 = 0
  private var reading: Double = 0
  private(set) var rate: Double
  private let start: Int64
  private let walk: Double
  /// Maximum difference between the rate and its initial value, parts per billion.
  private let walkMax: Double
  private let rateStart: Double

  /// Creates an oscillator. `rate` is in parts per billion. `walk` is the standard deviation of its
  /// change per second, in the same unit.
  init(start: Int64, rate: Double, walk: Double, walkMax: Double) {
    self.start = start
    self.rate = rate
    rateStart = rate
    self.walk = walk
    self.walkMax = walkMax
  }

  /// The monotonic clock at a true time, which must not be before the last rate change.
  func monotonic(atTrue time: Int64) -> Int64 {
    let span = Double(time - now)
    return start + now + (time - now) + Int64(reading + span * rate * 1e-9)
  }

  /// Advances to a true time and changes the rate there.
  mutating func advance(toTrue time: Int64, _ random: inout SeededGenerator) {
    let span = Double(time - now)
    reading += span * rate * 1e-9
    now = time
    let step = random.normal() * walk * (span * 1e-9).squareRoot()
    rate = min(max(rate + step, rateStart - walkMax), rateStart + walkMax)
  }
}

extension SeededGenerator {
  /// A random number with the standard normal distribution (Box and Muller 1958).
  mutating func normal() -> Double {
    let (first, second) = (
      Double.random(in: 0x1p-60..<1, using: &self), Double.random(in: 0..<1, using: &self)
    )
    return (-2 * log(first)).squareRoot() * cos(2 * .pi * second)
  }

  /// A random number with the exponential distribution with mean 1.
  mutating func exponential() -> Double { -log(Double.random(in: 0x1p-60..<1, using: &self)) }
}
