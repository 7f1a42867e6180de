import Foundation

/// The names that programs can rely on, one a line: commands, flags, settings, metrics, routes and
/// JSON fields. `data/tests/released/COMMIT.txt` has those of the last release.
struct OfferedNames {
  private(set) var lines: Set<String> = []

  private static let routes = [
    "/transactions", "/transactions/t", "/get_ledger", "/health", "/status", "/ping", "/config",
    "/livez", "/readyz", "/metrics", "/v1/payments/t/receipt", "/v1/checkpoint",
    "/v1/trust-policy", "/v1/succession", "/v1/log", "/v1/members", "/v1/leader", "/v1/policy",
    "/v1/access",
  ]

  /// The names of the last release.
  static func released() throws -> Set<String> {
    let path = "\(StoredData.folder)/released/\(StoredData.releases.last ?? "").txt"
    let text = try String(contentsOfFile: path, encoding: .utf8)
    return Set(text.split(separator: "\n").map(String.init))
  }

  /// Asks the three programs, and the nodes of a running cluster.
  init(_ cluster: Cluster) throws {
    for program in ["syncpayd", "syncpay", "syncpay-audit"] {
      add(command: try run(program, ["--experimental-dump-help"]).json["command"], program)
    }
    for (kind, key) in [("setting", "key"), ("metric", "name")] {
      for line in try run("syncpayd", ["--\(kind)s", "--format", "json"]).lines {
        lines.insert("\(kind) \(try JSON(String(line))[key].string ?? "")")
      }
    }
    try addAnswers(of: try cluster.waitForLeader())
    for report in ["ledger", "timeline", "verify", "skew", "replay"] {
      let directories = cluster.nodes.prefix(report == "replay" ? 1 : 3).map(\.data)
      // One node's log does not prove that its newest payment is committed: it is pending.
      _ = try cluster.nodes[0].post(#"{"amount":1,"sender":"a","receiver":"b"}"#)
      for line in try run("syncpay-audit", [report, "--format", "json"] + directories).lines {
        add(fields: try JSON(String(line)), "syncpay-audit \(report)")
      }
    }
  }

  private mutating func addAnswers(of node: TestNode) throws {
    let rest = #""amount":1.5,"sender":"a","receiver":"b","reference":"r""#
    let single = #"{"transaction_id":"t",\#(rest)}"#
    let list = #"[{"transaction_id":"u",\#(rest)},{"amount":0}]"#
    let invalid = #"{"amount":-1,"sender":"a","receiver":"b"}"#
    add(fields: try node.post(single).json, "POST /payment")
    add(fields: try node.post(invalid).json, "POST /payment (400)")
    add(fields: try node.post(list, to: "/v1/payments").json, "POST /v1/payments")
    for route in Self.routes {
      let reply = try node.get(route)
      guard reply.status == 200 else { continue }
      lines.insert("route GET \(route)")
      add(fields: reply.json, "GET \(route)")
    }
  }

  private mutating func add(command: JSON, _ path: String) {
    lines.insert("command \(path)")
    for name in command["arguments"].array.flatMap({ $0["names"].array }) {
      let dashes = name["kind"].string == "long" ? "--" : "-"
      lines.insert("flag \(path) \(dashes)\(name["name"].string ?? "")")
    }
    for inner in command["subcommands"].array where inner["commandName"].string != "help" {
      for name in ([inner["commandName"]] + inner["aliases"].array).compactMap(\.string) {
        add(command: inner, "\(path) \(name)")
      }
    }
  }

  /// A key that is a node's name or number stands for all nodes, as `*`.
  private mutating func add(fields value: JSON, _ path: String) {
    for element in value.array { add(fields: element, path + "[]") }
    for member in value.members {
      let isNode = Int(member.key.trimmingPrefix("node")) != nil
      let inner = "\(path).\(isNode ? "*" : member.key)"
      lines.insert("field \(inner)")
      add(fields: member.value, inner)
    }
  }
}
