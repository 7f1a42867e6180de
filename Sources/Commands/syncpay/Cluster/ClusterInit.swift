import Audit
import ArgumentParser
import CommandKit
import Glibc
import HostFiles
import LedgerRecords
import PlainText
import SegmentLog
import TerminalKit

/// `syncpay cluster init`.
struct ClusterInit: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Write the settings, certificates and first API key of a secure cluster.",
    discussion: Help.text(
      example: "syncpay cluster init payments --host pay1 --host pay2 --host pay3",
      """
      The cluster has TLS, required authentication and the strict rules from its first moment. \
      DIRECTORY/HOST has the files that belong into /etc/syncpay on that host. DIRECTORY/operator \
      has the CAs, the first API key, and the file env with the variables \
      for commands. Keep that directory secret, and away from the hosts.

      Exit codes: 0 done; 1 the directory is not empty, or cannot be written; 64 invalid command \
      line.
      """,
      page: "Deploy"))

  @Argument(help: "A new or empty directory. The last part of its path is the cluster's name.")
  var directory: String

  @Option(
    name: .customLong("host"),
    help: ArgumentHelp(
      "The name or IP address of a node's host. Repeatable; the first is node 1.", valueName: "host"
    ))
  var hosts: [String] = []

  @Option(
    name: .customLong("service"),
    help: ArgumentHelp(
      "Another name or IP address at which clients reach the nodes, such as that of a load "
        + "balancer. Repeatable.", valueName: "host"))
  var services: [String] = []

  private var name: String { String(directory.split(separator: "/").last ?? "") }

  func validate() throws {
    guard name.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,39}/) != nil else {
      throw ValidationError(
        "The cluster's name must be 1 to 40 letters, digits, '-', '_' and '.', not '\(name)'.")
    }
    guard (1...15).contains(hosts.count) else {
      throw ValidationError("Pass --host 1 to 15 times. Three hosts survive the loss of one.")
    }
    if let wrong = (hosts + services).first(where: { !Self.isHost($0) }) {
      throw ValidationError(
        "'\(wrong)' is not the name or IP address of a host. Omit the scheme and the port.")
    }
    let folders: [String] = hosts.map { $0.lowercased() } + [NewCluster.operatorFolder]
    guard Set(folders).count == folders.count else {
      throw ValidationError(
        "Each --host must be different, and none can be called \(NewCluster.operatorFolder).")
    }
  }

  private static func isHost(_ text: String) -> Bool {
    var address = in6_addr()
    guard !text.contains(":") else {
      return inet_pton(AF_INET6, text, &address) == 1 && text != "::"
    }
    guard !text.allSatisfy("0123456789.".contains) else {
      return inet_pton(AF_INET, text, &address) == 1 && text != "0.0.0.0"
    }
    return text.utf8.count <= 253
      && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy {
        $0.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9_-]{0,62}/) != nil
      }
  }

  func perform() async throws {
    let root: String = LogSource.withoutTrailingSlashes(directory)
    let cluster = NewCluster(name: name, hosts: hosts, services: services)
    let made: [NewCluster.File] = try cluster.files(at: Files.absolute(root))
    let files = PosixFileSystem()
    do throws(FileError) {
      guard try files.listIfPresent(root) ?? [] == [] else {
        throw FileError(operation: .createDirectory, path: root, errno: ENOTEMPTY)
      }
      try files.createDirectory(root)
      // Of two commands at the same time, only one creates this folder.
      let own: String = "\(root)/\(NewCluster.operatorFolder)"
      guard mkdir(own, 0o700) == 0 else {
        throw FileError(operation: .createDirectory, path: own, errno: errno)
      }
      for file in made {
        try files.createDirectory("\(root)/\(file.folder)")
        try files.replace(
          "\(root)/\(file.folder)/\(file.name)", with: Array(file.text.utf8),
          isSecret: file.isSecret)
      }
    } catch {
      throw CommandFailure(
        .refused,
        error.errno == ENOTEMPTY
          ? "\(root) already exists and is not empty, so nothing was written." : "\(error).")
    }
    Terminal.data(cluster.nextSteps(in: root))
  }
}
