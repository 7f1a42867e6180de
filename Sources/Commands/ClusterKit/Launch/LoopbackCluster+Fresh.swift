package import TerminalKit
import SyncpayClient

extension LoopbackCluster {
  /// Returns a new cluster in `root`, an absolute path: copies of node files in `configs/`, each
  /// with its data in `NAME/data`. `ports` has one port for each node's clients, then one for each
  /// node's peers.
  package static func fresh(
    from files: [NodeFile], in root: String, ports: [Int], daemon: String?
  ) throws(CommandFailure) -> LoopbackCluster {
    let members = zip(files, ports.suffix(files.count)).map { file, port in
      JSONDocument.string("\(file.id)=127.0.0.1:\(port)")
    }
    var copies: [NodeFile] = []
    for (file, port) in zip(files, ports) {
      let document = file.document
        .setting(["node", "data_directory"], to: .string("\(root)/\(file.name)/data"))
        .setting(["cluster", "members"], to: .array(members))
        .setting(["http", "host"], to: .string("127.0.0.1"))
        .setting(["http", "port"], to: .number(String(port)))
      let name = file.path.split(separator: "/").last.map(String.init) ?? "\(file.name).json"
      let copy = try NodeFile(path: "\(root)/configs/\(name)", document: document)
      try copy.save()
      copies.append(copy)
    }
    return LoopbackCluster(files: copies, directory: root, daemon: daemon)
  }
}
