import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import CommandKit

/// Where the node files of a cluster on this machine come from: a directory, or built-in defaults.
struct NodeFileSource: ParsableArguments {
  /// The numbers of nodes for which there are built-in files.
  static let countsBuiltIn = [1, 3, 5]
  private static let countUsual = 3

  @Option(
    help: ArgumentHelp(
      "The directory with node*.json. Default: configs if it has such files, else built-in ones.",
      valueName: "directory"))
  var configs: String?

  @Option(
    help: ArgumentHelp(
      "Number of nodes: 1, 3 or 5. Built-in node files are used unless configs has that many.",
      valueName: "count"))
  var nodes: Int?

  func validate() throws {
    guard let nodes else { return }
    guard configs == nil else {
      throw ValidationError("Pass --nodes or --configs: the files decide the number of nodes.")
    }
    guard Self.countsBuiltIn.contains(nodes) else {
      throw ValidationError("--nodes must be 1, 3 or 5.")
    }
  }

  /// Returns the files of a cluster that starts on empty data. Nothing is written.
  ///
  /// - Parameter usual: the directory that is used without `--configs`, if it has node files.
  func fresh(in directory: String, usual: String = "configs") throws(CommandFailure) -> [NodeFile] {
    if let files = try given(usual, count: nodes) { return files }
    return try NodeFile.builtIn(nodes ?? Self.countUsual, in: directory)
  }

  /// Returns the files of the cluster that runs in `directory`, ran there, or is to start there. A
  /// cluster keeps its number of nodes, so only its first start needs `--nodes`. Nothing is
  /// written.
  ///
  /// - Throws: `CommandFailure` if `--nodes` differs from the cluster whose data is there.
  func lasting(
    in directory: String, usual: String = "configs"
  ) throws(CommandFailure) -> [NodeFile] {
    if let configs {
      return try NodeFile.all(in: configs).map { $0.located(in: directory, isBuiltIn: false) }
    }
    if let saved = try NodeFile.allIfAny(in: NodeFile.directoryBuiltIn(in: directory)) {
      try requireCount(saved.count, in: directory)
      let own = saved.map { $0.located(in: directory, isBuiltIn: true) }
      return replacement(for: own, in: directory, usual: usual) ?? own
    }
    if let files = try given(usual, count: nodes) {
      let hasData = files.contains { Files.mayExist("\(directory)/\($0.name)/data") }
      return files.map { $0.located(in: directory, isBuiltIn: hasData) }
    }
    // Node files that are kept elsewhere may have used the same data directories.
    let used = try NodeFile.builtIn(5, in: directory)
      .count { Files.mayExist($0.dataDirectory) }
    if used > 0 { try requireCount(used, in: directory) }
    return try NodeFile.builtIn(nodes ?? Self.countUsual, in: directory)
  }

  /// Returns the files of `usual`, if they take the place of the saved ones: they lie beside
  /// `directory`, have as many nodes, and leave no data behind for empty directories.
  private func replacement(
    for saved: [NodeFile], in directory: String, usual: String
  ) -> [NodeFile]? {
    let isBeside = !directory.hasPrefix("/") && !directory.hasPrefix("..")
    guard isBeside || Files.areSame("\(usual)/..", "\(directory)/..") else { return nil }
    do {
      guard let files = try given(usual, count: saved.count) else { return nil }
      let leavesData = zip(saved, files).contains {
        Files.mayExist($0.dataDirectory) && !Files.mayExist($1.dataDirectory)
      }
      return leavesData ? nil : files
    } catch {
      Terminal.note("\(error.message) The node files that are saved in \(directory) are used.")
      return nil
    }
  }

  /// Returns the files of `--configs`, or those of `usual` if their number is `count` or that is
  /// nil.
  private func given(_ usual: String, count: Int?) throws(CommandFailure) -> [NodeFile]? {
    if let configs { return try NodeFile.all(in: configs) }
    guard let files = try NodeFile.allIfAny(in: usual, isShared: true) else { return nil }
    return files.count == count ?? files.count ? files : nil
  }

  private func requireCount(_ count: Int, in directory: String) throws(CommandFailure) {
    guard let nodes, nodes != count else { return }
    throw CommandFailure(
      .usage,
      "\(directory) holds a cluster of \(count), not \(nodes). Omit --nodes to use it, or "
        + "specify another --directory for a new cluster.")
  }
}

extension NodeFile {
  /// Returns where the first start in `directory` saves the built-in files.
  static func directoryBuiltIn(in directory: String) -> String { directory + "/configs" }

  /// Returns the files of a cluster on the loopback interface with its data in `directory`. For
  /// three nodes in `run` they equal those in `configs` of the repository.
  static func builtIn(_ count: Int, in directory: String) throws(CommandFailure) -> [NodeFile] {
    let members = (1...count).map { JSONDocument.string("\($0)=127.0.0.1:\(6_000 + $0)") }
    return try (1...count).map { id throws(CommandFailure) in
      let node: JSONDocument = [
        "id": .number("\(id)"), "name": .string("node\(id)"),
        "data_directory": .string("\(directory)/node\(id)/data"),
      ]
      let cluster: JSONDocument = ["name": .string("loopback"), "members": .array(members)]
      let http: JSONDocument = ["host": .string("127.0.0.1"), "port": .number("\(5_000 + id)")]
      return try NodeFile(
        path: "\(directoryBuiltIn(in: directory))/node\(id).json",
        document: ["node": node, "cluster": cluster, "http": http])
    }
  }
}
