import CommandKit
import Foundation
import Glibc
import Synchronization

/// Directory of the commands under test: beside the test bundle, or the value of `SYNCPAY_BIN`.
enum Binaries {
  static let directory: String = {
    if let given = ProcessInfo.processInfo.environment["SYNCPAY_BIN"], !given.isEmpty {
      return given
    }
    return CommandKit.Files.ownDirectory
  }()

  static func path(_ name: String) throws -> String {
    let path = directory + "/" + name
    guard FileManager.default.isExecutableFile(atPath: path) else {
      throw HarnessProblem("\(path) is missing: build it, or set SYNCPAY_BIN to its directory")
    }
    return path
  }
}

/// An error of the test harness, or a node that did not react in time.
struct HarnessProblem: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

/// A child process, identified only by its process id.
final class ChildProcess: Sendable {
  let id: pid_t
  private let status = Mutex<Int32?>(nil)

  /// Starts `path`. Standard output is appended to the file `log`, standard error to `errorLog` or
  /// also to `log`.
  init(
    _ path: String, _ arguments: [String], log: String, errorLog: String? = nil,
    environment: [String: String] = [:]
  ) throws {
    // Nodes must not inherit syncpay settings from the environment of the tests.
    var variables = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("SYNCPAY_") }
    variables.merge(environment) { $1 }
    id = try CommandKit.ChildProcess.launch(
      path, arguments, log: log, errorLog: errorLog, environment: variables, isDetached: false)
    Self.register(id)
  }

  /// The exit status, or 128 plus the signal that ended the process. Nil while it runs.
  func poll() -> Int32? {
    status.withLock { status in
      if let status { return status }
      status = CommandKit.ChildProcess.collect(id)
      if status != nil { Self.unregister(id) }
      return status
    }
  }

  func signal(_ signal: Int32) { if poll() == nil { kill(id, signal) } }

  /// Waits until the process ends and returns its exit status.
  func wait(seconds: Double = 20) throws -> Int32 {
    try eventually("process \(id) ends", seconds: seconds) { self.poll() }
  }

  /// Kills the process and waits until it has ended.
  func end() {
    signal(SIGKILL)
    while poll() == nil { usleep(1000) }
    // Remove the shared memory that libfaketime leaves after a kill.
    unlink("/dev/shm/faketime_shm_\(id)")
    unlink("/dev/shm/sem.faketime_sem_\(id)")
  }

  // Kill all remaining child processes when the test process exits.
  private static let running = Mutex<Set<pid_t>>([])
  private static let atExit: Void = {
    _ = atexit { ChildProcess.running.withLock { for id in $0 { kill(id, SIGKILL) } } }
  }()

  private static func register(_ id: pid_t) {
    _ = atExit
    running.withLock { _ = $0.insert(id) }
  }

  private static func unregister(_ id: pid_t) { running.withLock { _ = $0.remove(id) } }
}

/// Output and exit status of a command.
struct CommandResult: CustomStringConvertible {
  var status: Int32
  var output: String
  var errors: String

  var json: JSON { (try? JSON(output)) ?? .null }
  var lines: [Substring] { output.split(separator: "\n") }
  var description: String { "status \(status)\n\(output)\n\(errors)" }
}

/// Runs a command of this project, or any other program by its absolute path, until it ends.
func run(
  _ command: String, _ arguments: [String], seconds: Double = 60
) throws -> CommandResult {
  let path = command.hasPrefix("/") ? command : try Binaries.path(command)
  let base = FileManager.default.temporaryDirectory.path + "/syncpay-run-\(UUID().uuidString)"
  defer {
    try? FileManager.default.removeItem(atPath: base + ".out")
    try? FileManager.default.removeItem(atPath: base + ".err")
  }
  let child = try ChildProcess(path, arguments, log: base + ".out", errorLog: base + ".err")
  defer { child.end() }
  let status = try child.wait(seconds: seconds)
  let output = FileManager.default.contents(atPath: base + ".out") ?? Data()
  let errors = FileManager.default.contents(atPath: base + ".err") ?? Data()
  return CommandResult(
    status: status, output: String(decoding: output, as: UTF8.self),
    errors: String(decoding: errors, as: UTF8.self))
}

/// Polls `ask` until it returns a value. The time limit is generous; it only proves that nothing
/// hangs.
func eventually<T>(
  _ what: String, seconds: Double = 20, _ ask: () throws -> T?
) throws -> T {
  let end = ContinuousClock.now + .seconds(seconds)
  while true {
    if let answer = try ask() { return answer }
    guard ContinuousClock.now < end else {
      throw HarnessProblem("timed out after \(seconds) s: \(what)")
    }
    usleep(20_000)
  }
}

/// Polls `ask` until it returns true.
func eventually(
  _ what: String, seconds: Double = 20, _ ask: () throws -> Bool
) throws {
  try eventually(what, seconds: seconds) { try ask() ? () : nil }
}

/// Runs every job on its own thread, so that a test may block without blocking other tasks.
final class BlockingExecutor: TaskExecutor {
  static let shared = BlockingExecutor()

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    Thread.detachNewThread { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
  }
}
