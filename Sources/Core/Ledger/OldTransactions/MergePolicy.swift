/// Decides which sorted files to merge: those of old ids, and the runs of the search index.
package enum MergePolicy {
  /// The maximum number of files before some are merged. A search reads each of them.
  package static let fileCountMax: Int = 10
  /// A usual merge needs twice its size on the disk, and this much more.
  private static let spareByteCount: UInt64 = 1 << 30

  /// Returns the files of a group to merge next, or nil if the disk has no room. `sizes` has the
  /// number of entries and of bytes of all files, the oldest first.
  ///
  /// These are the newest ones: at least two, and so many that the file before them has more
  /// entries than they have together. So each entry is written again only a few times (3 times for
  /// a hundred files, 5 times for a thousand). If that would leave little room for the log, they
  /// are the two smallest neighbours instead.
  package static func filesToMerge(
    in group: Range<Int>, sizes: [(count: UInt64, byteCount: UInt64)], freeByteCount: UInt64?
  ) -> Range<Int>? {
    precondition(group.count >= 2, "a merge needs two files")
    func byteCount(_ range: Range<Int>) -> UInt64 { sizes[range].reduce(0) { $0 + $1.byteCount } }
    var first: Int = group.upperBound - 2
    var count: UInt64 = sizes[first].count + sizes[first + 1].count
    while first > group.lowerBound, sizes[first - 1].count <= count {
      first -= 1
      count += sizes[first].count
    }
    let usual: Range<Int> = first..<group.upperBound
    guard let free = freeByteCount, free < 2 * byteCount(usual) + spareByteCount else {
      return usual
    }
    return group.dropLast().map { $0..<$0 + 2 }.filter { 2 * byteCount($0) <= free }
      .min { byteCount($0) < byteCount($1) }
  }
}
