package import TerminalKit
package import SyncpayClient
import CommandKit
import FoundationEssentials
import PlainText

/// The parts of a node's configuration file that commands need.
package struct NodeFile: Equatable, Sendable {
  /// Where the file is, or will be saved.
  package let path: String
  /// `node.id`.
  package let id: Int
  /// `node.name`, or its default.
  package let name: String
  let host: String
  /// `http.port`, or its default.
  package let port: Int
  /// The path as in the file, or where the data was found. A relative path starts at the working
  /// directory.
  package var dataDirectory: String
  /// The complete document, to print it and to create copies with other directories and ports.
  package let document: JSONDocument

  /// Where clients on this machine reach the node.
  package var address: NodeAddress {
    let reachable = ["0.0.0.0", "::", ""].contains(host) ? "127.0.0.1" : host
    let bracketed = reachable.contains(":") ? "[\(reachable)]" : reachable
    let hasCertificate = document["http"]?["certificate"]?.text ?? "" != ""
    let scheme = hasCertificate ? "https" : "http"
    return NodeAddress(url: "\(scheme)://\(bracketed):\(port)", name: name)
  }

  /// Where this machine's operator reaches the node: at its administration socket, if it has one,
  /// which needs no certificate and no key.
  package var localAddress: NodeAddress {
    let socket = document["admin"]?["socket"]?.text ?? ""
    return NodeAddress(typed: "unix:\(socket)", name: name) ?? address
  }

  /// Reads a file. An invalid file is a usage failure, because the operator must correct it.
  package init(path: String) throws(CommandFailure) {
    try self.init(path: path, document: Self.document(at: path))
  }

  /// The document in a file, whether or not it names a node.
  package static func document(at path: String) throws(CommandFailure) -> JSONDocument {
    guard let data = FileManager.default.contents(atPath: path) else {
      throw CommandFailure(.usage, "\(path) cannot be read.")
    }
    do { return try JSONDocument(parsing: SavedText.utf8(Array(data))) } catch {
      throw CommandFailure(.usage, "\(path) is not JSON. \(error.sentence)")
    }
  }

  /// Takes a document that need not be saved yet.
  package init(path: String, document: JSONDocument) throws(CommandFailure) {
    guard let id = document["node"]?["id"]?.integer, id > 0 else {
      throw CommandFailure(.usage, "\(path): node.id is missing or not a number above 0.")
    }
    self.path = path
    self.id = id
    self.document = document
    let given = document["node"]?["name"]?.text ?? ""
    name = given.isEmpty ? "node\(id)" : given
    host = document["http"]?["host"]?.text ?? "127.0.0.1"
    port = document["http"]?["port"]?.integer ?? 5_000
    let directory = document["node"]?["data_directory"]?.text ?? ""
    dataDirectory = directory.isEmpty ? "data/\(name)" : directory
    let isFileName = name.utf8.allSatisfy { $0 > 0x20 && $0 != 0x2F && $0 < 0x7F }
    guard isFileName, !name.hasPrefix(".") else {
      throw CommandFailure(
        .usage, "\(path): node.name '\(name.printable)' is not a valid file name.")
    }
    guard (1...65_535).contains(port) else {
      throw CommandFailure(.usage, "\(path): http.port \(port) is not a port.")
    }
  }

  /// Writes the document to its path.
  package func save() throws(CommandFailure) {
    try Files.makeDirectory(URL(filePath: path).deletingLastPathComponent().path)
    try Files.write(document.pretty() + "\n", to: path)
  }

  /// The node files `node*.json` of a directory, ordered by id.
  package static func all(in directory: String) throws(CommandFailure) -> [NodeFile] {
    if let files = try allIfAny(in: directory) { return files }
    throw CommandFailure(
      .usage,
      FileManager.default.fileExists(atPath: directory)
        ? "There is no node*.json in \(directory)." : "The directory \(directory) cannot be read.")
  }

  /// The same, but nil if the directory does not exist or has no such file. `isShared`: other tools
  /// may use the directory too, so a file such as `nodemon.json` counts only if it looks like ours.
  package static func allIfAny(
    in directory: String, isShared: Bool = false
  ) throws(CommandFailure) -> [NodeFile]? {
    guard Files.mayExist(directory + "/.") else { return nil }
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
      throw CommandFailure(.usage, "The directory \(directory) cannot be read.")
    }
    var files: [NodeFile] = []
    for name in names.sorted() where name.hasPrefix("node") && name.hasSuffix(".json") {
      let path = directory + "/" + name
      let isNumbered = Int(name.dropFirst("node".count).dropLast(".json".count)) != nil
      if isShared, !isNumbered, Files.small(path)?.contains(#""cluster""#) == false,
        (try? NodeFile(path: path)) == nil
      {
        continue
      }
      files.append(try NodeFile(path: path))
    }
    files.sort { $0.id < $1.id }
    guard !files.isEmpty else { return nil }
    for (one, next) in zip(files, files.dropFirst()) where one.id == next.id {
      throw CommandFailure(.usage, "\(one.path) and \(next.path) have the same node.id.")
    }
    guard Set(files.map(\.name)).count == files.count else {
      throw CommandFailure(.usage, "Two files in \(directory) have the same node.name.")
    }
    return files
  }
}

extension Array<NodeFile> {
  /// The node with this name or number.
  package func named(_ text: String) throws(CommandFailure) -> NodeFile {
    guard let file = first(where: { $0.name == text || String($0.id) == text }) else {
      let known = map(\.name).joined(separator: ", ")
      throw CommandFailure(.usage, "There is no node '\(text)'; there are: \(known).")
    }
    return file
  }
}
