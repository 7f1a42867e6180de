/// Offsets between several clocks as each node measures them, and the inconsistencies among them.
package struct ClockMatrix: Hashable, Sendable {
  /// One node's measurement of another node's clock.
  package struct Measure: Hashable, Sendable {
    /// The other clock − the measuring node's clock, nanoseconds: the most likely value.
    package var offset: Int64
    /// Guaranteed error bound of the offset, ± nanoseconds; not negative.
    package var error: Int64
    /// Statistical error of the offset over a symmetric path, nanoseconds; not negative.
    package var noise: Int64

    /// Creates a measurement from its fields.
    package init(offset: Int64, error: Int64, noise: Int64) {
      self.offset = offset
      self.error = error
      self.noise = noise
    }
  }

  /// A clock that differs from all other clocks, while those agree with each other.
  package struct Outlier: Hashable, Sendable {
    /// Position of the clock in the matrix.
    package let position: Int
    /// This clock − the other clocks, nanoseconds: the median of their measurements.
    package let offset: Int64
  }

  /// Two nodes whose measurements of each other differ by more than their error bounds allow. At
  /// least one of the bounds is too small.
  package struct Contradiction: Hashable, Sendable {
    /// Position of the first node.
    package let first: Int
    /// Position of the second node.
    package let second: Int
    /// Sum of the two offsets, nanoseconds. It would be 0 if both were exact.
    package let sum: Int64
  }

  /// Three clocks whose pairwise offsets around a loop do not sum to 0. Clock errors cannot cause
  /// this, because the differences of three values cancel. An asymmetric network path can.
  package struct OpenLoop: Hashable, Sendable {
    /// Positions of the three clocks, ascending.
    package let positions: [Int]
    /// Sum of the offsets around the loop, nanoseconds.
    package let sum: Int64
    /// Minimum asymmetry of the most asymmetric path, nanoseconds: the difference between its two
    /// directions. An asymmetry causes half of its size as offset error, and the three paths share
    /// the sum.
    package var asymmetryMin: Int64 { Int64(clamping: sum.magnitude / 3 * 2) }
  }

  /// Clocks this close together are never reported as outliers, nanoseconds.
  package static let tolerance: Int64 = 1_000_000
  /// Loop sums up to this size are never reported, nanoseconds. It allows for delays in the
  /// kernels.
  package static let loopTolerance: Int64 = 50_000

  /// Number of clocks.
  package let count: Int
  private var measures: [Measure?]

  /// Creates a matrix of `count` clocks without measurements.
  package init(count: Int) {
    self.count = count
    measures = Array(repeating: nil, count: count * count)
  }

  /// The measurement by the node at position `row` of the clock at position `column`.
  package subscript(row: Int, column: Int) -> Measure? {
    get { measures[row * count + column] }
    set { measures[row * count + column] = newValue }
  }

  /// The clocks that differ from all others. Empty with fewer than three clocks.
  package var outliers: [Outlier] {
    guard count > 2 else { return [] }
    return (0..<count).compactMap { position in
      let others = (0..<count).filter { $0 != position }
      guard others.allSatisfy({ isApart($0, position) }),
        others.allSatisfy({ one in
          others.allSatisfy { $0 == one || measure(one, $0) != nil && !isApart(one, $0) }
        })
      else { return nil }
      let offsets = others.compactMap { measure($0, position)?.offset }.sorted()
      return Outlier(position: position, offset: offsets.isEmpty ? 0 : offsets[offsets.count / 2])
    }
  }

  /// Pairs whose measurements contradict each other.
  package var contradictions: [Contradiction] {
    pairs.compactMap { first, second in
      guard let there = self[first, second], let back = self[second, first] else { return nil }
      let sum = there.offset &+ back.offset
      guard sum.magnitude > (there.error &+ back.error).magnitude else { return nil }
      return Contradiction(first: first, second: second, sum: sum)
    }
  }

  /// Loops of three clocks whose sum exceeds three times their noise plus ``loopTolerance`` (Geng
  /// et al., "Exploiting a natural network effect for scalable, fine-grained clock
  /// synchronization", NSDI 2018, §4.2).
  package var openLoops: [OpenLoop] {
    var loops: [OpenLoop] = []
    for (first, second) in pairs {
      for third in 0..<count where third > second {
        guard let one = measure(first, second), let two = measure(second, third),
          let three = measure(third, first)
        else { continue }
        let sum = one.offset &+ two.offset &+ three.offset
        let noise = 3 * (one.noise + two.noise + three.noise) + Self.loopTolerance
        guard sum.magnitude > UInt64(noise) else { continue }
        loops.append(OpenLoop(positions: [first, second, third], sum: sum))
      }
    }
    return loops
  }

  /// The row's measurement of the column, or the negated reverse measurement if only that exists.
  private func measure(_ row: Int, _ column: Int) -> Measure? {
    if let measure = self[row, column] { return measure }
    guard var back = self[column, row] else { return nil }
    back.offset = 0 &- back.offset
    return back
  }

  private func isApart(_ row: Int, _ column: Int) -> Bool {
    guard let measure = measure(row, column) else { return false }
    return measure.offset.magnitude > UInt64(measure.error) + UInt64(Self.tolerance)
  }

  private var pairs: [(Int, Int)] {
    (0..<count).flatMap { first in (first + 1..<max(first + 1, count)).map { (first, $0) } }
  }
}
