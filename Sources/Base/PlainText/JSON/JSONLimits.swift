/// The size limits of a scanner; it refuses larger texts (RFC 8259 §9 allows such limits).
public struct JSONLimits: Hashable, Sendable {
  /// Upper limit of ``depthMax``: ``JSONScanner/skip(in:)`` needs one bit per level.
  public static let depthCeiling = 64

  /// Most objects and arrays open at once; at most ``depthCeiling``.
  public let depthMax: Int
  /// Most bytes between the quotes of one string, before its escapes are decoded.
  public let stringByteCountMax: Int
  /// Most bytes of one number, including sign and exponent.
  public let numberByteCountMax: Int

  /// Limits from their values.
  public init(depthMax: Int = 16, stringByteCountMax: Int = 4096, numberByteCountMax: Int = 64) {
    precondition((1...Self.depthCeiling).contains(depthMax))
    precondition(stringByteCountMax >= 0 && numberByteCountMax >= 1)
    self.depthMax = depthMax
    self.stringByteCountMax = stringByteCountMax
    self.numberByteCountMax = numberByteCountMax
  }
}
