import Glibc

/// Memory directly from the kernel, in large pages.
///
/// Why large pages: memory that is read at random, as the ledger's tables are, also misses the TLB
/// with small ones; and the kernel provides a large page in a fraction of the time of 512 small
/// ones. Why not from the C library's heap: it keeps freed memory. After fifty million ids it held
/// two gigabytes of unused memory.
package enum LargePages {
  /// Size of a large page of x86-64 and AArch64.
  package static let byteCount = 2 << 20

  /// Maps `count` adjacent pages of zeros. The mapping is anonymous, so this code opens no file.
  package static func map(count: Int = 1) -> UnsafeMutableRawPointer {
    let size = count * byteCount
    let mapped = mmap(
      nil, size + byteCount, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
    guard let mapped, mapped != MAP_FAILED else { preconditionFailure("out of memory") }
    // One page more always contains an aligned area of the size. The rest is unmapped.
    let before = (byteCount - Int(bitPattern: mapped) % byteCount) % byteCount
    if before > 0 { munmap(mapped, before) }
    munmap(mapped + before + size, byteCount - before)
    let pages = mapped + before
    #if os(Linux)
      // Only a hint to the kernel: without large pages everything works, but slower.
      _ = madvise(pages, size, MADV_HUGEPAGE)
    #endif
    return pages
  }

  /// Returns `count` pages that ``map(count:)`` returned.
  package static func unmap(_ pages: UnsafeMutableRawPointer, count: Int = 1) {
    munmap(pages, count * byteCount)
  }
}
