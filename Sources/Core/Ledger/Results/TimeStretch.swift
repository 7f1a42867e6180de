import LedgerRecords
import Bytes
import HybridTime

/// The time range of the operations in a run of consecutive events. A search by time skips or
/// accepts such a stretch as a whole, and reads the log only where it cannot.
struct TimeStretch: Hashable, Sendable {
  /// A stretch ends with the batch that brings it to this many events.
  static let eventCountMin: UInt64 = 1024
  static let byteCount = 49

  /// The events that the stretch covers.
  private(set) var events: ClosedRange<EventSequence>
  /// Extremes of the corrected times, in nanoseconds since 1970.
  private(set) var correctedMin = Int64.max
  private(set) var correctedMax = Int64.min
  /// The lowest and the highest limit of the operations' time intervals (``PaymentMoment``), in
  /// nanoseconds since 1970. A limit that no synchronized clock supports counts as infinite.
  private var earliestMin = Int64.max
  private var latestMax = Int64.min
  /// Whether a synchronized clock limits the time of any operation.
  private(set) var hasProof = false

  init(_ events: ClosedRange<EventSequence>) { self.events = events }

  /// Whether every operation has a latest time.
  var isDatable: Bool { latestMax < .max }

  /// The times that its operations' intervals cover; nil if it has none that proves a time.
  var claimedTimes: ClosedRange<Int64>? {
    hasProof ? min(earliestMin, correctedMin)...max(latestMax, correctedMax) : nil
  }

  /// Takes the timestamp of operations in a batch that was closed at `batchStamp`.
  mutating func take(_ stamp: Stamp, batchStamp: Stamp) {
    let moment = PaymentMoment(stamp, batchStamp: batchStamp)
    correctedMin = min(correctedMin, stamp.correctedNanoseconds)
    correctedMax = max(correctedMax, stamp.correctedNanoseconds)
    earliestMin = min(earliestMin, moment.earliest ?? .min)
    latestMax = max(latestMax, moment.latest ?? .max)
    hasProof = hasProof || moment.proof != .none
  }

  /// Adds the stretch that follows.
  mutating func join(_ next: TimeStretch) {
    events = events.lowerBound...max(events.upperBound, next.events.upperBound)
    correctedMin = min(correctedMin, next.correctedMin)
    correctedMax = max(correctedMax, next.correctedMax)
    earliestMin = min(earliestMin, next.earliestMin)
    latestMax = max(latestMax, next.latestMax)
    hasProof = hasProof || next.hasProof
  }

  /// Returns the certainty that all the stretch's operations have at `time`, or nil if they may
  /// differ.
  func certainty(at time: Int64) -> MomentCertainty? {
    if latestMax == .max { return hasProof ? nil : .undatable }
    return latestMax <= time ? .certain : earliestMin > time ? .after : nil
  }

  func encode(into writer: inout ByteWriter) {
    writer.integer(events.lowerBound.rawValue)
    writer.integer(events.upperBound.rawValue)
    for time in [correctedMin, correctedMax, earliestMin, latestMax] { writer.integer(time) }
    writer.integer(UInt8(hasProof ? 1 : 0))
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let first = try reader.integer(UInt64.self, in: bytes)
    let last = try reader.integer(UInt64.self, in: bytes)
    guard first >= 1, first <= last, last <= LedgerState.sequenceMax.rawValue else {
      throw .invalidField("results.events", offset: reader.offset)
    }
    events = EventSequence(first)...EventSequence(last)
    correctedMin = try reader.integer(Int64.self, in: bytes)
    correctedMax = try reader.integer(Int64.self, in: bytes)
    earliestMin = try reader.integer(Int64.self, in: bytes)
    latestMax = try reader.integer(Int64.self, in: bytes)
    hasProof = try reader.isPresent(in: bytes)
  }
}
