import Bytes
import Glibc
import HostFiles

/// The memory that holds the program's machine code.
package enum CodePages {
  /// `MADV_COLLAPSE` of Linux 6.1, which older headers lack.
  private static let collapseAdvice: Int32 = 25

  /// Asks the kernel to map the code with huge pages. If it cannot, nothing changes.
  ///
  /// A request runs briefly on several threads, through code that is spread over tens of megabytes.
  /// With small pages, the processor spends much of that time on misses of its TLB. The pages stay
  /// those of the program's file, so all nodes of a host share them.
  package static func requestHugePages() {
    // The kernel may have to read the whole file first.
    HostThread.detached {
      guard let start = ProcessFacts.statField(26), let end = ProcessFacts.statField(27) else {
        return
      }
      let size: Int = LargePages.byteCount
      for page in stride(from: (start + size - 1) / size * size, through: end - size, by: size) {
        _ = madvise(UnsafeMutableRawPointer(bitPattern: page), size, collapseAdvice)
      }
    }
  }
}
