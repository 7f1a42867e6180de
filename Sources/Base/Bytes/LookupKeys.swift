/// The keys by which payments can be looked up: hashes of their transaction ids and of the account
/// names in them.
///
/// Event numbers count from the first event of the collection. `UInt32` is large enough for one
/// segment.
@frozen
public struct LookupKeys: Hashable, Sendable {
  /// The keyed hash function.
  public let hash: SipHash
  /// The hash of each payment's id, in log order.
  public var ids: [UInt64] = []
  /// The event number for each element of ``ids``. Ascending.
  public var idEvents: [UInt32] = []
  /// Hashes of account names. A name may be omitted if the same stretch of events already contains
  /// it.
  public var names: [UInt64] = []
  /// The event number for each element of ``names``. Ascending.
  public var nameEvents: [UInt32] = []

  /// Minimum size of a stretch in the index by account name, as a power of two. It is enough to add
  /// a name once for each 2^13 events, counted from the first event of the log.
  public static let nameStretchShift: UInt64 = 13

  /// Creates an empty collection.
  public init(_ hash: SipHash) { self.hash = hash }

  /// Adds the id of a payment.
  @inlinable
  @inline(__always)
  public mutating func noteID(_ hash: UInt64, event: UInt32) {
    ids.append(hash)
    idEvents.append(event)
  }

  /// Adds an account name of a payment.
  @inlinable
  @inline(__always)
  public mutating func noteName(_ hash: UInt64, event: UInt32) {
    names.append(hash)
    nameEvents.append(event)
  }
}

/// Finds the lookup keys in a log's records. The code that knows the record format provides it.
public struct RecordKeys: Sendable {
  /// Adds the keys of a batch's records to the collection. The integer is the event number of the
  /// batch's first event. Returns false if the records cannot be parsed.
  public let read: @Sendable (borrowing RawSpan, UInt32, inout LookupKeys) -> Bool

  /// Creates a key reader from a function.
  public init(
    _ read: @escaping @Sendable (borrowing RawSpan, UInt32, inout LookupKeys) -> Bool
  ) {
    self.read = read
  }

  /// A key reader for records without lookup keys.
  public static let none = RecordKeys { _, _, _ in true }
}
