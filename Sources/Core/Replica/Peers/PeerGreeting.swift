import LedgerRecords
package import Bytes
import Raft
import SegmentLog

/// What a peer has proved about itself, apart from its node number.
package struct PeerIdentity: Hashable, Sendable {
  /// Highest start number accepted in a greeting. Real counts never get that high, and one message
  /// must not use up the range.
  package static let startMax: UInt64 = 1 << 48
  /// The random number created with the peer's data directory; 0 if the peer does not know it (its
  /// log is damaged).
  package var directoryID: UInt64
  /// How often a node was started on that directory; 0 if the peer does not know it.
  package var start: UInt64
  /// The Ed25519 public key that the peer signed the greetings with. Empty only in the simulation.
  package var publicKey: [UInt8]
  /// The name that the peer wants to have in answers; empty if it sends none.
  package var name: String
  /// The address where clients reach the peer, `host:port`; empty if it sends none.
  package var clientAddress: String
  /// The feature level of the peer's version (``FeatureLevel``).
  package var featureLevel: Int64
  /// The history of the peer's log; nil if it repairs its log.
  package var history: PeerHistory?

  /// An identity with these fields. The defaults mean that the peer does not know or send them.
  package init(
    directoryID: UInt64 = 0, start: UInt64 = 0, publicKey: [UInt8] = [], name: String = "",
    clientAddress: String = "", featureLevel: Int64 = FeatureLevel.current
  ) {
    self.featureLevel = featureLevel
    self.name = name
    self.clientAddress = clientAddress
    self.directoryID = directoryID
    self.start = start
    self.publicKey = publicKey
  }
}

/// Why a node refuses to communicate with another. The raw value is the number in the refusal
/// frame.
package enum PeerRefusal: UInt8, Error, Hashable, Sendable, CaseIterable {
  /// The greeting is from another cluster.
  case otherCluster = 1
  /// The two nodes support no common version of the protocol.
  case noCommonVersion
  /// The greeting is addressed to another node number than this node's.
  case meantForAnother
  /// The signature under the greetings does not match the public key in the greeting.
  case falseProof
  /// The node number belongs to another data directory.
  case otherDirectory
  /// The node number belongs to another key.
  case otherKey
  /// The key or data directory belongs or belonged to another node number.
  case identityOfAnother
  /// The node number is not a member's.
  case notAMember
  /// A node with this number and start number is already connected, from another process.
  case alreadyConnected
  /// A node was started earlier on a newer state of this data directory, so this is an old copy of
  /// it.
  case oldCopy
  /// There are too many connections.
  case busy
  /// The greeting names another certificate than the one that its sender presented.
  case otherCertificate
  /// The certificate belongs to another node number, or not to a node of this cluster.
  case certificateOfAnother
  /// The certificate is not valid any more, or its authority is not trusted any more.
  case certificateInvalid
  /// The cluster uses features that the node's version does not know.
  case versionTooOld
  /// The refusing node still reads its log.
  case starting
  /// The committed logs of the two nodes differ, and a restore mark shows it.
  case otherHistory

  /// What an operator must do if nodes are too far apart for a rolling upgrade.
  private static let upgradeStep: String =
    "if a node has a release before 1.6.0, stop all nodes, and start them all with the newer one"

  /// What is wrong with the refused node, as the refusing node reports it.
  package var finding: String {
    switch self {
    case .otherCluster: "it belongs to another cluster"
    case .noCommonVersion:
      "it supports no version of the peer protocol that this node supports: " + Self.upgradeStep
    case .meantForAnother: "its greeting is addressed to another node number"
    case .falseProof: "its signature does not match the public key that it sent"
    case .otherDirectory: "its data directory is not the one recorded for its node number"
    case .otherKey: "its key is not the one recorded for its node number"
    case .identityOfAnother: "its data directory or key belongs to another node number"
    case .notAMember: "its node number is not a member of the cluster"
    case .alreadyConnected: "another node on a copy of its data directory is connected"
    case .oldCopy: "its data directory is an old copy: a node has run on a newer state of it"
    case .busy: "there are too many connections"
    case .otherCertificate:
      "its greeting does not name the certificate that it presented: another host may be between"
        + " the two nodes"
    case .certificateOfAnother: "its certificate does not identify it as that node of this cluster"
    case .certificateInvalid: "its certificate has expired, or its CA is no longer trusted"
    case .versionTooOld: "its feature level is too low: upgrade it; " + Self.upgradeStep
    case .starting: "this node is starting"
    case .otherHistory: "its log has another history, and one of the two was restored"
    }
  }

  /// What the refusal means for the refused node, and what to do.
  package var sentence: String {
    switch self {
    case .otherCluster: "it belongs to another cluster: cluster.name differs"
    case .noCommonVersion:
      "the nodes support no common version of the peer protocol: " + Self.upgradeStep
    case .meantForAnother:
      "the node at that address has another number: correct the address in cluster.members,"
        + " or in the member list (syncpay members)"
    case .falseProof: "this node's signature does not match the public key that it sent"
    case .otherDirectory:
      "the cluster knows another data directory under this node's number: a node that lost its"
        + " data must come back under a new number (syncpay members add, then replace), with an"
        + " empty directory. If all other nodes accept this one, the fault is at that peer"
    case .otherKey:
      "the cluster knows another key under this node's number: restore the file evidence/key, or"
        + " bring the node back under a new number (syncpay members add, then replace), with an"
        + " empty directory. If all other nodes accept this one, the fault is at that peer"
    case .identityOfAnother:
      "another member has or had this data directory or key: a copied data directory cannot be"
        + " used under a new number; start with an empty directory"
    case .notAMember:
      "this node number is not a member of the cluster: add a new node with syncpay members add;"
        + " a former member must come back under a new number, with an empty directory"
    case .alreadyConnected:
      "a node with this number, from a copy of the same data directory, is connected already:"
        + " stop one of them"
    case .oldCopy:
      "a node has run on a newer state of this data directory: this one is an old copy of it."
        + " The node votes again when it has caught up"
    case .busy: "the peer has too many connections from this address"
    case .otherCertificate:
      "the peer received another certificate than this node's: another host is between the two"
        + " nodes and decrypts their traffic, or only one of them uses TLS"
    case .certificateOfAnother:
      "peer.certificate does not identify this node: issue one for this node number and this"
        + " cluster.name (syncpay pki issue)"
    case .certificateInvalid:
      "this node's certificate has expired, or the peer does not trust its CA any more: "
        + "renew it (syncpay pki renew)"
    case .versionTooOld:
      "the cluster uses features that this node's version does not know: upgrade the node to a"
        + " version with the log's feature level (syncpay members list)"
    case .starting: "the peer is starting"
    case .otherHistory:
      "the two logs have different histories, because the cluster was restored: restore or replace"
        + " the node whose /readyz reports that it is outdated"
    }
  }
}

/// The two greetings of a connection with a peer's signature. They prove what the peer said: it
/// cannot deny it, and other nodes cannot forge it.
package struct SignedGreetings: Hashable, Sendable {
  /// Most bytes of both greetings together.
  package static let transcriptByteCountMax = 1200

  /// The frames of both greetings, that of the dialling node first.
  package var transcript: [UInt8]
  /// Length of the first greeting in `transcript`, bytes.
  package var firstByteCount: Int
  /// Whether the dialling node signed.
  package var isDialler: Bool
  /// The signature.
  package var signature: [UInt8]

  /// Signed greetings with these fields. Does not verify the signature.
  package init(transcript: [UInt8], firstByteCount: Int, isDialler: Bool, signature: [UInt8]) {
    self.transcript = transcript
    self.firstByteCount = firstByteCount
    self.isDialler = isDialler
    self.signature = signature
  }

  /// The bytes that are signed: a prefix that no signed note starts with, the signer's role, the
  /// length of the first greeting, and both greetings.
  ///
  /// The length is signed too, because a greeting may have more fields at its end than this version
  /// reads. Without it those fields could pass for the start of the second greeting.
  package static func message(
    _ transcript: [UInt8], firstByteCount: Int, isDialler: Bool
  ) -> [UInt8] {
    Array("syncpay-peer/v4 \(isDialler ? "dialler" : "acceptor") \(firstByteCount)\n".utf8)
      + transcript
  }

  /// The signer's own greeting; nil if it cannot be decoded.
  package var greeting: PeerGreeting? {
    guard (0...transcript.count).contains(firstByteCount) else { return nil }
    let own =
      isDialler ? Array(transcript[..<firstByteCount]) : Array(transcript[firstByteCount...])
    guard case .greeting(let greeting)? = try? PeerFrame.decodeGreeting(own.span.bytes) else {
      return nil
    }
    return greeting
  }

  /// Appends the role, both lengths, both greetings and the signature.
  package func encode(into writer: inout ByteWriter) {
    writer.integer(UInt8(isDialler ? 1 : 0))
    writer.integer(UInt16(firstByteCount))
    writer.integer(UInt16(transcript.count))
    writer.append(contentsOf: transcript)
    writer.append(contentsOf: signature)
  }

  /// Decodes what ``encode(into:)`` wrote. Does not verify the signature.
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    let part = try reader.integer(UInt8.self, in: bytes)
    firstByteCount = Int(try reader.integer(UInt16.self, in: bytes))
    let count = Int(try reader.integer(UInt16.self, in: bytes))
    guard part <= 1, count <= Self.transcriptByteCountMax, firstByteCount <= count else {
      throw .invalidField("greetings", offset: start)
    }
    isDialler = part == 1
    transcript = try reader.array(count, in: bytes)
    signature = try reader.array(PeerFrame.signatureByteCount, in: bytes)
  }
}

/// The first frame that each side sends, at most ``PeerFrame/greetingByteCountMax`` bytes.
package struct PeerGreeting: Hashable, Sendable {
  /// The protocol versions that this build supports. A new frame, or a new form or value within
  /// one, comes with a feature level, so that all members know it once it is used.
  package static let versions: ClosedRange<UInt16> = 15...15
  /// Length of a nonce, bytes.
  package static let nonceByteCount = 32

  /// The cluster ID, as in the segments' file header.
  package var cluster: ClusterID
  /// The sender's node number.
  package var node: NodeID
  /// The node number of the intended recipient.
  package var recipient: NodeID
  /// The protocol versions that the sender supports.
  package var versions: ClosedRange<UInt16>
  /// The identity that the sender claims.
  package var identity: PeerIdentity
  /// A random number of the sender's process. It distinguishes a second process on a copied
  /// directory from the same process.
  package var session: UInt64
  /// The last change of members that the sender knows; zero if there is none.
  package var members: EventSequence
  /// Random bytes, new for each connection.
  package var nonce: [UInt8]
  /// SHA-256 of the public key in the sender's TLS certificate; zero on a connection without TLS.
  package var certificate: Digest256

  /// A greeting with these fields. Precondition: key and nonce have 32 bytes each.
  package init(
    cluster: ClusterID, node: NodeID, recipient: NodeID,
    versions: ClosedRange<UInt16> = Self.versions, identity: PeerIdentity, session: UInt64,
    members: EventSequence, nonce: [UInt8], certificate: Digest256 = .zero
  ) {
    precondition(
      nonce.count == Self.nonceByteCount && identity.publicKey.count == 32, "32 bytes needed")
    self.cluster = cluster
    self.node = node
    self.recipient = recipient
    self.versions = versions
    self.identity = identity
    self.session = session
    self.members = members
    self.nonce = nonce
    self.certificate = certificate
  }
}

/// A frame that is allowed before a peer is admitted.
package enum GreetingFrame: Hashable, Sendable {
  /// The identity that the sender claims.
  case greeting(PeerGreeting)
  /// The sender's signature under both greetings.
  case proof([UInt8])
  /// The steps from the member list that the recipient knows to the one that the sender knows, as
  /// text.
  case succession([UInt8])
  /// The sender refuses to communicate with the recipient. With ``PeerRefusal/oldCopy`` it includes
  /// greetings that the recipient signed when it ran on a newer state of its data directory.
  case refusal(PeerRefusal, SignedGreetings?)
  /// The sender has admitted the recipient. Other frames may follow.
  case admitted
}

extension PeerFrame {
  /// Most bytes in a greeting, proof or refusal, without the length field.
  package static let greetingByteCountMax = 1280
  /// Most bytes in a succession frame, without the length field. Such a frame is read only after a
  /// valid proof.
  package static let successionByteCountMax = 64 << 10
  static let signatureByteCount = 64

  /// Appends a frame, including the length field.
  package static func encode(_ message: GreetingFrame, into writer: inout ByteWriter) {
    switch message {
    case .greeting(let greeting):
      frame(.greeting, into: &writer) { writer in
        writer.integer(helloMagic)
        writer.integer(greeting.versions.lowerBound)
        writer.integer(greeting.versions.upperBound)
        writer.append(contentsOf: greeting.cluster.bytes)
        writer.integer(greeting.node.rawValue)
        writer.integer(greeting.recipient.rawValue)
        writer.integer(greeting.identity.directoryID)
        writer.integer(greeting.identity.start)
        writer.integer(greeting.session)
        writer.integer(greeting.members.rawValue)
        writer.append(contentsOf: greeting.identity.publicKey)
        writer.append(contentsOf: greeting.nonce)
        writer.append(contentsOf: greeting.certificate.bytes)
        // A long address follows the feature level, and leaves its usual place empty.
        let address = greeting.identity.clientAddress
        let isLong = address.utf8.count > ClusterMember.shortTextByteCountMax
        for text in [greeting.identity.name, isLong ? "" : address] {
          ClusterMember.encode(text, into: &writer)
        }
        writer.integer(UInt16(clamping: greeting.identity.featureLevel))
        guard isLong || greeting.identity.history != nil else { return }
        ClusterMember.encode(isLong ? address : "", into: &writer)
        greeting.identity.history?.encode(into: &writer)
      }
    case .proof(let signature):
      frame(.proof, into: &writer) { $0.append(contentsOf: signature) }
    case .succession(let text):
      frame(.succession, into: &writer) { $0.append(contentsOf: text) }
    case .refusal(let refusal, let newer):
      frame(.refusal, into: &writer) { writer in
        writer.integer(refusal.rawValue)
        newer?.encode(into: &writer)
      }
    case .admitted: frame(.admitted, into: &writer) { _ in }
    }
  }

  /// Decodes a frame, without the length field. A greeting of a later version may be longer: the
  /// unknown part is skipped, but the signature covers it.
  package static func decodeGreeting(
    _ bytes: borrowing RawSpan
  ) throws(PeerFrameError) -> GreetingFrame {
    var reader = ByteReader(bytes)
    do {
      let number = try reader.integer(UInt8.self, in: bytes)
      switch Kind(rawValue: number) {
      case .greeting: return .greeting(try greeting(&reader, bytes))
      case .proof:
        let signature = try reader.array(signatureByteCount, in: bytes)
        guard reader.isAtEnd else { throw PeerFrameError.notAGreeting }
        return .proof(signature)
      case .succession: return .succession(try reader.array(bytes.byteCount - 1, in: bytes))
      case .refusal:
        guard let refusal = PeerRefusal(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
          throw PeerFrameError.notAGreeting
        }
        let newer = reader.isAtEnd ? nil : try SignedGreetings(from: &reader, in: bytes)
        guard reader.isAtEnd, newer == nil || refusal == .oldCopy else {
          throw PeerFrameError.notAGreeting
        }
        return .refusal(refusal, newer)
      case .admitted:
        guard reader.isAtEnd else { throw PeerFrameError.notAGreeting }
        return .admitted
      case .preVoteRequest, .preVoteResponse, .voteRequest, .voteResponse, .append,
        .appendResponse, .heartbeatRequest, .heartbeatResponse, .timeoutNow, .forward,
        .forwardRefused, .clockRequest, .clockResponse, .readRequest, .readResponse,
        .operatorRequest, .operatorResponse, .digest, .batchesRequest, .batches, .checkpoint,
        .signedByRecipient, .resultsRequest, .results, .history, nil:
        throw PeerFrameError.notAGreeting
      }
    } catch let error as PeerFrameError {
      throw error
    } catch {
      throw .notAGreeting
    }
  }

  private static func text(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> String {
    let text = try ClusterMember.text(from: &reader, in: bytes)
    guard ClusterMember.isText(text), text.utf8.count <= ClusterMember.shortTextByteCountMax
    else { throw PeerFrameError.notAGreeting }
    return text
  }

  private static func digest(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> Digest256 {
    let digest = try reader.array(Digest256.byteCount, in: bytes)
    return Digest256(at: 0, in: digest.span.bytes)
  }

  private static func greeting(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> PeerGreeting {
    guard try reader.integer(UInt32.self, in: bytes) == helloMagic else {
      throw PeerFrameError.notAGreeting
    }
    let low = try reader.integer(UInt16.self, in: bytes)
    let high = try reader.integer(UInt16.self, in: bytes)
    guard low <= high else { throw PeerFrameError.notAGreeting }
    let cluster = ClusterID(bytes: try reader.array(ClusterID.byteCount, in: bytes))
    let node = NodeID(try reader.integer(UInt16.self, in: bytes))
    let recipient = NodeID(try reader.integer(UInt16.self, in: bytes))
    let directoryID = try reader.integer(UInt64.self, in: bytes)
    let start = try reader.integer(UInt64.self, in: bytes)
    guard start <= PeerIdentity.startMax else { throw PeerFrameError.notAGreeting }
    let session = try reader.integer(UInt64.self, in: bytes)
    let members = EventSequence(try reader.integer(UInt64.self, in: bytes))
    let publicKey = try reader.array(32, in: bytes)
    let nonce = try reader.array(PeerGreeting.nonceByteCount, in: bytes)
    guard let cluster, node.rawValue > 0 else { throw PeerFrameError.notAGreeting }
    var identity = PeerIdentity(directoryID: directoryID, start: start, publicKey: publicKey)
    // Versions that this build does not support may have other fields here.
    var certificate = Digest256.zero
    if PeerGreeting.versions.overlaps(low...high) {
      certificate = try digest(&reader, bytes)
      identity.name = try text(&reader, bytes)
      identity.clientAddress = try text(&reader, bytes)
      identity.featureLevel = Int64(try reader.integer(UInt16.self, in: bytes))
      if let long = try? ClusterMember.text(from: &reader, in: bytes) {
        let isAddress: Bool =
          identity.clientAddress.isEmpty && ClusterMember.isText(long)
          && long.utf8.count > ClusterMember.shortTextByteCountMax
        if isAddress { identity.clientAddress = long }
        if isAddress || long.isEmpty {
          identity.history = try? PeerHistory(from: &reader, in: bytes)
        }
      }
    }
    return PeerGreeting(
      cluster: cluster, node: node, recipient: recipient, versions: low...high,
      identity: identity, session: session, members: members, nonce: nonce,
      certificate: certificate)
  }
}
