import Bytes

/// The reason why evidence is malformed or does not prove its claim.
package enum EvidenceError: Error, Hashable, Sendable {
  /// The text does not have the form of a signed note (C2SP signed-note).
  case malformedNote
  /// The note's text is not a checkpoint (C2SP tlog-checkpoint).
  case malformedCheckpoint
  /// The text does not have the form of a proof (C2SP tlog-proof).
  case malformedProof
  /// The text is not a verifier key (C2SP signed-note, "Verifier keys"), or its type is unknown.
  case malformedKey
  /// Line `line` of a trust policy (C2SP tlog-policy) is invalid.
  case malformedPolicy(line: Int)
  /// A signature that claims to be from a trusted key is invalid.
  case falseSignature(name: String)
  /// No key that the policy lists for the log has signed the checkpoint.
  case untrustedLog(origin: String)
  /// The checkpoint is of a log that the policy does not list.
  case otherLog(origin: String)
  /// Fewer trusted nodes have signed the checkpoint than the policy requires.
  case tooFewSignatures
  /// The quorum needs a witness whose type of key cannot be verified here.
  case unverifiableWitness
  /// The proof does not show that the older log is a prefix of the newer one.
  case notConsistent
  /// The file cannot be read as text.
  case unreadable
  /// The text does not have the form of a succession of members, or its parts do not match.
  case malformedSuccession
  /// The checkpoint names members to which no signed changes lead from the trust policy: the policy
  /// is out of date.
  case outOfDate
  /// The checkpoint names members that an earlier signed change has replaced.
  case superseded
  /// The event is not in the checkpoint's tree, or not at the stated position.
  case notIncluded
  /// The checkpoint covers outcomes, but the receipt lacks that of its event or states another.
  case outcomeUnproven
  /// A newer version wrote the file, or the signed event in it. The clause says what shows it.
  case newerVersion(String)
}

extension EvidenceError {
  /// Throws if the first line of `text` is a later version of `head`, which ends with `1`.
  package static func refuseNewer(_ text: String, than head: String) throws(EvidenceError) {
    let (name, line) = (head.dropLast(), text.prefix(head.count + 8).prefix { $0 != "\n" })
    guard line.hasPrefix(name), let version = DecimalLine.number(line.dropFirst(name.count)),
      version > 1
    else { return }
    throw .newerVersion("its format is \(line)")
  }
}

/// A text with signatures (C2SP signed-note).
package struct SignedNote: Hashable, Sendable {
  /// Most bytes of a note.
  package static let byteCountMax = 64 << 10
  /// Most signatures of a note.
  package static let signatureCountMax = 100
  private static let signatureMark = "— "
  private static let plainPrefix = "syncpay/plain/"
  private static let newline = UInt8(ascii: "\n")

  /// One signature line below the text.
  package struct Signature: Hashable, Sendable {
    /// The name of the signing key.
    package let name: String
    /// Identifies the key and its type among keys with the same name.
    package let keyID: UInt32
    /// The signature.
    package let bytes: [UInt8]

    /// A signature from its parts.
    package init(name: String, keyID: UInt32, bytes: [UInt8]) {
      self.name = name
      self.keyID = keyID
      self.bytes = bytes
    }
  }

  /// The signed text; ends with a newline.
  package let text: String
  /// The signatures, in the order of the lines.
  package private(set) var signatures: [Signature]

  /// A note from its parts.
  ///
  /// Precondition: the text is not empty and ends with a newline.
  package init(text: String, signatures: [Signature] = []) {
    precondition(text.hasSuffix("\n"), "the text of a note must end with a newline")
    self.text = text
    self.signatures = signatures
  }

  /// Parses a note. Does not verify the signatures, which needs the keys.
  package init(parsing whole: String) throws(EvidenceError) {
    guard whole.utf8.count <= Self.byteCountMax else { throw .malformedNote }
    // Split as bytes, as the format defines it. A space and a combining mark are one character.
    let bytes = Array(whole.utf8)
    guard bytes.last == Self.newline, !bytes.contains(where: { $0 < 0x20 && $0 != Self.newline })
    else { throw .malformedNote }
    let lines = bytes.dropLast().split(separator: Self.newline, omittingEmptySubsequences: false)
    guard let blank = lines.lastIndex(where: \.isEmpty), blank > 0, blank + 1 < lines.count,
      lines.count - blank - 1 <= Self.signatureCountMax
    else { throw .malformedNote }
    text = String(decoding: bytes[...lines[blank - 1].endIndex], as: UTF8.self)
    signatures = []
    for line in lines[(blank + 1)...] { signatures.append(try Self.signature(line)) }
  }

  private static func signature(_ line: ArraySlice<UInt8>) throws(EvidenceError) -> Signature {
    guard line.starts(with: signatureMark.utf8) else { throw .malformedNote }
    let parts = line.dropFirst(signatureMark.utf8.count)
      .split(separator: UInt8(ascii: " "), maxSplits: 1, omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    guard parts.count == 2, NoteKey.isName(parts[0][...]),
      let bytes = [UInt8](base64: parts[1]), bytes.count > 4
    else { throw .malformedNote }
    let keyID = bytes.prefix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
    return Signature(name: parts[0], keyID: keyID, bytes: Array(bytes.dropFirst(4)))
  }

  /// Adds a signature, unless the same key has already signed.
  package mutating func add(_ signature: Signature) {
    guard !signatures.contains(where: { $0.name == signature.name && $0.keyID == signature.keyID })
    else { return }
    signatures.append(signature)
  }

  /// The first three lines of a checkpoint, with the signatures that were made under these alone.
  package var plain: SignedNote {
    let lines = text.utf8.split(separator: Self.newline, omittingEmptySubsequences: false)
    return SignedNote(
      text: lines.prefix(3).map { String(decoding: $0, as: UTF8.self) + "\n" }.joined(),
      signatures: signatures.filter { $0.name.utf8.starts(with: Self.plainPrefix.utf8) }.map {
        let name = String(decoding: $0.name.utf8.dropFirst(Self.plainPrefix.count), as: UTF8.self)
        return Signature(name: name, keyID: $0.keyID, bytes: $0.bytes)
      })
  }

  /// The times of the cosignatures under this note and under ``plain``, in seconds since 1970.
  /// Those in the name of one of `keys` are verified, and left out if they are false.
  package func cosignatures(
    _ keys: [NoteKey], where isWanted: (_ name: String) -> Bool
  ) -> [(name: String, time: UInt64, isVerified: Bool)] {
    [self, plain].flatMap { note in
      note.signatures.compactMap { one -> (String, UInt64, Bool)? in
        guard one.bytes.count == Cosignature.byteCount, !one.name.hasPrefix(Self.plainPrefix),
          isWanted(one.name)
        else { return nil }
        let key: NoteKey? = keys.first { $0.name == one.name && $0.id == one.keyID }
        var time: UInt64 = one.bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        if let key { time = (try? key.time(ofSignatureUnder: note)) ?? 0 }
        // A time of 0 makes no statement.
        return time == 0 ? nil : (one.name, time, key != nil)
      }
    }
  }

  /// Adds a signature under ``plain``. It gets a name that no key has, so that other verifiers do
  /// not take it for a false one.
  package mutating func add(plain signature: Signature) {
    add(
      Signature(
        name: Self.plainPrefix + signature.name, keyID: signature.keyID, bytes: signature.bytes))
  }

  /// The note as text.
  package var description: String {
    text + "\n"
      + signatures.map { signature in
        let id = withUnsafeBytes(of: signature.keyID.bigEndian) { Array($0) }
        return "\(Self.signatureMark)\(signature.name) \((id + signature.bytes).base64)\n"
      }.joined()
  }
}
