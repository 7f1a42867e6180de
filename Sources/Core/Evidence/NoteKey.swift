import Bytes
internal import Crypto

/// A public key for signed notes (C2SP signed-note, "Verifier keys").
package struct NoteKey: Hashable, Sendable {
  /// The signature type of a key.
  package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
    /// Ed25519 over the note's text (C2SP signed-note).
    case note = 1
    /// Ed25519 over a time and a checkpoint's text (C2SP tlog-cosignature).
    case cosignature = 4
  }

  /// Bytes of an Ed25519 public key (RFC 8032).
  package static let byteCount = 32

  /// The name of the key's owner.
  package let name: String
  /// The signature type.
  package let kind: Kind
  /// The Ed25519 public key, 32 bytes (RFC 8032 §5.1.5).
  package let publicKey: [UInt8]
  /// The first four bytes of SHA-256(name ‖ 0x0A ‖ kind ‖ public key).
  package let id: UInt32

  /// A key from its parts; nil if the name or the key's length is invalid.
  package init?(name: String, kind: Kind, publicKey: [UInt8]) {
    guard Self.isName(name[...]), publicKey.count == Self.byteCount else { return nil }
    self.name = name
    self.kind = kind
    self.publicKey = publicKey
    let bytes = Array(name.utf8) + [0x0a, kind.rawValue] + publicKey
    id = Digest256Hasher.digest(bytes.span.bytes).bytes.prefix(4)
      .reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
  }

  /// Parses the form `name+id+key`.
  package init(parsing text: String) throws(EvidenceError) {
    let parts = text.split(separator: "+", maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count == 3, let bytes = [UInt8](base64: String(parts[2])),
      let kind = bytes.first.flatMap(Kind.init(rawValue:)),
      let key = NoteKey(
        name: String(parts[0]), kind: kind, publicKey: Array(bytes.dropFirst())),
      key.idText == parts[1]
    else { throw .malformedKey }
    self = key
  }

  /// Whether a text is a well-formed key of a signature type that is no ``Kind``.
  static func isOfOtherType(_ text: String) -> Bool {
    let parts = text.split(separator: "+", maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count == 3, isName(parts[0]), let bytes = [UInt8](base64: String(parts[2])),
      bytes.count > 1, Kind(rawValue: bytes[0]) == nil
    else { return false }
    // Each type defines its own id.
    return parts[1].utf8.count == 8 && UInt32(parts[1], radix: 16) != nil
  }

  /// The form `name+id+key`, as in trust policies.
  package var description: String {
    "\(name)+\(idText)+\(([kind.rawValue] + publicKey).base64)"
  }

  private var idText: String { withUnsafeBytes(of: id.bigEndian) { Array($0).hexadecimal } }

  /// Whether a text is a valid key name: not empty, no white space, no plus sign.
  static func isName(_ text: Substring) -> Bool {
    // Nearly all names are ASCII, and looking up the properties of a character takes long.
    let isPlain = text.utf8.allSatisfy { (0x21...0x7e).contains($0) && $0 != UInt8(ascii: "+") }
    return !text.isEmpty
      && (isPlain
        || !text.unicodeScalars.contains { $0 == "+" || $0.properties.isWhitespace })
  }

  /// The time of this key's signature under `note`, seconds since 1970; 0 if the signature type has
  /// no time; nil if the key has not signed. Throws if a signature claims to be from this key and
  /// is invalid: the whole note is then rejected.
  package func time(ofSignatureUnder note: SignedNote) throws(EvidenceError) -> UInt64? {
    for signature in note.signatures where signature.name == name && signature.keyID == id {
      guard let time = verified(signature.bytes, note.text) else {
        throw .falseSignature(name: name)
      }
      return time
    }
    return nil
  }

  /// Whether the Ed25519 signature under `message` is valid for this key (RFC 8032 §5.1.7).
  package func hasSigned(message: [UInt8], _ signature: [UInt8]) -> Bool {
    if SignatureCache.current?.contains(signature, of: message, by: publicKey) == true {
      return true
    }
    guard let key = try? Curve25519.Signing.PublicKey(rawRepresentation: publicKey) else {
      return false
    }
    return key.isValidSignature(signature, for: message)
  }

  private func verified(_ signature: [UInt8], _ text: String) -> UInt64? {
    switch kind {
    case .note: return hasSigned(message: Array(text.utf8), signature) ? 0 : nil
    case .cosignature:
      guard signature.count == Cosignature.byteCount else { return nil }
      let time = signature.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
      guard time <= Cosignature.timeMax,
        hasSigned(message: Cosignature.message(text, time: time), Array(signature.dropFirst(8)))
      else { return nil }
      return time
    }
  }
}

/// The message and signature format of a cosignature (C2SP tlog-cosignature).
enum Cosignature {
  /// Size of a signature: a time of 8 bytes and an Ed25519 signature.
  static let byteCount = 8 + 64
  /// The latest valid time, seconds since 1970.
  static let timeMax = UInt64(Int64.max)

  static func message(_ text: String, time: UInt64) -> [UInt8] {
    Array("cosignature/v1\ntime \(time)\n\(text)".utf8)
  }
}

/// A private key with its name and signature type.
package struct NoteSigner: Sendable {
  /// Size of the seed that determines a private key (RFC 8032 §5.1.5).
  package static let seedByteCount = 32

  private let privateKey: Curve25519.Signing.PrivateKey
  /// The public key.
  package let key: NoteKey

  /// The key for a seed of ``seedByteCount`` bytes; nil if the name or the seed's length is
  /// invalid.
  package init?(name: String, kind: NoteKey.Kind, seed: [UInt8]) {
    guard seed.count == Self.seedByteCount,
      let privateKey = try? Curve25519.Signing.PrivateKey(rawRepresentation: seed),
      let key = NoteKey(
        name: name, kind: kind, publicKey: Array(privateKey.publicKey.rawRepresentation))
    else { return nil }
    self.privateKey = privateKey
    self.key = key
  }

  /// Size of a signature (RFC 8032 §5.1.6).
  package static let signatureByteCount = 64

  /// Signs a message that is not a note. HAZARD: the message must begin with a prefix that no
  /// note's text and no cosigned message begins with. Otherwise its signature would also be valid
  /// for such a text.
  package func sign(message: [UInt8]) throws(EvidenceError) -> [UInt8] {
    guard let signature = try? [UInt8](privateKey.signature(for: message)) else {
      throw .falseSignature(name: key.name)
    }
    SignatureCache.current?.add(signature, of: message, by: key.publicKey)
    return signature
  }

  /// Signs a note's text. `time` is the time in a cosignature, seconds since 1970; other signature
  /// types ignore it.
  package func sign(
    _ text: String, time: UInt64 = 0
  ) throws(EvidenceError) -> SignedNote.Signature {
    var bytes: [UInt8] = []
    let message: [UInt8]
    switch key.kind {
    case .note: message = Array(text.utf8)
    case .cosignature:
      precondition(time <= Cosignature.timeMax, "the time of a cosignature exceeds 63 bits")
      bytes = withUnsafeBytes(of: time.bigEndian) { Array($0) }
      message = Cosignature.message(text, time: time)
    }
    let signature = try sign(message: message)
    return SignedNote.Signature(name: key.name, keyID: key.id, bytes: bytes + signature)
  }
}

extension NoteSigner {
  private static let fileWord = "syncpay-ed25519-seed"

  /// Most keys in a private key file.
  private static let fileSeedCountMax = 16

  /// The text of a private key file. Each key has a line: a fixed word, a space, and the seed in
  /// base 64.
  package static func fileText(seeds: [[UInt8]]) -> String {
    seeds.map { "\(fileWord) \($0.base64)\n" }.joined()
  }

  /// The seeds in a private key file, at least one; nil if the text does not have that form.
  package static func seeds(ofFile text: String) -> [[UInt8]]? {
    let lines = text.split(separator: "\n")
    let seeds = lines.prefix(fileSeedCountMax + 1).compactMap { line -> [UInt8]? in
      let words = line.split(separator: " ")
      guard words.count == 2, words[0] == fileWord else { return nil }
      return [UInt8](base64: String(words[1]))
    }
    return !lines.isEmpty && lines.count <= fileSeedCountMax && seeds.count == lines.count
      ? seeds : nil
  }
}
