/// Deterministic, non-cryptographic hashing for table positions, payload fingerprints and the
/// digest's accumulator. Data that must resist forgery is hashed with SHA-256 instead.
@usableFromInline package enum HashMixer {
  @inlinable package static var multiplier0: UInt64 { 0x9e37_79b9_7f4a_7c15 }
  @inlinable package static var multiplier1: UInt64 { 0xd6e8_feb8_6659_fd93 }
  @inlinable package static var multiplier2: UInt64 { 0xa076_1d64_78bd_642f }

  /// XOR of both halves of the 128-bit product: every input bit affects every output bit.
  @inlinable @inline(__always)
  package static func fold(_ left: UInt64, _ right: UInt64) -> UInt64 {
    let (high, low) = left.multipliedFullWidth(by: right)
    return high ^ low
  }

  /// 64-bit hash of a range of bytes, read as little-endian words on every platform.
  @inlinable @inline(__always)
  package static func hash(_ range: Range<Int>, in bytes: borrowing RawSpan, seed: UInt64) -> UInt64
  {
    guard range.upperBound >= 8 else {
      return hash(seed ^ (UInt64(range.count) &* multiplier0), TextWords(range, in: bytes))
    }
    return hash(range, seed: seed) { TextWords.word(at: $0, in: bytes) }
  }

  /// The same from a function that reads the word at an offset. Precondition: `range` does not end
  /// before offset 8.
  @inlinable @inline(__always)
  package static func hash(_ range: Range<Int>, seed: UInt64, _ word: (Int) -> UInt64) -> UInt64 {
    var offset = range.lowerBound
    var state = seed ^ (UInt64(truncatingIfNeeded: range.upperBound &- offset) &* multiplier0)
    while range.upperBound &- offset > TextWords.byteCountMax {
      state = mix(state, word(offset), word(offset &+ 8))
      offset &+= 16
    }
    return hash(state, TextWords(Range(uncheckedBounds: (offset, range.upperBound)), word))
  }

  @inlinable @inline(__always)
  static func hash(_ state: UInt64, _ last: TextWords) -> UInt64 {
    fold(mix(state, last.first, last.last) ^ multiplier2, multiplier0)
  }

  /// If the product is zero, the state would lose the words; adding them back prevents that.
  @inlinable @inline(__always)
  static func mix(_ state: UInt64, _ first: UInt64, _ second: UInt64) -> UInt64 {
    fold(state ^ first, multiplier1 ^ second) &+ (first ^ (second << 32 | second >> 32))
  }

  /// 64-bit fingerprint of a payment's payload. Two payments with one id are the same payment only
  /// if their fingerprints are equal.
  ///
  /// The fingerprint affects ledger outcomes, so every node must compute the same value: it has no
  /// seed. Two different payloads collide with probability 2^−64. The ledger then treats the later
  /// payment as a retry of the earlier one, and moves no money.
  @inline(__always)
  static func fingerprint(
    amount: Int64, currency: Currency, texts: Range<Int>, in bytes: borrowing RawSpan
  ) -> UInt64 {
    hash(texts, in: bytes, seed: fingerprintSeed(amount: amount, currency: currency))
  }

  /// The seed with which a fingerprint hashes the texts.
  @inlinable @inline(__always)
  package static func fingerprintSeed(amount: Int64, currency: Currency) -> UInt64 {
    fold(UInt64(bitPattern: amount) ^ multiplier2, UInt64(currency.packed) ^ multiplier1)
      &+ UInt64(bitPattern: amount)
  }
}
