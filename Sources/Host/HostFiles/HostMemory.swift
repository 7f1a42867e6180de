import CHost

/// Settings of the process's memory allocator.
package enum HostMemory {
  /// Keeps freed memory instead of returning it to the system at once.
  ///
  /// Batches allocate and free tens of kilobytes each. By default glibc returns the top of the heap
  /// after each one, and the kernel clears the same pages again for the next. The cost is at most
  /// 8 MiB for each heap; the gain was measured as 10 % of a replay's time.
  package static func keepFreed() {
    _ = mallopt(M_TRIM_THRESHOLD, keptByteCountMax)
    _ = mallopt(M_MMAP_THRESHOLD, mappedByteCountMin)
  }

  /// Lets all threads use one heap, so that each can use what the others have freed. It needs less
  /// memory, but threads that allocate much wait for each other. Call it before threads start.
  package static func useOneHeap() { _ = mallopt(M_ARENA_MAX, 1) }

  /// Returns free memory to the system. Call it after a large allocation that will not be repeated
  /// soon, for example the frames of a faulty peer.
  package static func giveBack() { _ = malloc_trim(0) }

  /// Most free bytes at the top of a heap. It must be small: there are up to eight heaps for each
  /// core, and ``giveBack()`` frees the top of the first one only.
  private static let keptByteCountMax: Int32 = 8 << 20
  /// Longer allocations are rare, and go back to the system as soon as they are freed.
  private static let mappedByteCountMin: Int32 = 4 << 20
}
