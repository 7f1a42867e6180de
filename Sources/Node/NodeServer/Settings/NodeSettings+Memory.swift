import HostFiles
import SegmentLog

extension NodeSettings {
  /// A warning if the control group allows less memory than these settings need under load. The
  /// kernel then ends the process with SIGKILL, which leaves no time for a message.
  package var memoryShortage: String? {
    let needed = (200 << 20) + 150 * self[.heldPayments] + self[.cacheBytes]
    guard let limit = Self.memoryLimit, limit < needed else { return nil }
    return "the memory is limited to \(limit >> 20) MiB, and under load this node needs about"
      + " \(needed >> 20): raise the limit, or lower ledger.payments_in_memory"
  }

  /// The limit of this process's control group, bytes (cgroups(7)); nil if there is none.
  private static var memoryLimit: Int? {
    func lines(_ path: String) -> [Substring] {
      let bytes = (try? PosixFileSystem().open(path, .read).read(at: 0, count: 4096)) ?? []
      return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }
    let own = lines("/proc/self/cgroup").first { $0.hasPrefix("0::") }?.dropFirst(3) ?? ""
    return ["\(own)/memory.max", "/memory.max", "/memory/memory.limit_in_bytes"].compactMap {
      lines("/sys/fs/cgroup" + $0).first.flatMap { Int($0) }
    }.min()
  }
}
