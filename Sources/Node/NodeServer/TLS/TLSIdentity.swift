import Bytes
package import Certificates
import HostFiles
import NIOCore
import NIOSSL
package import SegmentLog
import Synchronization
import X509

/// The files of a certificate, its key and the trusted authorities, all in PEM (RFC 7468).
package struct TLSFiles: Hashable, Sendable {
  /// The certificate, then those of intermediate authorities, if any.
  package var certificate: String
  /// The private key.
  package var key: String
  /// The certificates of the trusted authorities; nil if the other side needs no certificate.
  package var authorities: String?
  /// Whether the other side may present no certificate although there are authorities.
  package var isPeerOptional = false
}

/// Why the files of a certificate cannot be used.
package enum TLSFileProblem: Error, CustomStringConvertible {
  /// A file cannot be read.
  case file(FileError)
  /// A file has no usable certificate or key.
  case content(path: String, PEMError)
  /// A new certificate is not valid now, and the one in use is.
  case notValidNow(path: String, CertificateRefusal)
  /// The TLS library refuses the certificate or the key.
  case refused(TLSFiles, reason: String)
  /// The certificate identifies another party than this node.
  case otherParty(path: String, CertificateParty?)
  /// The key file has no private key that belongs to the certificate.
  case otherKey(TLSFiles)

  /// The error message for the operator.
  package var description: String {
    switch self {
    case .file(let error): "\(error)"
    case .content(let path, let problem): "\(path) \(problem)"
    case .notValidNow(let path, let refusal): "\(path): \(refusal)"
    case .refused(let files, let reason):
      "\(files.certificate) and \(files.key) cannot be used for TLS 1.3: \(reason)"
    case .otherParty(let path, let party):
      "\(path) identifies \(party.map { "\($0)" } ?? "nobody"): node.id and cluster.name must be"
        + " those of the certificate"
    case .otherKey(let files):
      "\(files.key) does not hold the private key of the certificate in \(files.certificate)"
    }
  }
}

/// This node's certificate for one kind of connection, and the authorities that it trusts there.
///
/// The files can be replaced while the node runs. New connections then use the new ones, and open
/// connections continue.
final class TLSIdentity: Sendable {
  /// One state of the files.
  struct Content: Sendable {
    /// This node's own certificate.
    let certificate: Certificate
    /// When it, the authority that issued it, or the last trusted authority expires, whichever is
    /// first, seconds since 1970.
    let end: Int64
    /// SHA-256 of its public key.
    let publicKeyHash: Digest256
    /// For the handshakes of both sides.
    let context: NIOSSLContext
    /// Trusts the authorities.
    let verifier: CertificateVerifier
    fileprivate let digest: Digest256
  }

  let files: TLSFiles
  /// The party that the certificate must identify; nil if it may identify any.
  private let party: CertificateParty?
  private let content: Mutex<Content>

  /// The content of the files when they were last read.
  var current: Content { content.withLock { $0 } }

  /// Reads the files. `party`: the party that the certificate must identify; nil for any.
  init(_ files: TLSFiles, of party: CertificateParty? = nil) throws(TLSFileProblem) {
    self.files = files
    self.party = party
    content = Mutex(try Self.content(of: Self.bytes(of: files), files, party))
  }

  /// Reads the files again. Returns whether they have changed. After an error the last content
  /// stays in use. `now`: the time in seconds since 1970, at which a valid certificate is replaced
  /// only by a valid one.
  func reload(at now: Int64? = nil) throws(TLSFileProblem) -> Bool {
    let bytes = try Self.bytes(of: files)
    guard Self.digest(bytes) != current.digest else { return false }
    let new = try Self.content(of: bytes, files, party)
    let start = new.certificate.validity.lowerBound
    if let now, current.certificate.validity.lowerBound <= now, now <= current.end {
      guard now <= new.end else { throw .notValidNow(path: files.certificate, .expired(new.end)) }
      guard start <= now else { throw .notValidNow(path: files.certificate, .notYetValid(start)) }
    }
    content.withLock { $0 = new }
    return true
  }

  /// The bytes of the certificate, the key and, if any, the authorities.
  private static func bytes(of files: TLSFiles) throws(TLSFileProblem) -> [[UInt8]] {
    var all: [[UInt8]] = []
    for path in [files.certificate, files.key] + (files.authorities.map { [$0] } ?? []) {
      do throws(FileError) { all.append(try PosixFileSystem().content(path)) } catch {
        throw .file(error)
      }
    }
    return all
  }

  private static func digest(_ all: [[UInt8]]) -> Digest256 {
    let whole = Array(all.joined(separator: [0]))
    return Digest256Hasher.digest(whole.span.bytes)
  }

  private static func content(
    of all: [[UInt8]], _ files: TLSFiles, _ party: CertificateParty?
  ) throws(TLSFileProblem) -> Content {
    func read<Value>(
      _ position: Int, _ path: String, _ read: (String) throws(PEMError) -> Value
    ) throws(TLSFileProblem) -> Value {
      do { return try read(String(decoding: all[position], as: UTF8.self)) } catch {
        throw .content(path: path, error)
      }
    }
    let presented = try read(0, files.certificate, Certificate.read)
    let (chain, own) = (presented.map(\.0), presented[0].0)
    guard party == nil || own.party == party else {
      throw .otherParty(path: files.certificate, own.party)
    }
    let trusted = try files.authorities.map { path throws(TLSFileProblem) in
      try read(2, path, Certificate.read)
    }
    let roots = trusted?.map(\.0) ?? []
    let key = try read(1, files.key, Certificate.PrivateKey.read)
    guard key.0.publicKey == own.publicKey else { throw .otherKey(files) }
    let context: NIOSSLContext
    do {
      context = try Self.context(
        chain: presented.map(\.der), key: Array(key.pem.utf8), roots: trusted?.map(\.der),
        isOptional: files.isPeerOptional)
    } catch {
      throw .refused(files, reason: "\(error)")
    }
    return Content(
      certificate: own,
      end: min(
        own.end(issuedBy: chain.dropFirst() + roots),
        roots.map(\.validity.upperBound).max() ?? .max),
      publicKeyHash: own.publicKeyHash, context: context,
      verifier: CertificateVerifier(roots: roots), digest: digest(all))
  }

  /// A context for TLS 1.3. With `roots` the other side is asked for a certificate. NIOSSL does not
  /// verify it, because it would use the host's clock: each connection has a callback for that.
  private static func context(
    chain: [[UInt8]], key: [UInt8], roots: [[UInt8]]?, isOptional: Bool
  ) throws -> NIOSSLContext {
    func decoded(_ all: [[UInt8]]) throws -> [NIOSSLCertificate] {
      try all.map { try NIOSSLCertificate(bytes: $0, format: .der) }
    }
    var configuration = TLSConfiguration.makeServerConfiguration(
      certificateChain: try decoded(chain).map { .certificate($0) },
      privateKey: .privateKey(try NIOSSLPrivateKey(bytes: key, format: .pem)))
    if let roots {
      configuration.trustRoots = .certificates(try decoded(roots))
      configuration.certificateVerification =
        isOptional ? .optionalVerification : .noHostnameVerification
    }
    // The library's default lacks Ed25519 and P-521.
    configuration.verifySignatureAlgorithms = [
      .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
      .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512,
    ]
    configuration.minimumTLSVersion = .tlsv13
    // A peer that is gone does not answer the end of the connection.
    configuration.shutdownTimeout = .milliseconds(100)
    return try NIOSSLContext(configuration: configuration)
  }
}
