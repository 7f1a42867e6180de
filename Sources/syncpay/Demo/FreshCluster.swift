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
    try Files.makeDirectory(root + "/configs")
    try Files.write("", to: root + "/" + marker)
    let ports = Ports.choose(for: files)
    for (position, file) in files.enumerated() {
      let members = ports.peers.enumerated().map { other, port in
        JSONDocument.string("\(files[other].id)=127.0.0.1:\(port)")
      }
      let document = file.document
        .setting(["node", "data_directory"], to: .string("\(root)/\(file.name)/data"))
        .setting(["cluster", "members"], to: .array(members))
        .setting(["http", "host"], to: .string("127.0.0.1"))
        .setting(["http", "port"], to: .number(String(ports.http[position])))
      let name = file.path.split(separator: "/").last.map(String.init) ?? "\(file.name).json"
      try Files.write(document.pretty() + "\n", to: "\(root)/configs/\(name)")
    }
    return LoopbackCluster(
      files: try NodeFile.all(in: root + "/configs"), directory: root, daemon: daemon)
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
