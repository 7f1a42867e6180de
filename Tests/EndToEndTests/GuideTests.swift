import Foundation
import Glibc
import Synchronization
import Testing

/// A page of the documentation whose commands are run.
private enum GuidePage: String, CaseIterable {
  case readme = "README.md"
  case start = "Sources/Manual/Guides/Start.md"
  case marketplace = "Sources/Manual/Guides/Marketplace.md"
  case cards = "Sources/Manual/Guides/Cards.md"
  case recipes = "Sources/Manual/Guides/Recipes.md"
  case monthEnd = "Sources/Manual/Guides/MonthEnd.md"
  case migrate = "Sources/Manual/Guides/Migrate.md"
  case security = "Sources/Manual/Guides/Security.md"
  case backups = "Sources/Manual/Guides/Backups.md"
  case api = "Sources/Manual/Reference/API.md"
  case audit = "Sources/Manual/Guides/Audit.md"

  /// The page's `sh` blocks in order, except those after `<!-- not run by the test: reason -->`.
  func blocks() throws -> [GuideBlock] {
    let text = try String(contentsOfFile: SecondReader.repository + "/" + rawValue, encoding: .utf8)
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    var blocks: [GuideBlock] = []
    var start: Int?
    for (position, line) in lines.enumerated() where line.hasPrefix("```") {
      guard let first = start else {
        start = position
        continue
      }
      start = nil
      let mark = first > 0 ? lines[first - 1] : ""
      let isRun = !mark.hasPrefix("<!-- not run by the test: ")
      let content = lines[(first + 1)..<position].map(String.init)
      if lines[first] == "```text", let last = blocks.indices.last, blocks[last].sample == nil {
        blocks[last].sample = GuideSample(
          lines: (first + 1)..<position, text: content, mark: String(mark))
      }
      guard lines[first] == "```sh", isRun else { continue }
      blocks.append(GuideBlock(line: first + 1, commands: content.joined(separator: "\n")))
    }
    return blocks
  }

  /// Replaces the samples that are marked as output.
  func write(_ samples: [(sample: GuideSample, output: [String])]) throws {
    let path = SecondReader.repository + "/" + rawValue
    var lines = try String(contentsOfFile: path, encoding: .utf8).components(separatedBy: "\n")
    for (sample, output) in samples.reversed() {
      lines.replaceSubrange(sample.lines, with: output)
    }
    try lines.joined(separator: "\n").write(toFile: path, atomically: true, encoding: .utf8)
  }
}

/// The output that a page shows for a block of commands: the first `text` block after it.
///
/// After `<!-- output -->`, the test writes it if `SYNCPAY_WRITE_DOCS` is set. After
/// `<!-- output without: REGEX -->` it omits the lines that match and writes `…` instead.
private struct GuideSample {
  /// Its lines in the page, from 0.
  let lines: Range<Int>
  let text: [String]
  let mark: String

  /// The output as the page should show it; nil if the sample is not written by the test.
  func shown(of output: String) throws -> [String]? {
    guard mark.hasPrefix("<!-- output") else { return nil }
    let parts = mark.components(separatedBy: " without: ")
    let omitted = parts.count > 1 ? try Regex(String(parts[1].dropLast(4))) : nil
    var shown: [String] = []
    for line in output.split(separator: "\n", omittingEmptySubsequences: false) {
      if let omitted, line.firstMatch(of: omitted) != nil {
        if shown.last != "…" { shown.append("…") }
      } else {
        shown.append(String(line))
      }
    }
    while let last = shown.last, last.isEmpty || last == "…" { shown.removeLast() }
    return shown
  }

  /// Whether the output still looks like the sample: it has three quarters of the sample's words.
  /// Numbers, times, short words and some sentences differ from run to run.
  func resembles(_ output: String) -> Bool {
    func words(_ text: String) -> Set<String> {
      Set(
        text.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.map(String.init)
          .filter { $0.count > 3 && !$0.contains(where: \.isNumber) })
    }
    let expected = words(text.joined(separator: "\n"))
    return expected.subtracting(words(output)).count * 4 <= expected.count
  }
}

private struct GuideBlock {
  /// Line of the page on which the block starts, from 1.
  let line: Int
  let commands: String
  /// The output in the page; nil if it shows none.
  var sample: GuideSample?

  /// The announced exit status: from the comment `# exit status N`, or 0.
  var status: Int32 {
    let parts = commands.components(separatedBy: "# exit status ")
    return parts.count > 1 ? Int32(parts[1].prefix(while: \.isNumber)) ?? 0 : 0
  }
}

/// A temporary copy of the parts of the repository that the commands need. It uses free ports
/// instead of those in the pages and in `configs`.
private final class GuideCopy: Sendable {
  /// Without symbolic links, as the kernel reports the working directory of a process.
  let directory: String
  /// The free port for each port in the pages: HTTP 5001 to 5004, peers 6001 to 6004.
  private let ports: [String: Int]
  private let path: String
  /// Whether `python3` in `path` has the package `cryptography`.
  private let hasCryptography: Bool

  init() throws {
    let files = FileManager.default
    let base = files.temporaryDirectory.resolvingSymlinksInPath().path
    directory = base + "/syncpay-guide-" + UUID().uuidString.lowercased()
    let names = (5001...5004).map(String.init) + (6001...6004).map(String.init)
    ports = Dictionary(uniqueKeysWithValues: zip(names, try freePorts(names.count)))
    let given = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
    let paths = [given, "/usr/bin:" + given].map { Binaries.directory + ":" + $0 }
    let complete = paths.first { path in
      let check = ["PATH=\(path)", "python3", "-c", "import cryptography"]
      return (try? run("/usr/bin/env", check))?.status == 0
    }
    hasCryptography = complete != nil
    path = complete ?? paths[0]
    Self.register(directory)
    try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
    for name in ["configs", "data", "tools"] {
      try files.copyItem(
        atPath: SecondReader.repository + "/" + name, toPath: directory + "/" + name)
    }
    for name in try files.contentsOfDirectory(atPath: directory + "/configs")
    where name.hasSuffix(".json") {
      let file = directory + "/configs/" + name
      let text = try String(contentsOfFile: file, encoding: .utf8)
      try withFreePorts(text).write(toFile: file, atomically: true, encoding: .utf8)
    }
  }

  /// Replaces all ports in one pass, because a free port may contain the digits of another port.
  private func withFreePorts(_ text: String) -> String {
    text.replacing(#/[56]00[1-4]/#) { match in
      ports[String(match.output)].map(String.init) ?? String(match.output)
    }
  }

  /// The text with the ports in the pages instead of the free ones.
  func withPagePorts(_ text: String) -> String {
    ports.reduce(text) { $0.replacingOccurrences(of: ":\($1.value)", with: ":\($1.key)") }
  }

  /// Each block gets the variables that the earlier ones have exported, and their functions.
  private static let asOneShell = """
    exec 2>&1; kept=$PWD/.exported; [ ! -e $kept ] || . $kept
    trap '{ export -p; declare -f; } > $kept' EXIT

    """

  /// Runs a block with bash, which stops at the first command that fails. Returns nil if the block
  /// needs a package that is not installed.
  func result(of block: GuideBlock) throws -> CommandResult? {
    guard hasCryptography || !block.commands.contains("verify_evidence.py") else { return nil }
    let nodes = ["5001", "5002", "5003"].compactMap { ports[$0] }.map { "http://127.0.0.1:\($0)" }
    return try run(
      "/usr/bin/env",
      [
        "-C", directory, "PATH=\(path)", "SYNCPAY_NODES=\(nodes.joined(separator: ","))",
        "bash", "-e", "-c", Self.asOneShell + withFreePorts(block.commands),
      ], seconds: 120)
  }

  /// The last lines of each node's log.
  func logTails() -> String {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory + "/run")) ?? []
    return names.filter { $0.hasSuffix(".log") }.sorted().map { name in
      let text = FileManager.default.contents(atPath: directory + "/run/" + name) ?? Data()
      let lines = String(decoding: text, as: UTF8.self).split(separator: "\n").suffix(12)
      return "--- \(name) ends:\n" + lines.joined(separator: "\n")
    }.joined(separator: "\n")
  }

  /// Kills all processes that the blocks started, and removes the files.
  func end() { Self.end(directory) }

  private static func end(_ directory: String) {
    // A process may start another one while it is killed.
    for _ in 0..<500 {
      let found = processes(in: directory)
      if found.isEmpty { break }
      for id in found { kill(id, SIGKILL) }
      usleep(10_000)
    }
    try? FileManager.default.removeItem(atPath: directory)
    running.withLock { _ = $0.remove(directory) }
  }

  /// The processes whose working directory is inside the copy. The nodes are not children of the
  /// test: `syncpay cluster start` starts them in sessions of their own.
  private static func processes(in directory: String) -> [pid_t] {
    let files = FileManager.default
    return ((try? files.contentsOfDirectory(atPath: "/proc")) ?? []).compactMap { name in
      guard let id = pid_t(name),
        let place = try? files.destinationOfSymbolicLink(atPath: "/proc/\(name)/cwd"),
        place.hasPrefix(directory)
      else { return nil }
      return id
    }
  }

  // End what still runs when the test process exits.
  private static let running = Mutex<Set<String>>([])
  private static let atExit: Void = {
    _ = atexit { for directory in GuideCopy.running.withLock({ $0 }) { GuideCopy.end(directory) } }
  }()

  private static func register(_ directory: String) {
    _ = atExit
    running.withLock { _ = $0.insert(directory) }
  }
}

extension EndToEnd {
  @Suite struct Guides {
    private static let hasTools =
      (try? run("/usr/bin/env", ["bash", "-c", "type curl lz4 python3"]))?.status == 0

    @Test(
      .enabled(if: hasTools, "curl, lz4 or python3 is not installed"),
      arguments: GuidePage.allCases.map(\.rawValue))
    func `the commands of a page work as written, in order`(name: String) throws {
      let page = try #require(GuidePage(rawValue: name))
      let blocks = try page.blocks()
      try #require(!blocks.isEmpty)
      let copy = try GuideCopy()
      defer { copy.end() }
      let isWriting = ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil
      var written: [(GuideSample, [String])] = []
      for block in blocks {
        let title = "\(name), block on line \(block.line)"
        do {
          guard let result = try copy.result(of: block) else {
            print("\(title) skipped: python3 has no package cryptography")
            continue
          }
          guard result.status == block.status else {
            throw HarnessProblem(
              "status \(result.status) instead of \(block.status). Output:\n\(result.output)")
          }
          guard let sample = block.sample else { continue }
          if isWriting, let shown = try sample.shown(of: copy.withPagePorts(result.output)) {
            written.append((sample, shown))
            continue
          }
          #expect(
            sample.resembles(result.output),
            "\(title) prints something else than the sample after it:\n\(result.output)")
        } catch {
          // The later blocks need this one.
          Issue.record("\(title):\n\(block.commands)\n\(error)\n\(copy.logTails())")
          return
        }
      }
      if isWriting { try page.write(written) }
    }
  }
}
