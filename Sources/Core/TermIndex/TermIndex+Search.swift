package import Ledger

/// Moves through the events of one term. A descending search negates all events, so that positions
/// always ascend.
private struct TermCursor {
  let term: UInt64
  /// The term's positions before ``end`` that the search has not passed, the nearest last.
  private var positions: [Int] = []
  private var end: Int = .min

  init(hash: UInt64) { term = ChunkKey.term(of: hash) }

  func knows(_ position: Int) -> Bool { position < end }

  mutating func take(_ postings: Postings, isAscending: Bool) {
    positions =
      isAscending ? postings.events.reversed().map { Int($0) } : postings.events.map { -Int($0) }
    end = isAscending ? Int(postings.covered.upperBound) : 1 - Int(postings.covered.lowerBound)
  }

  /// Returns `position` if it has the term, and otherwise the next position that may have it.
  mutating func next(from position: Int) -> Int {
    while let nearest = positions.last, nearest < position { positions.removeLast() }
    return positions.last ?? end
  }
}

extension TermIndex {
  /// One call of ``find(_:among:isAscending:countMax:)`` moves cursors about this often, which
  /// takes some tens of milliseconds.
  private static var moveCountMax: Int { 1 << 22 }
  /// Reading the postings of a term counts as this many moves.
  private static var readMoveCount: Int { 1 << 10 }

  /// Returns the next events among `events` that have one hash of each clause, and removes the
  /// searched part from `events`. It may find none although further events remain.
  ///
  /// Precondition: there is a clause, and the events lie between 1 and ``end``.
  package func find(
    _ clauses: [[UInt64]], among events: inout Range<UInt64>, isAscending: Bool, countMax: Int
  ) throws(DerivedFileProblem) -> [UInt64] {
    precondition(!clauses.isEmpty, "a search has a clause")
    var cursors: [TermCursor] = clauses.joined().map(TermCursor.init)
    var position: Int = isAscending ? Int(events.lowerBound) : 1 - Int(events.upperBound)
    let end: Int = position + events.count
    var found: [UInt64] = []
    var moveCount: Int = 0
    while position < end, found.count < countMax, moveCount < Self.moveCountMax {
      // The first clause that lacks this position says where the search continues.
      var next: Int = position
      var start: Int = 0
      for clause in clauses where next == position {
        next = end
        for place in start..<start + clause.count {
          if !cursors[place].knows(position) {
            let key = ChunkKey(term: cursors[place].term, event: UInt64(position.magnitude))
            cursors[place].take(try postings(around: key), isAscending: isAscending)
            moveCount += Self.readMoveCount
          }
          next = min(next, cursors[place].next(from: position))
        }
        start += clause.count
      }
      moveCount += start
      if next == position { found.append(UInt64(position.magnitude)) }
      position = max(next, position + 1)
    }
    events =
      isAscending
      ? UInt64(position)..<events.upperBound : events.lowerBound..<UInt64(1 - position)
    return found
  }
}
