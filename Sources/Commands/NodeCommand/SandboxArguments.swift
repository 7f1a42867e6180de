import ArgumentParser
import NodeServer

/// The options with which `syncpay sandbox` starts a node. They are not meant for users.
struct SandboxArguments: ParsableArguments {
  @Option var sandboxDirectory: String?
  @Option var sandboxHost: String = "127.0.0.1"
  @Option var sandboxPort: Int = 5001
  @Option var sandboxTime: Int64?
  @Option var sandboxStrict: Bool = true
  @Option var sandboxPredecessor: String?

  /// The settings of the sandbox; nil if this node is not one.
  func settings(flags: [String]) throws(SettingsProblem) -> NodeSettings? {
    guard let sandboxDirectory else {
      guard sandboxTime == nil else { throw .contradiction("only a sandbox has a movable clock") }
      return nil
    }
    return try .sandbox(
      directory: sandboxDirectory, host: sandboxHost, port: sandboxPort, time: sandboxTime,
      isStrict: sandboxStrict, predecessor: sandboxPredecessor, flags: flags)
  }
}
