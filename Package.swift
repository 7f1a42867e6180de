// swift-tools-version: 6.2
import PackageDescription

// The house rules: every target of ours is built with them.
let house: [SwiftSetting] = [
  .swiftLanguageMode(.v6),
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
  .treatAllWarnings(as: .error),
]

let crypto = Target.Dependency.product(name: "Crypto", package: "swift-crypto")
let cryptoExtras = Target.Dependency.product(name: "CryptoExtras", package: "swift-crypto")
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let x509 = Target.Dependency.product(name: "X509", package: "swift-certificates")
let asn1 = Target.Dependency.product(name: "SwiftASN1", package: "swift-asn1")
let jwt = Target.Dependency.product(name: "JWTKit", package: "jwt-kit")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let arguments = Target.Dependency.product(
  name: "ArgumentParser", package: "swift-argument-parser")
let systemPackage = Target.Dependency.product(name: "SystemPackage", package: "swift-system")
let lifecycle = Target.Dependency.product(
  name: "ServiceLifecycle", package: "swift-service-lifecycle")
let unixSignals = Target.Dependency.product(
  name: "UnixSignals", package: "swift-service-lifecycle")
let httpClient = Target.Dependency.product(
  name: "AsyncHTTPClient", package: "async-http-client")
let subprocess = Target.Dependency.product(name: "Subprocess", package: "swift-subprocess")
let histogram = Target.Dependency.product(name: "Histogram", package: "hdrhistogram-swift")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")

/// A library of ours, under the house rules.
func library(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
  .target(name: name, dependencies: dependencies, swiftSettings: house)
}

/// A command of ours: parse, validate, run.
func command(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  .executableTarget(name: name, dependencies: dependencies + ["CPortable"], swiftSettings: house)
}

/// The tests of one target. The largest run at their full size only in the optimized build, which
/// `BuildInfo` names.
func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  let hasTranscripts = ["RaftTests", "NodeServerTests", "EndToEndTests"].contains(name)
  return .testTarget(
    name: name, dependencies: dependencies + ["BuildInfo"],
    exclude: hasTranscripts ? ["Transcripts"] : [], swiftSettings: house)
}

/// The files of the console that are no Swift.
let web = ["Web", "eslintrc.json", "tsconfig.json"]

// The folders of Sources, each with its targets in the same folder of Tests. Each may use only those before it.

let base: [Target] = [
  .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
  .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
  .systemLibrary(name: "CExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
  .systemLibrary(name: "CHost"),
  .systemLibrary(name: "CCacheLine"),
  .target(name: "CSHA256"),
  .target(name: "CSipHash"),
  .target(name: "CPortable"),
  .plugin(name: "CommitPlugin", capability: .buildTool()),
  .plugin(name: "EmbeddingPlugin", capability: .buildTool()),
  .target(name: "BuildInfo", swiftSettings: house, plugins: ["CommitPlugin"]),
  library("Bytes", ["CSHA256", "CSipHash"]),
  library("HybridTime", ["Bytes"]),
  library("PlainText", ["CHost", "Bytes"]),
  tests("BaseTests", ["CSHA256", "Bytes", "HybridTime", "PlainText", "Telemetry", crypto]),
]

let core: [Target] = [
  library("Evidence", ["Bytes", crypto]),
  library("SegmentLog", ["CLZ4", "Bytes", "HybridTime", "Evidence"]),
  library("Raft", ["Bytes"]),
  library("ClockSync", ["Bytes", "HybridTime"]),
  library("LedgerRecords", ["CCacheLine", "Bytes", "HybridTime", "PlainText"]),
  library(
    "Ledger", ["CCacheLine", "Bytes", "HybridTime", "PlainText", "Evidence", "LedgerRecords"]),
  library(
    "Replica",
    [
      "Bytes", "HybridTime", "Evidence", "SegmentLog", "Raft", "ClockSync", "LedgerRecords",
      "Ledger", deque,
    ]),
  library("Receipts", ["Bytes", "PlainText", "Evidence", "LedgerRecords"]),
  library("Trust", ["Bytes", "Evidence", "SegmentLog", "LedgerRecords", "Ledger"]),
  library("TermIndex", ["Bytes", "LedgerRecords", "Ledger"]),
  library("DerivedFiles", ["Bytes", "SegmentLog", "LedgerRecords", "Ledger"]),
  library(
    "FormatOne", ["Bytes", "HybridTime", "Evidence", "SegmentLog", "LedgerRecords", "Ledger"]),
  tests("ClockSyncTests", ["Bytes", "HybridTime", "ClockSync"]),
  tests("EvidenceTests", ["Bytes", "Evidence"]),
  tests(
    "LedgerTests",
    ["Bytes", "HybridTime", "PlainText", "Evidence", "LedgerRecords", "Ledger", "LedgerModel"]),
  tests("RaftTests", ["Bytes", "Raft"]),
  tests(
    "ReplicaTests",
    [
      "Bytes", "HybridTime", "Evidence", "SegmentLog", "Raft", "ClockSync", "LedgerRecords",
      "Ledger", "Replica", "DerivedFiles", "HostFiles",
    ]),
  tests("SegmentLogTests", ["Bytes", "HybridTime", "Evidence", "SegmentLog", "HostFiles"]),
]

let host: [Target] = [
  library("HostFiles", ["CHost", "SegmentLog"]),
  library("SQLite", ["CSQLite"]),
  library("Certificates", ["Bytes", crypto, cryptoExtras, x509, asn1]),
  library("SmallHTTP", [nioCore, nioHTTP1]),
]

let accounting: [Target] = [
  library("Reports", ["Bytes", "HybridTime", "PlainText", "LedgerRecords"]),
  library("Books", ["Bytes", "HybridTime", "PlainText", "LedgerRecords", "Ledger", "Reports"]),
  library(
    "PaymentFiles",
    ["CExpat", "Bytes", "HybridTime", "PlainText", "SegmentLog", "LedgerRecords"]),
  library(
    "Reconciliation", ["Bytes", "PlainText", "LedgerRecords", "Reports", "Books", "PaymentFiles"]),
  tests(
    "PaymentFilesTests", ["Bytes", "SegmentLog", "LedgerRecords", "HostFiles", "PaymentFiles"]),
  tests("ReconciliationTests", ["Bytes", "LedgerRecords", "PaymentFiles", "Reconciliation"]),
]

let audit: [Target] = [
  library(
    "Audit",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "LedgerRecords", "Ledger",
      "Receipts", "Trust", "DerivedFiles", "FormatOne", "Books", "Reports",
    ]),
  library(
    "ClockAudit",
    [
      "Bytes", "HybridTime", "PlainText", "SegmentLog", "ClockSync", "LedgerRecords", "Ledger",
      "Books", "Reports", "Audit", heap, deque,
    ]),
  tests(
    "AuditTests",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "LedgerRecords", "Ledger",
      "Receipts", "Trust", "DerivedFiles", "FormatOne", "HostFiles", "Reports", "Books", "Audit",
      "ClockAudit", "Backups", "LedgerModel",
    ]),
]

let node: [Target] = [
  library("Telemetry", ["PlainText"]),
  .target(name: "Console", exclude: web, swiftSettings: house, plugins: ["EmbeddingPlugin"]),
  library(
    "NodeRuntime",
    [
      "Bytes", "HybridTime", "Evidence", "SegmentLog", "Raft", "ClockSync", "LedgerRecords",
      "Ledger", "Replica", "Trust", "DerivedFiles",
    ]),
  library(
    "SQLiteIndex",
    [
      "Bytes", "HybridTime", "SegmentLog", "LedgerRecords", "Ledger", "TermIndex", "HostFiles",
      "SQLite", "Books",
    ]),
  library(
    "NodeAPI",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "Raft", "ClockSync",
      "LedgerRecords", "Ledger", "Replica", "Trust", "HostFiles", "Certificates", "Books",
      "Telemetry", "Console", "NodeRuntime", "DerivedFiles", "TermIndex", "SQLiteIndex", jwt,
      logging, nioCore, nioPosix, lifecycle,
    ]),
  library(
    "NodeServer",
    [
      "CHost", "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "Raft", "ClockSync",
      "LedgerRecords", "Ledger", "Replica", "Trust", "DerivedFiles", "HostFiles", "Certificates",
      "SmallHTTP", "Books", "Telemetry", "NodeRuntime", "NodeAPI", nioCore, nioPosix, nioHTTP1,
      nioSSL, x509, httpClient, lifecycle, logging,
    ]),
  tests(
    "NodeRuntimeTests",
    [
      "Bytes", "HybridTime", "Evidence", "SegmentLog", "Raft", "ClockSync", "LedgerRecords",
      "Ledger", "Replica", "Trust", "DerivedFiles", "HostFiles", "NodeRuntime",
    ]),
  tests(
    "NodeServerTests",
    [
      "CHost", "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "Raft", "ClockSync",
      "LedgerRecords", "Ledger", "Replica", "Trust", "HostFiles", "SQLite", "Certificates", "Books",
      "Audit", "Telemetry", "NodeRuntime", "SQLiteIndex", "NodeAPI", "NodeServer", "SyncpayClient",
      "DerivedFiles", "TermIndex", "CommandKit", nioCore, nioPosix, x509, crypto, lifecycle,
      logging,
    ]),
]

let client: [Target] = [
  library(
    "SyncpayKit",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "LedgerRecords", "Ledger",
      "Receipts", "HostFiles", "Audit",
    ]),
  library(
    "SyncpayClient",
    [
      "Bytes", "HybridTime", "PlainText", "LedgerRecords", "Receipts", httpClient, nioCore,
      nioPosix, nioHTTP1, nioSSL,
    ]),
  tests("ClientTests", ["SyncpayKit", "SyncpayClient", nioCore, nioPosix]),
]

let commands: [Target] = [
  library(
    "TerminalKit",
    ["BuildInfo", "Bytes", "PlainText", "SegmentLog", "LedgerRecords", "HostFiles", arguments]),
  library(
    "CommandKit",
    [
      "HybridTime", "PlainText", "SegmentLog", "LedgerRecords", "HostFiles", "Books", "Reports",
      "Audit", "PaymentFiles", "SyncpayClient", "TerminalKit", arguments, subprocess, systemPackage,
    ]),
  library(
    "ClusterKit",
    ["PlainText", "HostFiles", "SyncpayClient", "TerminalKit", "CommandKit", histogram]),
  library(
    "Buckets",
    [
      "Bytes", "HybridTime", "PlainText", "SegmentLog", "LedgerRecords", "HostFiles",
      "PaymentFiles", "SyncpayClient", "TerminalKit", "CommandKit", crypto,
    ]),
  library(
    "Backups",
    [
      "CHost", "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "LedgerRecords",
      "Ledger", "Trust", "FormatOne", "HostFiles", "Reports", "Audit", "NodeRuntime",
      "SyncpayClient", "TerminalKit", "CommandKit", "Buckets", crypto,
    ]),
  library(
    "NodeCommand",
    [
      "BuildInfo", "Bytes", "HybridTime", "PlainText", "HostFiles", "NodeServer", "TerminalKit",
      arguments, logging, lifecycle, unixSignals,
    ]),
  .target(name: "ManualPages", swiftSettings: house, plugins: ["EmbeddingPlugin"]),
  command("syncpayd", ["TerminalKit", "NodeCommand", arguments]),
  command(
    "syncpay",
    [
      "BuildInfo", "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "ClockSync",
      "LedgerRecords", "Ledger", "Trust", "HostFiles", "Certificates", "SmallHTTP", "Books",
      "PaymentFiles", "Reconciliation", "Audit", "Telemetry", "SyncpayClient", "TerminalKit",
      "CommandKit", "ClusterKit", "Buckets", "Backups", "ManualPages", x509, arguments, crypto,
      nioCore, nioPosix,
      nioHTTP1,
    ]),
  command(
    "syncpay-audit",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "LedgerRecords", "Receipts",
      "Trust", "HostFiles", "SQLite", "Books", "Reports", "Audit", "ClockAudit", "NodeRuntime",
      "SyncpayClient", "TerminalKit", "CommandKit", "Buckets", "Backups", arguments,
    ]),
  tests(
    "CommandTests",
    [
      "PlainText", "ClockSync", "LedgerRecords", "PaymentFiles", "Audit", "Telemetry",
      "SyncpayClient", "TerminalKit", "CommandKit", "ClusterKit", "Buckets", "ManualPages",
      "syncpay", arguments,
    ]),
]

let development: [Target] = [
  library("LedgerModel", ["Bytes", "HybridTime", "LedgerRecords", "Ledger"]),
  library(
    "Simulation",
    [
      "Bytes", "HybridTime", "Evidence", "SegmentLog", "Raft", "ClockSync", "LedgerRecords",
      "Ledger", "Replica", "Trust", "Books", "Audit", "NodeRuntime", "LedgerModel", heap,
    ]),
  library(
    "Fuzzing",
    [
      "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog", "Raft", "ClockSync",
      "LedgerRecords", "Ledger", "Replica", "Trust", "TermIndex", "FormatOne", "Books",
      "PaymentFiles", "Reconciliation", "NodeAPI", "NodeServer", "SyncpayClient", "Buckets",
      "Backups",
    ]),
  library("Bindings", ["LedgerRecords", "NodeAPI"]),
  command("syncpayd-wrong-clock", ["NodeServer", "NodeCommand", arguments]),
  command(
    "syncpay-sim",
    [
      "Bytes", "PlainText", "HostFiles", "Reports", "Audit", "ClockAudit", "SyncpayClient",
      "TerminalKit", "CommandKit", "Simulation", arguments,
    ]),
  command(
    "syncpay-bench",
    [
      "CLZ4", "BuildInfo", "Bytes", "HybridTime", "PlainText", "Evidence", "SegmentLog",
      "LedgerRecords", "Ledger", "HostFiles", "Certificates", "Audit", "ClockAudit",
      "SyncpayClient", "TerminalKit", "CommandKit", "ClusterKit", arguments, histogram, nioCore,
      nioPosix, nioSSL,
    ]),
  tests(
    "BenchTests",
    [
      "Bytes", "PlainText", "SyncpayClient", "TerminalKit", "CommandKit", "syncpay-bench",
      arguments, nioCore, nioPosix,
    ]),
  tests(
    "DevelopmentTests",
    [
      "Bytes", "HybridTime", "SegmentLog", "Raft", "ClockSync", "Ledger", "Replica", "NodeRuntime",
      "Simulation", "Fuzzing", "Bindings",
    ]),
]

// These test the whole product, and lie directly in Tests.
let wholeTests: [Target] = [
  tests("EndToEndTests", ["Bytes", "SyncpayKit", "SyncpayClient", "CommandKit"]),
  tests("SourceTests", []),
]

let folders: KeyValuePairs<String, [Target]> = [
  "Base": base, "Core": core, "Host": host, "Accounting": accounting, "Audit": audit, "Node": node,
  "Client": client, "Commands": commands, "Development": development,
]
for (folder, targets) in folders {
  for target in targets {
    target.path = "\(target.isTest ? "Tests" : "Sources")/\(folder)/\(target.name)"
  }
}

let package = Package(
  name: "syncpay",
  products: [
    .library(name: "SyncpayKit", targets: ["SyncpayKit"]),
    .library(name: "SyncpayClient", targets: ["SyncpayClient"]),
    .executable(name: "syncpayd", targets: ["syncpayd"]),
    .executable(name: "syncpay", targets: ["syncpay"]),
    .executable(name: "syncpay-audit", targets: ["syncpay-audit"]),
    .executable(name: "syncpay-bench", targets: ["syncpay-bench"]),
    .executable(name: "syncpay-sim", targets: ["syncpay-sim"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
    .package(url: "https://github.com/apple/swift-asn1", from: "1.7.4"),
    .package(url: "https://github.com/apple/swift-crypto", from: "4.5.2"),
    .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.1"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    .package(url: "https://github.com/apple/swift-system", from: "1.8.1"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
    .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.2"),
    .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
  ],
  targets: folders.flatMap(\.value) + wholeTests
)

// `tools/test.sh --only` names test targets here. SwiftPM links all others into the same program,
// and so would build them with everything that they use.
if let wanted = Context.environment["SYNCPAY_ONLY_TESTS"]?.split(separator: ","), !wanted.isEmpty {
  package.targets.removeAll { $0.isTest && !wanted.contains($0.name[...]) }
}

// The first build names its programs here, and `swift build` then makes them side by side. With
// `--product` it makes one after the other, and a core waits at the end of each.
if let programs = Context.environment["SYNCPAY_ONLY_PROGRAMS"]?.split(separator: " ") {
  var needed = programs.map(String.init)
  for place in package.targets.indices where place < needed.count {
    let target = package.targets.first { $0.name == needed[place] }
    for case .byNameItem(let name, _) in target?.dependencies ?? [] where !needed.contains(name) {
      needed.append(name)
    }
  }
  package.targets.removeAll { $0.type != .plugin && !needed.contains($0.name) }
  package.products.removeAll { !needed.contains($0.name) }
}
