import Bytes
import CCacheLine

import Glibc

/// A growable buffer of plain values with a single owner.
///
/// Why not `Array`: it checks on every write whether its storage is shared, and it copies when it
/// grows. A long buffer of this type is in ``LargePages``, and grows by moving these instead of
/// bytes. Every access is bounds-checked.
struct FlatStorage<Element: BitwiseCopyable>: ~Copyable {
  /// The first element begins a cache line, so that no element of that size lies in two.
  private static var lineByteCount: Int { 64 }

  private var base: UnsafeMutablePointer<Element>
  /// Bytes of the allocation before ``base``.
  private var gap = 0
  private var capacity: Int
  /// Number of elements in use. Invariant: `0 <= count <= capacity`.
  private(set) var count: Int

  /// An empty buffer with room for `capacity` elements.
  init(capacity: Int = 16) {
    self.capacity = max(capacity, 1)
    count = 0
    (base, gap) = Self.allocate(self.capacity)
  }

  /// A buffer of `count` elements that all equal `value`.
  init(repeating value: Element, count: Int) {
    self.init(capacity: count)
    base.initialize(repeating: value, count: count)
    self.count = count
  }

  deinit { Self.release(base, gap, capacity) }

  /// Number of large pages of a buffer; 0 if it is shorter than one, and in the heap.
  private static func pageCount(_ capacity: Int) -> Int {
    let byteCount = capacity * MemoryLayout<Element>.stride
    return byteCount < LargePages.byteCount ? 0 : (byteCount - 1) / LargePages.byteCount + 1
  }

  private static func allocate(_ capacity: Int) -> (base: UnsafeMutablePointer<Element>, gap: Int) {
    let pageCount = pageCount(capacity)
    guard
      let raw = pageCount > 0
        ? LargePages.map(count: pageCount)
        : malloc(capacity * MemoryLayout<Element>.stride + lineByteCount)
    else { preconditionFailure("out of memory") }
    let gap = -Int(bitPattern: raw) & (lineByteCount - 1)
    return ((raw + gap).bindMemory(to: Element.self, capacity: capacity), gap)
  }

  private static func release(_ base: UnsafeMutableRawPointer, _ gap: Int, _ capacity: Int) {
    let pageCount = pageCount(capacity)
    if pageCount > 0 { LargePages.unmap(base, count: pageCount) } else { free(base - gap) }
  }

  @inline(__always)
  subscript(_ index: Int) -> Element {
    get {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count))
      return base[index]
    }
    _modify {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count))
      yield &base[index]
    }
  }

  /// A buffer with the same elements.
  func copy() -> FlatStorage {
    var copy = FlatStorage(capacity: count)
    memcpy(copy.base, base, count * MemoryLayout<Element>.stride)
    copy.count = count
    return copy
  }

  /// Requests the memory of an element, so that it is in the cache for a later access.
  @inline(__always)
  func prefetch(_ index: Int, byteOffset: Int = 0) {
    syncpay_prefetch(UnsafeRawPointer(base + index) + byteOffset)
  }

  @inline(__always)
  mutating func append(_ element: Element) {
    if count == capacity { grow(toHold: count + 1) }
    base[count] = element
    count &+= 1
  }

  /// Appends a few elements of another buffer.
  @inline(__always)
  mutating func append(contentsOf others: UnsafeBufferPointer<Element>) {
    for element in others { append(element) }
  }

  /// Appends an element, without a branch on `condition`. Precondition: there is room for it.
  /// Without a call that could grow the buffer, the compiler keeps more values in registers.
  @inline(__always)
  mutating func appendWithinCapacity(_ element: Element, if condition: Bool = true) {
    precondition(count < capacity)
    base[count] = element
    count &+= condition ? 1 : 0
  }

  /// Makes room for at least `count` elements.
  mutating func grow(toHold needed: Int) {
    guard needed > capacity else { return }
    reallocate(max(needed, capacity * 2))
  }

  @inline(never)
  private mutating func reallocate(_ newCapacity: Int) {
    let old = (base: base, gap: gap, capacity: capacity)
    capacity = newCapacity
    (base, gap) = Self.allocate(capacity)
    let sizes = [old.capacity, capacity].map { UInt(Self.pageCount($0) * LargePages.byteCount) }
    if sizes[0] > 0 {
      guard syncpay_move_pages(old.base, sizes[0], base, sizes[1]) == 0 else { return }
      // A failed move may have removed the new mapping, whose place another thread may have now.
      (base, gap) = Self.allocate(capacity)
    }
    base.update(from: old.base, count: count)
    Self.release(old.base, old.gap, old.capacity)
  }

  /// Removes and returns the last element; nil if there is none.
  mutating func popLast() -> Element? {
    guard count > 0 else { return nil }
    count -= 1
    return base[count]
  }

  /// Removes all elements after the first `count`. Precondition: there are as many.
  mutating func shrink(to count: Int) {
    precondition(count >= 0 && count <= self.count)
    self.count = count
  }

  /// Replaces all elements by `count` ones of any value, to be written in any order.
  mutating func reset(count: Int, filledWith value: Element) {
    grow(toHold: count)
    base.initialize(repeating: value, count: count)
    self.count = count
  }

  /// Removes all elements and keeps the capacity.
  @inline(__always)
  mutating func removeAll() { count = 0 }

  /// Appends all elements to an array, and removes them here.
  mutating func move(to array: inout [Element]) {
    array.append(contentsOf: elements)
    removeAll()
  }

  /// Address of the first element. Valid until the next change and only while the owner lives.
  @inline(__always)
  var start: UnsafePointer<Element> { UnsafePointer(base) }

  /// The elements in use. Valid until the next change and only while the owner lives.
  @inline(__always)
  var elements: UnsafeBufferPointer<Element> { UnsafeBufferPointer(start: base, count: count) }

  /// The same for a range of them.
  @inline(__always)
  func elements(_ range: Range<Int>) -> UnsafeBufferPointer<Element> {
    precondition(range.lowerBound >= 0 && range.upperBound <= count)
    return UnsafeBufferPointer(start: base + range.lowerBound, count: range.count)
  }

  /// Calls `body` with the elements in use.
  @inline(__always)
  func withElements<R>(_ body: (UnsafeBufferPointer<Element>) -> R) -> R {
    body(UnsafeBufferPointer(start: base, count: count))
  }
}

extension FlatStorage where Element == UInt8 {
  /// Appends up to `countMax` bytes. `fill` writes them and returns how many it wrote.
  @inline(__always)
  mutating func append(_ countMax: Int, _ fill: (UnsafeMutableRawPointer) -> Int) {
    grow(toHold: count + countMax)
    let written = fill(UnsafeMutableRawPointer(base + count))
    precondition(written >= 0 && written <= countMax)
    count += written
  }

  /// Appends `range` of `bytes`.
  mutating func append(_ range: Range<Int>, of bytes: borrowing RawSpan) {
    grow(toHold: count + range.count)
    bytes.extracting(range).withUnsafeBytes { source in
      guard let start = source.baseAddress else { return }
      memcpy(base + count, start, source.count)
    }
    count += range.count
  }

  /// The bytes of `range` as an array.
  func array(_ range: Range<Int>) -> [UInt8] {
    withElements { Array($0[range]) }
  }

  /// Whether the bytes from `start` equal `range` of `bytes`. Not inlined: the preparations for its
  /// loops would cost time where it is not called too.
  @inline(never)
  func equals(_ start: Int, _ range: Range<Int>, of bytes: borrowing RawSpan) -> Bool {
    precondition(start >= 0 && start + range.count <= count)
    let raw = UnsafeRawPointer(base + start)
    var offset = 0
    while offset + 8 <= range.count {
      let left = raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
      let right = bytes.unsafeLoadUnaligned(
        fromByteOffset: range.lowerBound + offset, as: UInt64.self)
      if left != right { return false }
      offset += 8
    }
    if offset < range.count, range.count >= 8 {
      // The last word overlaps the one before.
      let last = range.count - 8
      return raw.loadUnaligned(fromByteOffset: last, as: UInt64.self)
        == bytes.unsafeLoadUnaligned(fromByteOffset: range.lowerBound + last, as: UInt64.self)
    }
    while offset < range.count {
      let left = raw.load(fromByteOffset: offset, as: UInt8.self)
      if left != bytes.unsafeLoad(fromByteOffset: range.lowerBound + offset, as: UInt8.self) {
        return false
      }
      offset += 1
    }
    return true
  }
}

// Safe: there is only one owner, only the owner reaches the memory, and the elements are plain
// values. Passing the owner to another thread passes everything.
extension FlatStorage: @unchecked Sendable where Element: Sendable {}
