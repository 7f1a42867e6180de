import Bytes

/// The parts of a file that the disk can still read, in memory.
///
/// The file is read, not mapped: a bad sector in a mapped file ends the process.
struct SurvivingBytes {
  private static let stepByteCount = 4 << 20
  private static let sectorByteCount = 4096

  /// The whole file. Unreadable ranges are zeros.
  let bytes: MappedBytes
  /// The ranges that could not be read. Ascending.
  let unreadable: [Range<Int>]

  /// Reads a file into `memory` and overwrites its previous content. A read error of the disk does
  /// not throw; it adds the sector to ``unreadable``. `beside` reads one half of a long file.
  init(
    _ file: some LogFile, into memory: ReusedMemory = ReusedMemory(), beside: Beside = .never
  ) throws(FileError) {
    let size = Int(try file.size())
    // Each thread writes its own half.
    nonisolated(unsafe) let buffer = memory.reserve(size)
    let middle = size / Self.stepByteCount / 2 * Self.stepByteCount
    let (first, second) = (middle == 0 ? .never : beside).run { () throws(FileError) in
      try Self.readSteps(0..<middle, of: file, into: buffer)
    } meanwhile: {
      Result { () throws(FileError) in try Self.readSteps(middle..<size, of: file, into: buffer) }
    }
    bytes = MappedBytes(UnsafeRawBufferPointer(buffer)) { _ in withExtendedLifetime(memory) {} }
    unreadable = try first.get() + second.get()
  }

  /// Reads a part of the file, and returns its sectors that the disk cannot read.
  private static func readSteps(
    _ part: Range<Int>, of file: some LogFile, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> [Range<Int>] {
    var unreadable: [Range<Int>] = []
    for start in stride(from: part.lowerBound, to: part.upperBound, by: stepByteCount) {
      let step = start..<min(start + stepByteCount, part.upperBound)
      if try read(step, of: file, into: buffer) { continue }
      for sector in stride(from: start, to: step.upperBound, by: sectorByteCount) {
        let piece = sector..<min(sector + sectorByteCount, step.upperBound)
        if try !read(piece, of: file, into: buffer) { unreadable.append(piece) }
      }
    }
    return unreadable
  }

  /// Reads a range. Returns false if the disk cannot read it; the range is then filled with zeros.
  /// Bytes beyond the end of the file are also zeros.
  private static func read(
    _ range: Range<Int>, of file: some LogFile, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> Bool {
    let piece = UnsafeMutableRawBufferPointer(rebasing: buffer[range])
    do throws(FileError) {
      let count = try file.read(at: UInt64(range.lowerBound), into: piece)
      piece[count...].initializeMemory(as: UInt8.self, repeating: 0)
      return true
    } catch {
      guard error.isUnreadable else { throw error }
      piece.initializeMemory(as: UInt8.self, repeating: 0)
      return false
    }
  }
}

/// Memory that is reused for one file after another. Allocating new pages for each file would cost
/// more than reading it.
final class ReusedMemory {
  private var memory = FileMemory(byteCount: 0)

  /// Returns the first `byteCount` bytes. Their previous content is lost.
  func reserve(_ byteCount: Int) -> UnsafeMutableRawBufferPointer {
    if memory.bytes.count < byteCount { memory = FileMemory(byteCount: byteCount) }
    return UnsafeMutableRawBufferPointer(rebasing: memory.bytes[..<byteCount])
  }
}
