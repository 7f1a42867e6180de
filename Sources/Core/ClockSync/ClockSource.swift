package import Bytes
package import HybridTime

/// A clock that this node compares its own with.
package enum ClockSource: Hashable, Comparable, Sendable {
  /// This node's own system clock. It counts in the cluster's median and is never polled.
  case host
  /// Another node of the cluster.
  case peer(NodeID)
  /// A time server, by its position in the configuration.
  case server(UInt16)
  /// The kernel's estimate of the host clock's distance from true time, available if a daemon
  /// disciplines that clock (adjtimex(2)).
  case kernel

  /// Order: the host, peers by number, servers by number, the kernel.
  package static func < (left: Self, right: Self) -> Bool { left.order < right.order }

  private var order: UInt32 {
    switch self {
    case .host: 0
    case .peer(let node): 1 << 16 | UInt32(node.rawValue)
    case .server(let number): 2 << 16 | UInt32(number)
    case .kernel: 3 << 16
    }
  }
}

/// A peer's statement about its clock in a response. It allows converting the peer's raw time to
/// its corrected time.
package struct PeerClockClaim: Hashable, Sendable {
  /// The peer's corrected − raw at its transmit time, nanoseconds.
  package var correctionNanoseconds: Int64
  /// The peer's bound about its corrected time, nanoseconds.
  package var boundNanoseconds: Int64
  /// Status of the peer's clock.
  package var status: ClockStatus
  /// The kind of time that the peer's bound is measured against.
  package var reference: ClockReference
  /// Whether the peer's own references (time servers or the kernel) contribute to its time. Only
  /// such a peer may pass true time on: two nodes that learned it from each other would form a
  /// timing loop.
  package var isDirect: Bool

  /// Creates a claim from its fields.
  package init(
    correctionNanoseconds: Int64, boundNanoseconds: Int64, status: ClockStatus,
    reference: ClockReference, isDirect: Bool
  ) {
    self.correctionNanoseconds = correctionNanoseconds
    self.boundNanoseconds = boundNanoseconds
    self.status = status
    self.reference = reference
    self.isDirect = isDirect
  }

  /// Whether the peer's corrected time can be used like a time server's.
  package var isExternal: Bool {
    isDirect && reference == .external && status == .synchronized
  }
}

/// A node's response to a peer's clock request, independent of the transport.
package struct PeerClockAnswer: Hashable, Sendable {
  /// Maximum size that ``encode(into:)`` writes, bytes.
  package static let encodedByteCountMax = 8 + 8 + 8 + 1 + 10 + 10

  /// The request's nonce, returned unchanged.
  package var nonce: UInt64
  /// Raw time of the responding node when the request arrived (t2), nanoseconds since 1970.
  package var receiveNanoseconds: Int64
  /// Its raw time when the response was sent (t3), nanoseconds since 1970.
  package var transmitNanoseconds: Int64
  /// The node's statement about its clock at t3.
  package var claim: PeerClockClaim
  /// The leap second that the peer's own references announce. Invariant: not `unsynchronized`.
  package var leap = NTPPacket.Leap.none

  /// Creates a response from its fields.
  package init(
    nonce: UInt64, receiveNanoseconds: Int64, transmitNanoseconds: Int64, claim: PeerClockClaim
  ) {
    self.nonce = nonce
    self.receiveNanoseconds = receiveNanoseconds
    self.transmitNanoseconds = transmitNanoseconds
    self.claim = claim
  }

  /// Appends the canonical encoding.
  ///
  /// | field | form |
  /// | --- | --- |
  /// | nonce | u64 little-endian |
  /// | receive, transmit | i64 little-endian, nanoseconds since 1970 |
  /// | clock | u8: status in bits 0–1, reference in bits 2–3, direct in bit 4, the rest zero |
  /// | correction | zigzag varint, nanoseconds |
  /// | bound | varint, nanoseconds |
  package func encode(into writer: inout ByteWriter) {
    writer.integer(nonce)
    writer.integer(receiveNanoseconds)
    writer.integer(transmitNanoseconds)
    let direct: UInt8 = claim.isDirect ? 1 << 4 : 0
    writer.integer(
      claim.status.rawValue | claim.reference.rawValue << 2 | direct | leap.rawValue << 5)
    writer.signedVarint(claim.correctionNanoseconds)
    writer.varint(UInt64(bitPattern: claim.boundNanoseconds))
  }

  /// Reads the encoding that ``encode(into:)`` writes. Throws on values outside ``ClockLimits``.
  package init(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    let start = reader.offset
    let nonce = try reader.integer(UInt64.self, in: bytes)
    let receive = try reader.integer(Int64.self, in: bytes)
    let transmit = try reader.integer(Int64.self, in: bytes)
    let clock = try reader.integer(UInt8.self, in: bytes)
    guard let leap = NTPPacket.Leap(rawValue: clock >> 5), leap != .unsynchronized,
      let status = ClockStatus(rawValue: clock & 3),
      let reference = ClockReference(rawValue: clock >> 2 & 3)
    else { throw .invalidField("answer.clock", offset: start) }
    let correction = try reader.signedVarint(in: bytes)
    let bound = try reader.varint(in: bytes)
    guard ClockLimits.isTime(receive), ClockLimits.isTime(transmit),
      ClockLimits.isSpan(correction), bound <= UInt64(ClockLimits.spanNanosecondsMax)
    else { throw .invalidField("answer", offset: start) }
    self.init(
      nonce: nonce, receiveNanoseconds: receive, transmitNanoseconds: transmit,
      claim: PeerClockClaim(
        correctionNanoseconds: correction, boundNanoseconds: Int64(bound), status: status,
        reference: reference, isDirect: clock & 16 != 0))
    self.leap = leap
  }
}

extension ClockSource {
  /// Whether the source provides true time itself: a time server or the kernel.
  var isReference: Bool {
    switch self {
    case .server, .kernel: true
    case .host, .peer: false
    }
  }
}
