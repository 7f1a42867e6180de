import FoundationEssentials
import Glibc

/// The state of a process according to `/proc` (proc(5)).
package struct ProcessState: Equatable, Sendable {
  /// The program's name as stored by the kernel, at most 15 bytes.
  package let command: String
  /// Whether the process has ended and its parent has not collected its exit status yet. A killed
  /// process keeps its files locked until its last thread has ended.
  package let isEnded: Bool

  /// A state from its parts.
  package init(command: String, isEnded: Bool) {
    self.command = command
    self.isEnded = isEnded
  }

  /// The state of a process; nil if no process has this id.
  package static func of(_ pid: Int32) -> ProcessState? {
    guard pid > 0, let text = Files.small("/proc/\(pid)/stat") else { return nil }
    return parse(text)
  }

  /// Reads `PID (command) STATE …`. The command may contain spaces and parentheses. Field 20 is the
  /// number of threads.
  package static func parse(_ text: String) -> ProcessState? {
    guard let open = text.firstIndex(of: "("), let close = text.lastIndex(of: ")"), open < close
    else { return nil }
    let fields = text[text.index(after: close)...].split(separator: " ")
    guard let state = fields.first else { return nil }
    let threadCount = fields.count > 17 ? Int(fields[17]) ?? 1 : 1
    return ProcessState(
      command: String(text[text.index(after: open)..<close]),
      isEnded: (state == "Z" && threadCount <= 1) || state == "X")
  }

  /// Whether the process is running.
  package static func isRunning(_ pid: Int32) -> Bool { of(pid).map { !$0.isEnded } ?? false }

  /// The ids of all processes.
  package static func all() -> [Int32] { numbers(in: "/proc") ?? [] }

  /// The command line of a process; empty if it has ended.
  package static func arguments(of pid: Int32) -> [String] {
    (Files.small("/proc/\(pid)/cmdline") ?? "").utf8.split(separator: 0)
      .map { String(decoding: $0, as: UTF8.self) }
  }

  /// The open file descriptors of a process; nil if it has ended or belongs to another user.
  package static func descriptors(of pid: Int32) -> [Int32]? { numbers(in: "/proc/\(pid)/fd") }

  /// Whether a process has this file open, under whichever name.
  package static func hasOpen(_ path: String, _ pid: Int32) -> Bool {
    descriptors(of: pid)?.contains { Files.areSame(path, "/proc/\(pid)/fd/\($0)") } ?? false
  }

  private static func numbers(in directory: String) -> [Int32]? {
    (try? FileManager.default.contentsOfDirectory(atPath: directory))?.compactMap { Int32($0) }
  }

  /// Peak resident memory of a process, bytes (`VmHWM`); 0 if it cannot be read.
  package static func residentByteCountMax(of process: String = "self") -> Int {
    let line = Files.small("/proc/\(process)/status")?.split(separator: "\n")
      .first { $0.hasPrefix("VmHWM:") }
    return 1024
      * (line?.split { $0 == " " || $0 == "\t" }.dropFirst().first.flatMap { Int($0) } ?? 0)
  }
}
