public import Bytes
public import HybridTime
package import PlainText

/// The last log indices that have arrived, are durable, committed and applied on one node.
public struct ReachedIndices: Hashable, Sendable {
  /// The last batch in the node's log, durable or still being written.
  public var arrived: LogIndex
  /// That batch's term. Index and term together identify a batch and all batches before it (Raft
  /// §5.3, Log Matching).
  public var arrivedTerm: Term
  /// The last batch on the node's own stable storage.
  public var durable: LogIndex
  /// The last batch that the node knows to be on the stable storage of a majority.
  public var committed: LogIndex
  /// The last batch that the node's ledger has applied; its clients have been answered up to here.
  public var applied: LogIndex

  /// Indices from their fields.
  public init(
    arrived: LogIndex, arrivedTerm: Term, durable: LogIndex, committed: LogIndex,
    applied: LogIndex
  ) {
    self.arrived = arrived
    self.arrivedTerm = arrivedTerm
    self.durable = durable
    self.committed = committed
    self.applied = applied
  }

  /// The indices of an empty log.
  public static let zero = ReachedIndices(
    arrived: .zero, arrivedTerm: .zero, durable: .zero, committed: .zero, applied: .zero)
}

/// The indices that a node's log had reached at one time, by the node's own clock.
public struct ProgressMark: Hashable, Sendable {
  /// The indices reached at that time.
  public var position: ReachedIndices
  /// The node's clock reading: not later than the messages it then sent to other nodes, not earlier
  /// than those it had received.
  public var reading: ClockReading
  /// The node's monotonic clock at that time, nanoseconds since an arbitrary start.
  public var monotonicNanoseconds: Int64

  /// A mark from its fields.
  public init(position: ReachedIndices, reading: ClockReading, monotonicNanoseconds: Int64) {
    self.position = position
    self.reading = reading
    self.monotonicNanoseconds = monotonicNanoseconds
  }

  /// The mark's time as a stamp of `node`.
  public func stamp(node: NodeID) -> Stamp { Stamp(reading, of: node) }
}

/// When a node's batches arrived, became durable, were committed and were applied, by its own
/// clock. Because these events have a causal order across nodes, the logs alone reveal errors of
/// the nodes' clocks. Nodes write these records to their journals.
///
/// One record holds the marks of a few seconds, during which the clock's epoch, status and
/// reference do not change.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`: the first mark's time |
/// | monotonic | varint, nanoseconds: the first mark's |
/// | arrived, term, durable, committed, applied | varints: the indices before the first mark |
/// | count | u16 little-endian: marks, at least one |
/// | marks | each as below |
///
/// A mark: u8 with bits 0–3 for arrived, durable, committed, applied. Then zigzag varints, each the
/// difference from the previous mark: raw, monotonic minus the difference of raw, correction, bound
/// (nanoseconds). Then, for each set bit, the difference of the index; after that of arrived, also
/// the difference of the term.
public struct LogProgress: Hashable, Sendable {
  /// The node whose log this is.
  public var node: NodeID
  /// The indices before the first mark.
  public var start: ReachedIndices
  /// The marks in the order in which they were made; not empty.
  public var marks: [ProgressMark]

  /// Most bytes of one mark: one byte of flags and nine varints of up to ten bytes.
  private static let markByteCountMax = 91

  /// Progress from its fields.
  public init(node: NodeID, start: ReachedIndices, marks: [ProgressMark]) {
    self.node = node
    self.start = start
    self.marks = marks
  }

  /// The stamp of the first mark.
  public var stamp: Stamp {
    guard let first = marks.first else { preconditionFailure("log progress without marks") }
    return first.stamp(node: node)
  }

  /// Most bytes of a record; more marks get a record of their own.
  private static var recordByteCountMax: Int { 4096 }

  /// Appends the marks as the fewest possible records. Calls `wrote` for each record with its first
  /// stamp and its last mark.
  public func encode(
    into writer: inout ByteWriter, wrote: (_ first: Stamp, _ last: ProgressMark) -> Void
  ) {
    var rest = marks[...]
    var before = start
    while let first = rest.first {
      writer.record(.logProgress) { writer in
        let begin = writer.count
        first.stamp(node: node).encode(into: &writer)
        writer.varint(UInt64(bitPattern: first.monotonicNanoseconds))
        writer.varint(before.arrived.rawValue)
        writer.varint(before.arrivedTerm.rawValue)
        writer.varint(before.durable.rawValue)
        writer.varint(before.committed.rawValue)
        writer.varint(before.applied.rawValue)
        let countOffset = writer.count
        var count: UInt16 = 0
        writer.integer(count)
        var last = first
        while let mark = rest.first, mark.isOfOneState(with: first),
          writer.count - begin + Self.markByteCountMax + Record.headerByteCount
            <= Self.recordByteCountMax
        {
          mark.encode(after: last, before, into: &writer)
          (last, before) = (mark, mark.position)
          rest = rest.dropFirst()
          count += 1
        }
        writer.patch(count, at: countOffset)
        wrote(first.stamp(node: node), last)
      }
    }
  }

  /// Reads a record's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    let stamp = try Stamp(from: &reader, in: bytes)
    node = stamp.node
    let monotonic = Int64(bitPattern: try reader.varint(in: bytes))
    start = ReachedIndices(
      arrived: LogIndex(try reader.varint(in: bytes)),
      arrivedTerm: Term(try reader.varint(in: bytes)),
      durable: LogIndex(try reader.varint(in: bytes)),
      committed: LogIndex(try reader.varint(in: bytes)),
      applied: LogIndex(try reader.varint(in: bytes)))
    let countOffset = reader.offset
    let count = try reader.integer(UInt16.self, in: bytes)
    guard count > 0 else { throw .invalidField("progress.count", offset: countOffset) }
    marks = []
    var mark = ProgressMark(
      position: start, reading: stamp.reading, monotonicNanoseconds: monotonic)
    guard stamp.hybrid == mark.stamp(node: node).hybrid else {
      throw .invalidField("progress.stamp", offset: body.lowerBound)
    }
    for _ in 0..<count {
      try mark.advance(&reader, in: bytes, isFirst: marks.isEmpty)
      marks.append(mark)
    }
    guard reader.isAtEnd else { throw .invalidField("progress.end", offset: reader.offset) }
  }
}

extension ProgressMark {
  private static let arrivedFlag: UInt8 = 1
  private static let durableFlag: UInt8 = 2
  private static let committedFlag: UInt8 = 4
  private static let appliedFlag: UInt8 = 8

  fileprivate func isOfOneState(with other: ProgressMark) -> Bool {
    reading.epoch == other.reading.epoch && reading.status == other.reading.status
      && reading.reference == other.reading.reference
  }

  /// Appends the mark as its difference from `last` and from the indices `before` it.
  fileprivate func encode(
    after last: ProgressMark, _ before: ReachedIndices, into writer: inout ByteWriter
  ) {
    let hasArrived =
      position.arrived != before.arrived || position.arrivedTerm != before.arrivedTerm
    var flags: UInt8 = hasArrived ? Self.arrivedFlag : 0
    if position.durable != before.durable { flags |= Self.durableFlag }
    if position.committed != before.committed { flags |= Self.committedFlag }
    if position.applied != before.applied { flags |= Self.appliedFlag }
    writer.integer(flags)
    let raw = reading.rawNanoseconds &- last.reading.rawNanoseconds
    writer.signedVarint(raw)
    writer.signedVarint((monotonicNanoseconds &- last.monotonicNanoseconds) &- raw)
    writer.signedVarint(
      reading.correctionNanoseconds &- last.reading.correctionNanoseconds)
    writer.signedVarint(reading.boundNanoseconds &- last.reading.boundNanoseconds)
    func write(_ index: LogIndex, _ old: LogIndex) {
      writer.signedVarint(Int64(bitPattern: index.rawValue &- old.rawValue))
    }
    if hasArrived {
      write(position.arrived, before.arrived)
      writer.signedVarint(
        Int64(bitPattern: position.arrivedTerm.rawValue &- before.arrivedTerm.rawValue))
    }
    if flags & Self.durableFlag != 0 { write(position.durable, before.durable) }
    if flags & Self.committedFlag != 0 { write(position.committed, before.committed) }
    if flags & Self.appliedFlag != 0 { write(position.applied, before.applied) }
  }

  /// Reads the next mark's differences and adds them to this mark.
  fileprivate mutating func advance(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan, isFirst: Bool
  ) throws(DecodeError) {
    let start = reader.offset
    let flags = try reader.integer(UInt8.self, in: bytes)
    // A mark without a changed index is never written.
    guard (1..<16).contains(flags) else { throw .invalidField("progress.flags", offset: start) }
    let raw = try reader.signedVarint(in: bytes)
    let monotonic = try reader.signedVarint(in: bytes)
    let correction = try reader.signedVarint(in: bytes)
    let bound = try reader.signedVarint(in: bytes)
    // The record's header holds the first mark's clock values, so their differences are zero.
    guard !isFirst || raw == 0 && monotonic == 0 && correction == 0 && bound == 0 else {
      throw .invalidField("progress.first", offset: start)
    }
    reading.rawNanoseconds &+= raw
    monotonicNanoseconds &+= raw &+ monotonic
    reading.correctionNanoseconds &+= correction
    reading.boundNanoseconds &+= bound
    guard reading.boundNanoseconds >= 0 else {
      throw .invalidField("progress.bound", offset: start)
    }
    func next(_ old: LogIndex) throws(DecodeError) -> LogIndex {
      let difference = try reader.signedVarint(in: bytes)
      return LogIndex(old.rawValue &+ UInt64(bitPattern: difference))
    }
    if flags & Self.arrivedFlag != 0 {
      let before = (position.arrived, position.arrivedTerm)
      position.arrived = try next(position.arrived)
      let term = try reader.signedVarint(in: bytes)
      position.arrivedTerm = Term(
        position.arrivedTerm.rawValue &+ UInt64(bitPattern: term))
      guard before != (position.arrived, position.arrivedTerm) else {
        throw .invalidField("progress.arrived", offset: start)
      }
    }
    let before = position
    if flags & Self.durableFlag != 0 { position.durable = try next(position.durable) }
    if flags & Self.committedFlag != 0 { position.committed = try next(position.committed) }
    if flags & Self.appliedFlag != 0 { position.applied = try next(position.applied) }
    // A set flag without a change of its index is not canonical.
    guard (flags & Self.durableFlag != 0) == (position.durable != before.durable),
      (flags & Self.committedFlag != 0) == (position.committed != before.committed),
      (flags & Self.appliedFlag != 0) == (position.applied != before.applied)
    else { throw .invalidField("progress.mark", offset: start) }
  }
}

extension LogProgress: EventContent {
  package static var kind: EventKind { .logProgress }
  package static var name: String { "log_progress" }
  package static var writer: EventWriter { .journal }

  package func encode(into writer: inout ByteWriter) { encode(into: &writer, wrote: { _, _ in }) }

  package var text: String {
    "(log: \(ReportText.count(marks.count, "mark")), batches up to "
      + "\(marks.last?.position.applied.rawValue ?? 0) applied)"
  }

  package func write(to json: inout JSONWriter) {
    json.key("marks")
    json.integer(marks.count)
  }

  package static func samples(_ stamp: Stamp) -> [LogProgress] {
    let start = ReachedIndices(
      arrived: LogIndex(7), arrivedTerm: Term(2), durable: LogIndex(6), committed: LogIndex(6),
      applied: LogIndex(5))
    let marks = (1...3).map { step in
      var reading = stamp.reading
      reading.rawNanoseconds += Int64(step) * 1_000
      reading.boundNanoseconds += Int64(step)
      return ProgressMark(
        position: ReachedIndices(
          arrived: LogIndex(7 + UInt64(step)), arrivedTerm: Term(2),
          durable: LogIndex(6 + UInt64(step / 2)), committed: LogIndex(6), applied: LogIndex(6)),
        reading: reading, monotonicNanoseconds: 77_000_000_000 + Int64(step) * 1_001)
    }
    return [LogProgress(node: stamp.node, start: start, marks: marks)]
  }
}
