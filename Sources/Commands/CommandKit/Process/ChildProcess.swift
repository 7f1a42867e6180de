package import TerminalKit
import Glibc
import SegmentLog
import Subprocess
import SystemPackage

/// Runs programs to their end, or starts them in the background.
package enum ChildProcess {
  /// How a program ended.
  package struct Result: Sendable {
    /// The exit status; 128 + the signal's number if a signal ended the program; nil if the program
    /// was killed because it exceeded its time limit.
    package let exitCode: Int32?
    /// Its standard output and standard error.
    package let output: String
    /// Peak resident memory, bytes, sampled every 2 ms.
    package let residentByteCountMax: Int
  }

  /// Runs a program to its end, with `input` as its standard input.
  ///
  /// `program` is a path, or a name that is searched for in `PATH`. Output longer than
  /// `outputByteCountMax` is an error.
  package static func run(
    _ program: String, _ arguments: [String], input: [UInt8] = [],
    variables: [String: String] = [:],
    within limit: Duration = .seconds(600),
    outputByteCountMax: Int = 64 << 20
  ) async throws(CommandFailure) -> Result {
    do {
      return try await withThrowingTaskGroup(of: Result?.self) { tasks in
        tasks.addTask { try await finish(program, arguments, input, variables, outputByteCountMax) }
        tasks.addTask {
          try await Task.sleep(for: limit)
          return nil
        }
        defer { tasks.cancelAll() }
        let first = try await tasks.next() ?? nil
        return first ?? Result(exitCode: nil, output: "", residentByteCountMax: 0)
      }
    } catch {
      throw CommandFailure(.refused, "\(program) cannot be run: \(error)")
    }
  }

  private static func finish(
    _ program: String, _ arguments: [String], _ input: [UInt8], _ variables: [String: String],
    _ outputByteCountMax: Int
  ) async throws -> Result {
    let executable: Executable = program.contains("/") ? .path(FilePath(program)) : .name(program)
    var changes: [Environment.Key: String?] = [:]
    for (name, value) in variables { changes[Environment.Key(stringLiteral: name)] = value }
    let result = try await Subprocess.run(
      executable, arguments: Arguments(arguments), environment: .inherit.updating(changes),
      input: .inputWriter,
      output: .string(limit: outputByteCountMax), error: .combinedWithOutput
    ) { execution in
      // A program may end before it has read everything; its status says why. With the input as an
      // array, the library traps then.
      _ = try? await execution.standardInputWriter.write(input)
      try await execution.standardInputWriter.finish()
      return try await residentByteCountMax(untilEndOf: execution.processIdentifier.value)
    }
    let code =
      switch result.terminationStatus {
      case .exited(let code): code
      case .signaled(let signal): 128 + signal
      }
    return Result(
      exitCode: code, output: result.standardOutput,
      residentByteCountMax: result.closureResult)
  }

  /// Waits for the end of a process. Returns its peak resident memory, bytes, sampled every 2 ms.
  package static func residentByteCountMax(untilEndOf pid: Int32) async throws -> Int {
    var most = 0
    while ProcessState.isRunning(pid) {
      most = max(most, ProcessState.residentByteCountMax(of: "\(pid)"))
      try await Task.sleep(for: .milliseconds(2))
    }
    return most
  }

  /// Starts a program in the background. Its standard input is empty. Its output is appended to the
  /// file `log`. `isDetached`: in its own session, so that it keeps running after this command and
  /// its terminal end. HAZARD: the kernel schedules each session as a group (sched(7), autogroup),
  /// which changes measurements. `errorLog` takes its standard error, and `environment` replaces
  /// the variables of this process.
  package static func launch(
    _ program: String, _ arguments: [String], log: String, errorLog: String? = nil,
    environment: [String: String]? = nil, isDetached: Bool = true
  ) throws(CommandFailure) -> Int32 {
    try requireExecutable(program)
    let output = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o666)
    guard output >= 0 else {
      throw CommandFailure(.refused, "\(log) cannot be written: \(systemErrorText(errno)).")
    }
    defer { close(output) }
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    for target: Int32 in [1, 2] { posix_spawn_file_actions_adddup2(&actions, output, target) }
    posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
    if let errorLog {
      posix_spawn_file_actions_addopen(&actions, 2, errorLog, O_WRONLY | O_CREAT | O_APPEND, 0o666)
    }
    // An inherited pipe would keep its reader waiting for as long as the program runs.
    for descriptor in ProcessState.descriptors(of: getpid()) ?? [] where descriptor > 2 {
      posix_spawn_file_actions_addclose(&actions, descriptor)
    }
    return try spawn(program, arguments, &actions, environment, isDetached: isDetached)
  }

  /// Starts a program in its own session, and passes it `sockets` as the descriptors from 3 on.
  /// All its output goes to this process's standard error.
  package static func launch(
    _ program: String, _ arguments: [String], passing sockets: [Int32],
    environment: [String: String]
  ) throws(CommandFailure) -> Int32 {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    // Copies with higher numbers cannot be overwritten before their turn.
    let copies: [Int32] = sockets.map { fcntl($0, F_DUPFD_CLOEXEC, Int32(3 + sockets.count)) }
    defer { for copy in copies { close(copy) } }
    posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
    posix_spawn_file_actions_adddup2(&actions, 2, 1)
    for (copy, target) in zip(copies, Int32(3)...) {
      posix_spawn_file_actions_adddup2(&actions, copy, target)
    }
    return try spawn(program, arguments, &actions, environment, isDetached: true)
  }

  private static func spawn(
    _ program: String, _ arguments: [String], _ actions: inout posix_spawn_file_actions_t,
    _ environment: [String: String]?, isDetached: Bool
  ) throws(CommandFailure) -> Int32 {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    sigfillset(&signals)
    posix_spawnattr_setsigdefault(&attributes, &signals)
    let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (isDetached ? newSession : 0)
    posix_spawnattr_setflags(&attributes, Int16(flags))
    let words = ([program] + arguments).map { strdup($0) }
    let variables = (environment ?? [:]).map { strdup("\($0.key)=\($0.value)") }
    defer { for word in words + variables { free(word) } }
    var pid: pid_t = 0
    let code =
      environment == nil
      ? posix_spawn(&pid, program, &actions, &attributes, words + [nil], environ)
      : posix_spawn(&pid, program, &actions, &attributes, words + [nil], variables + [nil])
    guard code == 0 else {
      throw CommandFailure(.refused, "\(program) cannot be started: \(systemErrorText(code)).")
    }
    return pid
  }

  /// `POSIX_SPAWN_SETSID`, which Glibc declares with _GNU_SOURCE only.
  private static let newSession: Int32 = 0x80

  /// Throws a usage failure unless the path is that of an executable file.
  package static func requireExecutable(_ program: String) throws(CommandFailure) {
    guard access(program, X_OK) == 0, access(program + "/.", F_OK) != 0 else {
      throw CommandFailure(.usage, "\(program) does not exist or is not executable.")
    }
  }

  /// Collects a launched program that has ended, and returns its exit status, or 128 + the number
  /// of the signal that ended it. Nil while it runs, and once it is collected.
  package static func collect(_ pid: Int32) -> Int32? {
    var status: Int32 = 0
    guard waitpid(pid, &status, WNOHANG) == pid else { return nil }
    return status & 0x7F == 0 ? (status >> 8) & 0xFF : 128 + (status & 0x7F)
  }

  /// Waits until a process has ended. Returns false if it still runs after `limit`.
  package static func waitForEnd(of pid: Int32, within limit: Duration) async -> Bool {
    let start = ContinuousClock.now
    while ProcessState.isRunning(pid) {
      let waited = ContinuousClock.now - start
      guard waited < limit else { return false }
      // A benchmark's figures include this wait, so a quick end is noticed quickly.
      try? await Task.sleep(for: min(.milliseconds(5), .microseconds(100) + waited / 32))
    }
    _ = collect(pid)
    return true
  }
}
