import Bytes
import Certificates
import Testing
import X509

/// Issued certificates are verified by their authority, at a time with an error bound.
@Suite struct CertificateVerifierTests {
  private let day: Int64 = 86_400
  /// 2026-01-01, in seconds since 1970.
  private let now: Int64 = 1_767_225_600
  private let node = CertificateParty.node(cluster: "payments", number: 3)

  private var validity: ClosedRange<Int64> { now - day...now + day }

  private func authority() throws -> CertificateAuthority {
    try CertificateAuthority(
      cluster: "payments", name: "peers", validity: now - 100 * day...now + 100 * day)
  }

  /// The refusal of a certificate by these authorities, or nil if it is accepted.
  private func refusal(
    of certificate: Certificate, by roots: [Certificate], at time: ClosedRange<Int64>
  ) async -> CertificateRefusal? {
    do throws(CertificateRefusal) {
      _ = try await CertificateVerifier(roots: roots).verify([certificate], at: time, for: .client)
      return nil
    } catch {
      return error
    }
  }

  @Test func `a certificate identifies its party to those who trust its authority`() async throws {
    let authority = try authority()
    let issued = try authority.issue(node, hosts: ["10.0.0.3", "::1", "n3"], validity: validity)
    for purpose in [CertificateVerifier.Purpose.client, .server] {
      let party = try await CertificateVerifier(roots: [authority.own.certificate]).verify(
        [issued.certificate], at: now...now, for: purpose)
      #expect(party == node)
    }
    let other = try self.authority()
    #expect(
      await refusal(of: issued.certificate, by: [other.own.certificate], at: now...now)
        == .unknownAuthority)
    // While an authority is replaced, both are trusted.
    let both = [other.own.certificate, authority.own.certificate]
    #expect(await refusal(of: issued.certificate, by: both, at: now...now) == nil)
  }

  @Test func `only a time that is wholly outside the validity is a reason to refuse`() async throws
  {
    let authority = try authority()
    let certificate = try authority.issue(node, validity: validity).certificate
    let roots = [authority.own.certificate]
    let late = now + 2 * day
    let early = now - 2 * day
    #expect(await refusal(of: certificate, by: roots, at: late...late) == .expired(now + day))
    #expect(await refusal(of: certificate, by: roots, at: early...early) == .notYetValid(now - day))
    #expect(await refusal(of: certificate, by: roots, at: late - 7 * day...late + 7 * day) == nil)
    #expect(await refusal(of: certificate, by: roots, at: now + day...late) == nil)
    #expect(await refusal(of: certificate, by: roots, at: now + day + 1...late) != nil)
  }

  @Test func `an expired authority is a reason to refuse`() async throws {
    let authority = try authority()
    let certificate = try authority.issue(node, validity: now - day...now + 1000 * day).certificate
    let late = now + 101 * day
    #expect(
      await refusal(of: certificate, by: [authority.own.certificate], at: late...late)
        == .expired(now + 100 * day))
  }

  @Test func `a node's certificate issues no others`() async throws {
    let authority = try authority()
    let issued = try authority.issue(node, validity: validity)
    #expect(CertificateAuthority(issued) == nil)
    #expect(CertificateAuthority(authority.own) != nil)
  }

  @Test func `a renewed certificate has the same party and a new key`() async throws {
    let authority = try authority()
    let old = try authority.issue(node, validity: validity)
    let new = try authority.renew(old.certificate, validity: validity)
    #expect(new.certificate.party == node)
    #expect(new.certificate.publicKeyHash != old.certificate.publicKeyHash)
    #expect(
      await refusal(of: new.certificate, by: [authority.own.certificate], at: now...now) == nil)
  }

  @Test func `PEM files are read again, with other keys refused`() throws {
    let authority = try authority()
    let (one, two) = (
      try authority.issue(node, validity: validity), try authority.issue(node, validity: validity)
    )
    let read = try #require(
      CertifiedKey(certificatePEM: one.certificatePEM, keyPEM: one.keyPEM))
    #expect(read.certificate == one.certificate)
    #expect(CertifiedKey(certificatePEM: one.certificatePEM, keyPEM: two.keyPEM) == nil)
    #expect(CertifiedKey(certificatePEM: "", keyPEM: one.keyPEM) == nil)
    #expect(Certificate.list(pem: one.certificatePEM + two.certificatePEM)?.count == 2)
  }

  @Test(arguments: [
    CertificateParty.node(cluster: "pay ments/é", number: 1023),
    .client(cluster: "a", name: "shop:7"), .authority(cluster: "%", name: "peers"),
  ])
  func `a party has one URI`(party: CertificateParty) {
    #expect(CertificateParty(uri: party.uri) == party)
    #expect(party.uri.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f })
  }

  @Test(arguments: [
    "", "syncpay://", "syncpay://a/node/0", "syncpay://a/node/01", "syncpay://a/node/1/",
    "syncpay://a/node/65536", "syncpay://a/node/+1", "syncpay://a/other/1", "syncpay:///node/1",
    "syncpay://%61/node/1", "syncpay://a%/node/1", "syncpay://a%zz/client/b", "SYNCPAY://a/node/1",
    "syncpay://a%FF/node/1", "https://a/node/1",
  ])
  func `other URIs identify nobody`(uri: String) {
    #expect(CertificateParty(uri: uri) == nil)
  }
}
