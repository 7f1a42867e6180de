import Foundation
import Glibc
import Testing

/// A socket like the one on which systemd takes notifications.
private final class NotifySocket {
  private let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
  private var lines: [String] = []

  /// A name that begins with `@` is abstract.
  init(_ name: String) throws {
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    let bytes = name.utf8.enumerated().map { $0 == 0 && $1 == UInt8(ascii: "@") ? 0 : $1 }
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
    let status = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(descriptor, $0, socklen_t(2 + bytes.count))
      }
    }
    try #require(status == 0)
  }

  deinit { close(descriptor) }

  /// All assignments so far.
  var received: [String] {
    var buffer = [UInt8](repeating: 0, count: 4096)
    while case let count = recv(descriptor, &buffer, 4096, Int32(MSG_DONTWAIT)), count > 0 {
      lines += String(decoding: buffer[..<count], as: UTF8.self).components(separatedBy: "\n")
    }
    return lines
  }
}

extension TestNode {
  /// The lines of a log in JSON.
  fileprivate func records() throws -> [JSON] {
    try logText.components(separatedBy: "\n").dropLast().map { try JSON($0) }
  }
}

extension Cluster {
  fileprivate func startWithJSONLog() throws {
    try bash(#"sed -i '1a "log": {"format": "json", "level": "info"},' node?.json"#)
    try start()
  }
}

extension EndToEnd {
  /// A node under a service manager, and its log.
  @Suite struct Service {
    @Test(arguments: [false, true])
    func `a node reports its start, its life and its end`(isAbstract: Bool) async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let node = cluster.nodes[0]
        let name = (isAbstract ? "@" : "") + cluster.directory + "/notify"
        let socket = try NotifySocket(name)
        node.setEnvironment(["NOTIFY_SOCKET": name, "WATCHDOG_USEC": "300000"])
        try node.start()
        try eventually("it is ready") { socket.received.contains("READY=1") }
        #expect(try node.get("/livez").status == 200)
        #expect(socket.received[1].hasPrefix("EXTEND_TIMEOUT_USEC="))
        try eventually("it feeds the watchdog") {
          socket.received.count { $0 == "WATCHDOG=1" } >= 3
            && socket.received.contains("STATUS=leader, accepts payments")
        }
        #expect(!socket.received.contains("STOPPING=1"))
        node.signal(SIGTERM)
        try eventually("it stops") { socket.received.contains("STOPPING=1") }
        #expect(try node.wait() == 0)
        #expect(socket.received.count { $0 == "READY=1" } == 1)
      }
    }

    @Test func `a node that cannot listen is never ready`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let node = cluster.nodes[0]
        let socket = try NotifySocket(cluster.directory + "/notify")
        node.setEnvironment(["NOTIFY_SOCKET": cluster.directory + "/notify"])
        try node.start(["--set", "http.port=\(node.peer.port)"])
        #expect(try node.wait() == 1)
        #expect(!socket.received.contains("READY=1"))
      }
    }

    @Test(arguments: [1, 3])
    func `a healthy start logs JSON without a warning`(count: Int) async throws {
      try await withCluster(nodes: count, isStarted: false) { cluster in
        try cluster.startWithJSONLog()
        #expect(try cluster.nodes[0].pay("first").status == 200)
        for node in cluster.nodes {
          let records = try node.records()
          #expect(records.contains { $0["message"].string == "ready" })
          for record in records {
            #expect(["info", "notice"].contains(record["level"].string), "\(record)")
            #expect(record["node"].string == node.name)
            #expect(record["time"].string?.hasSuffix("Z") == true)
          }
        }
      }
    }

    @Test func `an answer and its line have one id, and SIGHUP changes the level`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        try cluster.startWithJSONLog()
        let node = cluster.nodes[0]
        func ask(_ target: String, id: String? = nil) throws -> String {
          let reply = try HTTPConnection(node.endpoint).request(
            "GET", target, headers: id.map { ["X-Request-Id: \($0)"] } ?? [])
          return try #require(reply.headers["x-request-id"])
        }
        func logged(_ id: String) throws -> JSON? {
          try node.records().first { $0["fields"]["request_id"].string == id }
        }
        func reload(_ level: String, until message: String) throws {
          try cluster.bash(#"sed -i 's/"level": "[a-z]*"/"level": "\#(level)"/' node1.json"#)
          node.signal(SIGHUP)
          try eventually(message) { node.logText.contains(message) }
        }
        let quiet = try ask("/health")
        #expect(try ask("/health") != quiet)
        #expect(try ask("/health", id: "a b") != "a b")
        #expect(try ask("/health", id: String(repeating: "x", count: 129)).count < 30)
        // At most ten errors a second are logged, and the wait for the start has made some.
        let line = try eventually("the error is logged") {
          try logged(ask("/transactions/secret", id: #"mine"\1"#))
        }
        #expect(line["fields"]["status"].string == "404")
        #expect(line["fields"]["request_id"].string == #"mine"\1"#)
        #expect(try logged(quiet) == nil && !node.logText.contains("secret"))
        try reload("debug", until: "log.level was read again")
        try reload("loud", until: "log.level is unchanged")
        let loud = try ask("/health")
        #expect(try eventually("it is logged") { try logged(loud) }["level"].string == "debug")
      }
    }

    @Test func `the doctor names what is wrong, and its status tells scripts`() async throws {
      try await withCluster { cluster in
        func doctor(_ more: String...) throws -> (status: Int32, found: [String]) {
          let result = try run(
            "syncpay", ["doctor", "--format", "json"] + more + cluster.nodes.flatMap(\.option))
          let found = try result.lines.map { try JSON(String($0)) }.map { finding in
            ["level", "check", "node"].compactMap { finding[$0].string }.joined(separator: " ")
          }
          return (result.status, found)
        }
        #expect(try doctor().status == 0 && doctor().found.contains("warning backups"))
        #expect(try doctor("--strict").status == 1)
        try cluster.nodes[0].syncpay("backup", cluster.directory + "/backup")
        // The nodes remember the backup.
        for node in cluster.nodes { node.kill() }
        #expect(try doctor("--timeout", "1").status == 2)
        try cluster.start()
        #expect(try !doctor().found.contains("warning backups"))
        cluster.nodes[2].kill()
        _ = try cluster.waitForLeader()
        let (status, found) = try doctor()
        #expect(status == 1 && found.contains("problem members node3"), "\(found)")
      }
    }
  }
}
