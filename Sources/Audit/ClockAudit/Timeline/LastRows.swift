/// The events of a timeline that have its last rows so far.
struct LastRows {
  typealias Held = (entry: TimelineEntry<HeldEvent>, lateness: Lateness?)

  private let countMax: Int
  private(set) var events: ArraySlice<Held> = []
  private var rowCount: Int = 0

  init(count: Int) { countMax = count }

  /// The number of the first event's rows that are not among the last ones.
  var surplusCount: Int { max(0, rowCount - countMax) }

  var isFull: Bool { rowCount >= countMax }

  mutating func append(_ event: Held) {
    // A slice would otherwise keep the memory of all that it has dropped.
    if events.startIndex > events.count + 1024 { events = Array(events)[...] }
    events.append(event)
    rowCount += Self.rowCount(of: event)
  }

  /// Removes and returns the first event, if none of its rows is among the last ones.
  mutating func popSurplus() -> Held? {
    guard let first = events.first, Self.rowCount(of: first) <= surplusCount else { return nil }
    rowCount -= Self.rowCount(of: first)
    return events.removeFirst()
  }

  private static func rowCount(of event: Held) -> Int { max(1, Int(event.entry.payload.rowCount)) }
}
