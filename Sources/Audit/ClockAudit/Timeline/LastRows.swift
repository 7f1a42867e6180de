/// The events of a timeline that have its last rows so far.
struct LastRows {
  typealias Held = (entry: TimelineEntry<HeldEvent>, lateness: Lateness?)

  private let countMax: Int
  private(set) var events: ArraySlice<Held> = []
  private var rowCount: Int = 0

  init(count: Int) { countMax = count }

  /// Returns how many rows are not among the last ones, if so many further ones follow.
  func surplusCount(with laterCount: Int = 0) -> Int { max(0, rowCount + laterCount - countMax) }

  var isFull: Bool { rowCount >= countMax }

  mutating func append(_ event: Held) {
    // A slice would otherwise keep the memory of all that it has dropped.
    if events.startIndex > events.count + 1024 { events = Array(events)[...] }
    events.append(event)
    rowCount += event.entry.payload.shownRowCount
  }

  /// Removes and returns the first event, if none of its rows is among the last ones.
  mutating func popSurplus() -> Held? {
    guard let first = events.first, first.entry.payload.shownRowCount <= surplusCount() else {
      return nil
    }
    rowCount -= first.entry.payload.shownRowCount
    return events.removeFirst()
  }
}
