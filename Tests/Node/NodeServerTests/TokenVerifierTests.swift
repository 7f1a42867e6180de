import Crypto
import Foundation
import Testing

@testable import NodeAPI
@testable import NodeServer

/// Tokens are made here by hand, from RFC 7515 and RFC 8037, and not with the library that verifies
/// them.
@Suite struct TokenVerifierTests {
  private static let now: Int64 = 1_800_000_000
  private static let claims: [String: any Sendable] = [
    "iss": "https://login.example", "sub": "shop", "aud": "payments", "exp": now + 60,
  ]

  /// A provider with one key, whose public part is in a file.
  struct Provider {
    let file = FileManager.default.temporaryDirectory.appending(path: "jwks-\(UUID()).json").path
    let key = Curve25519.Signing.PrivateKey()

    func publish(_ key: Curve25519.Signing.PrivateKey? = nil, id: String = "a") throws {
      let x = TokenVerifierTests.text((key ?? self.key).publicKey.rawRepresentation)
      try Data(#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"\#(id)","x":"\#(x)"}]}"#.utf8)
        .write(to: URL(filePath: file))
    }

    func verifier() async throws -> TokenVerifier {
      try #require(
        await TokenVerifier.reading(
          TokenSettings(keys: file, issuer: "https://login.example", audience: "payments")))
    }

    func token(
      _ header: String = #"{"alg":"EdDSA","kid":"a"}"#, _ changes: [String: (any Sendable)?] = [:]
    ) throws -> String {
      var claims = TokenVerifierTests.claims
      for (name, value) in changes { claims[name] = value }
      let payload = try JSONSerialization.data(withJSONObject: claims)
      let signed =
        "\(TokenVerifierTests.text(Data(header.utf8))).\(TokenVerifierTests.text(payload))"
      return "\(signed).\(TokenVerifierTests.text(try key.signature(for: Data(signed.utf8))))"
    }
  }

  /// Base64url without padding (RFC 7515 §2).
  private static func text(_ data: Data) -> String {
    data.base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
      .replacing("=", with: "")
  }

  private static func refusal(
    _ verifier: TokenVerifier, _ token: String, _ now: ClosedRange<Int64> = now...now
  ) async -> TokenRefusal? {
    do throws(TokenRefusal) {
      let claims = try await verifier.claims(of: token)
      try claims.check(now)
      return claims.subject == "shop" ? nil : .claimsMissing
    } catch { return error }
  }

  @Test func `a token with the right key and claims is accepted, also when it comes again`()
    async throws
  {
    let provider = Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let verifier = try await provider.verifier()
    let token = try provider.token()
    for _ in 0..<2 { #expect(await Self.refusal(verifier, token) == nil) }
    let several = try provider.token(#"{"alg":"EdDSA","kid":"a"}"#, ["aud": ["x", "payments"]])
    #expect(await Self.refusal(verifier, several) == nil)
  }

  @Test func `every refusal of a token has its reason`() async throws {
    let provider = Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let verifier = try await provider.verifier()
    let header = #"{"alg":"EdDSA","kid":"a"}"#
    let token = try provider.token()
    let parts = token.split(separator: ".")
    let nested = String(repeating: "[", count: 5000)
    let cases: [(String, TokenRefusal)] = [
      ("", .malformed), ("..", .malformed), ("a.b.c", .malformed), ("\(parts[0])", .malformed),
      (try provider.token(#"{"alg":"none"}"#), .unknownKey),
      (try provider.token(#"{"alg":"none","kid":"a"}"#), .otherAlgorithm),
      (try provider.token(#"{"alg":"HS256","kid":"a"}"#), .otherAlgorithm),
      (try provider.token(#"{"alg":"EdDSA"}"#), .unknownKey),
      (try provider.token(#"{"alg":"EdDSA","kid":"b"}"#), .unknownKey),
      (try provider.token(#"{"alg":"EdDSA","kid":"a","crit":["x"]}"#), .malformed),
      (try provider.token("{\"alg\":\"EdDSA\",\"kid\":\"a\",\"x\":\(nested)"), .malformed),
      ("\(parts[0]).\(parts[1]).", .wrongSignature),
      ("\(parts[0]).\(parts[1])x.\(parts[2])", .wrongSignature),
      (try provider.token(header, ["iss": "https://other.example"]), .otherIssuer),
      (try provider.token(header, ["iss": nil]), .claimsMissing),
      (try provider.token(header, ["sub": nil]), .claimsMissing),
      (try provider.token(header, ["sub": 7]), .claimsMissing),
      (try provider.token(header, ["exp": nil]), .claimsMissing),
      (try provider.token(header, ["aud": [String]()]), .otherAudience),
      (try provider.token(header, ["aud": "other"]), .otherAudience),
      (try provider.token(header, ["exp": Self.now - 10]), .expired),
      (try provider.token(header, ["nbf": Self.now + 10]), .notYetValid),
    ]
    for (token, expected) in cases {
      #expect(await Self.refusal(verifier, token) == expected, "\(token.prefix(200))")
    }
    // Another provider's key with the same name.
    #expect(await Self.refusal(verifier, try Provider().token()) == .wrongSignature)
  }

  @Test func `a token expires when no possible time is before its end`() async throws {
    let provider = Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let verifier = try await provider.verifier()
    let token = try provider.token()
    let end = Self.now + 60
    #expect(await Self.refusal(verifier, token, end - 1...end + 100) == nil)
    #expect(await Self.refusal(verifier, token, end...end + 100) == .expired)
  }

  @Test func `a token is valid when a possible time is at its start`() async throws {
    let provider = Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let verifier = try await provider.verifier()
    let start = Self.now
    let token = try provider.token(#"{"alg":"EdDSA","kid":"a"}"#, ["nbf": start])
    #expect(await Self.refusal(verifier, token, start - 100...start - 1) == .notYetValid)
    #expect(await Self.refusal(verifier, token, start - 100...start) == nil)
  }

  @Test func `new keys replace the old ones, and unusable files change nothing`() async throws {
    let provider = Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let verifier = try await provider.verifier()
    let token = try provider.token()
    #expect(await Self.refusal(verifier, token) == nil)
    #expect(try await !verifier.reload())
    for content in [
      "{}", #"{"keys":["#, #"{"keys":[{"kty":"oct","k":"c2VjcmV0","kid":"a"}]}"#,
      #"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"AA","d":"AA"}]}"#,
    ] {
      try Data(content.utf8).write(to: URL(filePath: provider.file))
      await #expect(throws: TokenKeysProblem.self, "\(content)") { try await verifier.reload() }
      #expect(await Self.refusal(verifier, token) == nil)
    }
    // A set that no longer has the key revokes it, also if it has no other usable one.
    for content in [
      "", #"{"keys":[]}"#, #"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"a","x":"AA"}]}"#,
      #"{"keys":[{"kty":"RSA","alg":"RSA-OAEP","kid":"a","n":"AQAB","e":"AQAB"}]}"#,
    ] {
      try Data(content.utf8).write(to: URL(filePath: provider.file))
      #expect(try await verifier.reload())
      #expect(await Self.refusal(verifier, token) == .unknownKey)
    }
    // Keys of other kinds in the same file do not disturb.
    let x = Self.text(provider.key.publicKey.rawRepresentation)
    try Data(
      #"""
      {"keys":[{"kty":"RSA","alg":"RSA-OAEP-256","use":"enc","kid":"e","n":"AQAB","e":"AQAB"},
      {"kty":"EC","crv":"secp256k1","alg":"ES256K","kid":"k","x":"AA","y":"AA"},
      {"kty":"EC","crv":"P-256","kid":"no-y","x":"AA"},{"kty":"OKP","crv":"Ed25519","x":"\#(x)"},
      {"kty":"OKP","crv":"Ed25519","kid":"a","x":"\#(x)"}]}
      """#.utf8
    ).write(to: URL(filePath: provider.file))
    #expect(try await verifier.reload())
    #expect(await Self.refusal(verifier, token) == nil)
    try provider.publish(Curve25519.Signing.PrivateKey())
    #expect(try await verifier.reload())
    #expect(await Self.refusal(verifier, token) == .wrongSignature)
  }
}
