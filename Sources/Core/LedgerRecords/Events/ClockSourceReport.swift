import Bytes

/// What kind of clock a node measured.
public enum ClockSourceKind: UInt8, Sendable, CaseIterable {
  /// Another node; the id is its node number.
  case peer = 0
  /// A time server; the id is its position in the node's configuration.
  case server = 1
  /// The kernel's own estimate, on a host whose clock a daemon disciplines; the id is 0.
  case kernel = 2
}

/// The result of clock selection for a source (RFC 5905 §11.2.1).
public enum ClockSourceVerdict: UInt8, Sendable, CaseIterable {
  /// Its interval agrees with the majority's.
  case selected = 0
  /// Its interval disagrees with the majority's.
  case falseticker = 1
  /// It has sent no answer for too long.
  case stale = 2
  /// Not used for another reason: better sources decided, or the source asked not to be polled.
  case unused = 3
}

/// One source in a clock report.
public struct ClockSourceReport: Hashable, Sendable {
  /// Most bytes of its encoding.
  static let encodedByteCountMax = 1 + 5 + 10 + 10 + 10 + 1

  /// Peer, server or kernel.
  public var kind: ClockSourceKind
  /// Node number, or position in the node's configuration.
  public var id: UInt32
  /// source − this node's raw clock, nanoseconds.
  public var offsetNanoseconds: Int64
  /// Error bound of the offset: the source's time lies within ± this; nanoseconds, never negative.
  public var errorNanoseconds: Int64
  /// Round-trip time of the sample that gave the offset; nanoseconds, never negative.
  public var delayNanoseconds: Int64
  /// The result of clock selection: whether the source was used for the correction.
  public var verdict: ClockSourceVerdict

  /// A source from its fields.
  public init(
    kind: ClockSourceKind, id: UInt32, offsetNanoseconds: Int64, errorNanoseconds: Int64,
    delayNanoseconds: Int64, verdict: ClockSourceVerdict
  ) {
    self.kind = kind
    self.id = id
    self.offsetNanoseconds = offsetNanoseconds
    self.errorNanoseconds = errorNanoseconds
    self.delayNanoseconds = delayNanoseconds
    self.verdict = verdict
  }

  func encode(into writer: inout ByteWriter) {
    precondition(errorNanoseconds >= 0 && delayNanoseconds >= 0)
    writer.integer(kind.rawValue)
    writer.varint(UInt64(id))
    writer.signedVarint(offsetNanoseconds)
    writer.varint(UInt64(errorNanoseconds))
    writer.varint(UInt64(delayNanoseconds))
    writer.integer(verdict.rawValue)
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    guard let kind = ClockSourceKind(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
      throw .invalidField("source.kind", offset: start)
    }
    let id = try reader.varint(in: bytes)
    let offset = try reader.signedVarint(in: bytes)
    let error = try reader.varint(in: bytes)
    let delay = try reader.varint(in: bytes)
    guard id <= UInt64(UInt32.max), error <= UInt64(Int64.max), delay <= UInt64(Int64.max) else {
      throw .invalidField("source", offset: start)
    }
    let verdictOffset = reader.offset
    let verdictNumber = try reader.integer(UInt8.self, in: bytes)
    guard let verdict = ClockSourceVerdict(rawValue: verdictNumber) else {
      throw .invalidField("source.verdict", offset: verdictOffset)
    }
    self.init(
      kind: kind, id: UInt32(truncatingIfNeeded: id), offsetNanoseconds: offset,
      errorNanoseconds: Int64(bitPattern: error), delayNanoseconds: Int64(bitPattern: delay),
      verdict: verdict)
  }
}
