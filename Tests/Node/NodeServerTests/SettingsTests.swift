import LedgerRecords
import Bytes
import Foundation
import PlainText
import Raft
import Replica
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct SettingsTests {
  private static let members = "cluster.members=1=127.0.0.1:6001,2=127.0.0.1:6002,3=127.0.0.1:6003"

  private func load(
    file: String? = nil, environment: [String: String] = [:], flags: [String] = []
  ) async throws(SettingsProblem) -> NodeSettings {
    var path: String?
    if let file {
      path = NSTemporaryDirectory() + "syncpay-settings-\(UUID().uuidString).json"
      _ = FileManager.default.createFile(atPath: path ?? "", contents: Data(file.utf8))
    }
    defer { if let path { try? FileManager.default.removeItem(atPath: path) } }
    return try SettingsLoader(file: path, environment: environment, flags: flags).load()
  }

  @Test func `flags override the environment, the environment the file`() async throws {
    let file = """
      {"node": {"id": 1}, "http": {"port": 5001}, "raft": {"heartbeat_milliseconds": 40},
       "batch": {"in_flight_max": 3},
       "cluster": {"members": ["1=127.0.0.1:6001", "2=127.0.0.1:6002", "3=[::1]:6003"]}}
      """
    let settings = try await load(
      file: file, environment: ["SYNCPAY_HTTP_PORT": "5002", "SYNCPAY_BATCH_IN_FLIGHT_MAX": "4"],
      flags: ["http.port=5003"])
    #expect(settings[.httpPort] == 5003)
    #expect(settings[.batchesInFlight] == 4)
    #expect(settings[.heartbeat] == 40)
    #expect(settings[.electionMin] == 300)
    #expect(settings.id == NodeID(1))
    #expect(settings.name == "node1")
    #expect(settings.dataDirectory == "")
    #expect(settings.members.map(\.address.host) == ["127.0.0.1", "127.0.0.1", "::1"])
    #expect(settings.peerBind.port == 6001)
  }

  @Test(arguments: [
    (#"{"http": {"prot": 1}}"#, "1:11: there is no setting http.prot; did you mean http.port?"),
    ("{\n  \"htpp\": {\"port\": 1}\n}", "2:3: there is no setting htpp"),
    (#"{"http": {"port": true}}"#, "1:19: http.port must be a whole number, not true"),
    (#"{"http": {"port": "5001"}}"#, "1:19: http.port must be a whole number, not a string"),
    (#"{"http": {"port": 1.5}}"#, "1:19: http.port must be a whole number, not a number"),
    (#"{"http": {"port": {"a": 1}}}"#, "1:19: http.port must be a whole number, not an object"),
    (#"{"http": 5001}"#, "1:2: there is no setting http"),
    (#"{"cluster": {"join": 1}}"#, "1:22: cluster.join must be true or false, not a number"),
    (#"{"cluster": {"members": ["a", 1]}}"#, "1:31: cluster.members must be a list of strings"),
    (
      #"{"cluster": {"members": "1=a:1"}}"#,
      "1:25: cluster.members must be a list of strings, not a string"
    ),
    ("{\"http\": {\"port\": 1,\n \"port\": 2}}", "2:2: http.port is specified twice"),
    (#"{"http": {}, "http": {}}"#, "1:14: http is specified twice"),
    ("[1]", "1:1: the settings are not a JSON object"),
    ("{\n\"http\": {\"port\": 1,}}", "2:19: this is not JSON (RFC 8259): "),
    ("", "1:1: this is not JSON (RFC 8259): "),
    ("node.id=1", "1:1: this is not JSON (RFC 8259): "),
  ])
  func `an error in the file is reported with line and column`(file: String, end: String)
    async
  {
    do {
      _ = try await load(file: file, flags: [Self.members])
      Issue.record("accepted")
    } catch {
      #expect(error.description.contains(".json:" + end), "\(error)")
    }
  }

  @Test(arguments: [
    (["node.id=1", members, "http.port=0"], "http.port is 0; it must be 1 to 65535"),
    (["node.id=1", members, "http.port=x"], "http.port: must be a whole number, not \"x\""),
    ([members], "node.id must be set"),
    (["node.id=0", members], "node.id is 0; it must be 1 to 1023"),
    (["node.id=4", members], "node.id is 4, which cluster.members does not name"),
    (["node.id=1", "cluster.members=1=#"], "cluster.members: \"1=#\" is not id=host:port"),
    (
      ["node.id=1", "cluster.members=1=a:65536"],
      "cluster.members: \"1=a:65536\" is not id=host:port"
    ),
    (["node.id=1", "cluster.members=1=:"], "cluster.members: \"1=:\" is not id=host:port"),
    (["node.id=1", "cluster.members=1:6001"], "cluster.members: \"1:6001\" is not id=host:port"),
    (
      ["node.id=1", "cluster.members=1=a:1,1=b:2"],
      "cluster.members: node 1 is named twice"
    ),
    (["node.id=1", members, "time.servers=a b"], "time.servers: \"a b\" is not host or host:port"),
    (["node.id=1", members, "x"], "\"x\" is not key=value"),
    (
      ["node.id=1", members, "cluster.join=yes"],
      "cluster.join: must be true or false, not \"yes\""
    ),
    (
      ["node.id=1", "cluster.members=1=10.0.0.1:1"],
      "other hosts can reach the peer listener 10.0.0.1:1, so it needs TLS: set peer.certificate,"
        + " peer.key and peer.ca (syncpay pki makes the files), or allow connections without TLS"
        + " with peer.insecure"
    ),
    (
      ["node.id=1", members, "peer.certificate=node1.crt"],
      "peer.certificate, peer.key and peer.ca must be set together"
    ),
    (
      ["node.id=1", "cluster.members=1=a:1", "cluster.join=true"],
      "cluster.join needs a node of the running cluster in cluster.members, in addition to this"
        + " node"
    ),
    (
      ["node.id=1", members, "raft.lease_milliseconds=300"],
      "raft.lease_milliseconds must be less than raft.election_milliseconds_min: a lease that"
        + " outlives an election lets a deposed leader serve stale reads"
    ),
    (
      ["node.id=1", members, "raft.election_milliseconds_min=100"],
      "raft.election_milliseconds_min must be more than two heartbeats, in whole ticks of 10 ms, or"
        + " every lost message starts an election"
    ),
    (  // 6 ticks, and 11.
      [
        "node.id=1", members, "raft.heartbeat_milliseconds=51",
        "raft.election_milliseconds_min=103",
      ],
      "raft.election_milliseconds_min must be more than two heartbeats, in whole ticks of 10 ms, or"
        + " every lost message starts an election"
    ),
    (  // Both 31 ticks.
      [
        "node.id=1", members, "raft.election_milliseconds_min=301",
        "raft.election_milliseconds_max=309",
      ],
      "raft.election_milliseconds_max must be more than raft.election_milliseconds_min, in whole"
        + " ticks of 10 ms"
    ),
  ])
  func `invalid settings are reported with an error message`(flags: [String], sentence: String)
    async
  {
    do {
      _ = try await load(flags: flags)
      Issue.record("accepted: \(flags)")
    } catch {
      #expect(error.description == sentence)
    }
  }

  @Test func `the settings of a running node form a valid settings file`() async throws {
    let settings = try await load(
      flags: [
        "node.id=2", Self.members, "http.port=5009", "time.servers=a,b:124", "cluster.join=true",
      ])
    let text = String(decoding: settings.text.bytes, as: UTF8.self)
    let again = try await load(file: text)
    #expect(String(decoding: again.text.bytes, as: UTF8.self) == text)
    #expect(again[.httpPort] == 5009 && again.isJoining && again.timeServers.count == 2)
  }

  @Test func `a joining node is no voter by its settings file`() async throws {
    let file = #"{"node": {"id": 3}, "cluster": {"join": true}}"#
    let joining = try await load(file: file, flags: [Self.members]).replica
    #expect(joining.raft.initial == .none)
    // It knows the addresses of the other nodes nevertheless.
    #expect(joining.members.map(\.id) == [NodeID(1), NodeID(2), NodeID(3)])
    let environment = ["SYNCPAY_CLUSTER_JOIN": "false"]
    let first = try await load(file: file, environment: environment, flags: [Self.members]).replica
    #expect(first.raft.initial.voters.count == 3)
  }

  @Test func `a lease is off unless it is set`() async throws {
    let usual = try await load(flags: ["node.id=1", Self.members]).replica
    #expect(usual.raft.leaseTicks == 0)
    let flags = ["node.id=1", Self.members, "raft.lease_milliseconds=200"]
    #expect(try await load(flags: flags).replica.raft.leaseTicks == 20)
  }

  @Test func `every declared setting is in the list of all settings`() throws {
    let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appending(path: "../../../Sources/Node/NodeServer/Settings/SettingKey.swift").standardized
    let declared =
      try String(contentsOf: file, encoding: .utf8)
      .components(separatedBy: " = SettingKey(").count - 1
    #expect(declared == SettingKey.all.count)
    #expect(Set(SettingKey.all.map(\.name)).count == SettingKey.all.count)
  }

  @Test func `a setting without a default is shown as required`() {
    let required = SettingKey.all.filter { $0.defaultText == "(required)" }.map(\.name)
    #expect(required == ["node.id", "node.data_directory", "cluster.members"])
    #expect(SettingsReference.text.hasPrefix("node.id = (required)  (1 to 1023)\n"))
  }

  /// To regenerate the table, set SYNCPAY_WRITE_DOCS=1 in the environment.
  @Test func `the configuration page lists every setting with its default`() throws {
    let page = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appending(path: "../../../Sources/Manual/Reference/Configuration.md").standardized
    var text = try String(contentsOf: page, encoding: .utf8)
    if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil {
      let start = try #require(text.range(of: "| key |")?.lowerBound)
      text = text[..<start] + SettingsReference.markdownTable + "\n"
      try text.write(to: page, atomically: true, encoding: .utf8)
    }
    #expect(text.contains(SettingsReference.markdownTable))
  }
}
