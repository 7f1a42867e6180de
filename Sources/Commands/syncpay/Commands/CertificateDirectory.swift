import TerminalKit
import Certificates
import HostFiles
import PlainText
import SegmentLog
import X509

/// The directory of a cluster's authorities, with their certificates and keys, and those that they
/// issued.
struct CertificateDirectory {
  /// One of the two authorities. They are separate, so that no client's certificate can open a
  /// connection between nodes.
  enum Authority: String, CaseIterable {
    /// Issues the certificates for connections between nodes.
    case peers = "peer-ca"
    /// Issues the certificates for connections with clients.
    case clients = "client-ca"
  }

  let path: String

  private func file(_ name: String) -> String { "\(path)/\(name)" }

  func certificatePath(_ name: String) -> String { file("\(name).crt") }
  func keyPath(_ name: String) -> String { file("\(name).key") }

  /// Reads an authority, and the name of its cluster.
  func read(
    _ authority: Authority
  ) throws(CommandFailure) -> (authority: CertificateAuthority, cluster: String) {
    guard let read = CertificateAuthority(try pair(authority.rawValue)),
      case .authority(let cluster, _)? = read.own.certificate.party
    else {
      throw CommandFailure(
        .refused,
        "\(certificatePath(authority.rawValue)) is not the certificate of a cluster's CA.")
    }
    return (read, cluster)
  }

  /// Whether a certificate with this name exists.
  func holds(_ name: String) throws(CommandFailure) -> Bool { try names().contains("\(name).crt") }

  private func names() throws(CommandFailure) -> [String] {
    do { return try PosixFileSystem().listIfPresent(path) ?? [] } catch {
      throw CommandFailure(.refused, "\(error).")
    }
  }

  /// Reads a certificate and its key.
  func pair(_ name: String) throws(CommandFailure) -> CertifiedKey {
    let certificate = try Self.text(certificatePath(name))
    guard let pair = CertifiedKey(certificatePEM: certificate, keyPEM: try Self.text(keyPath(name)))
    else {
      throw CommandFailure(
        .refused, "\(keyPath(name)) does not hold the key of \(certificatePath(name)).")
    }
    return pair
  }

  /// Writes a certificate and its key. `replaces`: whether existing files may be replaced.
  func write(_ pair: CertifiedKey, _ name: String, replaces: Bool = false) throws(CommandFailure) {
    let files = PosixFileSystem()
    if !replaces {
      let existing = try Set(names()).intersection(["\(name).crt", "\(name).key"])
      guard existing.isEmpty else {
        throw CommandFailure(
          .refused,
          existing.sorted().map(file).joined(separator: " and ")
            + (existing.count == 1 ? " already exists." : " already exist."))
      }
    }
    do throws(FileError) {
      try files.createDirectory(path)
      try files.replace(keyPath(name), with: Array(pair.keyPEM.utf8), isSecret: true)
      try files.replace(certificatePath(name), with: Array(pair.certificatePEM.utf8))
    } catch {
      throw CommandFailure(.refused, "\(error).")
    }
  }

  static func text(_ path: String) throws(CommandFailure) -> String {
    do { return String(decoding: try GivenFiles().content(path), as: UTF8.self) } catch {
      throw CommandFailure(.refused, "\(error).")
    }
  }
}
