public import DequeModule
public import HeapModule

/// Sorts the events of one source that arrive out of order within a bounded window.
///
/// Events that arrive in order wait in a queue; only the others go through a heap. So a nearly
/// ordered source costs two comparisons per event. An event is returned once the watermark has
/// passed it. The watermark is the newest time received minus the window, or the time that the
/// source promised, if that is later. An event below the watermark is late: ``push(_:)`` refuses it
/// and returns the reason.
public struct Reorderer<Element: TimelineElement>: Sendable {
  /// How much older than the newest event an event may be, nanoseconds.
  public let windowNanoseconds: Int64
  /// Most events held. Beyond it, the oldest event is returned before the watermark has passed it.
  public let capacity: Int
  /// Number of events that were refused as late.
  public private(set) var lateCount: UInt64 = 0
  /// Number of events returned before the watermark because of ``capacity``.
  public private(set) var overflowCount: UInt64 = 0

  /// Events below this time are refused. Never decreases.
  @usableFromInline var watermark = Int64.min
  /// Most events held at once so far. Invariant: at most `capacity + 1`.
  @usableFromInline var heldMax = 0
  /// Events that arrived in order, ascending.
  @usableFromInline var run = Deque<Element>()
  /// Events that arrived out of order.
  @usableFromInline var heap = Heap<Element>()
  /// The time that the source promised. Invariant: `<= watermark`.
  @usableFromInline var promisedNanoseconds = Int64.min
  /// The last event returned because of ``capacity``, if any.
  @usableFromInline var overflowed: Element?

  /// An empty reorderer.
  public init(windowNanoseconds: Int64, capacity: Int = 1 << 20) {
    precondition(windowNanoseconds >= 0 && capacity > 0)
    self.windowNanoseconds = windowNanoseconds
    self.capacity = capacity
  }

  /// Events below this time are refused, nanoseconds.
  @inlinable public var watermarkNanoseconds: Int64 { watermark }

  /// Most events held at once so far.
  @inlinable public var heldCountMax: Int { heldMax }

  /// Number of events held now.
  @inlinable public var heldCount: Int { run.count + heap.count }

  /// Adds one event. Returns the reason if the event is too late to be ordered.
  @inlinable public mutating func push(_ element: Element) -> Lateness? {
    let time = element.timeNanoseconds
    if time < watermark || overflowed != nil {
      if let lateness = lateness(of: element) { return lateness }
    }
    if run.isEmpty || !(element < run[run.count - 1]) {
      run.append(element)
    } else {
      heap.insert(element)
    }
    heldMax = max(heldMax, heldCount)
    let (behind, underflow) = time.subtractingReportingOverflow(windowNanoseconds)
    if !underflow && behind > watermark { watermark = behind }
    return nil
  }

  /// Records the source's promise to deliver no event earlier than `nanoseconds`.
  @inlinable public mutating func advance(toNanoseconds nanoseconds: Int64) {
    promisedNanoseconds = max(promisedNanoseconds, nanoseconds)
    watermark = max(watermark, nanoseconds)
  }

  /// Ends the source: all held events can be returned.
  public mutating func finish() { advance(toNanoseconds: .max) }

  /// The next event in order; nil while an earlier event may still arrive.
  @inlinable public mutating func pop() -> Element? {
    guard let fromHeap = heap.min else { return popRun() }
    guard run.isEmpty || fromHeap < run[0] else { return popRun() }
    guard mayLeave(fromHeap) else { return nil }
    return heap.popMin()
  }

  @inlinable mutating func popRun() -> Element? {
    guard !run.isEmpty, mayLeave(run[0]) else { return nil }
    return run.removeFirst()
  }

  @inlinable mutating func mayLeave(_ element: Element) -> Bool {
    let time = element.timeNanoseconds
    if time < watermark || watermark == .max { return true }
    guard heldCount > capacity else { return false }
    noteOverflow(element)
    return true
  }

  @usableFromInline mutating func noteOverflow(_ element: Element) {
    overflowCount += 1
    overflowed = element
  }

  @usableFromInline mutating func lateness(of element: Element) -> Lateness? {
    let time = element.timeNanoseconds
    if time < watermark {
      lateCount += 1
      return promisedNanoseconds > time
        ? .behindWatermark(nanoseconds: distance(from: time, to: promisedNanoseconds))
        : .behindWindow(nanoseconds: distance(from: time, to: watermark))
    }
    guard let overflowed, element < overflowed else { return nil }
    lateCount += 1
    return .overflow(nanoseconds: distance(from: time, to: overflowed.timeNanoseconds))
  }

}

/// `to − from`; the greatest `Int64` if the difference does not fit.
func distance(from: Int64, to: Int64) -> Int64 {
  let (difference, overflow) = to.subtractingReportingOverflow(from)
  return overflow ? .max : difference
}
