import Audit

/// Element-wise access. It is defined in this target so that the compiler can specialize the loops
/// for each type.
extension SpilledArray {
  mutating func append(_ element: Element) throws(AuditError) {
    newest.append(element)
    if newest.count >= heldCountMax { try write() }
  }

  /// Returns the elements of a range, one after the other; the last one first if `isReversed`.
  func reader(_ range: Range<Int>? = nil, isReversed: Bool = false) -> Reader {
    Reader(array: self, rest: range ?? 0..<count, isReversed: isReversed)
  }

  /// Reads elements in pieces.
  struct Reader {
    fileprivate let array: SpilledArray
    fileprivate var rest: Range<Int>
    fileprivate let isReversed: Bool
    private var piece: [Element] = []
    private var place = 0

    fileprivate init(array: SpilledArray, rest: Range<Int>, isReversed: Bool) {
      self.array = array
      self.rest = rest
      self.isReversed = isReversed
    }

    /// Returns the next element, or nil at the end.
    @inline(__always)
    mutating func next() throws(AuditError) -> Element? {
      if place == piece.count {
        guard !rest.isEmpty else { return nil }
        try fill()
      }
      defer { place += 1 }
      return piece[place]
    }

    @inline(never)
    private mutating func fill() throws(AuditError) {
      let count = min(rest.count, SpilledArray.pieceCount)
      if isReversed {
        piece = try array.elements(rest.upperBound - count..<rest.upperBound)
        piece.reverse()
        rest = rest.lowerBound..<rest.upperBound - count
      } else {
        piece = try array.elements(rest.lowerBound..<rest.lowerBound + count)
        rest = rest.lowerBound + count..<rest.upperBound
      }
      place = 0
    }
  }
}
