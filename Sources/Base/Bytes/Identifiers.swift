/// The number of a node in its cluster, from 1 to ``countMax``.
///
/// The configuration sets it. It stays the same for the lifetime of the node's data directory.
public struct NodeID: Hashable, Comparable, Sendable {
  /// Highest possible node number. It must fit into the node field of a stamp.
  public static let countMax: UInt16 = 1023

  /// The number as an integer.
  public let rawValue: UInt16

  /// Creates a node number. The caller checks whether the configured cluster contains it.
  @inlinable public init(_ rawValue: UInt16) { self.rawValue = rawValue }

  /// Orders by number.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}

/// A Raft term: a logical clock that increases with each election (Raft §5.1). 0 is before the
/// first election.
public struct Term: Hashable, Comparable, Sendable {
  /// The term as an integer.
  public var rawValue: UInt64

  /// Creates a term.
  @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  /// The term before the first election.
  @inlinable public static var zero: Term { Term(0) }

  /// The term after this one.
  @inlinable public var next: Term { Term(rawValue + 1) }

  /// Orders by number.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}

/// The index of a batch in the Raft log, contiguous from 1. 0 is before the first batch.
public struct LogIndex: Hashable, Comparable, Sendable {
  /// The index as an integer.
  public var rawValue: UInt64

  /// Creates an index.
  @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  /// The index before the first batch.
  @inlinable public static var zero: LogIndex { LogIndex(0) }

  /// The index after this one.
  @inlinable public var next: LogIndex { LogIndex(rawValue + 1) }

  /// The index before this one.
  ///
  /// Precondition: not ``zero``.
  @inlinable public var previous: LogIndex { LogIndex(rawValue - 1) }

  /// Orders by number.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}

/// The sequence number of an event in the replicated log, contiguous from 1. 0 is before the first
/// event.
public struct EventSequence: Hashable, Comparable, Sendable, BitwiseCopyable {
  /// The sequence number as an integer.
  public var rawValue: UInt64

  /// Creates a sequence number.
  @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  /// The sequence number before the first event.
  @inlinable public static var zero: EventSequence { EventSequence(0) }

  /// The sequence number after this one.
  @inlinable public var next: EventSequence { EventSequence(rawValue + 1) }

  /// Orders by number.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}

// JSON answers and reports contain these types as plain numbers.

extension NodeID: Encodable {
  /// Encodes the number.
  public func encode(to encoder: any Encoder) throws { try rawValue.encode(to: encoder) }
}

extension Term: Encodable {
  /// Encodes the number.
  public func encode(to encoder: any Encoder) throws { try rawValue.encode(to: encoder) }
}

extension LogIndex: Encodable {
  /// Encodes the number.
  public func encode(to encoder: any Encoder) throws { try rawValue.encode(to: encoder) }
}

extension EventSequence: Encodable {
  /// Encodes the number.
  public func encode(to encoder: any Encoder) throws { try rawValue.encode(to: encoder) }
}
