import Bytes
import Crypto
import FoundationEssentials
import Glibc
import SwiftASN1
package import X509

/// A certificate with its private key.
package struct CertifiedKey: Sendable {
  /// The certificate.
  package let certificate: Certificate
  /// The private key.
  package let key: Certificate.PrivateKey

  /// Reads both from PEM files (RFC 7468). Nil if one is malformed, or if they do not match.
  package init?(certificatePEM: String, keyPEM: String) {
    guard let certificate = Certificate.list(pem: certificatePEM)?.first,
      let key = try? Certificate.PrivateKey.read(pem: keyPEM).0,
      key.publicKey == certificate.publicKey
    else { return nil }
    (self.certificate, self.key) = (certificate, key)
  }

  fileprivate init(_ certificate: Certificate, _ key: Certificate.PrivateKey) {
    (self.certificate, self.key) = (certificate, key)
  }

  /// The certificate as a PEM file, which ends with a newline.
  package var certificatePEM: String { Self.text { try certificate.serializeAsPEM() } }
  /// The private key as a PEM file, which ends with a newline. Keep it secret.
  package var keyPEM: String { Self.text { try key.serializeAsPEM() } }

  private static func text(_ document: () throws -> PEMDocument) -> String {
    guard let document = try? document() else {
      preconditionFailure("a decoded certificate and its key can be encoded")
    }
    return document.pemString + "\n"
  }
}

/// An authority that issues certificates for the nodes or clients of a cluster.
///
/// All keys are ECDSA over P-256, which every TLS library supports.
package struct CertificateAuthority: Sendable {
  /// The authority's own certificate and key.
  package let own: CertifiedKey

  /// An authority with this certificate and key. Nil if the certificate is not an authority's.
  package init?(_ own: CertifiedKey) {
    guard case .isCertificateAuthority? = try? own.certificate.extensions.basicConstraints else {
      return nil
    }
    self.own = own
  }

  /// Creates an authority of a cluster, with a new key and a certificate that it signs itself.
  /// `name`: what it is for. `validity`: seconds since 1970.
  package init(cluster: String, name: String, validity: ClosedRange<Int64>) throws {
    let party = CertificateParty.authority(cluster: cluster, name: name)
    let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
    let subject = try DistinguishedName { CommonName("\(party)") }
    own = CertifiedKey(
      try Self.certificate(
        for: key.publicKey, subject: subject, validity: validity, issuer: subject, issuerKey: key,
        Certificate.Extensions {
          Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
          Critical(KeyUsage(keyCertSign: true, cRLSign: true))
          SubjectKeyIdentifier(hash: key.publicKey)
          SubjectAlternativeNames([.uniformResourceIdentifier(party.uri)])
        }), key)
  }

  /// Issues a certificate with a new key: for both sides of a connection, but for a client only to
  /// open some. `hosts`: the DNS names and IP addresses at which the party listens. `validity`:
  /// seconds since 1970.
  package func issue(
    _ party: CertificateParty, hosts: [String] = [], validity: ClosedRange<Int64>
  ) throws -> CertifiedKey {
    let names =
      [GeneralName.uniformResourceIdentifier(party.uri)]
      + hosts.map { host in
        Self.addressBytes(host).map { .ipAddress(ASN1OctetString(contentBytes: $0[...])) }
          ?? .dnsName(host)
      }
    return try issue(
      subject: DistinguishedName { CommonName("\(party)") }, SubjectAlternativeNames(names),
      validity: validity)
  }

  /// Issues a certificate for the same party and hosts, with a new key. `validity`: seconds since
  /// 1970.
  package func renew(
    _ certificate: Certificate, validity: ClosedRange<Int64>
  ) throws -> CertifiedKey {
    try issue(
      subject: certificate.subject, certificate.alternativeNames ?? SubjectAlternativeNames(),
      validity: validity)
  }

  private func issue(
    subject: DistinguishedName, _ names: SubjectAlternativeNames, validity: ClosedRange<Int64>
  ) throws -> CertifiedKey {
    let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
    let isClient = if case .client? = names.party { true } else { false }
    let issuer = SubjectKeyIdentifier(hash: own.certificate.publicKey).keyIdentifier
    return CertifiedKey(
      try Self.certificate(
        for: key.publicKey, subject: subject, validity: validity,
        issuer: own.certificate.subject, issuerKey: own.key,
        Certificate.Extensions {
          Critical(BasicConstraints.notCertificateAuthority)
          Critical(KeyUsage(digitalSignature: true))
          try ExtendedKeyUsage(isClient ? [.clientAuth] : [.serverAuth, .clientAuth])
          SubjectKeyIdentifier(hash: key.publicKey)
          AuthorityKeyIdentifier(keyIdentifier: issuer)
          names
        }), key)
  }

  private static func certificate(
    for key: Certificate.PublicKey, subject: DistinguishedName, validity: ClosedRange<Int64>,
    issuer: DistinguishedName, issuerKey: Certificate.PrivateKey,
    _ extensions: Certificate.Extensions
  ) throws -> Certificate {
    try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key,
      notValidBefore: Date(timeIntervalSince1970: Double(validity.lowerBound)),
      notValidAfter: Date(timeIntervalSince1970: Double(validity.upperBound)),
      issuer: issuer, subject: subject, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: extensions, issuerPrivateKey: issuerKey)
  }

  /// The bytes of an IPv4 or IPv6 address; nil for any other text.
  private static func addressBytes(_ text: String) -> [UInt8]? {
    for (family, count) in [(AF_INET, 4), (AF_INET6, 16)] {
      var bytes = [UInt8](repeating: 0, count: count)
      if inet_pton(family, text, &bytes) == 1 { return bytes }
    }
    return nil
  }
}
