import Bytes
import CSHA256
import Crypto
import Testing

/// All implementations of SHA-256 that this processor can run, against swift-crypto.
@Suite struct SHA256Tests {
  static let kinds = (0..<Int32(SYNCPAY_SHA256_KIND_COUNT)).filter {
    syncpay_sha256_is_available($0) != 0
  }

  private static func expected(_ message: some Sequence<UInt8>) -> [UInt8] {
    Array(SHA256.hash(data: Array(message)))
  }

  private static func noise(_ count: Int, _ random: inout SeededGenerator) -> [UInt8] {
    (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
  }

  @Test(arguments: kinds)
  func `a message in pieces has the digest of the whole message`(kind: Int32) {
    var random = SeededGenerator(seed: 3)
    for length in Array(0...260) + [1_000, 4_096, 10_001] {
      let bytes = Self.noise(length, &random)
      var message = syncpay_sha256_begin()
      var rest = bytes[...]
      while !rest.isEmpty {
        let piece = Array(rest.prefix(Int.random(in: 1...150, using: &random)))
        syncpay_sha256_update(kind, &message, piece, piece.count)
        rest = rest.dropFirst(piece.count)
      }
      var digest = [UInt8](repeating: 0, count: 32)
      syncpay_sha256_finish(kind, &message, &digest)
      #expect(digest == Self.expected(bytes), "\(length) bytes")
    }
  }

  @Test(arguments: kinds)
  func `many messages have the digests of the single ones, and are listed`(kind: Int32) {
    var random = SeededGenerator(seed: 4)
    for count in Array(0...40) + [500] {
      let messages = (0..<count).map { _ in
        Self.noise(
          Int.random(in: 0...(Bool.random(using: &random) ? 120 : 700), using: &random), &random)
      }
      var ends: [UInt32] = []
      for message in messages { ends.append((ends.last ?? 0) + UInt32(message.count)) }
      var digests = [UInt8](repeating: 0, count: 32 * count)
      let bytes = Array(messages.joined()) + [0]
      let opening = Self.noise(count % 130, &random)
      var list = syncpay_sha256_begin()
      syncpay_sha256_update(kind, &list, opening, opening.count)
      syncpay_sha256_many(kind, 7, bytes, ends, count, &digests, &list)
      #expect(digests == messages.flatMap { Self.expected([7] + $0) }, "\(count) messages")
      var listed = [UInt8](repeating: 0, count: 32)
      syncpay_sha256_finish(kind, &list, &listed)
      #expect(listed == Self.expected(opening + digests), "list of \(count) digests")
      var unlisted = [UInt8](repeating: 0, count: 32 * count)
      syncpay_sha256_many(kind, 7, bytes, ends, count, &unlisted, nil)
      #expect(unlisted == digests, "\(count) messages without a list")
    }
  }

  @Test(arguments: kinds)
  func `long messages that grow together have the digests of the single ones`(kind: Int32) {
    var random = SeededGenerator(seed: 6)
    for round in 0..<90 {
      let count = round % (Int(SYNCPAY_SHA256_EACH_MAX) + 1)
      let parts = (0..<count).map { _ in
        let length = [0, 40, 1024, .random(in: 0...2000, using: &random)]
        return (
          opening: Self.noise(.random(in: 0...130, using: &random), &random),
          rest: Self.noise(length[.random(in: length.indices, using: &random)], &random)
        )
      }
      var messages = parts.map { part in
        var message = syncpay_sha256_begin()
        syncpay_sha256_update(kind, &message, part.opening, part.opening.count)
        return message
      }
      var ends: [Int] = []
      for part in parts { ends.append((ends.last ?? 0) + part.rest.count) }
      syncpay_sha256_update_each(kind, &messages, parts.flatMap(\.rest), ends, count)
      for (place, part) in parts.enumerated() {
        var digest = [UInt8](repeating: 0, count: 32)
        syncpay_sha256_finish(kind, &messages[place], &digest)
        #expect(digest == Self.expected(part.opening + part.rest), "round \(round), \(place)")
      }
    }
  }

  @Test(arguments: kinds)
  func `pairs are hashed in place`(kind: Int32) {
    var random = SeededGenerator(seed: 5)
    for count in Array(0...40) + [500] {
      var bytes = Self.noise(64 * count + 1, &random)
      let expected = (0..<count).flatMap { Self.expected([1] + bytes[64 * $0..<64 * $0 + 64]) }
      bytes.withUnsafeMutableBytes {
        syncpay_sha256_pairs(kind, 1, $0.baseAddress!, count, $0.baseAddress!)
      }
      #expect(Array(bytes.prefix(32 * count)) == expected, "\(count) pairs")
    }
  }

  @Test func `this processor's best kind is available`() {
    #expect(Self.kinds.contains(syncpay_sha256_best()))
    print("SHA-256 kinds of this processor: \(Self.kinds), best \(syncpay_sha256_best())")
  }
}
