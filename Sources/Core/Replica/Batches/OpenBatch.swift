import Bytes
import HybridTime

/// The least and greatest times of some events.
struct EventTimes: Hashable, Sendable {
  /// Least hybrid time.
  private(set) var hybridMin: HybridTimestamp
  /// Greatest hybrid time.
  private(set) var hybridMax: HybridTimestamp
  /// Least corrected time, nanoseconds since 1970.
  private(set) var correctedMin: Int64
  /// Greatest corrected time, nanoseconds since 1970.
  private(set) var correctedMax: Int64

  /// The times of `count` events that one node stamped together. `first`: the first one's stamp.
  init(_ first: Stamp, count: Int = 1) {
    hybridMin = first.hybrid
    hybridMax = first.hybrid.advanced(by: count - 1)
    correctedMin = first.correctedNanoseconds
    correctedMax = correctedMin
  }

  mutating func add(_ other: EventTimes) {
    hybridMin = min(hybridMin, other.hybridMin)
    hybridMax = max(hybridMax, other.hybridMax)
    correctedMin = min(correctedMin, other.correctedMin)
    correctedMax = max(correctedMax, other.correctedMax)
  }
}

/// The leader's next batch while it is being filled.
struct OpenBatch {
  /// The encoded records, one after the other.
  private(set) var records: [UInt8] = []
  /// Number of records.
  private(set) var count = 0
  /// The records' times; nil if there are none.
  private(set) var times: EventTimes?
  /// Whether it consists of records that clients sent by the thousand.
  let isBulk: Bool

  init(isBulk: Bool = false) { self.isBulk = isBulk }

  var isEmpty: Bool { count == 0 }

  /// Appends `count` records.
  mutating func append(_ more: ArraySlice<UInt8>, count: Int, times: EventTimes) {
    if records.isEmpty, more.startIndex == 0 {
      // The whole array is taken over without a copy.
      records = Array(more)
    } else {
      records.append(contentsOf: more)
    }
    self.count += count
    if self.times == nil { self.times = times } else { self.times?.add(times) }
  }
}
