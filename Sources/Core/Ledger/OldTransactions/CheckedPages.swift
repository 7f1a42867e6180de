import LedgerRecords

/// Reads the pages of a derived file, `aheadCount` at a time. Each page ends with a check of its
/// content, its number and the file's seed.
package struct CheckedPages: ~Copyable {
  package static let pageByteCount: Int = 4096
  /// The number of bytes of a page before its check.
  package static let contentByteCount: Int = 4088

  private let file: any DerivedFile
  private let seed: UInt64
  private let pageCount: UInt64
  private let memory: UnsafeMutableRawBufferPointer
  /// The pages in memory.
  private var loaded: Range<UInt64> = 0..<0

  package init(_ file: any DerivedFile, seed: UInt64, pageCount: UInt64, aheadCount: Int = 1) {
    self.file = file
    self.seed = seed
    self.pageCount = pageCount
    memory = .allocate(byteCount: aheadCount * Self.pageByteCount, alignment: 16)
  }

  deinit { memory.deallocate() }

  /// Returns the start of a page whose check holds. It is valid until the next call.
  package mutating func page(_ number: UInt64) throws(DerivedFileProblem) -> UnsafeRawPointer {
    guard number < pageCount else { throw .damaged }
    let byteCount: Int = Self.pageByteCount
    if !loaded.contains(number) {
      let count: UInt64 = min(UInt64(memory.count / byteCount), pageCount - number)
      loaded = 0..<0
      try file.read(
        at: number * UInt64(byteCount),
        into: UnsafeMutableRawBufferPointer(rebasing: memory[..<(Int(count) * byteCount)]))
      loaded = number..<number + count
    }
    guard let start = memory.baseAddress else { throw .damaged }
    let page = UnsafeRawPointer(start + Int(number - loaded.lowerBound) * byteCount)
    let stored: UInt64 = page.load(fromByteOffset: Self.contentByteCount, as: UInt64.self)
    guard stored == Self.check(page, number: number, seed: seed) else { throw .damaged }
    return page
  }

  /// Writes the check at the end of a page.
  package static func seal(_ page: UnsafeMutableRawPointer, number: UInt64, seed: UInt64) {
    page.storeBytes(
      of: check(page, number: number, seed: seed), toByteOffset: contentByteCount, as: UInt64.self)
  }

  private static func check(_ page: UnsafeRawPointer, number: UInt64, seed: UInt64) -> UInt64 {
    var state: UInt64 = HashMixer.fold(number ^ seed, HashMixer.multiplier1)
    for offset in stride(from: 0, to: contentByteCount - 8, by: 16) {
      let first: UInt64 = page.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
      let second: UInt64 = page.loadUnaligned(fromByteOffset: offset + 8, as: UInt64.self)
      state =
        HashMixer.fold(
          state ^ first ^ HashMixer.multiplier2, HashMixer.multiplier0 ^ second) &+ first
    }
    let last: UInt64 = page.loadUnaligned(fromByteOffset: contentByteCount - 8, as: UInt64.self)
    return HashMixer.fold(state ^ last, HashMixer.multiplier2)
  }
}
