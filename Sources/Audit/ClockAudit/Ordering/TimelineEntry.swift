public import Bytes
public import HybridTime

/// An element of ``Reorderer`` and ``KWayMerge``: a small value with a time and a total order.
///
/// An element with an earlier time always comes first, and two different events never compare as
/// equal. So every merge of the same events gives the same sequence.
public protocol TimelineElement: Comparable, Sendable {
  /// The time that determines the order, nanoseconds. Watermarks refer to it.
  var timeNanoseconds: Int64 { get }

  /// Whether both elements are copies of the same event.
  func isSameEvent(as other: Self) -> Bool
}

/// The position of an event in a timeline: ordered by time, then by HLC, node and sequence.
public struct TimelineKey: Hashable, Comparable, Sendable {
  /// The time that the reader chose for the order: corrected, raw, HLC wall, or the sequence
  /// itself.
  public var timeNanoseconds: Int64
  /// The event's hybrid logical time.
  public var hybrid: HybridTimestamp
  /// The event's sequence number in the log.
  public var sequence: EventSequence
  /// The node that accepted the event.
  public var node: NodeID

  /// A key from its parts.
  @inlinable public init(
    timeNanoseconds: Int64, hybrid: HybridTimestamp, node: NodeID, sequence: EventSequence
  ) {
    self.timeNanoseconds = timeNanoseconds
    self.hybrid = hybrid
    self.node = node
    self.sequence = sequence
  }

  /// Compares time, then HLC, node and sequence.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    if left.timeNanoseconds != right.timeNanoseconds {
      return left.timeNanoseconds < right.timeNanoseconds
    }
    if left.hybrid != right.hybrid { return left.hybrid < right.hybrid }
    if left.node != right.node { return left.node < right.node }
    return left.sequence < right.sequence
  }
}

/// A key with the data that the caller needs to find the event.
public struct TimelineEntry<Payload: BitwiseCopyable & Sendable>: TimelineElement {
  /// The event's position in the timeline.
  public var key: TimelineKey
  /// The caller's data; it does not affect the order.
  public var payload: Payload

  /// An entry from its parts.
  @inlinable public init(key: TimelineKey, payload: Payload) {
    self.key = key
    self.payload = payload
  }

  /// The key's time.
  @inlinable public var timeNanoseconds: Int64 { key.timeNanoseconds }

  /// Whether the keys are equal. An event has the same key on every node.
  @inlinable public func isSameEvent(as other: Self) -> Bool { key == other.key }

  /// Compares only the keys.
  @inlinable public static func == (left: Self, right: Self) -> Bool { left.key == right.key }

  /// Compares only the keys.
  @inlinable public static func < (left: Self, right: Self) -> Bool { left.key < right.key }
}

/// The reason why an event cannot be ordered: later events have already been returned.
public enum Lateness: Hashable, Sendable {
  /// The event is older than the newest event of its source by more than the window.
  case behindWindow(nanoseconds: Int64)
  /// The source had promised to deliver no event this early.
  case behindWatermark(nanoseconds: Int64)
  /// More events were held than the limit allows, so a later event was returned early.
  case overflow(nanoseconds: Int64)

  /// How much too late the event is, nanoseconds.
  public var nanoseconds: Int64 {
    switch self {
    case .behindWindow(let nanoseconds), .behindWatermark(let nanoseconds),
      .overflow(let nanoseconds):
      nanoseconds
    }
  }
}
