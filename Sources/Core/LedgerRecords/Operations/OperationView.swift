package import Bytes
package import HybridTime

/// The checked record of an operation with an envelope, read in place. ``ClientOperation`` has the
/// format.
package struct OperationView: Sendable {
  static let flagScope: UInt8 = 2
  static let flagDate: UInt8 = 4

  package let kind: EventKind
  /// The node that accepted the operation, and the time at which it did.
  package let stamp: Stamp
  /// The 128 bits of a compact id, or zero if ``idText`` is not empty.
  package private(set) var idHigh: UInt64 = 0, idLow: UInt64 = 0
  package private(set) var idText = RecordRange()
  /// The principal's name, or empty if there is none.
  package private(set) var principal = RecordRange()
  /// The ``OperationScope``, or empty if there is none.
  package private(set) var scope = RecordRange()
  package private(set) var valueDate: Day?
  /// The texts that a group has beside those of its legs; each is empty if there is none.
  package private(set) var groupTexts = (reference: RecordRange(), metadata: RecordRange())
  /// The part of the record that follows the envelope.
  let content: RecordRange
  /// Whether a step asks for `"all"`.
  private var asksForAll = false
  /// Whether a step has ``ChangeAccount/lifts``.
  private var lifts = false

  /// The lowest level of the log at which the operation may be logged.
  var featureLevel: Int64 { lifts ? FeatureLevel.safeDefaults : kind.featureLevel }

  /// Reads a record's body, and gives each step to `take`. Precondition: `kind` has an envelope.
  package init(
    _ kind: EventKind, body: Range<Int>, in bytes: borrowing RawSpan,
    _ take: (OperationStep) -> Void = { _ in }
  ) throws(DecodeError) {
    var reader = ByteReader(body)
    let flags = try reader.integer(UInt8.self, in: bytes)
    let stamp = try Stamp(from: &reader, in: bytes)
    try self.init(kind, payload: reader, flags: flags, stamp, in: bytes, take)
  }

  /// Reads what follows the timestamp, up to the reader's end.
  init(
    _ kind: EventKind, payload: ByteReader, flags: UInt8, _ stamp: Stamp,
    in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void = { _ in }
  ) throws(DecodeError) {
    self.kind = kind
    self.stamp = stamp
    var reader = payload
    let known = TransferView.flagTextID | Self.flagScope | TransferView.flagPrincipal
    guard let type = kind.operationType, kind.standsAlone,
      flags & ~known == 0 || flags & ~known == Self.flagDate && kind.isDatable
    else { throw .invalidField("operation.flags", offset: reader.offset) }
    if flags & TransferView.flagTextID == 0 {
      idHigh = try reader.integer(UInt64.self, in: bytes).byteSwapped
      idLow = try reader.integer(UInt64.self, in: bytes).byteSwapped
    } else {
      idText = RecordRange(try TransferView.textID(&reader, in: bytes))
    }
    if flags & TransferView.flagPrincipal != 0 {
      var name = reader
      try TransferView.skipPrincipal(&reader, in: bytes)
      _ = try ClusterMember.textByteCount(from: &name, in: bytes)
      principal = RecordRange(name.offset..<reader.offset)
    }
    if flags & Self.flagScope != 0 {
      let start = reader.offset
      try OperationScope.read(&reader, in: bytes) { _, _ in }
      scope = RecordRange(start..<reader.offset)
    }
    let isDated = flags & Self.flagDate != 0
    if isDated { valueDate = try Day(from: &reader, in: bytes) }
    content = RecordRange(reader.offset..<reader.end)
    // A local function would put this on the heap, which the closures below do not.
    var survey = StepSurvey(of: kind, isDated: isDated)
    if kind == .group {
      groupTexts = try GroupOperation.readStepsAndTexts(from: &reader, in: bytes) { step in
        survey.add(step)
        take(step)
      }
    } else {
      try type.readSteps(from: &reader, in: bytes) { step in
        survey.add(step)
        take(step)
      }
    }
    asksForAll = survey.asksForAll
    lifts = survey.lifts
    guard reader.isAtEnd, survey.isValid else {
      throw .invalidField("operation.end", offset: reader.offset)
    }
  }

  /// Returns the transaction id, copied out of the records.
  package func id(in bytes: borrowing RawSpan) -> TransactionID {
    idText.isEmpty
      ? TransactionID(high: idHigh, low: idLow) : TransactionID(stored: idText.range, in: bytes)
  }

  /// Returns the same value as ``ClientOperation/fingerprint``, without copying the operation.
  package func fingerprint(in bytes: borrowing RawSpan) -> UInt64 {
    guard !asksForAll, !lifts, kind != .closePeriod, kind != .annotate else {
      return ClientOperation(self, in: bytes).fingerprint
    }
    return ClientOperation.fingerprint(of: kind, valueDate, content.range, in: bytes)
  }
}

/// What the steps of an operation mean for its whole record.
private struct StepSurvey {
  private let kind: EventKind
  private let isDated: Bool
  private(set) var asksForAll: Bool = false
  private(set) var lifts: Bool = false
  /// False for a payment that must be written as a plain one, or that has no amount, and for a
  /// ``RestAmount`` outside a group.
  private(set) var isValid: Bool = true

  init(of kind: EventKind, isDated: Bool) {
    self.kind = kind
    self.isDated = isDated
  }

  mutating func add(_ step: OperationStep) {
    asksForAll = asksForAll || step.isAll
    lifts = lifts || step.lifts
    if step.rest != nil, kind != .group { isValid = false }
    guard kind == .detailedPayment else { return }
    isValid = (!step.isPlain || isDated) && step.minorUnits > 0
  }
}

extension Record {
  /// Returns whether a record is an operation with a value date. Only its flags are read.
  package func hasValueDate(in records: borrowing RawSpan) -> Bool {
    kind?.isDatable == true && !body.isEmpty
      && records.unsafeLoad(fromByteOffset: body.lowerBound, as: UInt8.self)
        & OperationView.flagDate != 0
  }
}
