import HeapModule

/// A queue of events ordered by virtual time, then by insertion order: a heap of keys. The
/// events are large, so they stay in their slots while the keys move.
struct EventQueue<Event> {
  private struct Key: Comparable {
    let time: Int64
    let number: UInt64
    let slot: Int

    static func < (left: Key, right: Key) -> Bool {
      left.time != right.time ? left.time < right.time : left.number < right.number
    }
  }

  private var heap: Heap<Key> = []
  private var events: [Event?] = []
  private var freeSlots: [Int] = []
  private var entered: UInt64 = 0

  var isEmpty: Bool { heap.isEmpty }

  /// Adds an event that is due at `time`, nanoseconds.
  mutating func push(_ event: Event, at time: Int64) {
    let slot = freeSlots.popLast() ?? events.count
    if slot < events.count { events[slot] = event } else { events.append(event) }
    heap.insert(Key(time: time, number: entered, slot: slot))
    entered += 1
  }

  /// Removes and returns the earliest event.
  mutating func pop() -> (time: Int64, event: Event)? {
    guard let first = heap.popMin() else { return nil }
    freeSlots.append(first.slot)
    guard let event = events[first.slot].take() else { preconditionFailure("a key has an event") }
    return (first.time, event)
  }
}
