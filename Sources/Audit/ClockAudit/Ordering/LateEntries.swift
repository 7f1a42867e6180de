import HeapModule

/// Holds timeline entries that arrived too late for their source's sort window, but can still be
/// inserted into the merged output in order.
struct LateEntries<Element: TimelineElement> {
  private static var countMax: Int { 1 << 20 }

  private var waiting: Heap<Element> = Heap()
  /// The last entry that was shown in order.
  private var lastInOrder: Element?

  /// Stores an entry. Returns false if a later entry has already been shown.
  mutating func add(_ element: Element) -> Bool {
    guard lastInOrder.map({ $0 < element }) ?? true, waiting.count < Self.countMax else {
      return false
    }
    waiting.insert(element)
    return true
  }

  /// The next entry to show before `merged`, or before the end if that is nil. Call it for each
  /// merged entry until it returns nil.
  mutating func next(before merged: Element?) -> Element? {
    guard let first = waiting.min, merged.map({ first < $0 }) ?? true else {
      lastInOrder = merged ?? lastInOrder
      return nil
    }
    return waiting.popMin()
  }
}
