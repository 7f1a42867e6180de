import Bytes
import NodeAPI
import SegmentLog

/// The settings that make a node a sandbox. The movable clock and the cluster id that marks the log
/// come from this one value, so a node has either both or neither.
package struct SandboxSettings: Sendable {
  /// The error bound of timestamps. It is small, because holds expire only after it has passed.
  static let boundMilliseconds: Int64 = 1

  let cluster = ClusterID(sandbox: .random(in: 0 ... .max))
  /// The initial time in nanoseconds since 1970; nil for the real time.
  let time: Int64?
  /// What the node takes over from its predecessor; nil if it takes nothing.
  let identity: SandboxIdentity?
  /// The connection to `syncpay sandbox`.
  package let supervisor: SandboxSupervisor
}

extension NodeSettings {
  /// The prefixes of the settings that a sandbox determines itself, each with the reason.
  private static let reserved: [(prefixes: [String], reason: String)] = [
    (["node.data_directory", "archive."], "it uses only a new temporary directory"),
    (
      ["node.id", "cluster.members", "cluster.join", "cluster.may_found", "peer."],
      "it is a single node"
    ),
    (["time."], "it has its own clock"), (["http.host=", "http.port"], "use --bind and --port"),
  ]

  /// Loads the settings of a sandbox from `flags`, which have the form `key=value`. Files and
  /// environment variables are ignored, because they may describe a production node. `predecessor`
  /// is the directory of the node whose identity it keeps.
  package static func sandbox(
    directory: String, host: String, port: Int, time: Int64?, isStrict: Bool, predecessor: String?,
    flags: [String]
  ) throws(SettingsProblem) -> NodeSettings {
    for (prefixes, reason) in reserved {
      guard let flag = flags.first(where: { prefixes.contains(where: $0.hasPrefix) }) else {
        continue
      }
      throw .contradiction("\(flag.prefix { $0 != "=" }) cannot be set in a sandbox: \(reason)")
    }
    guard time.map(ClockMove.times.contains) ?? true else {
      throw .contradiction("the time of a sandbox must be in the years 1971 to 2099")
    }
    let own: [String] = [
      "node.id=1", "node.data_directory=\(directory)", "cluster.name=sandbox",
      "cluster.members=1=127.0.0.1:\(port)", "http.host=\(host)", "http.port=\(port)",
      "time.host_clock_bound_milliseconds=\(SandboxSettings.boundMilliseconds)",
      "log.level=warning", "cluster.first_rules=\(isStrict ? "strict" : "lenient")",
    ]
    var settings = try SettingsLoader(file: nil, environment: [:], flags: own + flags).load(
      isSandbox: true)
    // No peer ever connects, so any free port will do.
    settings.peerBind.port = 0
    settings.timeBind = nil
    settings.usesKernelClock = false
    settings.sandbox = SandboxSettings(
      time: time, identity: try SandboxSupervisor.inherit(from: predecessor),
      supervisor: try SandboxSupervisor(creating: directory))
    return settings
  }
}
