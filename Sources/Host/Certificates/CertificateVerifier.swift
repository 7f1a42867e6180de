package import Bytes
import FoundationEssentials
import SwiftASN1
@_spi(DisableValidityCheck) package import X509

/// Why a certificate is refused.
package enum CertificateRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  /// The other side presented no certificate.
  case missing
  /// It cannot be decoded.
  case malformed
  /// Too many certificates were presented with it.
  case chainTooLong
  /// No trusted authority has issued it.
  case unknownAuthority
  /// It is signed with RSASSA-PSS, and no trusted authority's signature could be verified.
  case unverifiedPSS
  /// It has a critical extension with this identifier, whose meaning is unknown here.
  case criticalExtension(String)
  /// It, or an authority above it, expired at this time, seconds since 1970.
  case expired(Int64)
  /// It, or an authority above it, is valid only from this time, seconds since 1970.
  case notYetValid(Int64)
  /// It may not be used for this purpose (RFC 5280 §4.2.1.12).
  case wrongPurpose
  /// It identifies no party, or more than one.
  case noParty
  /// It identifies a party that may not use it here.
  case otherParty(CertificateParty)
  /// It violates another rule of RFC 5280.
  case invalid(String)

  /// What is wrong with the certificate, as a part of a sentence.
  package var description: String {
    switch self {
    case .missing: "no certificate was presented"
    case .malformed: "the certificate cannot be decoded"
    case .chainTooLong: "too many certificates were presented"
    case .unknownAuthority: "no trusted CA has issued the certificate"
    case .unverifiedPSS:
      "no trusted CA has issued the certificate, or its RSA-PSS signature has another hash "
        + "than SHA-2 or a salt of another length than the hash"
    case .criticalExtension(let name): "the certificate has the unknown critical extension \(name)"
    case .expired(let time): "the certificate expired at \(Self.text(time))"
    case .notYetValid(let time): "the certificate is not valid before \(Self.text(time))"
    case .wrongPurpose: "the certificate may not be used for this purpose"
    case .noParty: "the certificate has no URI that identifies a node or client"
    case .otherParty(let party): "the certificate identifies \(party)"
    case .invalid(let reason): "the certificate is invalid: \(reason)"
    }
  }

  private static func text(_ seconds: Int64) -> String {
    Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601)
  }
}

/// Verifies certificates against trusted authorities (RFC 5280 §6) at a time that is known with an
/// error bound.
///
/// A certificate is refused for its time only if the whole interval is outside its validity.
/// Otherwise a node that is not synchronized would lock everybody out.
package struct CertificateVerifier: Sendable {
  /// What the certificate is used for.
  package enum Purpose: Sendable {
    /// It identifies the side that accepted the connection.
    case server
    /// It identifies the side that opened the connection.
    case client
  }

  /// The trusted authorities.
  package let roots: [Certificate]

  /// Creates a verifier that trusts these authorities.
  package init(roots: [Certificate]) { self.roots = roots }

  /// Verifies a chain as a TLS connection presents it: the party's own certificate first. `time`:
  /// the interval that contains the true time, seconds since 1970.
  package func verify(
    _ chain: [Certificate], at time: ClosedRange<Int64>, for purpose: Purpose
  ) async throws(CertificateRefusal) -> CertificateParty {
    guard let leaf = chain.first else { throw .missing }
    if let name = leaf.unknownCriticalExtension { throw .criticalExtension(name) }
    var (chain, roots) = (chain, roots)
    if chain.contains(where: { PSSCertificate($0) != nil && !roots.contains($0) }) {
      guard let path = try? Certificate.resignedPath(of: chain, to: roots) else {
        throw .unverifiedPSS
      }
      (chain, roots) = (path.dropLast(), path.suffix(1))
    }
    var verifier = Verifier(rootCertificates: CertificateStore(roots)) {
      RFC5280Policy.withValidityCheckDisabled()
      ValidityPolicy(time: time)
    }
    let result = await verifier.validate(
      leaf: chain[0], intermediates: CertificateStore(chain.dropFirst()))
    switch result {
    case .couldNotValidate(let failures):
      let name = chain.lazy.compactMap(\.unknownCriticalExtension).first
      throw name.map { .criticalExtension($0) } ?? Self.refusal(failures, at: time)
    case .validCertificate(let path):
      // An authority's purposes bind only if they are critical (RFC 5280 §4.2.1.12).
      let bound = path.filter {
        $0.extensions[oid: .X509ExtensionID.extendedKeyUsage]?.critical == true
      }
      guard ([leaf] + bound).allSatisfy({ $0.mayBeUsed(for: purpose) }) else { throw .wrongPurpose }
    }
    guard let party = leaf.party else { throw .noParty }
    return party
  }

  private static func refusal(
    _ failures: [CertificateValidationResult.PolicyFailure], at time: ClosedRange<Int64>
  ) -> CertificateRefusal {
    guard let failure = failures.first else { return .unknownAuthority }
    // Authorities may be replaced: the failure of any chain that is outside its validity is the one
    // that an operator can act on.
    return failures.lazy.compactMap { ValidityPolicy(time: time).refusal(of: $0.chain) }.first
      ?? .invalid(failure.policyFailureReason.description)
  }
}

/// Requires that some time of the interval is within the validity of all certificates of a chain.
private struct ValidityPolicy: VerifierPolicy, Sendable {
  let time: ClosedRange<Int64>

  /// The verifier reads the first two itself. The third is `certificatePolicies`: any policy is
  /// acceptable (RFC 5280 §6.1.1 c).
  static let knownExtensions: [ASN1ObjectIdentifier] = [
    .X509ExtensionID.extendedKeyUsage, .X509ExtensionID.subjectAlternativeName, [2, 5, 29, 32],
  ]

  var verifyingCriticalExtensions: [ASN1ObjectIdentifier] { Self.knownExtensions }

  func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
    guard let refusal = refusal(of: chain) else { return .meetsPolicy }
    return .failsToMeetPolicy(reason: refusal.description)
  }

  func refusal(of chain: UnverifiedCertificateChain) -> CertificateRefusal? {
    let start = chain.map(\.validity.lowerBound).max() ?? .min
    let end = chain.map(\.validity.upperBound).min() ?? .max
    if time.lowerBound > end { return .expired(end) }
    if time.upperBound < start { return .notYetValid(start) }
    return start > end ? .expired(end) : nil
  }
}

extension Certificate {
  /// First and last second of the validity, seconds since 1970.
  package var validity: ClosedRange<Int64> {
    let start = Int64(notValidBefore.timeIntervalSince1970)
    return start...max(start, Int64(notValidAfter.timeIntervalSince1970))
  }

  /// When the certificate or the authority that issued it expires, whichever is first, seconds
  /// since 1970. Authorities that are not among `authorities` do not count.
  package func end(issuedBy authorities: [Certificate]) -> Int64 {
    let issuers = authorities.filter(isIssued)
    return min(validity.upperBound, issuers.map(\.validity.upperBound).max() ?? .max)
  }

  /// SHA-256 of the subject's public key with its algorithm, the `SubjectPublicKeyInfo` in DER.
  package var publicKeyHash: Digest256 {
    var serializer = DER.Serializer()
    guard (try? serializer.serialize(publicKey)) != nil else {
      preconditionFailure("a decoded key can be encoded")
    }
    return Digest256Hasher.digest(serializer.serializedBytes.span.bytes)
  }

  fileprivate var unknownCriticalExtension: String? {
    let known =
      ValidityPolicy.knownExtensions
      + RFC5280Policy.withValidityCheckDisabled().verifyingCriticalExtensions
    return extensions.first { $0.critical && !known.contains($0.oid) }.map { "\($0.oid)" }
  }

  /// Whether the certificate allows this use. One without the extension allows all.
  fileprivate func mayBeUsed(for purpose: CertificateVerifier.Purpose) -> Bool {
    guard let usages = try? extensions.extendedKeyUsage else { return true }
    return switch purpose {
    case .server: usages.contains(.serverAuth)
    case .client: usages.contains(.clientAuth)
    }
  }

  /// Decodes a certificate in DER; nil if it is malformed. One that is signed with RSASSA-PSS gives
  /// a stand-in, which must not be encoded again.
  package init?(der: [UInt8]) {
    guard let certificate = (try? Certificate(derEncoded: der)) ?? PSSCertificate(der: der)?.standIn
    else { return nil }
    self = certificate
  }

  /// Decodes all certificates of a PEM file (RFC 7468), in their order, for code that may encode
  /// them again. Other parts of the file are ignored. Nil if a certificate is malformed.
  package static func list(pem text: String) -> [Certificate]? {
    try? PEMBlock.all(in: text).filter { $0.label == defaultPEMDiscriminator }
      .map { try Certificate(derEncoded: $0.der ?? []) }
  }
}
