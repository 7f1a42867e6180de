import Foundation
import Testing

/// Makes the archive that `StoredData` reads, with the programs under test.
struct ReleaseRecorder {
  /// Small, so that the data has sealed segments, snapshots and files of old ids.
  private static let settings: Settings = [
    "segment.bytes_max": 65_536, "snapshot.events_min": 700, "ledger.payments_in_memory": 1000,
  ]
  private static let names = ["alice", "bob", "Zoë", "shop/17", "山田 太郎", "treasury:eu"]
  private static let currencies = [("USD", 2), ("EUR", 2), ("JPY", 0), ("KWD", 3)]

  private let cluster: Cluster
  /// Objects for `expected.json`.
  private var applied: [String] = []
  private var rejected: [String] = []
  /// By the currency and the name, as two JSON strings.
  private var balances: [String: Decimal] = [:]

  /// Runs three nodes with payments, changes of rules and of the leader, and kills.
  static func record(to archive: String) async throws {
    try await withCluster(settings, isStarted: false) { cluster in
      try StoredData.rename(cluster)
      let open = ["SYNCPAY_HTTP_AUTHENTICATION": "off"]
      for node in cluster.nodes { node.setEnvironment(open) }
      cluster.nodes[0].setEnvironment(
        open.merging(["SYNCPAY_ADMIN_SOCKET": cluster.directory + "/admin"]) { $1 })
      try cluster.start()
      var recorder = ReleaseRecorder(cluster: cluster)
      try recorder.pay(0..<900)
      try recorder.operate("leader", "transfer")
      try recorder.operate("policy", "set", "accounts.overdraft", "no")
      try recorder.pay(900..<1000)
      try recorder.operate("policy", "set", "accounts.overdraft", "yes")
      try recorder.operate("access", "set", "shop", "pay=shop/")
      cluster.nodes[1].kill()
      try cluster.restart(cluster.nodes[1])
      try recorder.pay(1000..<1600)
      try recorder.write(archive)
    }
  }

  private mutating func pay(_ numbers: Range<Int>) throws {
    for number in numbers {
      let sender = Self.names[number % 6]
      let receiver = Self.names[(number + 1 + number / 6 % 5) % 6]
      let (currency, decimals) = Self.currencies[number / 7 % 4]
      let units = Decimal(1 + number * 7919 % 500_000)
      let amount = Decimal(sign: .plus, exponent: -decimals, significand: units)
      let fields = """
        "transaction_id": "order-\(number)", "sender": "\(sender)", "receiver": "\(receiver)", \
        "amount": \(amount), "currency": "\(currency)", "reference": "invoice №\(number)"
        """
      let reply: HTTPReply = try eventually("order-\(number) is decided") {
        let reply = try cluster.nodes[number % 3].post("{\(fields)}")
        return reply.status == 503 ? nil : reply
      }
      guard reply.status == 200 else {
        try #require(reply.status == 409, "\(reply)")
        rejected.append("{\(fields)}")
        continue
      }
      let sequence = try #require(reply.json["event", "sequence"].integer)
      let corrected = try #require(reply.json["event", "stamp", "corrected"].string)
      applied.append(#"{\#(fields), "sequence": \#(sequence), "corrected": "\#(corrected)"}"#)
      balances[#""\#(currency)", "\#(sender)""#, default: 0] -= amount
      balances[#""\#(currency)", "\#(receiver)""#, default: 0] += amount
    }
  }

  private func operate(_ words: String...) throws {
    let node = "unix:\(cluster.directory)/admin"
    let result = try run("syncpay", words + ["--node", node, "--timeout", "60"], seconds: 90)
    try #require(result.status == 0, "\(result)")
  }

  private func write(_ archive: String) throws {
    func save(_ text: String, _ name: String) throws {
      try text.write(toFile: "\(cluster.directory)/\(name)", atomically: true, encoding: .utf8)
    }
    try #require(!rejected.isEmpty)
    try operate("backup", cluster.directory + "/backup")
    let routes = [
      "receipt.txt": "/v1/payments/order-7/receipt", "trusted.txt": "/v1/trust-policy",
      "kept.checkpoint": "/v1/checkpoint",
    ]
    for (name, route) in routes {
      let reply = try cluster.nodes[0].get(route)
      try #require(reply.status == 200, "\(reply)")
      try save(reply.body, name)
    }
    for node in cluster.nodes {
      node.kill()
      try FileManager.default.moveItem(
        atPath: node.data, toPath: "\(cluster.directory)/n\(node.number)")
    }
    let settings = Self.settings.map { #""\#($0.key)": \#($0.value)"# }.sorted()
    let sums = balances.map { #"[\#($0.key), "\#($0.value)"]"# }.sorted()
    try save(
      """
      {"ports": \(cluster.nodes.map(\.httpPort) + cluster.nodes.map(\.peer.port)),
      "settings": {\(settings.joined(separator: ", "))},
      "applied": [\(applied.joined(separator: ",\n"))],
      "rejected": [\(rejected.joined(separator: ",\n"))],
      "balances": [\(sums.joined(separator: ",\n"))]}
      """, "expected.json")
    let names = ["n1", "n2", "n3", "backup", "expected.json"] + routes.keys.sorted()
    let packed = try run("/usr/bin/env", ["tar", "czf", archive, "-C", cluster.directory] + names)
    try #require(packed.status == 0, "\(packed)")
  }
}
