import SegmentLog

/// Creates the files for data that does not fit into memory.
struct TemporaryFiles: Sendable {
  private let create: @Sendable () -> (any LogFile)?
  /// Counts the bytes that are written to the files and read from them.
  fileprivate let meter: ProgressMeter?

  /// Unnamed files of `files`.
  init(_ files: some LogFileSystem, meter: ProgressMeter? = nil) {
    create = { files.temporaryFileIfPossible() }
    self.meter = meter
  }

  /// A new file. Nil if there is none: the data must stay in memory.
  func next() -> (any LogFile)? { create() }
}

/// Elements in the order in which they were added. All but the newest ones are in a temporary file,
/// if there is one.
struct SpilledArray<Element: BitwiseCopyable & Sendable>: Sendable {
  /// Number of elements that are read together: 64 KiB.
  private static var pieceCount: Int { max(1, (64 << 10) / MemoryLayout<Element>.stride) }
  /// Number of elements that are written together: 1 MiB.
  private static var heldCountMax: Int { pieceCount * 16 }

  /// Creates the file, and counts what is written and read.
  var files: TemporaryFiles
  private var file: (any LogFile)?
  /// Number of elements in the file.
  private var writtenCount = 0
  /// The elements after those.
  private var newest: [Element] = []
  /// The number of the newest elements at which they are written.
  private var heldCountMax = Self.heldCountMax

  init(_ files: TemporaryFiles) { self.files = files }

  /// Number of elements.
  var count: Int { writtenCount + newest.count }

  mutating func append(_ element: Element) throws(AuditError) {
    newest.append(element)
    if newest.count >= heldCountMax { try write() }
  }

  mutating func append(contentsOf elements: ArraySlice<Element>) throws(AuditError) {
    newest.append(contentsOf: elements)
    if newest.count >= heldCountMax { try write() }
  }

  private mutating func write() throws(AuditError) {
    if file == nil { file = files.next() }
    guard let file else {
      heldCountMax = .max
      return
    }
    let offset = UInt64(writtenCount * MemoryLayout<Element>.stride)
    let failure = newest.withUnsafeBytes { bytes -> FileError? in
      do throws(FileError) { try file.write(bytes.bytes, at: offset) } catch { return error }
      return nil
    }
    if let failure { throw .file(failure) }
    files.meter?.advance(by: UInt64(newest.count * MemoryLayout<Element>.stride))
    writtenCount += newest.count
    newest.removeAll(keepingCapacity: true)
  }

  /// The elements of a range, one after the other; the last one first if `isReversed`.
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

    /// The next element; nil at the end.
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

  /// The elements of a range, all at once.
  func elements(_ range: Range<Int>) throws(AuditError) -> [Element] {
    let late = newest[
      max(0, range.lowerBound - writtenCount)..<max(0, range.upperBound - writtenCount)]
    guard range.lowerBound < writtenCount, let file else { return Array(late) }
    let written = range.lowerBound..<min(range.upperBound, writtenCount)
    var failure: FileError?
    let stride = MemoryLayout<Element>.stride
    let early = [Element](unsafeUninitializedCapacity: written.count) { buffer, initialized in
      let bytes = UnsafeMutableRawBufferPointer(buffer)
      do throws(FileError) {
        initialized = try file.read(at: UInt64(written.lowerBound * stride), into: bytes) / stride
      } catch {
        failure = error
      }
    }
    if let failure { throw .file(failure) }
    guard early.count == written.count else {
      throw .file(FileError(operation: .read, path: "a temporary file", errno: 5))
    }
    files.meter?.advance(by: UInt64(early.count * stride))
    return late.isEmpty ? early : early + late
  }
}
