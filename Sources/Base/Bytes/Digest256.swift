internal import CSHA256

/// A SHA-256 digest (FIPS 180-4): 32 bytes, stored as four words in memory order.
public struct Digest256: Hashable, Sendable {
  /// Length in bytes.
  @inlinable public static var byteCount: Int { 32 }
  /// Thirty-two zero bytes: the start of the hash chain.
  public static let zero = Digest256(words: (0, 0, 0, 0))

  /// The bytes in order, eight in each word, in the host's byte order.
  @usableFromInline var word0, word1, word2, word3: UInt64

  @usableFromInline init(words: (UInt64, UInt64, UInt64, UInt64)) {
    (word0, word1, word2, word3) = words
  }

  /// Reads a digest at `offset` of `bytes`.
  ///
  /// Precondition: 32 bytes are available there.
  @inlinable public init(at offset: Int, in bytes: borrowing RawSpan) {
    precondition(offset >= 0 && offset + Self.byteCount <= bytes.byteCount)
    word0 = bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self)
    word1 = bytes.unsafeLoadUnaligned(fromByteOffset: offset + 8, as: UInt64.self)
    word2 = bytes.unsafeLoadUnaligned(fromByteOffset: offset + 16, as: UInt64.self)
    word3 = bytes.unsafeLoadUnaligned(fromByteOffset: offset + 24, as: UInt64.self)
  }

  /// Parses 64 hexadecimal digits of either case. Nil for any other text.
  public init?(hexadecimal text: String) {
    guard let bytes = [UInt8](hexadecimal: text), bytes.count == Self.byteCount else { return nil }
    self.init(at: 0, in: bytes.span.bytes)
  }

  /// The 32 bytes as an array.
  public var bytes: [UInt8] {
    var writer = ByteWriter(capacity: Self.byteCount)
    withUnsafeBytes(of: self) { writer.append(contentsOf: $0) }
    return writer.bytes
  }

  /// Calls `body` with the 32 bytes, without allocating.
  public func withBytes<R, E: Error>(
    _ body: (UnsafeRawBufferPointer) throws(E) -> R
  ) throws(E) -> R {
    try withUnsafeBytes(of: self, body)
  }

  /// 64 lower-case hexadecimal digits.
  public var hexadecimal: String { bytes.hexadecimal }
}

extension Digest256: Encodable {
  /// Encodes the digest as a string of 64 hexadecimal digits.
  public func encode(to encoder: any Encoder) throws { try hexadecimal.encode(to: encoder) }
}

/// Computes SHA-256 over a message in pieces (FIPS 180-4). Does not allocate.
public struct Digest256Hasher: Sendable {
  /// The implementation that is fastest on this processor.
  fileprivate static let kind = syncpay_sha256_best()

  fileprivate var message = syncpay_sha256_begin()

  /// Creates a hasher with an empty message.
  public init() {}

  /// Appends bytes to the message.
  public mutating func update(_ bytes: UnsafeRawBufferPointer) {
    syncpay_sha256_update(Self.kind, &message, bytes.baseAddress, bytes.count)
  }

  /// Appends a span to the message.
  public mutating func update(_ bytes: borrowing RawSpan) {
    bytes.withUnsafeBytes { update($0) }
  }

  /// Appends a digest to the message.
  public mutating func update(_ digest: Digest256) {
    digest.withBytes { update($0) }
  }

  /// Returns the digest of the message so far.
  public func finalize() -> Digest256 {
    var digest = Digest256.zero
    withUnsafePointer(to: message) { syncpay_sha256_finish(Self.kind, $0, &digest) }
    return digest
  }

  /// Returns the digest of one span.
  public static func digest(_ bytes: borrowing RawSpan) -> Digest256 {
    var hasher = Digest256Hasher()
    hasher.update(bytes)
    return hasher.finalize()
  }
}

extension [Digest256Hasher] {
  /// Number of messages with which ``update(_:ends:)`` is fastest on this processor; 1 if it is no
  /// faster than one update after the other.
  package static var preferredCount: Int { syncpay_sha256_each_count(Digest256Hasher.kind) }

  /// Keeps the processor's vector units at full speed for the next group of messages, if the thread
  /// calls it at least every half millisecond. Takes a few nanoseconds.
  package static func keepWarm() { syncpay_sha256_keep_warm(Digest256Hasher.kind) }

  /// Most messages of ``update(_:ends:)``.
  package static let countMax = Int(SYNCPAY_SHA256_EACH_MAX)

  /// Appends digests to each message: to message `i` those from `ends[i - 1]`, or from the first
  /// one, up to `ends[i]`.
  ///
  /// Precondition: one end for each message, ascending, and not after the end of `digests`.
  package mutating func update(_ digests: [Digest256], ends: [Int]) {
    precondition(count == ends.count && count <= Self.countMax, "wrong number of messages")
    precondition(zip([0] + ends, ends + [digests.count]).allSatisfy(<=), "an end is misplaced")
    var messages = map(\.message)
    syncpay_sha256_update_each(
      Digest256Hasher.kind, &messages, digests, ends.map { $0 * Digest256.byteCount }, count)
    for place in indices { self[place].message = messages[place] }
  }
}

extension [Digest256] {
  /// The digests of consecutive messages in `bytes`, each with `prefix` before it. Also appends
  /// them to the message of `list`, if there is one. This is faster than hashing them one by one.
  ///
  /// `ends`: the offset after each message; the first one begins at 0. Precondition: ascending, and
  /// not after the end of `bytes`.
  package init(
    hashing bytes: borrowing RawSpan, ends: [UInt32], prefix: UInt8,
    into list: inout Digest256Hasher?
  ) {
    precondition(ends.last.map { Int($0) <= bytes.byteCount } ?? true, "a message ends too late")
    self.init(unsafeUninitializedCapacity: ends.count) { digests, count in
      guard !ends.isEmpty, let target = digests.baseAddress else { return }
      bytes.withUnsafeBytes { messages in
        // Empty messages may have no address. None of their bytes is read.
        let start = messages.baseAddress ?? UnsafeRawPointer(target)
        let kind = Digest256Hasher.kind
        guard var message = list?.message else {
          return syncpay_sha256_many(kind, prefix, start, ends, ends.count, target, nil)
        }
        syncpay_sha256_many(kind, prefix, start, ends, ends.count, target, &message)
        list?.message = message
      }
      count = ends.count
    }
  }

  /// Replaces each two neighbours by the digest of `prefix` and both. Precondition: the count is
  /// even.
  package mutating func hashPairs(prefix: UInt8) {
    precondition(count.isMultiple(of: 2), "a digest has no neighbour")
    let half = count / 2
    withUnsafeMutableBytes { digests in
      guard let start = digests.baseAddress else { return }
      syncpay_sha256_pairs(Digest256Hasher.kind, prefix, start, half, start)
    }
    removeLast(count - half)
  }
}
