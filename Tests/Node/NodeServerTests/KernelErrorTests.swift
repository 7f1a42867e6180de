import CHost
import Foundation
import Testing

@testable import HostFiles
@testable import NodeAPI
@testable import NodeServer

@Suite struct `The kernel's estimate` {
  private let second: Int64 = 1_000_000_000

  private func state(maxerror: Int, esterror: Int, status: Int32 = 0) -> timex {
    var state = timex()
    state.maxerror = maxerror
    state.esterror = esterror
    state.status = status
    return state
  }

  @Test func `a daemon that writes no error gives no bound`() {
    var error = KernelError()
    for maxerror in [0, 500, 16_000] {
      let timesyncd = state(maxerror: maxerror, esterror: 0, status: STA_PLL | STA_NANO)
      #expect(error.nanoseconds(timesyncd, at: 0) == nil)
      #expect(error.nanoseconds(state(maxerror: maxerror, esterror: 16_000_000), at: 0) == nil)
    }
    #expect(error.nanoseconds(state(maxerror: 7, esterror: 3, status: STA_UNSYNC), at: 0) == nil)
  }

  @Test func `between chrony's updates the bound grows by 15 ppm, and each update counts`() {
    var error = KernelError()
    for seconds in stride(from: 0, through: 2048, by: 16) {
      let grown = state(maxerror: 4_321 + 500 * seconds, esterror: 90)
      #expect(
        error.nanoseconds(grown, at: Int64(seconds) * second) == 4_321_000 + 15_000 * Int64(seconds)
      )
    }
    #expect(
      error.nanoseconds(state(maxerror: 80_321, esterror: 90), at: 2064 * second) == 80_321_000)
    #expect(
      error.nanoseconds(state(maxerror: 999_321, esterror: 90), at: 2080 * second) == 999_321_000)
  }
}

@Test(arguments: [
  ("0::/pod/box", ["pod/cpu.max": "150000 100000", "pod/box/cpu.max": "max 100000"], 2),
  ("0::/", ["cpu.max": "max 100000"], 5),
  (
    "3:cpu,cpuacct:/",
    ["cpu,cpuacct/cpu.cfs_quota_us": "50000", "cpu,cpuacct/cpu.cfs_period_us": "100000"], 1
  ),
  ("3:cpu:/", ["cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"], 5),
])
func `processors are limited by affinity and quota`(
  group: String, files: [String: String], count: Int
) throws {
  let root = NSTemporaryDirectory() + "syncpay-cgroup-\(UUID())"
  defer { try? FileManager.default.removeItem(atPath: root) }
  let all =
    files.map { ("/sys/fs/cgroup/" + $0.key, $0.value) }
    + [("/proc/self/cgroup", group), ("/proc/self/status", "Cpus_allowed_list:\t0-3,8")]
    + [("/proc/meminfo", "MemTotal:    8 kB"), ("/sys/fs/cgroup/pod/memory.max", "4096")]
  for (path, text) in all {
    let url = URL(filePath: root + path)
    try FileManager.default.createDirectory(
      at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Data((text + "\n").utf8).write(to: url)
  }
  #expect(HostProcessors.limit(root: root) == count)
  #expect(HostMemory.limit(root: root) == (group == "0::/pod/box" ? 4096 : 8192))
}
