public import DequeModule

/// Merges k sorted sources into one totally ordered sequence, with a tournament tree.
///
/// An empty source is represented in the tree by its watermark: it will deliver no event before
/// that time. So an idle source blocks the other sources only beyond its watermark, and an ended
/// source does not block them at all. If several sources deliver the same event, the merge returns
/// it once.
///
/// Why not a loser tree: a source can get its next event or a new watermark while it is not the
/// winner, and only a tournament tree can update such a leaf. Each event costs ⌈log₂ k⌉ comparisons
/// (Knuth, TAOCP 3, 5.4.1).
public struct KWayMerge<Element: TimelineElement>: Sendable {
  /// The state of a source's front. At equal times the case with the lower number wins: a source
  /// with only a promise may still deliver an event of exactly the promised time.
  @usableFromInline enum Front: UInt8, Sendable { case promise, event, ended }

  /// Number of sources.
  public private(set) var sourceCount: Int
  /// Most events held over all sources. Beyond it, the merge stops waiting for silent sources.
  public let capacity: Int
  /// Number of refused events: later events had already been returned.
  public private(set) var lateCount: UInt64 = 0
  /// Number of times the merge stopped waiting for a silent source because of ``capacity``.
  public private(set) var overflowCount: UInt64 = 0

  @usableFromInline var duplicates: UInt64 = 0
  @usableFromInline var held = 0
  @usableFromInline var heldMax = 0
  @usableFromInline var queues: ContiguousArray<Deque<Element>>
  /// Per source: its watermark, or the time of its last event if that is later.
  @usableFromInline var promises: ContiguousArray<Int64>
  /// Per source, its entry in the tree: state and time.
  @usableFromInline var fronts: ContiguousArray<Front>
  @usableFromInline var frontTimes: ContiguousArray<Int64>
  /// The tree of winners, as source numbers: `tree[1]` is the overall winner, the leaves begin at
  /// `leafStart`.
  @usableFromInline var tree: ContiguousArray<Int32>
  @usableFromInline var leafStart: Int
  @usableFromInline var last: Element?
  /// The highest watermark that ``passOver(_:)`` set instead of a source.
  @usableFromInline var forcedNanoseconds = Int64.min

  /// A merge of `sourceCount` sources without watermarks.
  public init(sourceCount: Int, capacity: Int = 1 << 22) {
    precondition(sourceCount > 0 && capacity > 0)
    self.sourceCount = sourceCount
    self.capacity = capacity
    var leaves = 1
    while leaves < sourceCount { leaves *= 2 }
    leafStart = leaves
    queues = .init(repeating: Deque(), count: leaves)
    promises = .init(repeating: .min, count: leaves)
    fronts = .init(repeating: .promise, count: leaves)
    frontTimes = .init(repeating: .min, count: leaves)
    tree = []
    for source in sourceCount..<leaves { endFront(source) }
    plant()
  }

  /// Adds a source. Its number is the previous ``sourceCount``.
  ///
  /// The new source cannot deliver events that precede an event already returned: its watermark
  /// begins just after the last returned event's time.
  public mutating func addSource() {
    if sourceCount == leafStart {
      queues.append(contentsOf: repeatElement(Deque(), count: leafStart))
      promises.append(contentsOf: repeatElement(.min, count: leafStart))
      fronts.append(contentsOf: repeatElement(.ended, count: leafStart))
      frontTimes.append(contentsOf: repeatElement(.max, count: leafStart))
      leafStart *= 2
      plant()
    }
    let promise = last.map { $0.timeNanoseconds == .max ? .max : $0.timeNanoseconds + 1 } ?? .min
    promises[sourceCount] = promise
    setFront(sourceCount, .promise, promise)
    sourceCount += 1
  }

  private mutating func endFront(_ source: Int) {
    fronts[source] = .ended
    frontTimes[source] = .max
  }

  /// Rebuilds the tree from the fronts.
  private mutating func plant() {
    tree = .init(repeating: 0, count: leafStart * 2)
    for source in 0..<leafStart { tree[leafStart + source] = Int32(source) }
    for node in stride(from: leafStart - 1, to: 0, by: -1) {
      tree[node] = winner(tree[node * 2], tree[node * 2 + 1])
    }
  }

  /// Number of duplicate events that were omitted.
  @inlinable public var duplicateCount: UInt64 { duplicates }

  /// Number of events held now.
  @inlinable public var heldCount: Int { held }

  /// Most events held at once so far.
  @inlinable public var heldCountMax: Int { heldMax }

  /// Adds the next event of `source`. Returns the reason if the event is too late to be merged.
  ///
  /// Precondition: it is not before the source's last event.
  @inlinable public mutating func push(_ element: Element, source: Int) -> Lateness? {
    if element.timeNanoseconds < promises[source] || forcedNanoseconds != .min {
      if let lateness = lateness(of: element, source: source) { return lateness }
    }
    let wasEmpty = queues[source].isEmpty
    precondition(
      wasEmpty || !(element < queues[source][queues[source].count - 1]),
      "the events of a source must be in order")
    queues[source].append(element)
    held += 1
    heldMax = max(heldMax, held)
    if wasEmpty { setFront(source, .event, element.timeNanoseconds) }
    return nil
  }

  /// Sets the watermark of `source`: it will deliver no event earlier than `nanoseconds`.
  @inlinable public mutating func advance(source: Int, toNanoseconds nanoseconds: Int64) {
    guard nanoseconds > promises[source] else { return }
    promises[source] = nanoseconds
    if fronts[source] == .promise { setFront(source, .promise, nanoseconds) }
  }

  /// Ends `source`: it will deliver no further events.
  public mutating func finish(source: Int) {
    promises[source] = .max
    if queues[source].isEmpty { setFront(source, .ended, .max) }
  }

  /// The source that blocks the merge: it must deliver an event or a later watermark first. Nil if
  /// an event is ready or if all sources have ended.
  public var waitingFor: Int? {
    let source = Int(tree[1])
    return fronts[source] == .promise ? source : nil
  }

  /// Whether all sources have ended and all events have been returned.
  public var isFinished: Bool { fronts[Int(tree[1])] == .ended }

  /// The next event in order; nil while ``waitingFor`` names a source, or at the end.
  @inlinable public mutating func next() -> Element? {
    while true {
      let source = Int(tree[1])
      if fronts[source] != .event {
        guard fronts[source] == .promise, held > capacity else { return nil }
        passOver(source)
        continue
      }
      let element = take(source)
      if let last, element.isSameEvent(as: last) {
        duplicates += 1
        continue
      }
      last = element
      return element
    }
  }

  @inlinable mutating func take(_ source: Int) -> Element {
    let element = queues[source].removeFirst()
    held -= 1
    if queues[source].isEmpty {
      let promise = max(promises[source], element.timeNanoseconds)
      promises[source] = promise
      setFront(source, promise == .max ? .ended : .promise, promise)
    } else {
      setFront(source, .event, queues[source][0].timeNanoseconds)
    }
    return element
  }

  @inlinable mutating func setFront(_ source: Int, _ front: Front, _ time: Int64) {
    fronts[source] = front
    frontTimes[source] = time
    var node = leafStart + source
    var best = Int32(truncatingIfNeeded: source)
    while node > 1 {
      best = winner(best, tree[node ^ 1])
      node /= 2
      tree[node] = best
    }
  }

  @inlinable func winner(_ left: Int32, _ right: Int32) -> Int32 {
    let leftTime = frontTimes[Int(left)]
    let rightTime = frontTimes[Int(right)]
    if leftTime != rightTime { return leftTime < rightTime ? left : right }
    return tiedWinner(left, right)
  }

  @usableFromInline func tiedWinner(_ left: Int32, _ right: Int32) -> Int32 {
    let leftFront = fronts[Int(left)]
    let rightFront = fronts[Int(right)]
    if leftFront != rightFront {
      return leftFront.rawValue < rightFront.rawValue ? left : right
    }
    guard leftFront == .event else { return min(left, right) }
    let leftEvent = queues[Int(left)][0]
    let rightEvent = queues[Int(right)][0]
    if leftEvent < rightEvent { return left }
    return rightEvent < leftEvent ? right : min(left, right)
  }

  /// Stops waiting for `source` up to the first event that the other sources hold.
  @usableFromInline mutating func passOver(_ source: Int) {
    var earliest = Int64.max
    for other in 0..<sourceCount where fronts[other] == .event {
      earliest = min(earliest, frontTimes[other])
    }
    overflowCount += 1
    forcedNanoseconds = max(forcedNanoseconds, earliest &+ 1)
    advance(source: source, toNanoseconds: earliest == .max ? .max : earliest + 1)
    if earliest == .max { finish(source: source) }
  }

  @usableFromInline mutating func lateness(of element: Element, source: Int) -> Lateness? {
    let time = element.timeNanoseconds
    guard time < promises[source] else { return nil }
    lateCount += 1
    let behind = distance(from: time, to: promises[source])
    return forcedNanoseconds > time
      ? .overflow(nanoseconds: behind) : .behindWatermark(nanoseconds: behind)
  }

}
