// swift-tools-version: 6.2
import PackageDescription

// The house rules of CONVENTIONS: every target of ours is built with them.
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
let configuration = Target.Dependency.product(
  name: "Configuration", package: "swift-configuration")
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
  .executableTarget(name: name, dependencies: dependencies, swiftSettings: house)
}

/// The tests of one target. The largest run at their full size only in the optimized build, which
/// `BuildInfo` names.
func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  .testTarget(name: name, dependencies: dependencies + ["BuildInfo"], swiftSettings: house)
}

/// The files of the console that are no Swift.
let web = ["Web", "eslintrc.json", "tsconfig.json"]

let package = Package(
  name: "syncpay",
  platforms: [.macOS(.v26)],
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
    // Its trait JSON needs all of Foundation, whose Unicode tables add 39 MB to a program.
    .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
    .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.2"),
    .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
  ],
  targets: [
    .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
    .systemLibrary(name: "CHost"),
    .systemLibrary(name: "CCacheLine"),
    .target(name: "CSHA256"),
    .target(name: "CSipHash"),
    .plugin(name: "CommitPlugin", capability: .buildTool(), path: "Sources/CommitPlugin"),
    .target(name: "BuildInfo", swiftSettings: house, plugins: ["CommitPlugin"]),
    library("Bytes", ["CSHA256", "CSipHash"]),
    library("HybridTime", ["Bytes"]),
    library("Evidence", ["Bytes", crypto]),
    library("JSONText", ["Bytes"]),
    library("ArrowStream", ["Bytes"]),
    library("PlainText", ["CHost", "JSONText"]),
    library("Diagnosis", ["JSONText"]),
    .plugin(name: "ConsolePlugin", capability: .buildTool(), path: "Sources/ConsolePlugin"),
    .target(name: "Console", exclude: web, swiftSettings: house, plugins: ["ConsolePlugin"]),
    library("ClockSync", ["Bytes", "HybridTime"]),
    library("Raft", ["Bytes"]),
    library("Telemetry"),
    library("LedgerRecords", ["Bytes", "CCacheLine", "HybridTime", "JSONText", "PlainText"]),
    library(
      "Ledger", ["CCacheLine", "Bytes", "Evidence", "HybridTime", "LedgerRecords", "PlainText"]),
    library("SegmentLog", ["Bytes", "Evidence", "HybridTime", "CLZ4"]),
    library("SharedLibrary"),
    library("SQLite", ["SharedLibrary"]),
    library(
      "PaymentFiles",
      [
        "Bytes", "HybridTime", "JSONText", "PlainText", "SegmentLog", "SharedLibrary",
        "LedgerRecords",
      ]),
    library("Books", ["Bytes", "HybridTime", "JSONText", "PlainText", "Ledger"]),
    library(
      "Reconciliation",
      ["Books", "Bytes", "JSONText", "LedgerRecords", "PaymentFiles", "PlainText"]),
    library("BookStore", ["Books", "Bytes", "Ledger", "SQLite", "HostFiles", "SegmentLog"]),
    library("LedgerModel", ["Bytes", "HybridTime", "Ledger"]),
    library("OldPayments", ["Bytes", "Ledger", "SegmentLog"]),
    library("FormatOne", ["Bytes", "Evidence", "HybridTime", "Ledger", "SegmentLog"]),
    library("Trust", ["Bytes", "Evidence", "Ledger", "LedgerRecords", "SegmentLog"]),
    library("Certificates", ["Bytes", crypto, cryptoExtras, x509, asn1]),
    library("Timeline", ["Bytes", "HybridTime", heap]),
    library(
      "Replica",
      ["Bytes", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog", deque]),
    library("HostFiles", ["CHost", "SegmentLog"]),
    library(
      "NodeRuntime",
      [
        "Bytes", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog",
        "OldPayments", "Trust", "Replica",
      ]),
    library("Reports", ["Bytes", "HybridTime", "JSONText", "PlainText", "LedgerRecords"]),
    library(
      "Audit",
      [
        "Bytes", "JSONText", "PlainText", "Evidence", "HybridTime", "Ledger", "SegmentLog",
        "OldPayments", "FormatOne", "Trust", "Books", "ArrowStream", "Reports",
      ]),
    library(
      "Backups",
      [
        "Audit", "Bytes", "Evidence", "FormatOne", "JSONText", "PlainText", "Reports", "SegmentLog",
        "Trust", "Ledger", "LedgerRecords", "HybridTime",
      ]),
    library(
      "ClockAudit",
      [
        "ArrowStream", "Audit", "Bytes", "ClockSync", "HybridTime", "JSONText", "Ledger",
        "PlainText", "Reports", "SegmentLog", "Timeline", "Books",
      ]),
    library(
      "SyncpayKit",
      [
        "Bytes", "Audit", "Evidence", "HostFiles", "HybridTime", "Ledger", "PlainText",
        "SegmentLog",
      ]),
    library(
      "SyncpayClient",
      [
        "Bytes", "JSONText", "PlainText", "HybridTime", "LedgerRecords", "SyncpayKit", httpClient,
        nioCore,
        nioHTTP1, nioSSL,
      ]),
    library(
      "CommandKit",
      [
        "Bytes", "PlainText", "Audit", "HostFiles", "BuildInfo", "SegmentLog", "SyncpayClient",
        "Books", "HybridTime", "Reports", "LedgerRecords", arguments, subprocess, systemPackage,
      ]),
    library(
      "Buckets",
      [
        "Audit", "Bytes", "CommandKit", "Evidence", "HostFiles", "HybridTime", "LedgerRecords",
        "PaymentFiles", "PlainText", "SegmentLog", crypto,
      ]),
    library("ClusterKit", ["CommandKit", "HostFiles", "JSONText", "PlainText", histogram]),
    library(
      "NodeAPI",
      [
        "BookStore", "Books", "Bytes", "Certificates", "ClockSync", "Console", "Diagnosis",
        "Evidence",
        "HostFiles", "HybridTime", "JSONText", "Ledger", "NodeRuntime", "PlainText", "Raft",
        "Replica", "SegmentLog", "Telemetry", "Trust", jwt, logging, nioCore, nioPosix, lifecycle,
      ]),
    library(
      "NodeServer",
      [
        "CHost", "Bytes", "JSONText", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger",
        "SegmentLog", "Trust", "Telemetry", "Certificates", "PlainText", "Diagnosis", "HostFiles",
        "OldPayments", "Replica", "NodeRuntime", "NodeAPI", nioCore, nioPosix, nioHTTP1, nioSSL,
        x509, httpClient, lifecycle, logging, configuration,
      ]),
    library(
      "Simulation",
      [
        "Books", "Bytes", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog",
        "Trust",
        "LedgerModel", "Replica", "NodeRuntime", "Audit",
      ]),
    library(
      "Fuzzing",
      [
        "Bytes", "JSONText", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog",
        "FormatOne", "PaymentFiles", "Replica", "NodeServer", "NodeAPI", "Books", "Reconciliation",
        "LedgerRecords", "Buckets",
      ]),
    library(
      "NodeCommand",
      [
        "Bytes", "HybridTime", "JSONText", "PlainText", "HostFiles", "NodeServer", "CommandKit",
        "BuildInfo", arguments, logging, lifecycle, unixSignals,
      ]),
    command("syncpayd", ["CommandKit", "NodeCommand", arguments]),
    command("syncpayd-wrong-clock", ["NodeCommand", "NodeServer", arguments]),
    command(
      "syncpay",
      [
        "CHost", "Bytes", "JSONText", "PlainText", "HybridTime", "ClockSync", "Evidence",
        "SegmentLog", "PaymentFiles", "Audit", "HostFiles", "Certificates", "CommandKit",
        "Diagnosis", "Books", "Trust", "ClusterKit", "Telemetry", "Backups", "LedgerRecords",
        "Reconciliation", "Buckets", "BuildInfo", x509,
        arguments, crypto, nioCore, nioPosix, nioHTTP1,
      ]),
    command(
      "syncpay-audit",
      [
        "Bytes", "HybridTime", "JSONText", "Audit", "HostFiles", "CommandKit", "Books", "Evidence",
        "SegmentLog", "SQLite", "Reports", "Backups", "ClockAudit", "LedgerRecords", "Buckets",
        arguments,
      ]),
    command(
      "syncpay-bench",
      [
        "CLZ4", "Bytes", "JSONText", "PlainText", "CommandKit", "Evidence", "HybridTime", "Ledger",
        "SegmentLog", "HostFiles", "Timeline", "Certificates", "Audit", "ClusterKit", "ClockAudit",
        "LedgerRecords", "BuildInfo", arguments, histogram, nioCore, nioPosix, nioSSL,
      ]),
    command(
      "syncpay-sim",
      [
        "Bytes", "PlainText", "Audit", "HostFiles", "Simulation", "CommandKit", "Reports",
        "ClockAudit", arguments,
      ]),
    tests("BytesTests", ["Bytes", "CSHA256", crypto]),
    tests("HybridTimeTests", ["Bytes", "HybridTime"]),
    tests("EvidenceTests", ["Bytes", "Evidence"]),
    tests("JSONTextTests", ["Bytes", "JSONText"]),
    tests("TelemetryTests", ["Telemetry"]),
    tests("ClockSyncTests", ["Bytes", "HybridTime", "ClockSync"]),
    tests("RaftTests", ["Bytes", "Raft"]),
    tests(
      "LedgerTests",
      ["Bytes", "Evidence", "HybridTime", "JSONText", "Ledger", "LedgerModel", "LedgerRecords"]),
    tests("SegmentLogTests", ["Bytes", "Evidence", "HybridTime", "SegmentLog", "HostFiles"]),
    tests(
      "PaymentFilesTests",
      ["HostFiles", "Ledger", "PaymentFiles", "SegmentLog"]),
    tests("ReconciliationTests", ["Bytes", "LedgerRecords", "PaymentFiles", "Reconciliation"]),
    tests("CertificatesTests", ["Certificates", "Bytes", x509]),
    tests("TimelineTests", ["Bytes", "HybridTime", "Timeline"]),
    tests(
      "ReplicaTests",
      [
        "Bytes", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog", "HostFiles",
        "OldPayments", "Replica",
      ]),
    tests(
      "NodeRuntimeTests",
      [
        "Bytes", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog", "Trust",
        "HostFiles", "Replica", "OldPayments", "NodeRuntime",
      ]),
    tests(
      "AuditTests",
      [
        "Bytes", "JSONText", "PlainText", "Evidence", "HybridTime", "Ledger", "SegmentLog",
        "OldPayments", "FormatOne", "HostFiles", "Timeline", "Audit", "Reports", "Backups",
        "ClockAudit", "LedgerModel", "Books",
      ]),
    tests(
      "SimulationTests",
      [
        "Bytes", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog", "Replica",
        "NodeRuntime", "Simulation",
      ]),
    tests(
      "NodeServerTests",
      [
        "Bytes", "JSONText", "Evidence", "HybridTime", "ClockSync", "Raft", "Ledger", "SegmentLog",
        "Trust", "Telemetry", "Certificates", "HostFiles", "Replica", "NodeRuntime", "NodeServer",
        "Audit", "CommandKit", "CHost", "NodeAPI", "BookStore", "Books", nioCore, nioPosix, x509,
        crypto, lifecycle,
        logging,
      ]),
    tests("FuzzingTests", ["Bytes", "Fuzzing"]),
    tests("SyncpayKitTests", ["SyncpayKit", "SyncpayClient"]),
    tests("SyncpayClientTests", ["SyncpayClient"]),
    tests("PlainTextTests", ["Bytes", "JSONText", "PlainText", "Telemetry"]),
    tests("BucketsTests", ["Buckets", "CommandKit"]),
    tests("ClusterKitTests", ["ClusterKit"]),
    tests("CommandKitTests", ["Audit", "CommandKit", "JSONText", "PlainText", arguments]),
    tests(
      "syncpayCommandTests",
      [
        "syncpay", "CommandKit", "Diagnosis", "SyncpayClient", "PlainText", "Ledger", "ClockSync",
        "ClusterKit", arguments,
      ]),
    tests(
      "BenchTests",
      ["syncpay-bench", "CommandKit", "JSONText", "Bytes", arguments, nioCore, nioPosix]),
    tests("EndToEndTests", ["Bytes", "CommandKit", "SyncpayClient", "SyncpayKit"]),
    tests("SourceTests", []),
  ]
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
