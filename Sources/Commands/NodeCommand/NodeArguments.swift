import ArgumentParser
import BuildInfo
import Bytes
import TerminalKit
import FoundationEssentials
import Glibc
import HostFiles
import Logging
package import NodeServer
import ServiceLifecycle
import Synchronization
import UnixSignals

/// Command-line arguments of a node, and its main function.
package struct NodeArguments: ParsableArguments {
  @Option(name: .shortAndLong, help: "The node's settings, a JSON file.")
  var config: String?

  @Option(
    name: .customLong("set"), parsing: .singleValue,
    help: ArgumentHelp("Overrides one setting.", valueName: "key=value"))
  var overrides: [String] = []

  @Flag(help: "Lists every setting with its default, and exits.")
  var settings = false

  @Flag(help: "Lists every metric of GET /metrics, and exits.")
  var metrics = false

  @Option(help: "How --settings and --metrics print: table or json.")
  var format = OutputFormat.table

  @Flag(help: "Checks the settings and the certificates and keys that they name, and exits.")
  var check = false

  @Flag(
    help: ArgumentHelp(
      "Accepts this node's log as complete, after a restore or a loss of acknowledged log "
        + "entries.",
      discussion: """
        Use it for a single start, if a majority of the nodes was restored or lost entries, so \
        that no leader can be elected. The log then gets a restore mark. Warning: acknowledged \
        payments that are no longer in any node's log are lost permanently. See 'syncpay manual \
        Recovery' and 'syncpay manual Troubleshoot'.
        """))
  var vouchForLog = false

  @Flag(
    help: ArgumentHelp(
      "Makes this node the only voter, after a majority is lost permanently.",
      discussion: """
        Use it for one start. It writes a change of members into the log, and every audit shows \
        it. Warning: payments that the lost nodes had acknowledged and this node did not have are \
        lost permanently. Never start any of the other nodes again on its old data directory. See \
        'syncpay manual Troubleshoot'.
        """))
  var forceNewCluster = false

  @OptionGroup(visibility: .private) var sandbox: SandboxArguments

  /// Creates arguments with the defaults.
  package init() {}

  /// Runs the node until it receives SIGTERM or SIGINT. `distortion`: error of the system clock,
  /// for tests.
  package func run(distortion: ClockDistortion? = nil) async throws {
    let isJSON = format == .json
    if settings {
      return isJSON
        ? Terminal.data(SettingsReference.json) : Terminal.line(SettingsReference.text)
    }
    if metrics {
      return isJSON ? Terminal.data(NodeMetrics.json) : Terminal.line(NodeMetrics.text)
    }
    let environment = ProcessInfo.processInfo.environment
    let complaints = StartErrorLog(isJSON: check ? false : isLogJSON(environment))
    func failure(_ sentence: String) -> ExitCode {
      complaints.write(sentence)
      return .failure
    }
    for warning in SettingsEnvironment(environment).warnings {
      complaints.write(warning, isWarning: true)
    }
    var loaded: NodeSettings
    do { loaded = try load(environment) } catch { throw failure("\(error)") }
    loaded.isLogVouchedFor = vouchForLog
    loaded.isForced = forceNewCluster
    loaded.distortion = distortion
    if check {
      do { try await loaded.checkFiles() } catch { throw failure("\(error)") }
      // The start may add it by a flag, as `syncpay cluster start` does.
      if let sentence = loaded.missingDirectory { complaints.write(sentence, isWarning: true) }
      return Terminal.line("the settings are valid")
    }
    if let sentence = loaded.missingDirectory { throw failure(sentence) }
    raiseDescriptorLimit()
    if let problem = descriptorProblem { throw failure(problem) }
    HostMemory.keepFreed()
    // Closing the terminal does not end the node.
    signal(SIGHUP, SIG_IGN)
    let logger: Logger = beginLog(loaded)
    defer { LogQueue.standardError.flush() }
    if let shortage = loaded.memoryShortage { logger.warning("\(shortage)") }
    let hangups = await UnixSignalsSequence(trapping: .sighup)
    let reloading = Task { [self] in
      for await _ in hangups { reloadLevel(environment, logger) }
    }
    defer { reloading.cancel() }
    let manager = ServiceManager(environment)
    let group = ServiceGroup(
      configuration: ServiceGroupConfiguration(
        services: [.init(service: NodeService(settings: loaded, logger: logger, manager: manager))],
        gracefulShutdownSignals: [.sigterm, .sigint], logger: logger))
    do {
      try await group.run()
      loaded.sandbox?.supervisor.end()
    } catch let problem as StartProblem {
      complaints.write("\(problem)", node: loaded.name)
      throw ExitCode(problem.status)
    } catch is CancellationError {
      // The process received a signal before the node had started.
      logger.notice("stopped before the node had started")
    } catch {
      throw failure("\(error)")
    }
  }

  private func beginLog(_ settings: NodeSettings) -> Logger {
    NodeLog.level.withLock { $0 = settings.logLevel }
    LoggingSystem.bootstrap { NodeLog(label: $0, isJSON: settings.isLogJSON) }
    let logger = Logger(label: settings.name)
    LogQueue.standardError.onDropped { count in
      logger.error(
        "log messages were dropped, because nobody read them", metadata: ["count": "\(count)"])
    }
    logger.notice("syncpayd starts", metadata: Self.build)
    if settings.isLogJSON { CrashMessage.prepare { NodeLog.lastLine($0, node: settings.name) } }
    return logger
  }

  private func load(_ environment: [String: String]) throws(SettingsProblem) -> NodeSettings {
    if let settings = try sandbox.settings(flags: overrides) { return settings }
    return try SettingsLoader(file: config, environment: environment, flags: overrides).load()
  }

  private static var build: Logger.Metadata {
    [
      "version": "\(Release.version)", "commit": "\(BuildInfo.commit())",
      "build": "\(BuildMode.current.rawValue)",
    ]
  }

  /// Takes `log.level` from the settings as they are now. All others are read only at the start.
  private func reloadLevel(_ environment: [String: String], _ logger: Logger) {
    do {
      let level = try SettingsLoader(file: config, environment: environment, flags: overrides)
        .load().logLevel
      NodeLog.level.withLock { $0 = level }
      logger.notice("log.level was read again", metadata: ["level": "\(level)"])
    } catch {
      logger.error(
        "the settings are invalid, so log.level is unchanged", metadata: ["reason": "\(error)"])
    }
  }

  /// Whether `log.format` is `json`, by those settings that can be read.
  private func isLogJSON(_ environment: [String: String]) -> Bool {
    let flags = overrides.filter { $0.hasPrefix("log.format=") }
    for file in [config, nil] {
      guard
        let loader = try? SettingsLoader(file: file, environment: environment, flags: flags)
      else { continue }
      return (try? loader.isLogJSON()) == true
    }
    return false
  }
}

/// Says why a node does not start, in the format of its log and whatever `log.level` is.
private struct StartErrorLog {
  let isJSON: Bool

  func write(_ sentence: String, node: String = "", isWarning: Bool = false) {
    LogQueue.standardError.flush()
    guard isJSON else { return Terminal.complain((isWarning ? "warning: " : "") + sentence) }
    NodeLog.write(sentence, level: isWarning ? .warning : .critical, node: node)
    LogQueue.standardError.flush()
  }
}
