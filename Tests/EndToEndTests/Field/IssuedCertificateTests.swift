import Foundation
import Testing

extension EndToEnd {
  /// Certificates as other authorities issue them, made by OpenSSL.
  @Suite struct IssuedCertificates {
    /// `issue NAME ISSUER KEY SIGNING EXTENSION…` writes NAME.crt and NAME.key.
    private static let prelude = #"""
      p256='-algorithm ec -pkeyopt ec_paramgen_curve:P-256' p521=${p256/256/521}
      rsa='-algorithm rsa' ed='-algorithm ed25519'
      pss='-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest'
      authority=basicConstraints=critical,CA:true
      client=subjectAltName=URI:syncpay://e2e/client/shop server=subjectAltName=IP:127.0.0.1
      issue() {
        openssl genpkey $3 -out $1.key
        by="-CA $2.crt -CAkey $2.key"; [ $1 != $2 ] || by="-key $1.key"
        openssl req -new -key $1.key -subj /CN=$1 |
          openssl x509 -req $by $4 -days 30 -extfile <(printf '%s\n' "${@:5}") -out $1.crt
      } 2>/dev/null

      """#

    private func flags(_ cluster: Cluster, _ files: [String: String]) -> [String] {
      files.flatMap { ["--set", "http.\($0.key)=\(cluster.directory)/\($0.value)"] }
    }

    private func start(_ cluster: Cluster, _ files: [String: String]) throws {
      try cluster.nodes[0].start(flags(cluster, files))
      try eventually("the node is ready") {
        try #require(cluster.nodes[0].isRunning, "\(cluster.nodes[0].logText)")
        return try curl(cluster, "/readyz", "-k").contains(#""ok""#)
      }
    }

    private func curl(_ cluster: Cluster, _ path: String, _ options: String) throws -> String {
      try cluster.bash(
        "curl -s \(options) https://127.0.0.1:\(cluster.nodes[0].httpPort)\(path) || true")
    }

    @Test(arguments: [
      #"issue node root "$ed" "" $server"#, #"issue node root "$p521" "" $server"#,
      #"issue node root "$rsa" "$pss" $server"#,
      #"""
      issue node root "$p256" "" $server; openssl ecparam -name prime256v1 >both;
      openssl ec -in node.key >>both; mv both node.key
      """#,
      #"""
      issue node root "$p256" "" $server; cat node.crt node.key >both; cp both node.crt;
      mv both node.key
      """#,
      #"""
      issue node root "$rsa" "" $server; for f in node.crt node.key; do { head -1 $f;
      grep -v '^-' $f | base64 -d | base64 -w 76; tail -1 $f; } | sed 's/$/\r/' >wide;
      mv wide $f; done
      """#,
    ])
    func `syncpay reaches a node with this certificate`(issue: String) async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        try cluster.bash(Self.prelude + #"issue root root "$rsa" "" $authority; "# + issue)
        try start(cluster, ["certificate": "node.crt", "key": "node.key"])
        let address = "https://127.0.0.1:\(cluster.nodes[0].httpPort)"
        let asked = try run(
          "syncpay", ["balance", "--node", address, "--ca", cluster.directory + "/root.crt"])
        #expect(asked.status == 0, "\(asked)")
      }
    }

    @Test func `a client's chain is accepted, or refused for its true cause`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        try cluster.bash(
          Self.prelude + #"""
            issue root root "$rsa" "$pss" $authority; issue node root "$p256" "" $server
            issue middle root "$rsa" "$pss" $authority; issue plain root "$p256" "" $authority
            issue chained plain "$ed" "" $client; cat plain.crt >>chained.crt
            issue pss middle "$p521" "$pss" $client; cat middle.crt >>pss.crt
            issue critical root "$p256" "" ${client/=/=critical,} \#
            extendedKeyUsage=critical,clientAuth
            issue unknown root "$p256" "" $client 1.2.3.4=critical,ASN1:NULL
            issue serving root "$p256" "" $client extendedKeyUsage=critical,serverAuth
            issue salty root "$p256" "${pss/digest/max}" $client
            issue leaf root "$rsa" "$pss" basicConstraints=CA:false
            issue below leaf "$p256" "$pss" $client; cat leaf.crt >>below.crt
            mkdir other; cd other; issue root root "$rsa" "" $authority
            issue forged root "$p256" "$pss" $client; mv forged.* ..
            """#)
        try start(cluster, ["certificate": "node.crt", "key": "node.key", "client_ca": "root.crt"])
        for (name, said) in [
          ("chained", "balances"), ("pss", "balances"), ("critical", "balances"),
          ("unknown", "unknown critical extension 1.2.3.4"), ("serving", "for this purpose"),
          ("salty", "salt of another length"), ("forged", "no trusted CA"),
          ("below", "is invalid"),
        ] {
          // The second connection resumes the session, without a chain.
          let again = "https://127.0.0.1:\(cluster.nodes[0].httpPort)/get_ledger"
          let options = "-k -H 'Connection: close' --cert \(name).crt --key \(name).key \(again)"
          let answers = try curl(cluster, "/get_ledger", options)
          #expect(answers.components(separatedBy: #"{""#).count > 2, "\(name): \(answers)")
          #expect(answers.contains(said), "\(name): \(answers)")
          let refusalCount = answers.ranges(of: #""code""#).count
          #expect(refusalCount == (said == "balances" ? 0 : 2), "\(name): \(answers)")
        }
      }
    }

    @Test func `an expired certificate does not replace a valid one`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        try cluster.bash(
          Self.prelude
            + #"issue root root "$p256" "" $authority; issue node root "$p256" "" $server"#)
        try start(cluster, ["certificate": "node.crt", "key": "node.key"])
        try cluster.bash(
          """
          touch index; echo 01 >serial
          printf '[ca]\\ndefault_ca=own\\n[own]\\ndatabase=index\\nserial=serial\\n\
          policy=any\\n[any]\\nCN=supplied\\n' >ca.conf
          openssl req -new -key node.key -subj /CN=node -out node.csr
          openssl ca -batch -config ca.conf -cert root.crt -keyfile root.key -md sha256 -outdir . \
            -startdate 20200101000000Z -enddate 20200201000000Z -in node.csr -out node.crt
          """)
        try eventually("the node names the cause", seconds: 40) {
          cluster.nodes[0].logText.contains("the certificate expired at 2020-02-01")
        }
        #expect(try curl(cluster, "/ping", "--cacert root.crt").contains(#""ok""#))
      }
    }

    @Test(arguments: [
      ("rm node.crt", "ENOENT"), ("cp root.key node.key", "does not hold the private key"),
      ("cp node.crt node.key", "holds no private key"),
      ("openssl pkey -in root.key -aes128 -passout pass:word -out node.key", "encrypted"),
      ("openssl genpkey -algorithm ed448 -out node.key", "of another type"),
    ])
    func `the check of the settings reads the files`(change: String, said: String) async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        try cluster.bash(
          Self.prelude
            + #"issue root root "$p256" "" $authority; issue node root "$p256" "" $server; "#
            + change)
        let checked = try run(
          "syncpayd",
          ["--check", "--config", cluster.nodes[0].configuration]
            + flags(cluster, ["certificate": "node.crt", "key": "node.key"]))
        #expect(checked.status == 1 && checked.errors.contains(said), "\(checked)")
      }
    }
  }
}
