import HostFiles

extension NodeSettings {
  /// The memory that the node needs under load, without the filter of ids.
  private var neededByteCount: Int { (200 << 20) + 150 * self[.heldPayments] + self[.cacheBytes] }

  /// A warning if there is less memory than these settings need under load. The kernel then ends
  /// the process with SIGKILL, which leaves no time for a message.
  package var memoryShortage: String? {
    guard let limit = HostMemory.limit, limit < neededByteCount else { return nil }
    return "the memory is limited to \(limit >> 20) MiB, and under load this node needs about"
      + " \(neededByteCount >> 20): raise the limit, or lower ledger.payments_in_memory"
  }

  /// Returns the limit of the filter of ids. The default leaves room for a second filter, because
  /// the node makes a new one beside the old one.
  func idFilterByteCount() -> Int {
    guard self[.idFilterBytes] == 0 else { return self[.idFilterBytes] }
    return max(((HostMemory.limit ?? 2 << 30) - neededByteCount) / 3, 16 << 20)
  }
}
