import SegmentLog
import Certificates
import LedgerRecords
import PlainText
import SyncpayClient
import TerminalKit

/// The files of a cluster that has TLS, required authentication and strict rules from its start.
struct NewCluster {
  struct File {
    let folder: String
    let name: String
    let text: String
    var isSecret: Bool = false
  }

  static let operatorFolder: String = "operator"
  private static let settingsFolder: String = "/etc/syncpay"
  private static let httpPort: Int = 5001
  private static let peerPort: Int = 6001

  let name: String
  let hosts: [String]
  /// Further names under which clients reach the nodes.
  let services: [String]

  /// Creates new keys and certificates. `root` is the absolute path that the folders will have.
  func files(at root: String) throws -> [File] {
    var random = SystemRandomNumberGenerator()
    let key = APIKeyText(using: &random)
    let peers: CertificateAuthority = try authority(.peers)
    let clients: CertificateAuthority = try authority(.clients)
    let own: String = Self.operatorFolder
    let peersName: String = CertificateDirectory.Authority.peers.rawValue
    let clientsName: String = CertificateDirectory.Authority.clients.rawValue
    var files: [File] = [
      File(folder: own, name: "operator.key", text: key.text + "\n", isSecret: true),
      File(folder: own, name: "operator.hash", text: FirstKey(key).text + "\n"),
      File(
        folder: own, name: "env", text: variables(key, ca: "\(root)/\(own)/\(clientsName).crt"),
        isSecret: true),
    ]
    func add(_ pair: CertifiedKey, _ name: String, to folders: String...) {
      for folder in folders {
        files.append(File(folder: folder, name: name + ".crt", text: pair.certificatePEM))
        files.append(File(folder: folder, name: name + ".key", text: pair.keyPEM, isSecret: true))
      }
    }
    add(peers.own, peersName, to: own)
    add(clients.own, clientsName, to: own)
    let validity: ClosedRange<Int64> = PKICommand.validity(days: PKICommand.nodeDays)
    for (number, host) in zip(1..., hosts) {
      // The operator keeps a copy of each pair, because `syncpay pki renew` reads it.
      let party = CertificateParty.node(cluster: name, number: UInt16(number))
      add(try peers.issue(party, hosts: [], validity: validity), "node\(number)", to: own, host)
      add(
        try clients.issue(party, hosts: [host] + services, validity: validity),
        "node\(number)-http", to: own, host)
      files.append(File(folder: host, name: peersName + ".crt", text: peers.own.certificatePEM))
      let document: JSONDocument = settings(of: number, firstKey: FirstKey(key))
      files.append(File(folder: host, name: "syncpayd.json", text: document.pretty() + "\n"))
    }
    return files
  }

  private func authority(_ kind: CertificateDirectory.Authority) throws -> CertificateAuthority {
    try CertificateAuthority(
      cluster: name, name: "\(kind)", validity: PKICommand.validity(days: PKICommand.authorityDays))
  }

  private func settings(of number: Int, firstKey: FirstKey) -> JSONDocument {
    func path(_ file: String) -> JSONDocument { .string("\(Self.settingsFolder)/\(file)") }
    let members: [JSONDocument] = zip(1..., hosts).map {
      .string("\($0)=\(NodeAddress(host: $1, port: Self.peerPort).authority)")
    }
    let everywhere: JSONDocument = hosts[number - 1].contains(":") ? "::" : "0.0.0.0"
    return [
      "node": [
        "id": .number("\(number)"), "data_directory": .string("/var/lib/syncpay/\(dataName)"),
      ],
      "cluster": [
        "name": .string(name), "members": .array(members), "bind_host": everywhere,
        "may_found": .bool(true), "first_rules": "strict", "first_key": .string(firstKey.text),
      ],
      "peer": [
        "certificate": path("node\(number).crt"), "key": path("node\(number).key"),
        "ca": path("peer-ca.crt"),
      ],
      "http": [
        "host": everywhere, "port": .number("\(Self.httpPort)"), "authentication": "required",
        "certificate": path("node\(number)-http.crt"), "key": path("node\(number)-http.key"),
      ],
      "admin": ["socket": "/run/syncpay/admin.sock"],
    ]
  }

  /// The node that the Debian package starts by itself already uses `data`.
  private var dataName: String { name == "data" ? "data-cluster" : name }

  private func variables(_ key: APIKeyText, ca: String) -> String {
    let urls: [String] = (services.isEmpty ? hosts : services).map {
      "https://\(NodeAddress(host: $0, port: Self.httpPort).authority)"
    }
    return [("NODES", urls.joined(separator: ",")), ("CA", ca), ("API_KEY", key.text)]
      .map { "export SYNCPAY_\($0)=\(OtherVersion.shellWord($1))\n" }.joined()
  }

  func nextSteps(in root: String) -> String {
    let folder: String = OtherVersion.shellWord(root)
    return """
      The cluster \(name) is written. Keep \(root)/\(Self.operatorFolder) secret, and off the hosts.

      1. Install the package on each host, copy its files, and start its node:

         for host in \(hosts.joined(separator: " ")); do
           tar -C \(folder)/$host -c --owner=root --group=syncpay --mode=u=rwX,g=rX . |
             ssh root@$host 'tar -C \(Self.settingsFolder) -x && systemctl restart syncpayd'
         done

      2. When all nodes run, check the cluster, and give your application a key:

         . \(root.hasPrefix("/") ? "" : "./")\(folder)/\(Self.operatorFolder)/env
         syncpay doctor
         syncpay access set shop pay=shop read:balance=shop
         syncpay keys create shop

      For backups, monitoring, Docker and Kubernetes, run: syncpay manual Deploy
      """
  }
}
