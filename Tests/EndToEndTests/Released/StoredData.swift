import Foundation
import Testing

/// What a release has stored, unpacked into a test cluster: the nodes' directories `n1`, `n2`, …,
/// `backup`, `receipt.txt`, `trusted.txt`, `kept.checkpoint`, and `expected.json` with what they
/// must give.
struct StoredData {
  static let folder = URL(fileURLWithPath: #filePath).appending(path: "../../../../data/tests")
    .standardized.path
  /// The commits of the releases.
  static let releases = [
    "c65e216", "f1c1077d", "d0bd516b", "484cbf6a", "d4bd6a75", "9c4771c7", "ca59430c",
    "b36240ce",
  ]

  let cluster: Cluster
  let expected: JSON

  /// The archives in a folder of `data/tests`, each with the folder's name.
  static func archives(in name: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: "\(folder)/\(name)")) ?? [])
      .filter { $0.hasSuffix(".tar.gz") && !$0.hasSuffix("-operations.tar.gz") }.sorted().map {
        "\(name)/\($0)"
      }
  }

  /// Gives the nodes the cluster name of the stored data.
  static func rename(_ cluster: Cluster) throws {
    for node in cluster.nodes {
      try String(contentsOfFile: node.configuration, encoding: .utf8)
        .replacing("\"name\": \"e2e\"", with: "\"name\": \"stored\"")
        .write(toFile: node.configuration, atomically: true, encoding: .utf8)
    }
  }

  /// Runs a test with an archive's data. No node is started. A relative path begins in `data/`.
  static func use(
    _ archive: String, _ body: @Sendable (StoredData) async throws -> Void
  ) async throws {
    let path = archive.hasPrefix("/") ? archive : "\(folder)/\(archive)"
    let text = try run("/usr/bin/env", ["tar", "xzOf", path, "expected.json"]).output
    let wanted = try JSON(text)
    let settings = wanted["settings"].members.map { ($0.key, $0.value.integer ?? 0) }
    try await withCluster(
      nodes: wanted["ports"].array.count / 2, Settings(uniqueKeysWithValues: settings),
      isStarted: false
    ) { cluster in
      let unpacked = try run("/usr/bin/env", ["tar", "xzof", path, "-C", cluster.directory])
      try #require(unpacked.status == 0, "\(unpacked)")
      for node in cluster.nodes {
        // Some ledgers have a principal.
        node.setEnvironment(["SYNCPAY_HTTP_AUTHENTICATION": "off"])
        try FileManager.default.moveItem(
          atPath: "\(cluster.directory)/n\(node.number)", toPath: node.data)
      }
      try rename(cluster)
      try await body(StoredData(cluster: cluster, expected: try JSON(text)))
    }
  }

  var directories: [String] { cluster.nodes.map(\.data) }
  var backup: String { path("backup") }
  /// The arguments for the policy that was kept from the release.
  var policy: [String] { ["--policy", path("trusted.txt")] }
  var kept: String { path("kept.checkpoint") }

  func path(_ name: String) -> String { "\(cluster.directory)/\(name)" }

  /// Runs a command, and expects this exit status.
  @discardableResult
  func expect(
    _ status: Int32, _ command: String, _ arguments: [String],
    sourceLocation: SourceLocation = #_sourceLocation
  ) throws -> CommandResult {
    let result = try run(command, arguments, seconds: 180)
    #expect(result.status == status, "\(arguments): \(result)", sourceLocation: sourceLocation)
    return result
  }

  /// Runs `syncpay upgrade` for the nodes' directories and the backup.
  func upgrade() throws {
    for directory in directories + [backup] { try expect(0, "syncpay", ["upgrade", directory]) }
  }

  /// Checks the answers of a running node against those that the release gave.
  func expectOldAnswers(from node: TestNode) throws {
    let balances = try node.get("/get_ledger").json["balances_by_currency"]
    for entry in expected["balances"].array {
      let words = entry.array.compactMap(\.string)
      let found = balances[words[0], words[1]].digits.flatMap { Decimal(string: $0) }
      #expect(found != nil && found == Decimal(string: words[2]), "the balance of \(words)")
    }
    let applied = expected["applied"].array
    for old in stride(from: 0, to: applied.count, by: 23).map({ applied[$0] }) {
      let reply = try node.post(Self.request(old))
      let event = reply.json["event"]
      #expect(reply.status == 200 && event["duplicate"].bool == true, "\(reply)")
      #expect(event["sequence"].integer == old["sequence"].integer)
      #expect(event["stamp", "corrected"].string == old["corrected"].string)
    }
    for old in expected["rejected"].array.prefix(5) {
      #expect(try node.post(Self.request(old)).status == 409)
    }
    let count = try node.get("/transactions?consistency=linearizable").json["total_count"]
    #expect(count.integer == applied.count)
  }

  /// Makes a new payment, and returns the path of its receipt.
  func pay(at node: TestNode) throws -> String {
    let reply = try node.post(#"{"sender": "alice", "receiver": "bob", "amount": 1}"#)
    #expect(reply.status == 200, "\(reply)")
    return try receipt(of: reply.json, from: node)
  }

  /// Saves the receipt of a payment, and returns its path.
  func receipt(of payment: JSON, from node: TestNode) throws -> String {
    let id = try #require(payment["transaction_id"].string)
    let reply: HTTPReply = try eventually("\(id) has a receipt") {
      let reply = try node.get("/v1/payments/\(id)/receipt")
      return reply.status == 200 ? reply : nil
    }
    try reply.body.write(toFile: path("\(id).receipt"), atomically: true, encoding: .utf8)
    return path("\(id).receipt")
  }

  /// The body that repeats a payment of `expected.json`. Its texts need no escapes.
  private static func request(_ payment: JSON) -> String {
    let members = payment.members.filter { !["sequence", "corrected"].contains($0.key) }.map {
      "\"\($0.key)\": " + ($0.value.digits ?? "\"\($0.value.string ?? "")\"")
    }
    return "{\(members.joined(separator: ", "))}"
  }
}
