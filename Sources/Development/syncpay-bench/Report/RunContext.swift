import BuildInfo
import CommandKit
import FoundationEssentials
import Glibc

/// The machine, time and build of a run.
struct RunContext: Sendable {
  let machine: [Field]
  let run: [Field]

  static func current(seed: UInt64, isToy: Bool) async -> RunContext {
    RunContext(
      machine: [
        .text("cpu", cpuModel), .count("cores", sysconf(Int32(_SC_NPROCESSORS_ONLN))),
        .count("memory_bytes", sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))),
        .text("kernel", kernel),
        .text("file_system", Files.fileSystemName(ScratchDirectory.usualParent)),
      ],
      run: [
        .text("commit", await SourceCommit.current()), .text("build", BuildMode.current.rawValue),
        .flag("figures_valid", BuildMode.current == .release && !isToy), .text("date", date),
        .count("seed", seed),
      ])
  }

  /// The processor's name (proc(5), `/proc/cpuinfo`). Architectures other than x86 report less
  /// detail.
  private static var cpuModel: String {
    let text = Files.small("/proc/cpuinfo") ?? ""
    for name in ["model name", "Hardware", "CPU part"] {
      let line = text.split(separator: "\n").first { $0.hasPrefix(name) }
      if let value = line?.split(separator: ":", maxSplits: 1).last {
        return String(value.drop { $0 == " " })
      }
    }
    return "unknown"
  }

  private static var kernel: String {
    (Files.small("/proc/sys/kernel/osrelease") ?? "unknown").filter { $0 != "\n" }
  }

  private static var date: String {
    Date.now.formatted(.iso8601)
  }
}
