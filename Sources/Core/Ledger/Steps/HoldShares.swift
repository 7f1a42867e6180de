import Bytes
import LedgerRecords

/// What an open hold, with its raises, has added to the `spent` of its sender's limits, less what
/// it has given back.
struct HoldShares: Hashable, Sendable {
  /// The maximum number of bytes that ``write(to:)`` writes.
  static var byteCountMax: Int {
    ByteOutput.varintByteCountMax + SpendingPeriod.allCases.count * ByteOutput.varint128ByteCountMax
  }

  /// The step that last changed the shares. An allowance that began to count later has none.
  private let step: StepID
  /// Minor units for each period, in the order of the periods.
  private let units: [Int128]

  /// Returns nil if all shares are zero.
  init?(in allowances: Allowances, at step: StepID, _ share: (Allowance) -> Int128) {
    self.step = step
    units = SpendingPeriod.allCases.map { period in
      allowances.all.first { $0.limit.period == period }.map(share) ?? 0
    }
    guard units.contains(where: { $0 > 0 }) else { return nil }
  }

  /// Returns the part of an allowance's present `spent` that the hold has added.
  func share(in allowance: Allowance) -> Int128 {
    allowance.since <= step ? units[Int(allowance.limit.period.rawValue) - 1] : 0
  }

  /// Writes the step and the four amounts as varints.
  ///
  /// HAZARD: the ledger's digest covers these bytes.
  func write(to output: inout ByteOutput) {
    output.varint(step.rawValue)
    for amount in units { output.varint128(amount) }
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    step = StepID(rawValue: try reader.varint(in: bytes))
    var units: [Int128] = []
    for _ in SpendingPeriod.allCases { units.append(try reader.varint128(in: bytes)) }
    self.units = units
    guard units.allSatisfy((0..<Amount.turnoverLimit).contains), units.contains(where: { $0 > 0 })
    else { throw .invalidField("ledger.shares", offset: reader.offset) }
  }
}

/// The shares of the open holds that have any. They are kept apart from ``StepFacts``, because few
/// holds have them.
struct ShareTable: Equatable, Sendable {
  /// The shares by ranges of events, so that a change after a copy of the table copies one range.
  private var ranges: [UInt64: [StepID: HoldShares]] = [:]

  private static func range(of hold: StepID) -> UInt64 { hold.sequence.rawValue >> 12 }

  var isEmpty: Bool { ranges.isEmpty }

  subscript(hold: StepID) -> HoldShares? {
    get { ranges.isEmpty ? nil : ranges[Self.range(of: hold)]?[hold] }
    set {
      let range: UInt64 = Self.range(of: hold)
      ranges[range, default: [:]][hold] = newValue
      if ranges[range]?.isEmpty == true { ranges[range] = nil }
    }
  }

  /// Appends facts as snapshots and claims have them: as ``StepFacts/store(into:)`` does, or with
  /// u8 2 at the beginning and the shares at the end.
  func store(_ facts: StepFacts, into writer: inout ByteWriter) {
    let start: Int = writer.count
    facts.store(into: &writer)
    guard let shares = self[facts.id] else { return }
    writer.bytes[start] = 2
    writer.append(atMost: HoldShares.byteCountMax) { shares.write(to: &$0) }
  }

  /// Reads what ``store(_:into:)`` wrote, and takes the shares. Returns nil after a u8 0.
  mutating func load(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, accountCount: UInt64
  )
    throws(DecodeError) -> StepFacts?
  {
    let form: UInt8 = try reader.choice(upTo: 2, in: bytes)
    guard form > 0 else { return nil }
    let facts = try StepFacts(from: &reader, in: bytes, accountCount: accountCount)
    guard form == 2 else { return facts }
    guard facts.isOpenHold else { throw .invalidField("ledger.shares", offset: reader.offset) }
    self[facts.id] = try HoldShares(from: &reader, in: bytes)
    return facts
  }
}
