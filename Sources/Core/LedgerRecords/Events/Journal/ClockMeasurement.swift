public import Bytes
public import HybridTime
package import PlainText

/// The unprocessed result of one exchange with a clock source: the input to a node's corrected
/// time. Nodes write these to their journals, never to the replicated log.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`: when the answer arrived, by the node's own clock |
/// | monotonic | varint, nanoseconds |
/// | kind | u8, ``ClockSourceKind`` |
/// | id | varint |
/// | offset | zigzag varint, nanoseconds |
/// | delay | varint, nanoseconds |
/// | error | varint, nanoseconds |
/// | stratum | u8 |
public struct ClockMeasurement: Hashable, Sendable {
  /// The measuring node, and when the answer arrived.
  public var stamp: Stamp
  /// The node's monotonic clock when the answer arrived, nanoseconds since an arbitrary start.
  public var monotonicNanoseconds: Int64
  /// Peer, server or kernel.
  public var kind: ClockSourceKind
  /// Node number, or position in the node's configuration.
  public var id: UInt32
  /// source − this node's raw clock, nanoseconds. The error is at most ± (delay / 2 + error).
  public var offsetNanoseconds: Int64
  /// Round-trip time, nanoseconds, never negative.
  public var delayNanoseconds: Int64
  /// The source's own stated error, plus the most that the two clocks can have drifted apart during
  /// the exchange; nanoseconds, never negative.
  public var errorNanoseconds: Int64
  /// Hops of the source from a reference clock; 0 if unknown.
  public var stratum: UInt8

  /// A measurement from its fields.
  public init(
    stamp: Stamp, monotonicNanoseconds: Int64, kind: ClockSourceKind, id: UInt32,
    offsetNanoseconds: Int64, delayNanoseconds: Int64, errorNanoseconds: Int64, stratum: UInt8
  ) {
    self.stamp = stamp
    self.monotonicNanoseconds = monotonicNanoseconds
    self.kind = kind
    self.id = id
    self.offsetNanoseconds = offsetNanoseconds
    self.delayNanoseconds = delayNanoseconds
    self.errorNanoseconds = errorNanoseconds
    self.stratum = stratum
  }

  /// Appends the measurement's record.
  public func encode(into writer: inout ByteWriter) {
    precondition(delayNanoseconds >= 0 && errorNanoseconds >= 0)
    writer.record(.clockMeasurement) { writer in
      stamp.encode(into: &writer)
      writer.varint(UInt64(bitPattern: monotonicNanoseconds))
      writer.integer(kind.rawValue)
      writer.varint(UInt64(id))
      writer.signedVarint(offsetNanoseconds)
      writer.varint(UInt64(delayNanoseconds))
      writer.varint(UInt64(errorNanoseconds))
      writer.integer(stratum)
    }
  }

  /// Reads a measurement's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    monotonicNanoseconds = Int64(bitPattern: try reader.varint(in: bytes))
    let kindOffset = reader.offset
    guard let kind = ClockSourceKind(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
      throw .invalidField("measurement.kind", offset: kindOffset)
    }
    self.kind = kind
    let start = reader.offset
    let id = try reader.varint(in: bytes)
    offsetNanoseconds = try reader.signedVarint(in: bytes)
    let delay = try reader.varint(in: bytes)
    let error = try reader.varint(in: bytes)
    guard id <= UInt64(UInt32.max), delay <= UInt64(Int64.max), error <= UInt64(Int64.max) else {
      throw .invalidField("measurement", offset: start)
    }
    self.id = UInt32(truncatingIfNeeded: id)
    delayNanoseconds = Int64(bitPattern: delay)
    errorNanoseconds = Int64(bitPattern: error)
    stratum = try reader.integer(UInt8.self, in: bytes)
    guard reader.isAtEnd else { throw .invalidField("measurement.end", offset: reader.offset) }
  }
}

extension ClockMeasurement: EventContent {
  package static var kind: EventKind { .clockMeasurement }
  package static var name: String { "clock_measurement" }
  package static var writer: EventWriter { .journal }

  /// Name of the measured source.
  package var sourceName: String {
    switch kind {
    case .peer: "node\(id)"
    case .server: "server\(id)"
    case .kernel: "kernel"
    }
  }

  /// Error bound of the offset, ± nanoseconds: half the delay plus the source's own error.
  package var bound: Int64 {
    let (bound, isTooLarge) = (delayNanoseconds / 2 + delayNanoseconds % 2)
      .addingReportingOverflow(errorNanoseconds)
    return isTooLarge ? .max : bound
  }

  package var text: String {
    "(clock of \(sourceName): \(ReportText.duration(offsetNanoseconds, signed: true)) ± "
      + "\(ReportText.bound(bound)))"
  }

  package func write(to json: inout JSONWriter) {
    json.key("source")
    json.string(sourceName)
    json.key("offset_ns")
    json.integer(offsetNanoseconds)
    json.key("bound_ns")
    json.integer(bound)
  }

  package static func samples(_ stamp: Stamp) -> [ClockMeasurement] {
    [
      ClockMeasurement(
        stamp: stamp, monotonicNanoseconds: 77_000_000_000, kind: .server, id: 3,
        offsetNanoseconds: -(1 << 41), delayNanoseconds: 160_000, errorNanoseconds: 1 << 20,
        stratum: 2)
    ]
  }
}
