import Foundation
import Testing

/// A program that was written against the last release of a library still compiles. `data/tests/released`
/// has its public declarations and conformances: `COMMIT.api` and `COMMIT.client-api`.
@Suite struct ReleasedInterfaceTests {
  private struct SymbolGraph: Decodable {
    struct Symbol: Decodable {
      struct Identifier: Decodable { let precise: String }
      struct Fragment: Decodable { let spelling: String }
      let identifier: Identifier
      let pathComponents: [String]
      let declarationFragments: [Fragment]
    }
    struct Relationship: Decodable {
      let kind: String
      let source: String
      let targetFallback: String?
    }
    let symbols: [Symbol]
    let relationships: [Relationship]
  }

  /// The public interface as the compiler sees it.
  private func offered(by module: String) throws -> Set<String> {
    let folder = FileManager.default.temporaryDirectory.appending(path: "syncpay-api-\(UUID())")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    try runCompiler(
      ["swift", "symbolgraph-extract", "-module-name", module, "-skip-synthesized-members"]
        + ["-minimum-access-level", "public", "-output-dir", folder.path])
    let graph = try JSONDecoder().decode(
      SymbolGraph.self, from: Data(contentsOf: folder.appending(path: "\(module).symbols.json")))
    var lines: Set<String> = []
    for symbol in graph.symbols {
      let name = symbol.pathComponents.joined(separator: ".")
      lines.insert("\(name): \(symbol.declarationFragments.map(\.spelling).joined())")
      for relation in graph.relationships
      where relation.kind == "conformsTo" && relation.source == symbol.identifier.precise {
        lines.insert("\(name) conforms to \(relation.targetFallback ?? "")")
      }
    }
    return lines
  }

  /// `tools/releasing/add_release.sh` sets `SYNCPAY_WRITE_RELEASE`.
  @Test(arguments: [("SyncpayKit", "api"), ("SyncpayClient", "client-api")])
  func `every declaration of the last release is there, or mentioned in Upgrading`(
    module: String, ending: String
  ) throws {
    // Both libraries export the declarations of `Receipts` as their own.
    let lines = try offered(by: module).union(offered(by: "Receipts"))
    let files = try FileManager.default.contentsOfDirectory(
      at: repository.appending(path: "data/tests/released"), includingPropertiesForKeys: nil
    ).filter { $0.pathExtension == ending }
    try #require(files.count == 1)
    let released = try String(contentsOf: files[0], encoding: .utf8).split(separator: "\n")
    let check = Process()
    let output = Pipe()
    check.executableURL = repository.appending(path: "tools/checks/gone_names.py")
    check.arguments = released.map(String.init).filter { !lines.contains($0) }
    check.standardOutput = output
    try check.run()
    let gone = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    check.waitUntilExit()
    #expect(check.terminationStatus == 0 && gone == "")
    guard let path = ProcessInfo.processInfo.environment["SYNCPAY_WRITE_RELEASE"] else { return }
    try lines.sorted().map { $0 + "\n" }.joined()
      .write(toFile: "\(path).\(ending)", atomically: true, encoding: .utf8)
  }
}
