package import LedgerRecords
import Bytes

/// Whether a hold still reserves money, or how it ended. The raw value is its number in snapshots.
package enum HoldState: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// The hold reserves money.
  case open
  /// A capture ended the hold.
  case captured
  /// A void ended the hold.
  case voided
  /// An expiry ended the hold.
  case expired

  /// The state's name in responses.
  package var name: String {
    switch self {
    case .open: "open"
    case .captured: "captured"
    case .voided: "voided"
    case .expired: "expired"
    }
  }
}

/// What later operations need to know of a hold, or of a payment or capture that may be refunded.
package struct StepFacts: Hashable, Sendable, BitwiseCopyable {
  /// What the step reserved or moved, in minor units.
  package internal(set) var minorUnits: Int128
  /// What was captured of a hold, or refunded of another step. Invariant: at most ``minorUnits``,
  /// except in a hold that has ended, of which forced captures may take more.
  package internal(set) var usedUnits: Int128 = 0
  /// The operation, or the leg of a group.
  package let id: StepID
  /// For a hold: the corrected time of its batch, in nanoseconds since 1970.
  package internal(set) var madeNanoseconds: Int64 = 0
  private var deadline = Int64.max
  private var senderNumber, receiverNumber: UInt32
  /// The timeout of a hold, or 0 if it never expires.
  package internal(set) var timeoutSeconds: UInt32 = 0
  /// Whether the step is a hold, a payment or a capture.
  package let type: StepType
  /// The state of a hold. Other steps do not use it.
  package internal(set) var state = HoldState.open
  /// The number of the segment with its last change, or 0 in a ledger without results, and for a
  /// payment that only its record describes.
  var segment: UInt32 = 0
  /// In how many segments it has changed after that of its event (<doc:EndedSteps>).
  var revision: UInt32 = 0

  init(_ type: StepType, id: StepID, sender: Int, receiver: Int, minorUnits: Int128) {
    self.type = type
    self.id = id
    self.minorUnits = minorUnits
    senderNumber = UInt32(sender)
    receiverNumber = UInt32(receiver)
  }

  /// The number of the account that pays.
  package var sender: Int { Int(senderNumber) }
  /// The number of the account that is paid.
  package var receiver: Int { Int(receiverNumber) }
  /// Whether the step is a hold that has not ended.
  package var isOpenHold: Bool { type == .hold && state == .open }
  /// What can still be captured or refunded, in minor units.
  package var remainingUnits: Int128 { state == .open ? minorUnits - usedUnits : 0 }
  /// When a hold's time is over, in nanoseconds since 1970, or nil until its timeout has started.
  package var deadlineNanoseconds: Int64? { deadline == .max ? nil : deadline }

  /// Returns a copy with other account numbers, and without ``segment`` and ``revision``.
  @inline(__always)
  func renumbered(_ number: (Int) -> UInt32) -> StepFacts {
    var facts = self
    facts.senderNumber = number(sender)
    facts.receiverNumber = number(receiver)
    facts.segment = 0
    facts.revision = 0
    return facts
  }

  /// Starts the timeout of a hold, if it has one. `latest` is the upper bound of the current time.
  mutating func startTimeout(at latest: Int64) {
    guard timeoutSeconds > 0 else { return }
    deadline = Int64(clamping: Int128(latest) + Int128(timeoutSeconds) * 1_000_000_000)
  }

  /// Starts a new timeout. Without `latest`, it waits for a timestamp that proves the time.
  mutating func replaceTimeout(_ seconds: UInt32, at latest: Int64?) {
    timeoutSeconds = seconds
    deadline = .max
    if let latest { startTimeout(at: latest) }
  }

  /// Whether the step is an open hold whose timeout has not started.
  var awaitsTime: Bool { isOpenHold && timeoutSeconds > 0 && deadline == .max }

  /// The maximum number of bytes that ``write(to:)`` writes.
  static var byteCountMax: Int {
    3 * ByteOutput.varintByteCountMax + 2 * ByteOutput.varint128ByteCountMax + 22
  }

  /// Writes all but ``segment`` and ``revision``. HAZARD: the ledger's digest covers these bytes.
  @inline(__always)
  func write(to output: inout ByteOutput) {
    output.integer(type.rawValue)
    output.varint(id.rawValue)
    output.varint(UInt64(sender))
    output.varint(UInt64(receiver))
    output.varint128(minorUnits)
    output.varint128(usedUnits)
    guard type == .hold else { return }
    output.integer(state.rawValue)
    output.integer(timeoutSeconds)
    output.integer(madeNanoseconds)
    output.integer(deadline)
  }

  /// Appends the facts as snapshots and results store them: u8 1, segment, revision, and
  /// ``write(to:)``.
  func store(into writer: inout ByteWriter) {
    writer.append(atMost: 1 + 2 * ByteOutput.varintByteCountMax + Self.byteCountMax) { output in
      output.integer(UInt8(1))
      output.varint(UInt64(segment))
      output.varint(UInt64(revision))
      write(to: &output)
    }
  }

  /// Reads what ``store(into:)`` wrote after its first byte, in a ledger with `accountCount`
  /// accounts.
  init(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, accountCount: UInt64
  ) throws(DecodeError) {
    let segment = try reader.varint(in: bytes)
    let revision = try reader.varint(in: bytes)
    let number = try reader.choice(upTo: StepType.capture.rawValue, in: bytes)
    let id = StepID(rawValue: try reader.varint(in: bytes))
    let sender = try reader.varint(in: bytes)
    let receiver = try reader.varint(in: bytes)
    let units = try reader.varint128(in: bytes)
    let used = try reader.varint128(in: bytes)
    guard max(sender, receiver) < accountCount, min(used, units) >= 0,
      max(used, units) <= Amount.minorUnitsMax,
      id.member ?? 0 < GroupOperation.memberCountMax, max(segment, revision) <= UInt32.max
    else { throw .invalidField("ledger.step", offset: reader.offset) }
    self.init(
      StepType.allCases[Int(number)], id: id, sender: Int(sender), receiver: Int(receiver),
      minorUnits: units)
    usedUnits = used
    self.segment = UInt32(segment)
    self.revision = UInt32(revision)
    if type == .hold {
      let ending: UInt8 = try reader.choice(upTo: HoldState.expired.rawValue, in: bytes)
      state = HoldState.allCases[Int(ending)]
    }
    guard remainingUnits >= 0 else { throw .invalidField("ledger.step", offset: reader.offset) }
    guard type == .hold else { return }
    timeoutSeconds = try reader.integer(UInt32.self, in: bytes)
    madeNanoseconds = try reader.integer(Int64.self, in: bytes)
    deadline = try reader.integer(Int64.self, in: bytes)
  }
}
