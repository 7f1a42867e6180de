package import Bytes

/// An API key as clients send it: `syncpay_`, the id as 16 hexadecimal digits, `_`, and a secret of
/// 64 hexadecimal digits (256 random bits).
package struct APIKeyText: Hashable, Sendable {
  private static let start = "syncpay_"

  /// The whole key. It is secret.
  package let text: String
  /// The public part.
  package let id: UInt64

  /// Makes a new key from random numbers.
  package init(using random: inout some RandomNumberGenerator) {
    id = random.next()
    let secret = (0..<4).map { _ in APIKey.text(ofID: random.next()) }.joined()
    text = "\(Self.start)\(APIKey.text(ofID: id))_\(secret)"
  }

  /// Parses a key; nil if it does not have the form of one.
  package init?(_ text: String) {
    let (bytes, first) = (Array(text.utf8), Self.start.utf8.count)
    guard bytes.count == first + 16 + 1 + 64, bytes.starts(with: Self.start.utf8),
      bytes[first + 16] == UInt8(ascii: "_"), bytes[first..<first + 16].areHexadecimalDigits,
      bytes.suffix(64).areHexadecimalDigits,
      let id = UInt64(String(decoding: bytes[first..<first + 16], as: UTF8.self), radix: 16)
    else { return nil }
    self.text = text
    self.id = id
  }

  /// SHA-256 of the whole key: all that a cluster stores of the secret.
  package var hash: Digest256 { Digest256Hasher.digest(Array(text.utf8).span.bytes) }

  /// The key in the table with this id and secret; nil if there is none.
  package func key(in table: AccessTable) -> APIKey? {
    guard let key = table.keys[id] else { return nil }
    // Compares all bytes, so that the duration does not depend on the hash.
    let difference = zip(key.secretHash.bytes, hash.bytes).reduce(0) { $0 | ($1.0 ^ $1.1) }
    return difference == 0 ? key : nil
  }
}
