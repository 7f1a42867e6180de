package import TerminalKit
package import SyncpayClient
import CommandKit
package import Glibc
import HostFiles
import PlainText

/// A cluster of processes on this machine, with its configuration files, pid files and logs. The
/// cluster commands, the demos and the benchmarks start their nodes with it.
package struct LoopbackCluster: Sendable {
  /// A process that this command has started.
  package typealias Launched = (file: NodeFile, pid: pid_t)

  /// Ordered by id.
  package let files: [NodeFile]
  /// The directory that contains `NODE.pid` and `NODE.log`.
  package let directory: String
  /// The path of `syncpayd`.
  package let daemon: String
  /// Further arguments of the nodes.
  package var flags: [String] = []
  /// Further arguments of single nodes, by their names.
  package var ownFlags: [String: [String]] = [:]
  /// The whole environment of a node, by its name. Other nodes get that of this process.
  package var environments: [String: [String: String]] = [:]
  /// Whether this command alone starts the nodes. They then stay in its session, where the kernel
  /// schedules them like its own threads, and no search of all processes delays a start.
  package var isOwned = false

  /// `daemon`: nil for the one beside this command.
  package init(files: [NodeFile], directory: String, daemon: String?) {
    self.files = files
    self.directory = directory
    self.daemon = daemon.map(Files.absolute) ?? Files.sibling("syncpayd")
  }

  /// Where clients reach the nodes.
  package var addresses: [NodeAddress] { files.map(\.address) }

  /// The file with the id of a node's process.
  package func pidPath(_ file: NodeFile) -> String { "\(directory)/\(file.name).pid" }
  /// The file with a node's output.
  package func logPath(_ file: NodeFile) -> String { "\(directory)/\(file.name).log" }

  /// The node's process: the one that holds the lock of its data directory, or that was started for
  /// this directory and has no lock yet. A pid file alone proves nothing: it may be old or a copy.
  package func pid(_ file: NodeFile) -> pid_t? {
    if isOwned { return namedPID(file).flatMap { ProcessState.isRunning($0) ? $0 : nil } }
    let lock = "\(file.dataDirectory)/\(DirectoryLock.fileName)"
    if let named = namedPID(file), Self.isNode(named) {
      if ProcessState.arguments(of: named).contains(Self.dataSetting(file)) { return named }
      if ProcessState.hasOpen(lock, named) { return named }
      // The files of another user's process cannot be listed.
      if ProcessState.descriptors(of: named) == nil, DirectoryLock.isHeld(file.dataDirectory) {
        return named
      }
    }
    return ProcessState.all().first { Self.isNode($0) && ProcessState.hasOpen(lock, $0) }
  }

  /// Whether the node runs as the process that ``launch(_:)`` has started for this directory.
  package func hasLaunched(_ file: NodeFile) -> Bool {
    namedPID(file).map { ProcessState.arguments(of: $0).contains(Self.dataSetting(file)) } ?? false
  }

  private func namedPID(_ file: NodeFile) -> pid_t? {
    Files.small(pidPath(file)).flatMap { pid_t($0.prefix { $0.isNumber }) }
  }

  /// Whether a process has the arguments of a node. `syncpay upgrade` takes the same lock.
  private static func isNode(_ pid: pid_t) -> Bool {
    ProcessState.arguments(of: pid).contains { word in
      word == "-c" || word.hasPrefix("--config=") || word == "--config" || word.hasPrefix("--set")
    }
  }

  private static func dataSetting(_ file: NodeFile) -> String {
    "node.data_directory=\(Files.absolute(file.dataDirectory))"
  }

  private func arguments(_ file: NodeFile) -> [String] {
    ["--config", Files.absolute(file.path), "--set", Self.dataSetting(file)] + flags
      + ownFlags[file.name, default: []]
  }

  /// Throws if the node is running.
  package func requireStopped(_ file: NodeFile) throws(CommandFailure) {
    guard let pid = pid(file) else { return }
    throw CommandFailure(
      .refused,
      "\(file.name) is already running (pid \(pid)); stop it with 'syncpay cluster stop'.")
  }

  /// Throws if the program or the node's settings would prevent a start. The node may be running.
  package func check(_ file: NodeFile) async throws(CommandFailure) {
    try ChildProcess.requireExecutable(daemon)
    try saveBuiltInFiles()
    let result = try await ChildProcess.run(
      daemon, arguments(file) + ["--check"], within: .seconds(60))
    guard result.exitCode != 0 else { return }
    let lines = result.output.split(separator: "\n").map { "\n  " + String($0).printable }
    throw CommandFailure(
      Self.reason(of: result.exitCode),
      "\(file.name) would not start with \(daemon), so nothing was changed:\(lines.joined())")
  }

  private func saveBuiltInFiles() throws(CommandFailure) {
    try Files.makeDirectory(directory)
    for file in files where !Files.mayExist(file.path) { try file.save() }
  }

  /// Starts a node's process and writes its pid file. Built-in node files are saved first.
  ///
  /// - Throws: `CommandFailure` if it is already running or cannot be started.
  package func launch(_ file: NodeFile) throws(CommandFailure) -> Launched {
    try requireStopped(file)
    // The answers of another cluster on that port would be taken for those of this node.
    guard file.host != "127.0.0.1" || LoopbackPorts.isFree(file.port) else {
      throw CommandFailure(
        .refused,
        "port \(file.port) of \(file.name) is in use. If a cluster runs in another directory, stop"
          + " it there with 'syncpay cluster stop'.")
    }
    try saveBuiltInFiles()
    let pid = try ChildProcess.launch(
      daemon, arguments(file), log: logPath(file), environment: environments[file.name],
      isDetached: !isOwned)
    do { try Files.write("\(pid)\n", to: pidPath(file)) } catch {
      Glibc.kill(pid, SIGKILL)
      throw error
    }
    return (file, pid)
  }

  /// Sends a signal to the node's process, if it is running.
  package func send(_ signal: Int32, to file: NodeFile) {
    if let pid = pid(file) { Glibc.kill(pid, signal) }
  }

  /// Kills all nodes, for a command that is ending. Waits a second at most for their end.
  package func killAll() {
    let pids = files.compactMap(pid)
    for pid in pids { Glibc.kill(pid, SIGKILL) }
    let deadline = ContinuousClock.now + .seconds(1)
    while pids.contains(where: ProcessState.isRunning), .now < deadline { usleep(1_000) }
  }

  /// Kills a node with SIGKILL, which simulates a crash, and waits until the process has ended.
  package func kill(_ file: NodeFile) async -> pid_t? {
    guard let pid = pid(file), await kill((file, pid)) else { return nil }
    return pid
  }

  private func kill(_ node: Launched) async -> Bool {
    guard Glibc.kill(node.pid, SIGKILL) == 0 else { return false }
    _ = await ChildProcess.waitForEnd(of: node.pid, within: .seconds(5))
    Files.remove(pidPath(node.file))
    return true
  }

  /// Sends SIGTERM to all these nodes at once. Kills the nodes that are still running after
  /// `grace`.
  ///
  /// - Returns: the names of the killed nodes.
  package func stop(_ files: [NodeFile], grace: Duration) async -> [String] {
    let running = files.compactMap { file in pid(file).map { (file, $0) } }
    let killed = await stop(processes: running, grace: grace)
    for file in files where pid(file) == nil { Files.remove(pidPath(file)) }
    return killed
  }

  /// The same for these processes only.
  package func stop(processes: [Launched], grace: Duration) async -> [String] {
    let running = processes.filter { ProcessState.isRunning($0.pid) }
    for node in running { Glibc.kill(node.pid, SIGTERM) }
    let deadline = ContinuousClock.now + grace
    var killed: [String] = []
    for node in processes {
      let left = max(ContinuousClock.now.duration(to: deadline), .zero)
      if await ChildProcess.waitForEnd(of: node.pid, within: left) {
        Files.remove(pidPath(node.file))
      } else if await kill(node) {
        killed.append(node.file.name)
      }
    }
    return killed
  }

  /// Waits until all these nodes answer and, if requested, one of them leads and the other nodes
  /// know it.
  ///
  /// - Throws: `CommandFailure` if a process ends meanwhile, with its exit status and the end of
  ///   its log, or if the time is up.
  package func waitUntilReady(
    _ nodes: [Launched], needsLeader: Bool, client: NodeClient, within timeout: Duration
  ) async throws(CommandFailure) -> [NodeReport] {
    let (start, files) = (ContinuousClock.now, nodes.map(\.file))
    while true {
      let reports = await NodeReport.all(
        of: files.map(\.localAddress), client: client, within: .seconds(1))
      for node in nodes where !ProcessState.isRunning(node.pid) {
        throw ended(node, " while it started")
      }
      let answering = reports.filter(\.isReachable).count
      let leads = reports.contains(where: \.isLeader) && reports.allSatisfy(\.isReady)
      if answering == files.count, leads || !needsLeader {
        Terminal.endProgress()
        return reports
      }
      guard ContinuousClock.now - start < timeout else {
        let reasons = reports.compactMap { $0.refusal?.reason }
        let missing =
          answering < files.count
          ? "not all nodes respond" : reasons.first ?? "no leader is elected"
        throw CommandFailure(
          .unreachable,
          "\(missing) after \(ReportText.fixed(timeout.seconds, decimals: 0)) s; see"
            + " \(directory)/*.log.")
      }
      Terminal.progress("\(answering) of \(files.count) nodes respond, waiting for a leader …")
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Throws if a node that this command has started has ended on its own.
  package func requireRunning() throws(CommandFailure) {
    for file in files {
      if let pid = namedPID(file), !ProcessState.isRunning(pid) { throw ended((file, pid), "") }
    }
  }

  /// The last lines of a node's log, to end a message with.
  package func logEnd(_ file: NodeFile) -> String {
    let log = logPath(file)
    return "the end of \(log):" + Files.lastLines(10, of: log).map { "\n  " + $0 }.joined()
  }

  private func ended(_ node: Launched, _ when: String) -> CommandFailure {
    let status = ChildProcess.collect(node.pid)
    Files.remove(pidPath(node.file))
    let how = status.map { " with exit status \($0)" } ?? ""
    return CommandFailure(
      Self.reason(of: status),
      "\(node.file.name) ended\(how)\(when); \(logEnd(node.file))")
  }

  /// A node's exit status as that of this command.
  private static func reason(of status: Int32?) -> ExitReason {
    status.flatMap(ExitReason.init(rawValue:)) ?? .refused
  }
}
