/// Measures of how far a list of times is from ascending order.
public struct Disorder: Hashable, Sendable {
  /// Number of times in the list.
  public var count = 0
  /// Number of pairs in which the later entry has the smaller time (Kendall's distance to the
  /// sorted list). Exact.
  public var invertedPairCount: UInt64 = 0
  /// Number of adjacent pairs in which the later entry has the smaller time.
  public var adjacentCount = 0
  /// Number of entries in at least one inverted pair.
  public var affectedCount = 0
  /// Greatest distance of an entry from its position after a stable sort.
  public var displacementMax = 0
  /// Greatest difference between an entry's time and a greater time before it, in the times' unit.
  public var regressionMax: Int64 = 0

  /// The measures of a list in order.
  public init() {}
}

/// Measures a list's ``Disorder`` with one bit of memory for each entry.
///
/// First ``read(_:tie:)`` takes the times in the list's order. If they are not in order,
/// ``place(_:)`` then takes the entries' positions in the order of their times.
public struct DisorderMeter: Sendable {
  @usableFromInline var count = 0
  private var measures = Disorder()
  /// Number of entries with a greater time before them.
  public private(set) var lateCount = 0
  @usableFromInline var greatestTime = Int64.min
  @usableFromInline var greatestTie = Int64.min
  /// The last entry, if it was late.
  @usableFromInline var lastLate: (time: Int64, tie: Int64)?
  private var placed: PositionSet?

  /// A meter that has read nothing.
  public init() {}

  /// The measures so far.
  public var disorder: Disorder {
    var disorder = measures
    disorder.count = count
    return disorder
  }

  /// Whether the list is in ascending order, so that ``place(_:)`` is not needed.
  public var isInOrder: Bool { lateCount == 0 }

  /// Takes the next entry in the list's order. `tie`: the order of entries with equal times; equal
  /// entries are in order.
  @inlinable public mutating func read(_ time: Int64, tie: Int64 = 0) {
    count += 1
    guard time > greatestTime || time == greatestTime && tie >= greatestTie else {
      return noteLate(time, tie)
    }
    greatestTime = time
    greatestTie = tie
    lastLate = nil
  }

  @usableFromInline mutating func noteLate(_ time: Int64, _ tie: Int64) {
    lateCount += 1
    measures.regressionMax = max(measures.regressionMax, distance(from: time, to: greatestTime))
    if (time, tie) < lastLate ?? (greatestTime, greatestTie) { measures.adjacentCount += 1 }
    lastLate = (time, tie)
  }

  /// Takes the position of the next entry in ascending order of time; entries with equal times in
  /// the list's order. Returns whether the entry is in an inverted pair.
  @discardableResult
  public mutating func place(_ position: Int) -> Bool {
    if placed == nil { placed = PositionSet(capacity: count) }
    let rank = placed?.count ?? 0
    // Entries with smaller times, before this one in the list and after it.
    let before = placed?.count(before: position) ?? 0
    placed?.insert(position)
    guard before < position || before < rank else { return false }
    measures.affectedCount += 1
    measures.invertedPairCount += UInt64(rank - before)
    measures.displacementMax = max(measures.displacementMax, abs(position - rank))
    return true
  }
}
