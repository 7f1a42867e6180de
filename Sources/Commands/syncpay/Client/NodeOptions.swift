import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import CommandKit
import FoundationEssentials

/// How recent the data of a read must be.
enum Consistency: String, ExpressibleByArgument, CaseIterable, Sendable {
  case local, linearizable
}

/// The options of every command that talks to nodes.
struct NodeOptions: ParsableArguments {
  /// These options may also precede the subcommand.
  static let names: Set = [
    "--node", "--cluster", "--ca", "--cert", "--key", "--format", "--timeout",
  ]
  static let defaultURLs = [
    "http://127.0.0.1:5001", "http://127.0.0.1:5002", "http://127.0.0.1:5003",
  ]

  @Option(
    name: .customLong("node"),
    help: ArgumentHelp(
      "A node's URL, or unix:PATH for its administration socket. One is enough: the other nodes are"
        + " found through it. Repeatable.",
      valueName: "url"))
  var urls: [String] = []

  @Option(
    help: ArgumentHelp(
      "Take the nodes from the node*.json files of this directory.", valueName: "directory"))
  var cluster: String?

  @Option(
    name: .customLong("ca"),
    help: ArgumentHelp(
      "A PEM file with the CAs of the nodes' HTTPS certificates. Also: SYNCPAY_CA.",
      valueName: "file"))
  var authorities: String?

  @Option(
    name: .customLong("cert"),
    help: ArgumentHelp(
      "File with this client's certificate for HTTPS (PEM). Also: SYNCPAY_CERT.",
      valueName: "file"))
  var certificate: String?

  @Option(
    name: .customLong("key"),
    help: ArgumentHelp(
      "File with the private key of --cert (PEM). Also: SYNCPAY_KEY.", valueName: "file"))
  var key: String?

  @Option(help: "Output format: table or json.")
  var format: OutputFormat = .table

  @Option(
    help: ArgumentHelp(
      "Time limit in seconds for the command, including all retries.",
      valueName: "seconds"))
  var timeout: Double = 10

  func validate() throws {
    guard timeout > 0, timeout <= 3_600 else {
      throw ValidationError("--timeout must be more than 0 and at most 3600 seconds.")
    }
    for url in urls where NodeAddress(typed: url) == nil {
      throw ValidationError("'\(url)' is not a node's URL; write http://HOST:PORT.")
    }
  }

  /// Runs `body` with a client for the nodes.
  func withClient<Result>(_ body: (NodeClient) async throws -> Result) async throws -> Result {
    try await makeClient().closing(after: body)
  }

  private var tlsFiles: ClientTLSFiles {
    ClientTLSFiles(
      authorities: authorities ?? Self.environment("SYNCPAY_CA"),
      certificate: certificate ?? Self.environment("SYNCPAY_CERT"),
      key: key ?? Self.environment("SYNCPAY_KEY"))
  }

  /// A client for the nodes, which the caller closes. `keyFile` has the API key.
  func makeClient(keyFile: String? = nil) throws -> NodeClient {
    let typed: String =
      urls.isEmpty ? Self.environment("SYNCPAY_NODES") ?? "" : urls.joined(separator: " ")
    // The files of a cluster state its protocol too.
    let use = PlainKeyUse(
      seeds: try addresses(hasKeyFile: keyFile != nil),
      isStated: urls.isEmpty && cluster != nil || typed.contains("http://"))
    // Not an option: the arguments of a process are visible to all users of its host.
    let apiKey = try keyFile.map(Files.settings) ?? Self.environment("SYNCPAY_API_KEY")
    return try NodeClient(tls: tlsFiles, apiKey: apiKey, plainKeyUse: use)
  }

  /// The value of an environment variable; nil if it is absent or empty.
  static func environment(_ variable: String) -> String? {
    ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : $0 }
  }

  var timeoutDuration: Duration { .milliseconds(Int(timeout * 1_000)) }

  /// Whether no address was given, so that ``defaultURLs`` are tried.
  var usesDefaults: Bool {
    urls.isEmpty && cluster == nil && Self.environment("SYNCPAY_NODES") == nil
  }

  /// The nodes that this command contacts, from the first source given, in the documented order.
  func addresses(
    hasKeyFile: Bool = false, environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws(CommandFailure) -> [NodeAddress] {
    let hasKey: Bool = hasKeyFile || environment["SYNCPAY_API_KEY"]?.isEmpty == false
    if !urls.isEmpty { return try addresses(urls, source: "--node", hasKey: hasKey) }
    if let cluster { return try NodeFile.all(in: cluster).map(\.address) }
    if let listed = environment["SYNCPAY_NODES"], !listed.isEmpty {
      let urls = listed.split { $0 == "," || $0 == " " }.map(String.init)
      return try addresses(urls, source: "SYNCPAY_NODES", hasKey: hasKey)
    }
    return Self.defaultURLs.map { NodeAddress(url: $0) }
  }

  private func addresses(
    _ urls: [String], source: String, hasKey: Bool
  ) throws(CommandFailure) -> [NodeAddress] {
    var addresses: [NodeAddress] = []
    for url in urls {
      guard let address = NodeAddress(seed: url, tls: tlsFiles, hasKey: hasKey) else {
        // A password with a space or a comma is split among several.
        let url = urls.contains { $0.contains("@") } && !url.contains("@") ? "…" : url
        throw CommandFailure(
          .usage, "\(source): '\(url)' is not a node's URL; write http://HOST:PORT.")
      }
      addresses.append(address)
    }
    guard !addresses.isEmpty else { throw CommandFailure(.usage, "\(source) names no node.") }
    return addresses
  }
}
