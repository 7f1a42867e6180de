import Foundation
import Testing

/// The source itself keeps the rules that `.github/CONTRIBUTING.md` lists.
@Suite struct SourceTests {
  private let files = SourceTree.files
  private let manifest = Manifest(SourceTree.text("Package.swift"))

  private func expectNone(_ violations: [String]) {
    for violation in violations { Issue.record("\(violation)") }
  }

  @Test func `the source is found`() {
    #expect(files.count > 100)
    #expect(manifest.dependencies.count > 12)
    #expect(manifest.dependencies["NodeServer"]?.contains("NIOCore") == true)
  }

  @Test func `a folder imports only those before it`() { expectNone(Rules.arrows(manifest)) }

  @Test func `every target lies in a folder whose README names it`() {
    let targets = manifest.dependencies.keys.filter { !$0.hasSuffix("Tests") }
    #expect(Set(targets) == Set(SourceTree.folderOfTarget.keys))
    #expect(Set(SourceTree.folderOfTarget.values) == Set(Rules.folderOrder))
    for (target, folder) in SourceTree.folderOfTarget {
      #expect(SourceTree.text("Sources/\(folder)/README.md").contains("`\(target)`"))
    }
  }

  @Test func `the daemon links neither the audit nor the client`() {
    let folders = manifest.reached(from: "syncpayd").compactMap { SourceTree.folderOfTarget[$0] }
    #expect(Set(folders) == ["Base", "Core", "Host", "Accounting", "Node", "Commands"])
  }

  @Test func `the client links neither the ledger nor a C library that must be installed`() {
    let own = manifest.reached(from: "SyncpayClient").filter { manifest.dependencies[$0] != nil }
    #expect(
      Set(own).subtracting(["CHost", "CCacheLine", "CSHA256", "CSipHash"]) == [
        "Bytes", "HybridTime", "PlainText", "Evidence", "LedgerRecords", "Receipts",
        "SyncpayClient",
      ])
  }

  @Test func `every import is declared in Package.swift`() {
    expectNone(files.flatMap { Rules.declared($0, manifest) })
  }

  @Test func `the installed programs do without Foundation's 40 MB of Unicode tables`() {
    let tools = ["syncpay-sim", "syncpay-bench", "CommitPlugin", "EmbeddingPlugin"]
    let importers = files.filter { $0.imports.contains { $0.module == "Foundation" } }
    #expect(importers.filter { !tools.contains($0.target) }.map(\.path) == [])
  }

  @Test func `there is no Foundation below the server`() {
    expectNone(files.flatMap(Rules.foundation))
  }

  @Test func `nothing below the runtime reads a clock, a disk, a socket or chance`() {
    expectNone(files.flatMap { Rules.banned($0, Rules.impurities) })
  }

  @Test func `banned tokens have their replacements`() {
    expectNone(files.flatMap { Rules.banned($0, Rules.bans) })
  }

  @Test func `nothing is left unfinished`() { expectNone(files.flatMap(Rules.unfinished)) }

  @Test func `only the simulator names what is broken on purpose`() {
    let canaries = Rules.canaries(in: files)
    expectNone(files.flatMap { Rules.misplacedCanaries($0, canaries) })
    #expect(Set(canaries.values) == ["Audit", "Ledger", "Raft", "Replica"])
    #expect(canaries.values.count { $0 == "Ledger" } >= 8)
    // A rule about a name that does not exist in the sources would check nothing.
    let simulator = files.filter { $0.target == "Simulation" }.flatMap(\.code)
    for name in canaries.keys { #expect(simulator.contains { $0.hasToken(name) }, "\(name)") }
  }

  @Test func `what the compiler must believe is proved in words`() {
    expectNone(files.flatMap(Rules.unproved))
  }

  @Test func `functions have at most 70 lines`() {
    expectNone(files.flatMap(Rules.longFunctions))
  }

  @Test func `files have at most 500 lines and none is dead`() {
    expectNone(files.flatMap(Rules.longFile))
  }

  @Test func `lines have at most 100 columns`() { expectNone(files.flatMap(Rules.wideLines)) }

  @Test func `folders have at most 30 files, and files are named after their content`() {
    expectNone(Rules.folders(SourceTree.paths))
  }
}

/// Every rule finds what it is there for: a rule that cannot fail is no rule.
@Suite struct RuleTests {
  private func file(_ text: String, in target: String = "Raft") -> SourceFile {
    SourceFile(
      path: "Sources/\(SourceTree.folderOfTarget[target] ?? "Core")/\(target)/A.swift", text: text)
  }

  @Test func `an import upward or sideways is found`() {
    for (target, used, count) in [
      ("Raft", "HostFiles", 1), ("NodeAPI", "Audit", 1), ("Replica", "Raft", 0),
    ] {
      #expect(Rules.arrows(Manifest("  library(\"\(target)\", [\"\(used)\"])")).count == count)
    }
    #expect(file("// import Ledger\nlet a = \"import Ledger\"").imports.isEmpty)
  }

  @Test func `Foundation and undeclared imports are found`() {
    #expect(Rules.foundation(file("import Foundation")).count == 1)
    #expect(Rules.foundation(file("import FoundationEssentials")).count == 1)
    #expect(Rules.foundation(file("import Foundation", in: "NodeServer")).isEmpty)
    let manifest = Manifest(
      """

      let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
          library("Raft", ["Bytes", nioCore]),
      """)
    #expect(Rules.declared(file("import Bytes\nimport NIOCore"), manifest).isEmpty)
    #expect(Rules.declared(file("import NIOPosix"), manifest).count == 1)
    #expect(Rules.declared(file("import Bytes", in: "Other"), manifest).count == 1)
  }

  @Test(arguments: [
    "fatalError()", "print(1)", "let now = Date()",
    "DispatchQueue.main", "try await Task.sleep(for: a)",
  ])
  func `a banned token is found`(line: String) {
    #expect(Rules.banned(file(line), Rules.bans).count == 1)
    #expect(Rules.banned(file("// \(line)\nlet a = \"\(line)\""), Rules.bans).isEmpty)
  }

  @Test func `a token inside a name or a method of ours is none`() {
    for line in ["printer(1)", "makeDate(1)", "writer.print(1)", "func print(_ a: Int) {"] {
      #expect(Rules.banned(file(line), Rules.bans).isEmpty, "\(line)")
    }
    #expect(Rules.banned(file("print(1)", in: "syncpay"), Rules.bans).isEmpty)
  }

  @Test(arguments: [
    "clock_gettime(a, b)", "let a = open(path, 0)", "Glibc.open(path, 0)", "socket(1, 2, 3)",
    "var g = SystemRandomNumberGenerator()", "let t = ContinuousClock.now",
  ])
  func `an impurity below the runtime is found`(line: String) {
    #expect(Rules.banned(file(line), Rules.impurities).count == 1)
    #expect(Rules.banned(file(line, in: "HostFiles"), Rules.impurities).isEmpty)
  }

  @Test func `a canary that is named elsewhere or turned on is found`() {
    let declaring = file(
      """
      struct LedgerCanary: OptionSet {
        static let new = LedgerCanary(rawValue: 1)
      }
      struct Other {
        static let other = 1
        enum Canary {
          case nested
        }
      }
      """, in: "Ledger")
    let canaries = Rules.canaries(in: [declaring])
    #expect(canaries.filter { $0.value == "Ledger" }.keys.sorted() == ["nested", "new"])
    #expect(Rules.misplacedCanaries(declaring, canaries).isEmpty)
    func count(_ line: String, in target: String) -> Int {
      Rules.misplacedCanaries(file(line, in: target), canaries).count
    }
    #expect(count("a.canary = .new", in: "Simulation") == 0)
    #expect(count("a.canary = .new", in: "NodeServer") == 1)
    #expect(count("a.canary = .new", in: "Ledger") == 1)
    #expect(count("if canary.contains(.new) {", in: "Ledger") == 0)
    #expect(count("if canary.contains(.new) {", in: "NodeServer") == 1)
    #expect(count("configuration.appliesUncommitted = true", in: "Replica") == 1)
  }

  @Test func `an opening that is a method of ours is no impurity`() {
    #expect(Rules.banned(file("try files.open(a)\nfunc open(_ a: Int)"), Rules.impurities).isEmpty)
  }

  @Test func `an unproved claim and unfinished work are found`() {
    #expect(Rules.unproved(file("final class A: @unchecked Sendable {}")).count == 1)
    #expect(
      Rules.unproved(file("/// Sendable: touched under its lock.\nclass A: @unchecked Sendable {}"))
        .isEmpty)
    #expect(Rules.unfinished(file("// TODO: more")).count == 1)
  }

  @Test func `a long function, a long file and a dead file are found`() {
    let body = String(repeating: "  a()\n", count: 69)
    #expect(Rules.longFunctions(file("func a(b: () -> Int = { 1 }) {\n\(body)}")).count == 1)
    for head in ["func a(b: Self.B = .c) {", "init(a: Double = 0.5) {", "func a<T.U>(b: C...) {"] {
      #expect(Rules.longFunctions(file("\(head)\n\(body)}")).count == 1, "\(head)")
    }
    #expect(Rules.longFunctions(file("let a: A = .init(b) {\n\(body)}")).isEmpty)
    let shorter = String(repeating: "  a()\n", count: 68)
    #expect(Rules.longFunctions(file("func a() {\n\(shorter)}")).isEmpty)
    #expect(Rules.longFunctions(file("protocol P {\n  func a()\n\n\(body)}")).isEmpty)
    #expect(Rules.longFile(file(String(repeating: "a()\n", count: 501))).count == 1)
    #expect(Rules.longFile(file("// nothing\nimport Bytes\n")).count == 1)
    #expect(Rules.longFile(file("a()\nb()\nc()\n")).isEmpty)
  }

  @Test func `a wide line and a full folder are found`() {
    #expect(Rules.wideLines(file("// " + String(repeating: "a", count: 98))).count == 1)
    let paths = (0...30).map { "Sources/Core/Raft/A\($0).swift" }
    #expect(Rules.folders(paths).count == 1 && Rules.folders(Array(paths.dropLast())).isEmpty)
    #expect(Rules.folders(["Sources/Core/Raft/A+More.swift"]).count == 1)
  }

  @Test func `comments and literals are no code`() {
    let source = file(
      "let a = \"x \\(b(\"y\")) /* z\" // c\nlet d = #\"\"\"\n\"\"\" fatalError\n\"\"\"#\ne()")
    #expect(source.code.count == source.lines.count)
    #expect(source.code[0].contains("b("))
    #expect(!source.code[0].contains("x") && !source.code[0].contains("z"))
    #expect(!source.code.joined().contains("fatalError"))
    #expect(source.code[4] == "e()")
  }
}
