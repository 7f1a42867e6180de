/// A seeded random number generator: SplitMix64 (Steele, Lea, Flood, "Fast splittable pseudorandom
/// number generators", OOPSLA 2014). The same seed gives the same numbers on every machine.
///
/// Do not use it for secrets: the state can be computed from the output.
public struct SeededGenerator: RandomNumberGenerator, Sendable {
  /// The state after the last number.
  private var state: UInt64

  /// Creates a generator from a seed. All seeds are equally good.
  public init(seed: UInt64) { state = seed }

  /// Returns the next 64 random bits.
  public mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}
