import Foundation
import Testing

extension EndToEnd {
  /// Connections between nodes with TLS, tried with OpenSSL as an independent client.
  @Suite struct TLS {
    /// Sends nothing over TLS, with these arguments for `openssl s_client`. Returns its output.
    private func connect(_ node: TestNode, _ arguments: [String]) throws -> String {
      let result = try run(
        "/usr/bin/env",
        [
          "timeout", "5", "openssl", "s_client", "-connect", "\(node.peer.host):\(node.peer.port)",
        ] + arguments)
      return result.output + result.errors
    }

    /// A counter of `GET /metrics`; 0 if it is missing.
    private func metric(_ name: String, _ node: TestNode) throws -> Double {
      let line = try node.get("/metrics").body.split(separator: "\n").first {
        $0.hasPrefix("syncpay_" + name)
      }
      return line.flatMap { $0.split(separator: " ").last }.flatMap { Double($0) } ?? 0
    }

    private func files(_ cluster: Cluster, _ name: String, pki: String? = nil) -> [String] {
      let directory = pki ?? cluster.pki ?? ""
      return ["-cert", "\(directory)/\(name).crt", "-key", "\(directory)/\(name).key"]
    }

    @Test(
      .enabled(
        if: (try? run("/usr/bin/env", ["openssl", "version"]))?.status == 0,
        "openssl is not installed"))
    func `the peer port accepts only TLS 1.3 with a certificate of its cluster`() async throws {
      try await withCluster(hasTLS: true) { cluster in
        let node = cluster.nodes[0]
        #expect(node.status()?["peer_tls"].string == "required")
        #expect(try metric("tls_certificate_not_after_timestamp_seconds", node) > 1e9)
        let before = try metric("auth_failures_total{mechanism=\"peer_certificate\"}", node)
        let foreign = cluster.directory + "/foreign"
        try Cluster.pki(["init", foreign, "--cluster", "e2e"])
        try Cluster.pki(["issue", foreign, "2"])
        let shown = try run("syncpay", ["pki", "show", foreign + "/node2.crt"])
        let hash = try TLSRelay.Certificate(path: foreign + "/node2.crt", key: "").publicKeyHash()
        #expect(
          shown.output.contains(hash.map { String(format: "%02x", $0) }.joined()), "\(shown)")
        let valid = try connect(node, files(cluster, "node2") + ["-ign_eof"])
        #expect(valid.contains("TLSv1.3") && !valid.contains("alert"), "\(valid)")
        // The verification cannot decode a signature with SHA-224. It must not take the next
        // certificate, which everybody can see, for the client's.
        let (key, own) = (cluster.directory + "/own.key", cluster.directory + "/own.crt")
        let made = try run(
          "/usr/bin/env",
          [
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-sha224", "-nodes", "-subj", "/CN=x", "-keyout", key, "-out", own,
          ])
        try #require(made.status == 0, "\(made)")
        let node2 = (cluster.pki ?? "") + "/node2.crt"
        for (arguments, reason) in [
          (
            ["-cert", own, "-key", key, "-cert_chain", node2, "-ign_eof"],
            "the certificate cannot be decoded"
          ),
          (["-ign_eof"], "the other side presented no certificate"),
          (
            files(cluster, "node2", pki: foreign) + ["-ign_eof"],
            "no trusted CA has issued the certificate"
          ),
          (files(cluster, "node2") + ["-tls1_2"], "does not support TLS 1.3"),
        ] {
          let output = try connect(node, arguments)
          #expect(output.contains("alert"), "\(arguments): \(output)")
          _ = try eventually("node 1 logs: \(reason)", seconds: 10) {
            node.logText.contains(reason) ? () : nil
          }
        }
        let plain = try HTTPConnection(node.peer, timeoutMilliseconds: 2000)
        #expect(throws: (any Error).self) { try plain.request("GET", "/status") }
        _ = try eventually("node 1 logs the HTTP request", seconds: 10) {
          node.logText.contains("an HTTP request arrived at the peer listener") ? () : nil
        }
        #expect(
          try metric("auth_failures_total{mechanism=\"peer_certificate\"}", node) >= before + 5)
        let record = try await load(cluster, label: "tls", total: 60, clients: 6)
        try #require(record.others.isEmpty, "\(record.others.prefix(3))")
        try cluster.waitForAgreement()
      }
    }

    @Test func `clients use HTTPS, and plain HTTP is refused in words`() async throws {
      try await withCluster(hasTLS: true, isStarted: false) { cluster in
        let http = try #require(cluster.pki)
        for node in cluster.nodes {
          try node.start([
            "--set", "http.certificate=\(http)/node\(node.number)-http.crt", "--set",
            "http.key=\(http)/node\(node.number)-http.key",
          ])
        }
        let node = cluster.nodes[0]
        // One address is enough: the members announce theirs with https.
        let trusted = [
          "--node", "https://127.0.0.1:\(node.httpPort)", "--ca", http + "/client-ca.crt",
        ]
        _ = try eventually("all nodes answer over HTTPS", seconds: 30) {
          let status = try run("syncpay", ["status"] + trusted)
          return status.status == 0 && status.output.contains("node3") ? () : nil
        }
        let paid = try run(
          "syncpay", ["pay", "--from", "alice", "--to", "bob", "--amount", "12.50"] + trusted)
        #expect(paid.status == 0, "\(paid)")
        let plain = try HTTPConnection(node.endpoint, timeoutMilliseconds: 3000)
          .request("GET", "/readyz")
        #expect(plain.status == 400 && plain.json["code"].string == "tls_required", "\(plain)")
        let typed = try run("syncpay", ["status", "--node", "http://127.0.0.1:\(node.httpPort)"])
        #expect(typed.output.contains("accepts only HTTPS"), "\(typed)")
        let untrusted = try run(
          "syncpay", ["status", "--node", "https://127.0.0.1:\(node.httpPort)"])
        #expect(untrusted.status == 2 && untrusted.output.contains("--ca"), "\(untrusted)")
        let old = try run(
          "/usr/bin/env",
          [
            "timeout", "5", "openssl", "s_client", "-connect", "127.0.0.1:\(node.httpPort)",
            "-tls1_2",
          ])
        #expect((old.output + old.errors).contains("alert"), "\(old)")
      }
    }

    @Test func `clients present certificates, and a socket alone changes the cluster`() async throws
    {
      try await withCluster(hasTLS: true, isStarted: false) { cluster in
        let pki = try #require(cluster.pki)
        try Cluster.pki(["issue", pki, "--client", "shop"])
        let foreign = cluster.directory + "/foreign"
        try Cluster.pki(["init", foreign, "--cluster", "e2e"])
        try Cluster.pki(["issue", foreign, "--client", "shop"])
        func socket(_ node: TestNode) -> String { "\(cluster.directory)/\(node.name).sock" }
        for node in cluster.nodes {
          let settings = [
            "http.certificate=\(pki)/node\(node.number)-http.crt",
            "http.key=\(pki)/node\(node.number)-http.key", "http.client_ca=\(pki)/client-ca.crt",
            "admin.socket=\(socket(node))",
          ]
          try node.start(settings.flatMap { ["--set", $0] })
        }
        let node = cluster.nodes[0]
        let url = ["--node", "https://127.0.0.1:\(node.httpPort)", "--ca", pki + "/client-ca.crt"]
        func client(_ pki: String) -> [String] {
          url + ["--cert", pki + "/client-shop.crt", "--key", pki + "/client-shop.key"]
        }
        let payment = ["pay", "--from", "alice", "--to", "bob", "--amount", "12.50"]
        _ = try eventually("a client with a certificate pays", seconds: 30) {
          try run("syncpay", payment + client(pki)).status == 0 ? () : nil
        }
        let without = try run("syncpay", payment + url)
        #expect(without.status != 0 && "\(without)".contains("certificate_required"), "\(without)")
        let other = try run("syncpay", payment + client(foreign))
        #expect(other.status != 0 && "\(other)".contains("certificate_refused"), "\(other)")
        let alive = try run(
          "/usr/bin/env",
          [
            "curl", "-sS", "--cacert", pki + "/client-ca.crt",
            "https://127.0.0.1:\(node.httpPort)/livez",
          ])
        #expect(alive.output.contains("ok"), "\(alive)")
        // Even with a certificate, only the socket changes the cluster.
        let rule = ["policy", "set", "segment.bytes", "131072"]
        let remote = try run("syncpay", rule + client(pki))
        #expect(remote.status == 1 && remote.errors.contains("admin.socket"), "\(remote)")
        let local = try run("syncpay", rule + ["--node", "unix:" + socket(node)])
        #expect(local.status == 0, "\(local)")
        let attributes = try FileManager.default.attributesOfItem(atPath: socket(node))
        #expect((attributes[.posixPermissions] as? Int).map { $0 & 0o007 } == 0)
        // A killed node leaves its socket behind, and replaces it.
        node.kill()
        try #require(FileManager.default.fileExists(atPath: socket(node)))
      }
    }

    @Test func `a node ends if its administration socket cannot be opened`() async throws {
      try await withCluster(nodes: 2, isStarted: false) { cluster in
        let (first, second) = (cluster.nodes[0], cluster.nodes[1])
        let missing = cluster.directory + "/missing/admin.sock"
        try first.start(["--set", "admin.socket=" + missing])
        #expect(try first.wait() == 1)
        #expect(first.logText.contains("cannot listen on " + missing), "\(first.logText)")
        let shared = cluster.directory + "/admin.sock"
        for node in [first, second] {
          try node.start(["--set", "admin.socket=" + shared])
          guard node === first else { continue }
          _ = try eventually("the socket exists", seconds: 20) {
            FileManager.default.fileExists(atPath: shared) ? () : nil
          }
        }
        #expect(try second.wait() == 1)
        #expect(second.logText.contains("another process listens there"), "\(second.logText)")
        let paid = try run(
          "syncpay",
          [
            "pay", "--from", "a", "--to", "b", "--amount", "1", "--node", "unix:" + shared,
            "--timeout", "3",
          ])
        #expect(paid.status != 0 && "\(paid)".contains("payments_elsewhere"), "\(paid)")
      }
    }

    @Test func `certificates and their authority are replaced under load`() async throws {
      try await withCluster(hasTLS: true) { cluster in
        let pki = try #require(cluster.pki)
        let payments = Task.detached {
          try await load(cluster, label: "rotation", total: 2500, clients: 2)
        }
        /// Waits until every node has read its files again since `before` lines of this kind.
        func reloaded(_ before: [Int]) throws {
          try eventually("all nodes use the new files", seconds: 20) {
            zip(reloads(), before).allSatisfy(>) ? () : nil
          }
        }
        func reloads() -> [Int] {
          cluster.nodes.map {
            $0.logText.components(separatedBy: "certificate files were replaced").count
          }
        }
        let new = cluster.directory + "/new"
        try Cluster.pki(["init", new, "--cluster", "e2e"])
        let authorities = try [pki, new].map {
          try String(contentsOfFile: $0 + "/peer-ca.crt", encoding: .utf8)
        }
        func trust(_ text: String) throws {
          try text.write(toFile: pki + "/peer-ca.crt", atomically: true, encoding: .utf8)
        }
        var before = reloads()
        try trust(authorities.joined())
        try reloaded(before)
        before = reloads()
        for node in cluster.nodes {
          try Cluster.pki(["issue", new, "\(node.number)"])
          for ending in ["key", "crt"] {
            let text = try String(
              contentsOfFile: "\(new)/node\(node.number).\(ending)", encoding: .utf8)
            try text.write(
              toFile: "\(pki)/node\(node.number).\(ending)", atomically: true, encoding: .utf8)
          }
        }
        try reloaded(before)
        before = reloads()
        try trust(authorities[1])
        try reloaded(before)
        let record = try await payments.value
        try #require(record.others.isEmpty, "\(record.others.prefix(3))")
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
      }
    }

    @Test func `a running cluster is changed to TLS by restarting its nodes`() async throws {
      try await withCluster { cluster in
        let pki = cluster.directory + "/pki"
        try Cluster.pki(["init", pki, "--cluster", "e2e"])
        for node in cluster.nodes { try Cluster.pki(["issue", pki, "\(node.number)"]) }
        for isInsecure in [true, false] {
          for node in cluster.nodes {
            node.signal(SIGTERM)
            try #require(try node.wait() == 0)
            let settings = [
              "certificate=\(pki)/node\(node.number).crt", "key=\(pki)/node\(node.number).key",
              "ca=\(pki)/peer-ca.crt", "insecure=\(isInsecure)",
            ]
            try node.start(settings.flatMap { ["--set", "peer." + $0] })
            try cluster.waitUntilReady(node)
            let record = try await load(
              cluster, label: "\(isInsecure)-\(node.number)", total: 30, clients: 3)
            try #require(record.others.isEmpty, "\(record.others.prefix(3))")
          }
        }
        for node in cluster.nodes { #expect(node.status()?["peer_tls"].string == "required") }
        try cluster.waitForAgreement()
      }
    }
  }
}
