import Foundation

/// The house rules as functions from files to violations, so that each can be shown to find what it
/// is there for.
enum Rules {
  /// The folders of `Sources`. Each may import those before it.
  static let folderOrder = [
    "Base", "Core", "Host", "Accounting", "Audit", "Node", "Client", "Commands", "Development",
  ]

  /// How much of the outside world a target may use.
  enum Reach: Comparable {
    case nothing, host, server, program, unlimited
  }

  /// Modules of the toolchain, which no package declares.
  static let toolchain: Set<String> = [
    "Swift", "Glibc", "Synchronization", "Foundation", "FoundationEssentials", "Dispatch",
    "PackagePlugin",
  ]

  static func reach(_ file: SourceFile) -> Reach {
    switch (file.folder, file.target) {
    case (_, "NodeRuntime"): .host
    case (_, "CommitPlugin"), (_, "EmbeddingPlugin"), (_, "NodeCommand"), (_, "Fuzzing"): .program
    case ("Base", _), ("Core", _), ("Accounting", _): .nothing
    case (_, "Telemetry"), (_, "LedgerModel"): .nothing
    case ("Host", _), ("Audit", _): .host
    default: file.target.hasPrefix("syncpay") ? .program : .server
    }
  }

  // MARK: - Imports

  /// Within a folder, the manifest decides.
  static func arrows(_ manifest: Manifest) -> [String] {
    let folders = SourceTree.folderOfTarget
    return manifest.dependencies.flatMap { target, used -> [String] in
      guard let own = folders[target] else { return [] }
      let apart = ["Node": "Audit", "Client": "Node"][own]
      let allowed = folderOrder.prefix { $0 != own }.filter { $0 != apart } + [own]
      return used.filter { !allowed.contains(folders[$0] ?? own) }
        .map { "Package.swift: \(own)/\(target) must not depend on \($0)" }
    }
  }

  /// Targets that may use Foundation's `Date`, because a library demands it: swift-certificates.
  private static let foundationTargets: Set<String> = ["Certificates"]

  static func foundation(_ file: SourceFile) -> [String] {
    guard reach(file) < .server, !foundationTargets.contains(file.target) else { return [] }
    return file.imports.filter { $0.module.hasPrefix("Foundation") }
      .map {
        "\(file.place($0.line)): \($0.module) below the server;"
          + " Duration, RawSpan, Synchronization and Glibc are enough"
      }
  }

  static func declared(_ file: SourceFile, _ manifest: Manifest) -> [String] {
    guard let dependencies = manifest.dependencies[file.target] else {
      return ["\(file.path): Package.swift has no target \(file.target)"]
    }
    return file.imports.filter {
      !toolchain.contains($0.module) && !dependencies.contains($0.module)
    }.map { "\(file.place($0.line)): \(file.target) does not declare \($0.module)" }
  }

  // MARK: - Tokens

  /// A token that must not stand in code, where, and what stands there instead.
  struct Ban: Sendable {
    var token: String
    /// Targets of this reach and above may use it.
    var allowedFrom: Reach
    var instead: String

    init(_ token: String, allowedFrom: Reach = .unlimited, _ instead: String) {
      self.token = token
      self.allowedFrom = allowedFrom
      self.instead = instead
    }
  }

  static let bans: [Ban] = [
    Ban("fatalError", "preconditionFailure for our bugs, a typed error for all else"),
    Ban("print(", allowedFrom: .program, "a logger, or a value that the command prints"),
    Ban("Date(", "nanoseconds since 1970 in a type of their own"),
    Ban("DispatchQueue", "an event loop, or NIOThreadPool"),
    Ban("Task.sleep", allowedFrom: .server, "ticks and deadlines as inputs"),
    Ban("Thread.sleep", "Task.sleep, or a deadline"),
    Ban("unowned(unsafe)", "a strong reference"),
    Ban("unsafeBitCast", "a load of the wanted type"),
  ]

  /// What reads a clock, a disk, a socket or the global random generator.
  static let impurities: [Ban] = [
    "clock_gettime", "gettimeofday", "ContinuousClock.now", "SuspendingClock", "mach_absolute_time",
    "open(", "openat(", "fopen(", "pread(", "pwrite(", "fsync(", "fdatasync(", "stat(",
    "socket(", "recv(", "sendto(", "getaddrinfo(", "getenv(", "SystemRandomNumberGenerator",
    "random()", "arc4random", "getrandom(", "usleep(", "Task.detached", "FileManager",
  ].map { Ban($0, allowedFrom: .host, "an input from the runtime, or a protocol") }

  static func banned(_ file: SourceFile, _ bans: [Ban]) -> [String] {
    var found: [String] = []
    // A file that declares a function of that name calls its own.
    let code = file.code.joined(separator: "\n")
    let bans = bans.filter { ban in
      reach(file) < ban.allowedFrom && code.hasBytes(ban.token)
        && !(ban.token == "Date(" && foundationTargets.contains(file.target))
        && !code.hasBytes("func " + ban.token)
    }
    for (number, line) in file.code.enumerated() {
      for ban in bans where isUsed(ban.token, in: line) {
        found.append("\(file.place(number + 1)): \(ban.token) here; instead: \(ban.instead)")
      }
    }
    return found
  }

  /// Whether a line uses a token as the function, type or word it is: a method of the same name on
  /// something of ours is another thing.
  private static func isUsed(_ token: String, in line: String) -> Bool {
    guard line.hasToken(token) else { return false }
    guard token.hasSuffix("(") else { return true }
    var rest = line[...]
    while let range = rest.firstRange(of: token) {
      let before = line[..<range.lowerBound]
      let isMethod = before.hasSuffix(".") && !before.hasSuffix("Glibc.")
      if !isMethod && !(before.last?.isNamePart ?? false) { return true }
      rest = rest[range.upperBound...]
    }
    return false
  }

  /// The deliberate bugs that the simulator can turn on in production code, each with the target
  /// that declares it. They are the members of all types whose names end in `Canary`.
  static func canaries(in files: [SourceFile]) -> [String: String] {
    var found = ["appliesUncommitted": "Replica"]
    for file in files where file.target != "Simulation" {
      for (start, line) in file.code.enumerated()
      where line.hasBytes("Canary") && line.contains(/\b(enum|struct|extension) \w*Canary\b/) {
        for member in file.code[start...(end(ofBodyFrom: start, in: file) ?? start)] {
          if let name = declaredCanary(member) { found[name] = file.target }
        }
      }
    }
    return found
  }

  private static func declaredCanary(_ line: String) -> String? {
    line.firstMatch(of: /(?:static let|static var|case) (\w+)/).map { String($0.1) }
  }

  /// The replica decides when to expire holds, so it has its share of this bug of the ledger.
  private static let canaryReaders = ["expiresEarly": "Replica"]

  /// Only the simulator may turn a deliberate bug on. The target that declares it may test for it.
  static func misplacedCanaries(_ file: SourceFile, _ canaries: [String: String]) -> [String] {
    guard file.target != "Simulation" else { return [] }
    return file.code.enumerated().flatMap { number, line in
      line.split { !$0.isNamePart }.map(String.init).filter { name in
        guard let owner = canaries[name] else { return false }
        let uses = [
          "contains(.\(name))", "== .\(name)", "!= .\(name)", "configuration.\(name) &&",
          "var \(name) = false",
        ]
        // A local variable may have the same name.
        let isMember = line.contains(".\(name)") || line.contains("\(name) =")
        let isHarmless =
          !isMember || declaredCanary(line) == name || uses.contains { line.contains($0) }
        return !isHarmless || ![owner, canaryReaders[name]].contains(file.target)
      }.map { "\(file.place(number + 1)): \($0) is the simulator's alone" }
    }
  }

  static func unfinished(_ file: SourceFile) -> [String] {
    file.lines.enumerated().flatMap { number, line in
      ["TODO", "FIXME", "XXX:"].filter { line.hasToken($0) }.map {
        "\(file.place(number + 1)): \($0); finish it, or write down the decision"
      }
    }
  }

  /// What the compiler is told to believe must be proved beside it, in words.
  static func unproved(_ file: SourceFile) -> [String] {
    let claims = ["@unchecked Sendable", "nonisolated(unsafe)"]
    return file.code.enumerated().compactMap { number, line in
      guard let claim = claims.first(where: { line.contains($0) }) else { return nil }
      let near = file.lines[max(0, number - 8)...min(file.lines.count - 1, number + 3)]
      let proof = near.filter { $0.contains("//") }.joined(separator: " ")
      let speaks = ["Sendable", "unsafe", "owner", "lock", "only on", "never changes", "thread"]
      return speaks.contains { proof.contains($0) }
        ? nil : "\(file.place(number + 1)): \(claim) without a comment that proves it"
    }
  }

  // MARK: - Sizes

  static let functionLineCountMax = 70
  static let fileLineCountMax = 500
  static let fileLineCountMin = 3

  static func longFile(_ file: SourceFile) -> [String] {
    let count = file.lines.count - (file.lines.last == "" ? 1 : 0)
    if count > fileLineCountMax { return ["\(file.path): \(count) lines; split it"] }
    let solid = file.code.filter { !$0.trimmed.isEmpty }.count
    return solid < fileLineCountMin ? ["\(file.path): \(solid) lines of code; it is dead"] : []
  }

  static func longFunctions(_ file: SourceFile) -> [String] {
    let starts = ["func ", "init(", "init?(", "init<", "deinit", "subscript(", "subscript<"]
    return file.code.enumerated().compactMap { number, line in
      guard starts.contains(where: { line.hasPrefix($0) || line.hasBytes(" " + $0) }),
        let end = end(ofBodyFrom: number, in: file)
      else { return nil }
      let count = end - number + 1
      return count > functionLineCountMax
        ? "\(file.place(number + 1)): a function of \(count) lines; split it" : nil
    }
  }

  /// The line of the brace that closes the body which opens after `start`; nil where a declaration
  /// has no body.
  private static func end(ofBodyFrom start: Int, in file: SourceFile) -> Int? {
    var (depth, parentheses, hasOpened) = (0, 0, false)
    for number in start..<file.code.count {
      for character in file.code[number] {
        switch character {
        case "(", "[": parentheses += 1
        case ")", "]": parentheses -= 1
        case "{":
          depth += 1
          hasOpened = hasOpened || parentheses == 0
        case "}": depth -= 1
        default: break
        }
        if hasOpened && depth == 0 { return number }
        if depth < 0 { return nil }
      }
      let next = number + 1 < file.code.count ? file.code[number + 1].trimmed : ""
      if !hasOpened && parentheses == 0 && next.isEmpty { return nil }
    }
    return nil
  }

  // MARK: - Names and words

  /// The formatter does not check comments and literals.
  static let columnCountMax = 100

  static func wideLines(_ file: SourceFile) -> [String] {
    file.lines.enumerated().compactMap { number, line in
      line.count > columnCountMax
        ? "\(file.place(number + 1)): \(line.count) columns; wrap it" : nil
    }
  }

  static let folderFileCountMax = 30

  /// Folders with too many files, and files whose name says nothing but that there is more.
  static func folders(_ paths: [String]) -> [String] {
    let files = paths.filter { $0.hasSuffix(".swift") }
    let folders = Dictionary(grouping: files) {
      $0.split(separator: "/").dropLast().joined(separator: "/")
    }
    let full = folders.filter { $0.value.count > folderFileCountMax }.map {
      "\($0.key): \($0.value.count) files; make folders"
    }
    return full.sorted()
      + files.filter { $0.hasSuffix("+More.swift") }.map { "\($0): name it after its content" }
  }
}

/// What Package.swift declares, read from its text: the house's helpers name a target and a list.
struct Manifest {
  /// Modules that each target may import.
  private(set) var dependencies: [String: Set<String>] = [:]

  /// A target, and all that is linked with it.
  func reached(from target: String) -> Set<String> {
    var (found, next) = (Set<String>(), [target])
    while let one = next.popLast() {
      if found.insert(one).inserted { next += dependencies[one] ?? [] }
    }
    return found
  }

  init(_ text: String) {
    var products: [String: String] = [:]
    for part in text.components(separatedBy: "\nlet ").dropFirst() {
      guard let equals = part.firstRange(of: " = Target.Dependency.product("),
        let name = part[equals.upperBound...].components(separatedBy: "\"").dropFirst().first
      else { continue }
      products[String(part[..<equals.lowerBound])] = name
    }
    for helper in ["library(", "command(", "tests("] {
      for part in text.components(separatedBy: "  " + helper).dropFirst() {
        let declaration = part.prefix { $0 != "]" && $0 != ")" }
        let words = declaration.split { !$0.isNamePart && $0 != "-" && $0 != "\"" }.map(String.init)
        guard let first = words.first, first.hasPrefix("\"") else { continue }
        let name = first.filter { $0 != "\"" }
        dependencies[name] = Set(
          words.dropFirst().map {
            $0.hasPrefix("\"") ? $0.filter { $0 != "\"" } : products[$0] ?? $0
          })
      }
    }
    for declaration in [".systemLibrary", ".target", ".plugin"] {
      for part in text.components(separatedBy: declaration + "(name: \"").dropFirst() {
        dependencies[String(part.prefix { $0 != "\"" })] = []
      }
    }
  }
}
