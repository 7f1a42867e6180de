public import Bytes
public import HybridTime

/// The state of a node's clock synchronization at one time, as an event of the replicated log.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp` |
/// | drift | zigzag varint, parts per billion |
/// | count | varint, at most 64 |
/// | sources | each: u8 kind, varint id, zigzag offset, varint error and delay, u8 verdict |
public struct ClockReport: Hashable, Sendable {
  /// Most sources in a report.
  public static let sourceCountMax = 64

  /// The reporting node, the time, and its corrected clock reading.
  public var stamp: Stamp
  /// How much faster the reference runs than this node's oscillator, parts per billion.
  public var driftPartsPerBillion: Int64
  /// The sources, in the node's own order. Invariant: at most ``sourceCountMax``.
  public var sources: [ClockSourceReport]

  /// A report from its fields. Precondition: at most ``sourceCountMax`` sources.
  public init(stamp: Stamp, driftPartsPerBillion: Int64, sources: [ClockSourceReport]) {
    precondition(sources.count <= Self.sourceCountMax)
    self.stamp = stamp
    self.driftPartsPerBillion = driftPartsPerBillion
    self.sources = sources
  }

  /// Appends the report's record.
  public func encode(into writer: inout ByteWriter) {
    precondition(sources.count <= Self.sourceCountMax)
    writer.record(.clockReport) { writer in
      stamp.encode(into: &writer)
      writer.signedVarint(driftPartsPerBillion)
      writer.varint(UInt64(sources.count))
      for source in sources { source.encode(into: &writer) }
    }
  }

  /// Reads a report's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    driftPartsPerBillion = try reader.signedVarint(in: bytes)
    let countOffset = reader.offset
    let count = try reader.varint(in: bytes)
    guard count <= UInt64(Self.sourceCountMax) else {
      throw .invalidField("report.count", offset: countOffset)
    }
    sources = []
    for _ in 0..<count { sources.append(try ClockSourceReport(from: &reader, in: bytes)) }
    guard reader.isAtEnd else { throw .invalidField("report.end", offset: reader.offset) }
  }
}

extension ClockReport: EventContent {
  package static var kind: EventKind { .clockReport }
  package static var name: String { "clock_report" }
  package static var writer: EventWriter { .node }

  package var text: String { "(clock report)" }

  package static func samples(_ stamp: Stamp) -> [ClockReport] {
    [
      ClockReport(
        stamp: stamp, driftPartsPerBillion: -1_234,
        sources: [
          ClockSourceReport(
            kind: .peer, id: 2, offsetNanoseconds: -99, errorNanoseconds: 5, delayNanoseconds: 7,
            verdict: .selected),
          ClockSourceReport(
            kind: .server, id: 0, offsetNanoseconds: 1 << 40, errorNanoseconds: 1 << 50,
            delayNanoseconds: 0, verdict: .falseticker),
        ])
    ]
  }
}
