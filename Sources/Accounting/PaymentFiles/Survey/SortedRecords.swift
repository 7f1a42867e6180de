import Bytes
import SegmentLog

/// Sorts records by their bytes, with an external merge sort.
///
/// Records are collected in memory. Each full run is sorted and written to a temporary file, and a
/// ``Merger`` then holds one piece of each run.
struct SortedRecords {
  private static let pieceByteCount: Int = 16 << 10

  private let heldCountMax: Int
  private let scratch: () -> (any LogFile)?
  private lazy var file: (any LogFile)? = scratch()
  private var held: [[UInt8]] = []
  private var heldByteCount: Int = 0
  /// The places of the sorted runs in ``file``. Each record follows its length.
  private var runs: [Range<Int>] = []

  /// A run has `heldCountMax` records, or fewer long ones. If `scratch` returns no file, all
  /// records stay in memory.
  init(heldCountMax: Int, scratch: @escaping () -> (any LogFile)?) {
    self.heldCountMax = heldCountMax
    self.scratch = scratch
  }

  mutating func add(_ record: [UInt8]) throws(FileFault) {
    held.append(record)
    heldByteCount += record.count
    guard held.count >= heldCountMax || heldByteCount >= 256 * heldCountMax, let file else {
      return
    }
    held.sort { $0.lexicographicallyPrecedes($1) }
    var bytes: [UInt8] = []
    for one in exchange(&held, with: []) { bytes.append(field: one) }
    let start: Int = runs.last?.upperBound ?? 0
    do { try file.write(bytes.span.bytes, at: UInt64(start)) } catch {
      throw FileFault.ofScratch(error)
    }
    runs.append(start..<start + bytes.count)
    heldByteCount = 0
  }

  /// Returns a reader at the first record. Call it after the last ``add(_:)``.
  mutating func merger() throws(FileFault) -> Merger {
    held.sort { $0.lexicographicallyPrecedes($1) }
    return try Merger(held: held[...], runs: runs, file: runs.isEmpty ? nil : file)
  }

  /// Returns the records in ascending order.
  struct Merger {
    private var held: ArraySlice<[UInt8]>
    private let file: (any LogFile)?
    /// For each run, what is read but not yet returned, and what is not read.
    private var runs: [(bytes: ArraySlice<UInt8>, rest: Range<Int>)]
    /// The next record of each run, the smallest last. The held records are the last run.
    private var heads: [(record: [UInt8], run: Int)] = []

    fileprivate init(held: ArraySlice<[UInt8]>, runs: [Range<Int>], file: (any LogFile)?)
      throws(FileFault)
    {
      self.held = held
      self.file = file
      self.runs = runs.map { ([], $0) }
      for run in 0...runs.count { try advance(run) }
    }

    mutating func next() throws(FileFault) -> [UInt8]? {
      guard let (record, run) = heads.popLast() else { return nil }
      try advance(run)
      return record
    }

    private mutating func advance(_ run: Int) throws(FileFault) {
      guard let record = run == runs.count ? held.popFirst() : try read(run) else { return }
      let place: Int = partition(heads.count) { record.lexicographicallyPrecedes(heads[$0].record) }
      heads.insert((record, run), at: place)
    }

    private mutating func read(_ run: Int) throws(FileFault) -> [UInt8]? {
      while let file {
        if let record = runs[run].bytes.popField() { return record }
        let piece: Range<Int> = runs[run].rest.prefix(SortedRecords.pieceByteCount)
        guard !piece.isEmpty else { break }
        do {
          let more: [UInt8] = try file.read(at: UInt64(piece.lowerBound), count: piece.count)
          runs[run].bytes = (Array(runs[run].bytes) + more)[...]
        } catch { throw FileFault.ofScratch(error) }
        runs[run].rest = runs[run].rest.dropFirst(piece.count)
      }
      return nil
    }
  }
}

extension [UInt8] {
  /// Appends a number in four bytes, which sort like the number.
  mutating func append(number: Int) {
    for shift in [24, 16, 8, 0] { append(UInt8(truncatingIfNeeded: number >> shift)) }
  }

  /// Appends bytes after their length.
  mutating func append(field: [UInt8]) {
    append(number: field.count)
    self += field
  }
}

extension ArraySlice<UInt8> {
  mutating func popNumber() -> Int {
    defer { removeFirst(4) }
    return prefix(4).reduce(0) { $0 << 8 | Int($1) }
  }

  /// Removes and returns the first field, or returns nil if it is not complete.
  mutating func popField() -> [UInt8]? {
    var rest: ArraySlice<UInt8> = self
    guard count >= 4, case let length = rest.popNumber(), length <= rest.count else { return nil }
    self = rest.dropFirst(length)
    return Array(rest.prefix(length))
  }
}

extension FileFault {
  fileprivate static func ofScratch(_ error: FileError) -> FileFault {
    FileFault("\(error). Set TMPDIR to a directory with free space.")
  }
}
