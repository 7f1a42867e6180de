import SyncpayClient
import TerminalKit
import ClusterKit
import CommandKit
import FoundationEssentials

/// A new cluster for a demo: copies of the node files with data under one directory, and with other
/// ports if theirs are in use.
enum FreshCluster {
  /// Marks a directory that a demo has created and may therefore empty.
  static let marker = ".syncpay-demo"

  /// Prepares the directory and writes the files.
  ///
  /// - Throws: `CommandFailure` if the directory contains other files, or if nodes run in it.
  static func prepare(
    from files: [NodeFile], in directory: String, daemon: String?
  ) throws(CommandFailure) -> LoopbackCluster {
    let root = Files.absolute(directory)
    try empty(root, names: files.map(\.name))
    try Files.makeDirectory(root)
    try Files.write("", to: root + "/" + marker)
    return try .fresh(from: files, in: root, ports: ports(for: files), daemon: daemon)
  }

  /// The files' own ports for clients and peers if all of them are free; otherwise others.
  private static func ports(for files: [NodeFile]) throws(CommandFailure) -> [Int] {
    let own = files.map(\.port) + files.map { peerPort(of: $0) ?? 1_000 + $0.port }
    if own.allSatisfy(LoopbackPorts.isFree), Set(own).count == own.count { return own }
    Terminal.note("Some of the ports of the node files are taken; the demo uses others.")
    return try LoopbackPorts.reserve(own.count)
  }

  private static func peerPort(of file: NodeFile) -> Int? {
    let members = file.document["cluster"]?["members"]?.elements ?? []
    let own = members.compactMap(\.text).first { $0.hasPrefix("\(file.id)=") }
    return own?.split(separator: ":").last.flatMap { Int($0) }
  }

  private static func empty(_ root: String, names: [String]) throws(CommandFailure) {
    guard Files.mayExist(root) else { return }
    guard let found = try? FileManager.default.contentsOfDirectory(atPath: root) else {
      throw CommandFailure(.usage, "The directory \(root) cannot be read.")
    }
    guard !found.isEmpty else { return }
    guard found.contains(marker) else {
      throw CommandFailure(
        .usage, "\(root) contains files that are not from a demo; use another --directory.")
    }
    let files = ((try? NodeFile.all(in: root + "/configs")) ?? [])
      .map { $0.located(in: root, isBuiltIn: true) }
    let old = LoopbackCluster(files: files, directory: root, daemon: nil)
    if let running = files.first(where: { old.pid($0) != nil }) {
      throw CommandFailure(.refused, "\(running.name) of an earlier demo still runs in \(root).")
    }
    for name in found where name != marker {
      do { try FileManager.default.removeItem(atPath: root + "/" + name) } catch {
        throw CommandFailure(.refused, "\(root)/\(name) cannot be removed.")
      }
    }
  }
}
