import CHost
import Glibc
import HostFiles
import SegmentLog

/// Resource usage of this process, from the kernel.
enum ProcessFacts {
  /// A numeric field of this process's `stat`, by its number in proc_pid_stat(5). The third one
  /// follows the name in parentheses.
  static func statField(_ number: Int) -> Int? {
    let bytes = try? PosixFileSystem().open("/proc/self/stat", .read).read(at: 0, count: 1024)
    let fields = bytes?.split(separator: UInt8(ascii: ")")).last?.split(separator: 0x20) ?? []
    return fields.dropFirst(number - 3).first.flatMap { Int(String(decoding: $0, as: UTF8.self)) }
  }

  /// Time from the host's boot to the start of the process, seconds. Without `/proc`, to the first
  /// use.
  private static let bootToStartSeconds: Double =
    statField(22).map { Double($0) / Double(sysconf(Int32(_SC_CLK_TCK))) }
    ?? seconds(of: CLOCK_BOOTTIME)

  /// Time since the process started, seconds.
  static var uptimeSeconds: Double {
    let start = bootToStartSeconds
    return max(0, seconds(of: CLOCK_BOOTTIME) - start)
  }

  /// The start of the process, seconds since 1970. It is constant, since alerts count its changes.
  static let startSeconds = seconds(of: CLOCK_REALTIME) - uptimeSeconds

  private static func seconds(of clock: clockid_t) -> Double {
    var time = timespec()
    clock_gettime(clock, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }

  /// Processor time in user and system mode, seconds.
  static var processorSeconds: Double {
    var usage = rusage()
    getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
    func seconds(_ time: timeval) -> Double { Double(time.tv_sec) + Double(time.tv_usec) / 1e6 }
    return seconds(usage.ru_utime) + seconds(usage.ru_stime)
  }

  /// Resident memory, bytes; nil if the kernel does not report it.
  static var residentByteCount: UInt64? {
    // The second number of statm is the resident memory in pages (proc(5)).
    guard let file = fopen("/proc/self/statm", "r") else { return nil }
    defer { fclose(file) }
    var line = [CChar](repeating: 0, count: 256)
    guard fgets(&line, Int32(line.count), file) != nil else { return nil }
    let text = String(decoding: line.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    let numbers = text.split(separator: " ")
    return numbers.count > 1 ? UInt64(numbers[1]).map { $0 * UInt64(getpagesize()) } : nil
  }

  /// Number of open file descriptors; nil if the kernel does not report it.
  static var openFileCount: Int? { (try? PosixFileSystem().list("/proc/self/fd"))?.count }
}
