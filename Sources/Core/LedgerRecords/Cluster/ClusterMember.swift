public import Bytes

/// A member of the cluster with its addresses and identity.
public struct ClusterMember: Hashable, Sendable {
  /// Most bytes of an address or a principal: room for the longest host name (RFC 1035 §2.3.4) with
  /// a scheme and a port, and for the longest subject of a token with its prefix.
  public static let addressByteCountMax = 300
  /// Most bytes of the name that a node announces, and of the texts in the usual form of a record.
  @inlinable package static var shortTextByteCountMax: Int { 64 }

  /// Whether an address or the name is longer than ``shortTextByteCountMax``.
  var hasLongText: Bool {
    [peerAddress, clientAddress, name].contains { $0.utf8.count > Self.shortTextByteCountMax }
  }

  /// The member's number, never reused for another node.
  public var id: NodeID
  /// Address where it listens for the other nodes, `host:port`; empty if unknown.
  public var peerAddress: String
  /// Address where it listens for clients, `host:port`; empty if unknown.
  public var clientAddress: String
  /// Its display name; empty if the node has set none, or if another member already has that name.
  public var name: String
  /// The random number that identifies its data directory; 0 if not yet known. A different
  /// directory under the same member number has lost this one's votes.
  public var directoryID: UInt64
  /// The Ed25519 public key that identifies its node, 32 bytes (RFC 8032 §5.1.5); empty if not yet
  /// known. It never changes. Invariant: empty or ``publicKeyByteCount`` bytes.
  public var publicKey: [UInt8]
  /// The Ed25519 public key whose signatures under checkpoints count; empty if it is ``publicKey``.
  /// An operator can replace it. Invariant: empty or ``publicKeyByteCount`` bytes.
  public var evidenceKey: [UInt8] = []

  /// Bytes of a public key.
  public static let publicKeyByteCount = 32

  /// A member from its parts.
  public init(
    id: NodeID, peerAddress: String = "", clientAddress: String = "", name: String = "",
    directoryID: UInt64 = 0, publicKey: [UInt8] = []
  ) {
    self.name = name
    self.directoryID = directoryID
    self.publicKey = publicKey
    self.id = id
    self.peerAddress = peerAddress
    self.clientAddress = clientAddress
  }

  /// The public key whose signatures under checkpoints count; empty if not yet known.
  public var signingKey: [UInt8] { evidenceKey.isEmpty ? publicKey : evidenceKey }

  /// The name for people; `node` and the number if it has no name.
  public var displayName: String { name.isEmpty ? "node\(id.rawValue)" : name }

  /// Whether the member can be encoded: a nonzero number, valid texts (``isText(_:)``), and a valid
  /// key length.
  public var isWellFormed: Bool {
    id.rawValue > 0 && [peerAddress, clientAddress, name].allSatisfy(Self.isText)
      && [publicKey, evidenceKey].allSatisfy {
        $0.isEmpty || $0.count == Self.publicKeyByteCount
      }
  }

  /// Whether a text is valid as an address or a name: visible ASCII, at most
  /// ``addressByteCountMax`` bytes.
  public static func isText(_ text: String) -> Bool {
    text.utf8.count <= addressByteCountMax && text.utf8.allSatisfy { (0x21...0x7e).contains($0) }
  }

  /// Appends number, addresses, directory id and public key. The name and the evidence key are
  /// encoded separately (``MembershipChange``).
  public func encode(into writer: inout ByteWriter) {
    writer.integer(id.rawValue)
    for address in [peerAddress, clientAddress] { Self.encode(address, into: &writer) }
    writer.integer(directoryID)
    writer.integer(UInt8(publicKey.count))
    writer.append(contentsOf: publicKey)
  }

  /// Reads a member. Throws if it is not well formed.
  public init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    id = NodeID(try reader.integer(UInt16.self, in: bytes))
    peerAddress = try Self.text(from: &reader, in: bytes)
    clientAddress = try Self.text(from: &reader, in: bytes)
    name = ""
    directoryID = try reader.integer(UInt64.self, in: bytes)
    publicKey = try reader.array(Int(try reader.integer(UInt8.self, in: bytes)), in: bytes)
    guard isWellFormed else { throw .invalidField("member", offset: start) }
  }

  /// The length byte after which the length follows as u16.
  static let longMark: UInt8 = 255

  /// Appends a text's length, then its bytes. The length is a u8 if it is below 255, and else 255
  /// and a u16.
  package static func encode(_ text: String, into writer: inout ByteWriter) {
    writer.integer(UInt8(clamping: text.utf8.count))
    if text.utf8.count >= longMark { writer.integer(UInt16(text.utf8.count)) }
    writer.append(contentsOf: text.utf8)
  }

  /// Reads what ``encode(_:into:)`` wrote.
  package static func text(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> String {
    let count = try textByteCount(from: &reader, in: bytes)
    return String(decoding: try reader.array(count, in: bytes), as: UTF8.self)
  }

  /// Reads the length of a text.
  static func textByteCount(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Int {
    let (start, short) = (reader.offset, try reader.integer(UInt8.self, in: bytes))
    guard short == longMark else { return Int(short) }
    let long = try reader.integer(UInt16.self, in: bytes)
    guard long >= longMark else { throw .invalidField("text.length", offset: start) }
    return Int(long)
  }
}
