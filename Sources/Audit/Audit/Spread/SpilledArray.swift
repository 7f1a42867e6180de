package import SegmentLog

/// Creates the files for data that does not fit into memory.
package struct TemporaryFiles: Sendable {
  private let create: @Sendable () -> (any LogFile)?
  /// Counts the bytes that are written to the files and read from them.
  fileprivate let meter: ProgressMeter?

  /// Unnamed files of `files`.
  package init(_ files: some LogFileSystem, meter: ProgressMeter? = nil) {
    create = { files.temporaryFileIfPossible() }
    self.meter = meter
  }

  /// A new file. Nil if there is none: the data must stay in memory.
  package func next() -> (any LogFile)? { create() }
}

/// Elements in the order in which they were added. All but the newest ones are in a temporary file,
/// if there is one.
package struct SpilledArray<Element: BitwiseCopyable & Sendable>: Sendable {
  /// Number of elements that are read together: 64 KiB.
  package static var pieceCount: Int { max(1, (64 << 10) / MemoryLayout<Element>.stride) }
  /// Number of elements that are written together: 1 MiB.
  private static var heldCountMax: Int { pieceCount * 16 }

  /// Creates the file, and counts what is written and read.
  package var files: TemporaryFiles
  private var file: (any LogFile)?
  /// Number of elements in the file.
  private var writtenCount = 0
  /// The elements after those.
  package var newest: [Element] = []
  /// The number of the newest elements at which they are written.
  package private(set) var heldCountMax = Self.heldCountMax

  package init(_ files: TemporaryFiles) { self.files = files }

  /// Number of elements.
  package var count: Int { writtenCount + newest.count }

  package mutating func append(contentsOf elements: ArraySlice<Element>) throws(AuditError) {
    newest.append(contentsOf: elements)
    if newest.count >= heldCountMax { try write() }
  }

  /// Moves the newest elements to the file.
  package mutating func write() throws(AuditError) {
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

  /// The elements of a range, all at once.
  package func elements(_ range: Range<Int>) throws(AuditError) -> [Element] {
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
