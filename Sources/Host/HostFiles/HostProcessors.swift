import Glibc
import SegmentLog

/// The processors that this process may use.
package enum HostProcessors {
  /// Their number: those online, limited by the affinity and by the quota of the control group.
  package static let count = min(Int(sysconf(Int32(_SC_NPROCESSORS_ONLN))), limit(root: "") ?? .max)

  /// The lower of the two limits; nil if neither is known. `root`: where `/proc` and `/sys` are.
  static func limit(root: String) -> Int? {
    func lines(_ path: String) -> [Substring] {
      let bytes = try? PosixFileSystem().open(root + path, .read).read(at: 0, count: 16 << 10)
      return String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n")
    }
    // For example `Cpus_allowed_list: 0-3,8` (proc_pid_status(5)).
    var limits = lines("/proc/self/status").filter { $0.hasPrefix("Cpus_allowed_list:") }.map {
      $0.split { $0 == "," || $0 == "\t" }.dropFirst().reduce(0) { sum, range in
        let ends = range.split(separator: "-").compactMap { Int($0) }
        return sum + (ends.last ?? 0) - (ends.first ?? 0) + 1
      }
    }
    // `0::/path` in version 2 of control groups, `3:cpu,cpuacct:/path` in version 1 (cgroups(7)).
    for line in lines("/proc/self/cgroup") {
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains("cpu")
      else { continue }
      let names = fields[1].isEmpty ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
      let parts = fields[2].split(separator: "/")
      // The quota of every group above applies too.
      for depth in 0...parts.count {
        let group = (["/sys/fs/cgroup", fields[1]] + parts.prefix(depth)).joined(separator: "/")
        let numbers = names.flatMap { lines("\(group)/\($0)") }.flatMap { $0.split(separator: " ") }
          .compactMap { UInt32($0) }.map(Int.init)
        guard numbers.count == 2, numbers[1] > 0 else { continue }
        limits.append((numbers[0] + numbers[1] - 1) / numbers[1])
      }
    }
    return limits.filter { $0 > 0 }.min()
  }
}
