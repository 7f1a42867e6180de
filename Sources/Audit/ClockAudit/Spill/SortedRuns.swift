import Audit
import Bytes
import SegmentLog

/// Sorts more elements than fit into memory (external merge sort, Knuth, TAOCP 3, 5.4).
///
/// Elements that arrive nearly in order form one run, which needs no merging.
struct SortedRuns<Element: BitwiseCopyable & Comparable & Sendable>: Sendable {
  /// Number of elements that are sorted in memory.
  private let heldCountMax: Int
  private var held: [Element] = []
  private var isHeldSorted = true
  private var array: SpilledArray<Element>
  /// Where each run begins in `array`.
  private var starts: [Int] = []
  private var lastWritten: Element?

  /// `heldCountMax`: number of elements that are sorted in memory.
  init(_ files: TemporaryFiles, holding heldCountMax: Int = 1 << 17) {
    precondition(heldCountMax > 1)
    self.heldCountMax = heldCountMax
    array = SpilledArray(files)
  }

  @inline(__always)
  mutating func add(_ element: Element) throws(AuditError) {
    if let last = held.last, element < last { isHeldSorted = false }
    held.append(element)
    // The greatest ones stay, because later elements may belong between them.
    if held.count == heldCountMax { try write(heldCountMax - heldCountMax / 4) }
  }

  /// Writes the smallest elements.
  private mutating func write(_ count: Int) throws(AuditError) {
    if !isHeldSorted { held.sortNearlySorted() }
    isHeldSorted = true
    guard count > 0 else { return }
    if lastWritten.map({ held[0] < $0 }) ?? true { starts.append(array.count) }
    try array.append(contentsOf: held[..<count])
    lastWritten = held[count - 1]
    held.removeFirst(count)
  }

  /// The elements in ascending order. Nothing can be added any more.
  mutating func sorted() throws(AuditError) -> Merged {
    try write(held.count)
    let ends = starts.dropFirst() + [array.count]
    return try Merged(zip(starts, ends).map { array.reader($0..<$1) })
  }

  /// All elements in one array, in ascending order. Nothing can be added any more. `files` is used
  /// from now on.
  mutating func sortedArray(_ files: TemporaryFiles) throws(AuditError) -> SpilledArray<Element> {
    array.files = files
    var merged = try sorted()
    guard starts.count > 1 else { return array }
    var result = SpilledArray<Element>(files)
    while let element = try merged.next() { try result.append(element) }
    return result
  }

  /// Merges the runs.
  struct Merged {
    private struct Head {
      var element: Element
      var run: Int
    }

    private var runs: [SpilledArray<Element>.Reader]
    /// The first element of each run: a heap whose root is the smallest.
    private var heads: [Head] = []

    fileprivate init(_ runs: [SpilledArray<Element>.Reader]) throws(AuditError) {
      self.runs = runs
      for run in runs.indices {
        if let element = try self.runs[run].next() {
          heads.append(Head(element: element, run: run))
        }
      }
      for place in heads.indices.reversed() { sink(heads[place], from: place) }
    }

    /// The next element; nil at the end.
    @inline(__always)
    mutating func next() throws(AuditError) -> Element? {
      guard let first = heads.first else { return nil }
      if let element = try runs[first.run].next() {
        sink(Head(element: element, run: first.run), from: 0)
      } else if let last = heads.popLast(), !heads.isEmpty {
        sink(last, from: 0)
      }
      return first.element
    }

    /// Replaces the head at `start`, and moves the new one down to its place.
    @inline(__always)
    private mutating func sink(_ head: Head, from start: Int) {
      heads.withUnsafeMutableBufferPointer { heads in
        var place = start
        while place * 2 + 1 < heads.count {
          let left = place * 2 + 1
          let right = min(left + 1, heads.count - 1)
          let child = heads[right].element < heads[left].element ? right : left
          guard heads[child].element < head.element else { break }
          heads[place] = heads[child]
          place = child
        }
        heads[place] = head
      }
    }
  }
}

extension Array where Element: BitwiseCopyable & Comparable {
  /// Sorts stably. Fast if most elements are near their places: a bottom-up merge sort that moves
  /// only elements where two runs overlap.
  mutating func sortNearlySorted() {
    let (count, blockCount) = (count, 16)
    guard count > 1 else { return }
    withUnsafeMutableBufferPointer { elements in
      for start in stride(from: 0, to: count, by: blockCount) {
        insertionSort(elements, start, Swift.min(start + blockCount, count))
      }
      guard count > blockCount else { return }
      withUnsafeTemporaryAllocation(of: Element.self, capacity: count) { scratch in
        var width = blockCount
        while width < count {
          for start in stride(from: 0, to: count - width, by: width * 2) {
            merge(elements, start, start + width, Swift.min(start + width * 2, count), scratch)
          }
          width *= 2
        }
      }
    }
  }
}

private func insertionSort<Element: BitwiseCopyable & Comparable>(
  _ elements: UnsafeMutableBufferPointer<Element>, _ start: Int, _ end: Int
) {
  for next in start..<end {
    let element = elements[next]
    var slot = next
    while slot > start && element < elements[slot - 1] {
      elements[slot] = elements[slot - 1]
      slot -= 1
    }
    elements[slot] = element
  }
}

private func merge<Element: BitwiseCopyable & Comparable>(
  _ elements: UnsafeMutableBufferPointer<Element>, _ start: Int, _ middle: Int, _ end: Int,
  _ scratch: UnsafeMutableBufferPointer<Element>
) {
  let rightFirst = elements[middle]
  guard rightFirst < elements[middle - 1] else { return }
  // Elements of the left run that are not greater than the right run's first one stay in place.
  let overlap = start + partition(middle - start) { !(rightFirst < elements[start + $0]) }
  let leftCount = middle - overlap
  for offset in 0..<leftCount { scratch[offset] = elements[overlap + offset] }
  var (left, right, slot) = (0, middle, overlap)
  while left < leftCount {
    if right < end && elements[right] < scratch[left] {
      elements[slot] = elements[right]
      right += 1
    } else {
      elements[slot] = scratch[left]
      left += 1
    }
    slot += 1
  }
}
