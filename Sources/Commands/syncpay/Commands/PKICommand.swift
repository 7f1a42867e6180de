import TerminalKit
import SyncpayClient
import ArgumentParser
import Certificates
import Bytes
import Glibc
import HybridTime
import PlainText
import X509

/// `syncpay pki`: certificates for TLS.
struct PKICommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pki",
    abstract: "Make the certificates for TLS between nodes, and with clients.",
    discussion: Help.text(
      example: "syncpay pki init pki --cluster payments && syncpay pki issue pki 1",
      """
      'init' creates the CAs of one cluster, 'issue' the certificates of one node. The CAs' keys \
      are needed only to issue and renew: keep them away from the nodes.

      Exit codes: 0 done; 1 a file cannot be read or written, or already exists; 64 invalid \
      command line.
      """,
      page: "Security"),
    subcommands: [PKIInit.self, PKIIssue.self, PKIRenew.self, PKIShow.self])

  /// The usual validity of authorities, and of the certificates that they issue.
  static let authorityDays: Int = 3650
  static let nodeDays: Int = 365

  /// The present second, since 1970.
  static var now: Int64 { Int64(time(nil)) }

  /// The validity of a new certificate. It begins an hour ago, because clocks differ.
  static func validity(days: Int) -> ClosedRange<Int64> {
    let now = now
    return now - 3600...now + Int64(days) * 86_400
  }

  /// The same for a certificate that `authority` issues. It does not outlive the authority.
  static func validity(
    days: Int, of authority: CertificateAuthority
  ) throws(CommandFailure) -> ClosedRange<Int64> {
    let (wanted, limit) = (validity(days: days), authority.own.certificate.validity.upperBound)
    guard limit > now else {
      throw CommandFailure(
        .refused, "the CA has expired: create a new one in another directory (pki init).")
    }
    return wanted.lowerBound...min(wanted.upperBound, limit)
  }

  static func checkDays(_ days: Int) throws {
    guard (1...36_500).contains(days) else {
      throw ValidationError("--days must be 1 to 36500.")
    }
  }

  /// Creates a certificate, writes it with its key, and prints a line about it. The certificate
  /// library fails only for names that no certificate can hold.
  static func write(
    _ name: String, to files: CertificateDirectory, replaces: Bool = false,
    _ issue: () throws -> CertifiedKey
  ) throws(CommandFailure) {
    let pair: CertifiedKey
    do { pair = try issue() } catch let failure as CommandFailure { throw failure } catch {
      throw CommandFailure(.usage, "a certificate cannot hold this name: \(error)")
    }
    try files.write(pair, name, replaces: replaces)
    Terminal.line("\(files.certificatePath(name)): \(pair.certificate.text)")
  }
}

/// `syncpay pki init`.
struct PKIInit: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Create the CAs of a cluster.",
    discussion: Help.text(
      example: "syncpay pki init pki --cluster payments",
      """
      Every node needs peer-ca.crt, and every client that uses https needs client-ca.crt. Only \
      'issue' and 'renew' need the two keys.
      """,
      page: "Security"))

  @Argument(help: "The directory of the CAs' files; created if missing.")
  var directory: String

  @Option(help: "The cluster's name, as in the setting cluster.name.")
  var cluster = "syncpay"

  @Option(help: "For how many days the CAs are valid.")
  var days = PKICommand.authorityDays

  func validate() throws {
    try PKICommand.checkDays(days)
    guard !cluster.isEmpty else { throw ValidationError("--cluster must not be empty.") }
  }

  func perform() async throws {
    let files = CertificateDirectory(path: directory)
    for authority in CertificateDirectory.Authority.allCases {
      try PKICommand.write(authority.rawValue, to: files) {
        try CertificateAuthority(
          cluster: cluster, name: "\(authority)", validity: PKICommand.validity(days: days)
        ).own
      }
    }
    Terminal.note("Keep the files \(directory)/*-ca.key secret, and away from the nodes.")
  }
}

/// For whom a certificate is: a node or a client.
struct CertificateHolder: ParsableArguments {
  @Argument(help: "The node's number.")
  var number: UInt16?

  @Option(help: "A client's name, instead of a node's number: letters, digits, '-', '_' and '.'.")
  var client: String?

  func validate() throws {
    guard (number == nil) != (client == nil) else {
      throw ValidationError("Specify a node's number, or --client with a name.")
    }
    guard number != 0 else { throw ValidationError("A node's number is at least 1.") }
    guard let client else { return }
    let isName = client.utf8.allSatisfy { byte in
      "-_.".utf8.contains(byte) || Character(Unicode.Scalar(byte)).isLetter
        || Character(Unicode.Scalar(byte)).isNumber
    }
    guard isName, client.utf8.allSatisfy({ $0 < 0x80 }), (1...64).contains(client.utf8.count) else {
      throw ValidationError("'\(client.printable)' is not a client's name.")
    }
  }

  var isClient: Bool { client != nil }

  /// Names of the files, without their endings, with the authority that issues the certificate.
  var names: [(CertificateDirectory.Authority, String)] {
    if let client { return [(.clients, "client-\(client)")] }
    return [(.peers, "node\(number ?? 0)"), (.clients, "node\(number ?? 0)-http")]
  }

  func party(in cluster: String) -> CertificateParty {
    if let client { return .client(cluster: cluster, name: client) }
    return .node(cluster: cluster, number: number ?? 0)
  }
}

/// `syncpay pki issue`.
struct PKIIssue: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "issue",
    abstract: "Create the certificates and keys of a node.",
    discussion: Help.text(
      example: "syncpay pki issue pki 1 --host 10.0.0.1 --host node1.example.net",
      """
      Copy nodeN.crt, nodeN.key and peer-ca.crt to the node, and name them in its settings \
      peer.certificate, peer.key and peer.ca.

      With --host also nodeN-http.crt and nodeN-http.key, for its settings http.certificate and \
      http.key. Clients then use https and trust client-ca.crt.

      With --client instead of a number: client-NAME.crt and client-NAME.key, for a client of \
      nodes that require certificates (http.client_ca).
      """,
      page: "Security"))

  @Argument(help: "The directory that 'pki init' created.")
  var directory: String

  @OptionGroup var holder: CertificateHolder

  @Option(
    name: .customLong("host"),
    help: ArgumentHelp(
      "Host name or IP address at which clients reach the node. Repeatable.", valueName: "host"))
  var hosts: [String] = []

  @Option(help: "For how many days the certificates are valid.")
  var days = PKICommand.nodeDays

  func validate() throws {
    try PKICommand.checkDays(days)
    guard !holder.isClient || hosts.isEmpty else {
      throw ValidationError("--host is for nodes, not for --client.")
    }
  }

  func perform() async throws {
    let files = CertificateDirectory(path: directory)
    for (authority, name) in holder.names
    where authority == .peers || holder.isClient || !hosts.isEmpty {
      let (issuer, cluster) = try files.read(authority)
      try PKICommand.write(name, to: files) {
        try issuer.issue(
          holder.party(in: cluster), hosts: authority == .clients ? hosts : [],
          validity: try PKICommand.validity(days: days, of: issuer))
      }
    }
  }
}

/// `syncpay pki renew`.
struct PKIRenew: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "renew",
    abstract: "Replace the certificates and keys of a node by new ones.",
    discussion: Help.text(
      example: "syncpay pki renew pki 1",
      "Copy the files to the node. It uses them within some seconds, without a restart.",
      page: "Security"))

  @Argument(help: "The directory that 'pki init' created.")
  var directory: String

  @OptionGroup var holder: CertificateHolder

  @Option(help: "For how many days the new certificates are valid.")
  var days = PKICommand.nodeDays

  func validate() throws { try PKICommand.checkDays(days) }

  func perform() async throws {
    let files = CertificateDirectory(path: directory)
    for (authority, name) in holder.names {
      if authority == .clients, !holder.isClient, try !files.holds(name) { continue }
      let (issuer, old) = (try files.read(authority).authority, try files.pair(name))
      try PKICommand.write(name, to: files, replaces: true) {
        try issuer.renew(
          old.certificate, validity: try PKICommand.validity(days: days, of: issuer))
      }
    }
  }
}

/// `syncpay pki show`.
struct PKIShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show",
    abstract: "Show whom certificates identify, and until when they are valid.",
    discussion: Help.text(
      example: "syncpay pki show pki/*.crt",
      page: "Security"))

  @Argument(help: "Files with certificates in PEM format; '-' is standard input.")
  var files: [String]

  @Option(help: "Output format: table or json.")
  var format = OutputFormat.table

  func perform() async throws {
    var table = TextTable([
      .init("file"), .init("identifies"), .init("valid until"), .init("days left", .right),
      .init("public key (SHA-256)"),
    ])
    for path in files {
      guard let list = Certificate.list(pem: try CertificateDirectory.text(path)), !list.isEmpty
      else {
        throw CommandFailure(.refused, "\(path) holds no certificate in PEM format.")
      }
      for certificate in list {
        let days = (certificate.validity.upperBound - PKICommand.now) / 86_400
        guard format == .json else {
          table.add([
            path, certificate.partyText, certificate.endText, "\(days)",
            certificate.publicKeyHash.hexadecimal,
          ])
          continue
        }
        let object: JSONDocument = [
          "file": .string(path),
          "identifies": certificate.party.map { .string($0.uri) } ?? .null,
          "valid_from": .number("\(certificate.validity.lowerBound)"),
          "valid_until": .number("\(certificate.validity.upperBound)"),
          "days_left": .number("\(days)"),
          "public_key_sha256": .string(certificate.publicKeyHash.hexadecimal),
        ]
        Terminal.data(object.description)
      }
    }
    if format == .table { Terminal.show(table) }
  }
}

extension Certificate {
  fileprivate var partyText: String { party.map { "\($0)" } ?? "no node or client" }

  /// The last second of the validity; the year 9999 and others beyond nanoseconds are shown as the
  /// last possible time.
  fileprivate var endText: String {
    let (end, isTooLate) = validity.upperBound.multipliedReportingOverflow(by: 1_000_000_000)
    return TimeText.text(nanoseconds: isTooLate ? .max : end, decimals: 0)
  }

  /// The certificate in one line.
  fileprivate var text: String { "\(partyText), valid until \(endText)" }
}
