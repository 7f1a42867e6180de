import Bytes
import FoundationEssentials
import HostFiles
import JWTKit
package import Logging
package import SegmentLog
import ServiceLifecycle
import Synchronization

/// How JSON Web Tokens of an identity provider are recognized.
package struct TokenSettings: Hashable, Sendable {
  /// File with the provider's public keys: a JWK Set (RFC 7517 §5).
  package var keys: String
  /// The provider: the claim `iss` of its tokens.
  package var issuer: String
  /// This cluster: the claim `aud` contains it.
  package var audience: String

  package init(keys: String, issuer: String, audience: String) {
    self.keys = keys
    self.issuer = issuer
    self.audience = audience
  }
}

/// Why the file with a provider's keys cannot be used.
package enum TokenKeysProblem: Error, CustomStringConvertible {
  /// It cannot be read.
  case file(FileError)
  /// It is not a JWK Set, has a private or secret key, or no usable public one.
  case malformed(path: String, reason: String)

  /// The error message for the operator.
  package var description: String {
    switch self {
    case .file(let error): "\(error)"
    case .malformed(let path, let reason): "\(path) is not a usable JWK Set: \(reason)"
    }
  }
}

/// Why a token is refused.
enum TokenRefusal: Error, CustomStringConvertible {
  case malformed
  case unknownKey
  case otherAlgorithm
  case wrongSignature
  case claimsMissing
  case otherIssuer
  case otherAudience
  case expired
  case notYetValid

  /// The end of the sentence "The token is refused: …".
  var description: String {
    switch self {
    case .malformed: "it is not a signed JSON Web Token"
    case .unknownKey: "its kid names none of the provider's keys"
    case .otherAlgorithm: "its alg is not that of the key"
    case .wrongSignature: "its signature is wrong"
    case .claimsMissing: "it lacks iss, sub, aud or exp, or one of them is malformed"
    case .otherIssuer: "it comes from another issuer"
    case .otherAudience: "it is for another audience"
    case .expired: "it has expired"
    case .notYetValid: "it is not valid yet"
    }
  }
}

/// Verifies JSON Web Tokens (RFC 7519) with the keys of one identity provider.
///
/// The keys come from a file, so that no request waits for the provider. The file can be replaced
/// while the node runs.
package final class TokenVerifier: Sendable {
  /// What a valid token says.
  struct Claims: Hashable, Sendable {
    /// Whom the token identifies.
    let subject: String
    /// The seconds since 1970 at which it begins and ends to be valid.
    let (start, end): (Double, Double)

    /// Throws unless the token may be valid at some instant of `now`, seconds since 1970.
    func check(_ now: ClosedRange<Int64>) throws(TokenRefusal) {
      guard Double(now.lowerBound) < end else { throw .expired }
      guard Double(now.upperBound) >= start else { throw .notYetValid }
    }
  }

  /// A key of the provider. Each has a collection of its own, because a collection tries its first
  /// key if it lacks the one that a token names.
  private struct Key {
    let algorithm: String
    let collection: JWTKeyCollection
  }

  private struct State {
    var digest: Digest256
    var keys: [String: Key]
    /// Tokens whose signature was verified with these keys. Clients send a token many times, and a
    /// verification costs as much as a payment.
    var verified: [String: Claims] = [:]
  }

  /// Most tokens that are remembered.
  private static let verifiedCountMax = 1000

  private let settings: TokenSettings
  private let state: Mutex<State>

  private init(_ settings: TokenSettings, _ state: State) {
    self.settings = settings
    self.state = Mutex(state)
  }

  /// Reads the keys, and makes a verifier; nil without settings. HAZARD: Swift 6.3.1 crashes in
  /// release mode on some asynchronous initializers of classes, so this is a function.
  package static func make(_ settings: TokenSettings?) async throws(TokenKeysProblem)
    -> TokenVerifier?
  {
    guard let settings else { return nil }
    let state = try await state(of: try content(settings.keys), settings.keys)
    guard !state.keys.isEmpty else {
      throw .malformed(
        path: settings.keys,
        reason: "it has no public key for signatures, with a kid, of a known kind")
    }
    return TokenVerifier(settings, state)
  }

  /// Reads the keys again every few seconds, until the node stops.
  package func watch(_ logger: Logger) async {
    await cancelWhenGracefulShutdown {
      self.logKeys(logger)
      var problem = ""
      while (try? await Task.sleep(for: .seconds(5))) != nil {
        do throws(TokenKeysProblem) {
          if try await self.reload() { self.logKeys(logger) }
          problem = ""
        } catch {
          guard error.description != problem else { continue }
          problem = error.description
          logger.error(
            """
            the file with the keys for clients' tokens cannot be used; the previous keys stay in \
            use
            """,
            metadata: ["reason": "\(error)"])
        }
      }
    }
  }

  private func logKeys(_ logger: Logger) {
    let ids = state.withLock { $0.keys.keys.sorted() }
    guard !ids.isEmpty else {
      return logger.warning(
        "the file with the keys for clients' tokens contains no key, so all tokens are refused")
    }
    logger.notice("clients' tokens are checked with these keys", metadata: ["kid": "\(ids)"])
  }

  /// Reads the keys again. Returns whether they have changed. After an error the last keys stay in
  /// use. A file that is empty, or a set without usable keys, revokes them all.
  func reload() async throws(TokenKeysProblem) -> Bool {
    let content = try Self.content(settings.keys)
    guard Self.digest(content) != state.withLock({ $0.digest }) else { return false }
    let new = try await Self.state(of: content, settings.keys)
    state.withLock { $0 = new }
    return true
  }

  /// Verifies a token, except for the time in which it is valid.
  func claims(of token: String) async throws(TokenRefusal) -> Claims {
    let (known, keys, digest) = state.withLock { ($0.verified[token], $0.keys, $0.digest) }
    if let known { return known }
    guard let header = TokenHeader(token: token) else { throw .malformed }
    guard let key = header.kid.flatMap({ keys[$0] }) else { throw .unknownKey }
    guard header.alg == key.algorithm else { throw .otherAlgorithm }
    let payload: TokenPayload
    do { payload = try await key.collection.verify(token, as: TokenPayload.self) } catch {
      let isSigned = (error as? JWTError)?.errorType != .signatureVerificationFailed
      throw isSigned ? .claimsMissing : .wrongSignature
    }
    guard payload.iss == settings.issuer else { throw .otherIssuer }
    guard payload.aud.names.contains(settings.audience) else { throw .otherAudience }
    let claims = Claims(subject: payload.sub, start: payload.nbf ?? 0, end: payload.exp)
    state.withLock { state in
      guard state.digest == digest else { return }
      if state.verified.count >= Self.verifiedCountMax { state.verified = [:] }
      state.verified[token] = claims
    }
    return claims
  }

  /// The claims of a token whose signature was already verified with the present keys.
  func knownClaims(of token: String) -> Claims? { state.withLock { $0.verified[token] } }
}

extension TokenVerifier {
  private static func digest(_ content: [UInt8]) -> Digest256 {
    Digest256Hasher.digest(content.span.bytes)
  }

  private static func content(_ path: String) throws(TokenKeysProblem) -> [UInt8] {
    do throws(FileError) { return try PosixFileSystem().content(path) } catch { throw .file(error) }
  }

  private static func state(
    of content: [UInt8], _ path: String
  ) async throws(TokenKeysProblem) -> State {
    var keys: [String: Key] = [:]
    guard content.contains(where: { $0 > 0x20 }) else {
      return State(digest: digest(content), keys: keys)
    }
    do {
      for element in try JSONDecoder().decode(TokenKeySet.self, from: Data(content)).keys {
        guard !element.isSecret else {
          throw JWTError.invalidJWK(reason: "it contains a private or secret key")
        }
        guard var key = element.key, let id = key.keyIdentifier?.string else { continue }
        key.algorithm = key.algorithm ?? usualAlgorithm(of: key)
        guard let algorithm = key.algorithm, algorithm.rawValue != "RSA-OAEP" else { continue }
        let collection = JWTKeyCollection()
        guard (try? await collection.add(jwk: key)) != nil else { continue }
        keys[id] = Key(algorithm: algorithm.rawValue, collection: collection)
      }
    } catch { throw .malformed(path: path, reason: "\(error)") }
    return State(digest: digest(content), keys: keys)
  }

  /// The algorithm of a key that does not name one (RFC 7518 §3.1).
  private static func usualAlgorithm(of key: JWK) -> JWK.Algorithm? {
    switch (key.keyType.rawValue, key.curve?.rawValue) {
    case ("RSA", _): .rs256
    case ("EC", "P-256"): .es256
    case ("EC", "P-384"): .es384
    case ("EC", "P-521"): .es512
    case ("OKP", "Ed25519"): .eddsa
    default: nil
    }
  }
}

/// The keys of a JWK Set. Those of unknown kinds and those for encryption are left out: providers
/// publish them in the same file (RFC 7517 §5).
private struct TokenKeySet: Decodable {
  struct Element: Decodable {
    private enum CodingKeys: String, CodingKey {
      case use
      case operations = "key_ops"
      case privatePart = "d"
      case secret = "k"
    }

    /// Nil if the key is not for signatures, or of an unknown kind.
    let key: JWK?
    let isSecret: Bool

    init(from decoder: any Decoder) throws {
      let fields = try decoder.container(keyedBy: CodingKeys.self)
      isSecret = fields.contains(.privatePart) || fields.contains(.secret)
      let use = try fields.decodeIfPresent(String.self, forKey: .use) ?? "sig"
      let operations = try fields.decodeIfPresent([String].self, forKey: .operations)
      let isForSignatures = use == "sig" && operations?.contains("verify") ?? true
      key = isForSignatures ? try? JWK(from: decoder) : nil
    }
  }

  let keys: [Element]
}

/// The fields of a token's header that choose the key (RFC 7515 §4.1).
private struct TokenHeader: Decodable {
  let alg: String
  let kid: String?
  /// Extensions that a recipient must know. None is known here.
  let crit: [String]?

  /// Reads the header of a token whose signature is not verified yet; nil if it is malformed.
  init?(token: String) {
    let parts = token.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 3 else { return nil }
    var text = parts[0].replacing("-", with: "+").replacing("_", with: "/")
    text += String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
    guard let data = Data(base64Encoded: String(text)),
      let header = try? JSONDecoder().decode(Self.self, from: data), header.crit == nil
    else { return nil }
    self = header
  }
}

/// The claims that are read (RFC 7519 §4.1). The times are seconds since 1970.
private struct TokenPayload: JWTPayload {
  /// One name, or an array of names.
  struct Audience: Codable {
    let names: [String]

    init(from decoder: any Decoder) throws {
      let container = try decoder.singleValueContainer()
      names = try (try? [container.decode(String.self)]) ?? container.decode([String].self)
    }

    func encode(to encoder: any Encoder) throws { try names.encode(to: encoder) }
  }

  let iss: String
  let sub: String
  let aud: Audience
  let exp: Double
  let nbf: Double?

  /// Does nothing: the library would compare the times with the host's clock.
  func verify(using algorithm: some JWTAlgorithm) {}
}
