import HeapModule

/// Entries that came too late for the order of their source, but before a later one was shown.
/// They still get their place among the merged entries.
struct LateEntries<Element: TimelineElement> {
  private static var countMax: Int { 1 << 20 }

  private var waiting: Heap<Element> = Heap()
  /// The last entry that was shown in order.
  private var last: Element?

  /// Keeps an entry. Returns false if its place has passed.
  mutating func add(_ element: Element) -> Bool {
    guard last.map({ $0 < element }) ?? true, waiting.count < Self.countMax else { return false }
    waiting.insert(element)
    return true
  }

  /// The next entry to show before `merged`, or before the end if that is nil. Call it for each
  /// merged entry until it returns nil.
  mutating func next(before merged: Element?) -> Element? {
    guard let first = waiting.min, merged.map({ first < $0 }) ?? true else {
      last = merged ?? last
      return nil
    }
    return waiting.popMin()
  }
}
