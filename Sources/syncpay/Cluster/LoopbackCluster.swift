import CommandKit
import FoundationEssentials
import Glibc
import PlainText

/// A cluster of processes on this machine, with its configuration files, pid files and logs.
struct LoopbackCluster: Sendable {
  /// The kernel's name for the node program. A process with another name is not a node, even if a
  /// pid file names it.
  static let daemonName = "syncpayd"

  /// Ordered by id.
  let files: [NodeFile]
  /// The directory that contains `NODE.pid` and `NODE.log`.
  let directory: String
  /// The path of `syncpayd`.
  let daemon: String

  init(files: [NodeFile], directory: String, daemon: String?) {
    self.files = files
    self.directory = directory
    self.daemon = daemon ?? Files.sibling(Self.daemonName)
  }

  var addresses: [NodeAddress] { files.map(\.address) }

  func pidPath(_ file: NodeFile) -> String { "\(directory)/\(file.name).pid" }
  func logPath(_ file: NodeFile) -> String { "\(directory)/\(file.name).log" }

  /// The process id in the node's pid file; nil unless that process is running and is a node.
  func pid(_ file: NodeFile) -> pid_t? {
    guard let text = Files.small(pidPath(file)),
      let pid = pid_t(text.prefix { $0.isNumber }), pid > 1,
      let state = ProcessState.of(pid), !state.isEnded, state.command == Self.daemonName
    else { return nil }
    return pid
  }

  /// Starts a node's process and writes its pid file. Built-in node files are saved first.
  ///
  /// - Throws: `CommandFailure` if it is already running or cannot be started.
  func launch(_ file: NodeFile) async throws(CommandFailure) -> pid_t {
    if let pid = pid(file) {
      throw CommandFailure(
        .refused,
        "\(file.name) is already running (pid \(pid)); stop it with 'syncpay cluster stop'.")
    }
    // The answers of another cluster on that port would be taken for those of this node.
    guard file.host != "127.0.0.1" || Ports.isFree(file.port) else {
      throw CommandFailure(
        .refused,
        "port \(file.port) of \(file.name) is in use. If a cluster runs in another directory, stop"
          + " it there with 'syncpay cluster stop'.")
    }
    try Files.makeDirectory(directory)
    for file in files where !FileManager.default.fileExists(atPath: file.path) { try file.save() }
    let pid = try await ChildProcess.launch(
      daemon, ["--config", Files.absolute(file.path)], log: logPath(file))
    try Files.write("\(pid)\n", to: pidPath(file))
    return pid
  }

  /// Sends a signal to the node's process, if it is running.
  @discardableResult
  func send(_ signal: Int32, to file: NodeFile) -> pid_t? {
    guard let pid = pid(file), Glibc.kill(pid, signal) == 0 else { return nil }
    return pid
  }

  /// Kills a node with SIGKILL, which simulates a crash, and waits until the process has ended.
  func kill(_ file: NodeFile) async -> pid_t? {
    guard let pid = send(SIGKILL, to: file) else { return nil }
    _ = await isGone(file, within: .seconds(5))
    Files.remove(pidPath(file))
    return pid
  }

  /// Sends SIGTERM to all these nodes at once. Kills the nodes that are still running after
  /// `grace`.
  ///
  /// - Returns: the names of the killed nodes.
  func stop(_ files: [NodeFile], grace: Duration) async -> [String] {
    for file in files { send(SIGTERM, to: file) }
    let deadline = ContinuousClock.now + grace
    var killed: [String] = []
    for file in files {
      let left = ContinuousClock.now.duration(to: deadline)
      if await !isGone(file, within: max(left, .zero)), await kill(file) != nil {
        killed.append(file.name)
      }
      if pid(file) == nil { Files.remove(pidPath(file)) }
    }
    return killed
  }

  private func isGone(_ file: NodeFile, within timeout: Duration) async -> Bool {
    let deadline = ContinuousClock.now + timeout
    while pid(file) != nil {
      guard ContinuousClock.now < deadline else { return false }
      try? await Task.sleep(for: .milliseconds(20))
    }
    return true
  }

  /// Waits until all these nodes answer and, if requested, one of them leads and the other nodes
  /// know it.
  ///
  /// - Throws: `CommandFailure` if a process ends meanwhile, with the end of its log, or if the
  ///   time is up.
  func waitUntilReady(
    _ files: [NodeFile], needsLeader: Bool, client: NodeClient, within timeout: Duration
  ) async throws(CommandFailure) -> [NodeReport] {
    let start = ContinuousClock.now
    while true {
      let reports = await NodeReport.all(
        of: files.map(\.localAddress), client: client, within: .seconds(1))
      let answering = reports.filter(\.isReachable).count
      let leads = reports.contains(where: \.isLeader) && reports.allSatisfy(\.isReady)
      if answering == files.count, leads || !needsLeader {
        Terminal.endProgress()
        return reports
      }
      for file in files where pid(file) == nil { throw ended(file) }
      guard ContinuousClock.now - start < timeout else {
        let reasons = reports.compactMap { $0.status?["payments_refused"]?["reason"]?.text }
        let missing =
          answering < files.count
          ? "not all nodes answer" : reasons.first ?? "no leader is elected"
        throw CommandFailure(
          .unreachable,
          "\(missing) after \(ReportText.fixed(timeout.seconds, decimals: 0)) s; see"
            + " \(directory)/*.log.")
      }
      Terminal.progress("\(answering) of \(files.count) nodes answer, waiting for a leader …")
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  private func ended(_ file: NodeFile) -> CommandFailure {
    let lines = Files.lastLines(10, of: logPath(file)).map { "\n  " + $0 }.joined()
    return CommandFailure(
      .refused, "\(file.name) ended while it started; the end of \(logPath(file)):\(lines)")
  }
}
