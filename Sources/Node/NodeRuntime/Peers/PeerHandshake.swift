package import Bytes
import Evidence
import Raft
package import Replica
import SegmentLog

/// This node's identity toward its peers.
package struct PeerCredentials: Sendable {
  /// Id of the cluster.
  package let cluster: ClusterID
  /// This node's number.
  package let node: NodeID
  /// The data directory's id, the start number, and the public key.
  package var identity: PeerIdentity
  /// Random number that identifies this process.
  package let session: UInt64
  /// Signs the greetings of this node.
  let signer: NodeSigner

  /// Creates the credentials of a node with this data directory id and start number.
  package init(
    cluster: ClusterID, node: NodeID, directoryID: UInt64, start: UInt64, session: UInt64,
    signer: NodeSigner
  ) {
    self.cluster = cluster
    self.node = node
    identity = PeerIdentity(
      directoryID: directoryID, start: start, publicKey: signer.keys.publicKey)
    self.session = session
    self.signer = signer
  }
}

/// The TLS certificates of a connection, by the hashes of their public keys (SHA-256).
///
/// Both nodes sign both hashes in their greetings. So a host between them is found, even if it has
/// a valid certificate, and a certificate is bound to the key that signs a node's evidence.
package struct ChannelCertificates: Hashable, Sendable {
  /// The certificate that this node presents.
  package var own: Digest256
  /// The certificate that the peer has presented.
  package var peer: Digest256
  /// The node of this cluster that the peer's certificate identifies; nil if it identifies none.
  package var peerNode: NodeID?

  /// Certificates of a connection whose peer has presented none yet.
  package init(own: Digest256) {
    self.own = own
    peer = .zero
  }
}

/// A peer that has proved its key by signing both greetings.
package struct ProvenPeer: Hashable, Sendable {
  /// The number that the peer claims. The members in the log decide which node has that number.
  package let node: NodeID
  /// The identity that the peer has proved.
  package let identity: PeerIdentity
  /// Random number that identifies the peer's process.
  package let session: UInt64
  /// The last change of members that the peer knows.
  package let members: EventSequence
  /// The greetings with the peer's signature.
  package let signed: SignedGreetings
}

/// The handshake on a new connection. Neither side accepts other frames before it is complete.
///
/// The dialling side sends its greeting first. The other side responds with its greeting and its
/// signature of both greetings. The dialling side then signs too. Each side decides independently
/// whether it admits the other, and reports its decision. The signed message contains the signer's
/// role, so a signature cannot be replayed to its author.
package struct PeerHandshake: Sendable {
  /// What the caller must do.
  package enum Action: Hashable, Sendable {
    /// Send a frame.
    case send(GreetingFrame)
    /// Decide on the peer: call ``admit()`` or ``refuse(_:_:)``, or ``needSuccession()`` if the
    /// peer's number is not a known member's. Before that, send the steps of the succession that
    /// the peer does not know.
    case decide(ProvenPeer)
    /// Decide again, with the succession of members that the peer has sent.
    case decideAgain(ProvenPeer, succession: String)
    /// Both sides have admitted each other. Other frames follow.
    case established(ProvenPeer)
    /// The peer refuses this node, and the connection ends. If this node runs on an old copy of its
    /// data directory, the greetings that it signed on a newer state are attached.
    case refused(PeerRefusal, SignedGreetings?)
    /// The connection ends for this reason, in words.
    case end(String)
  }

  private enum Stage {
    case awaitingGreeting
    case awaitingProof(PeerGreeting, transcript: [UInt8], firstByteCount: Int)
    /// The peer has proved its key. `isAdmitted`: this node has admitted the peer. `hasAdmitted`:
    /// the peer has admitted this node.
    case proven(ProvenPeer, isAdmitted: Bool, hasAdmitted: Bool)
    case over
  }

  private let credentials: PeerCredentials
  /// The node that this node has dialled; `nil` if the other side has dialled.
  private let dialled: NodeID?
  private let members: EventSequence
  private let nonce: [UInt8]
  private var stage = Stage.awaitingGreeting
  /// The certificates of the connection; nil without TLS. Set them before the first call, and again
  /// when the peer has presented its certificate.
  package var certificates: ChannelCertificates?
  /// This node's greeting as sent.
  private var ownGreeting: [UInt8] = []

  /// Creates a handshake. `dialled` is the node that this node has dialled, `nil` if it was
  /// dialled. `members` is the last change of members that this node knows. `nonce` must be
  /// ``Replica/PeerGreeting/nonceByteCount`` new random bytes.
  package init(
    _ credentials: PeerCredentials, dialled: NodeID?, members: EventSequence, nonce: [UInt8]
  ) {
    self.credentials = credentials
    self.dialled = dialled
    self.members = members
    self.nonce = nonce
  }

  /// Maximum length of the next frame, bytes after the length field.
  package var frameByteCountMax: Int {
    switch stage {
    case .awaitingGreeting, .awaitingProof, .over: PeerFrame.greetingByteCountMax
    case .proven: PeerFrame.successionByteCountMax
    }
  }

  /// Starts the handshake on an established connection.
  package mutating func start() -> [Action] {
    guard let dialled else { return [] }
    return [.send(greeting(for: dialled))]
  }

  private mutating func greeting(for peer: NodeID) -> GreetingFrame {
    let frame = GreetingFrame.greeting(
      PeerGreeting(
        cluster: credentials.cluster, node: credentials.node, recipient: peer,
        identity: credentials.identity, session: credentials.session, members: members,
        nonce: nonce, certificate: certificates?.own ?? .zero))
    var writer = ByteWriter(capacity: 256)
    PeerFrame.encode(frame, into: &writer)
    ownGreeting = Array(writer.bytes.dropFirst(MemoryLayout<UInt32>.size))
    return frame
  }

  /// Handles a received frame, given as the bytes after the length field.
  package mutating func receive(_ bytes: [UInt8]) -> [Action] {
    let frame: GreetingFrame
    do throws(PeerFrameError) { frame = try PeerFrame.decodeGreeting(bytes.span.bytes) } catch {
      return end("it did not send a valid greeting: \(error)")
    }
    if case .refusal(let refusal, let newer) = frame {
      stage = .over
      return [.refused(refusal, newer)]
    }
    switch (stage, frame) {
    case (.awaitingGreeting, .greeting(let theirs)): return take(theirs, bytes)
    case (.awaitingProof(let theirs, let transcript, let count), .proof(let signature)):
      return take(signature, theirs, transcript, count)
    case (.proven(let peer, let isAdmitted, false), .admitted):
      stage = .proven(peer, isAdmitted: isAdmitted, hasAdmitted: true)
      return isAdmitted ? [.established(peer)] : []
    case (.proven(let peer, false, _), .succession(let text)):
      return [.decideAgain(peer, succession: String(decoding: text, as: UTF8.self))]
    case (.proven, .succession): return []
    case (.over, _): return []
    case (.awaitingGreeting, _), (.awaitingProof, _), (.proven, _):
      return end("it sent a handshake message out of order")
    }
  }

  private mutating func take(_ theirs: PeerGreeting, _ bytes: [UInt8]) -> [Action] {
    guard theirs.cluster == credentials.cluster else { return refuse(.otherCluster) }
    guard theirs.versions.overlaps(PeerGreeting.versions) else { return refuse(.noCommonVersion) }
    guard theirs.recipient == credentials.node, theirs.node != credentials.node else {
      return refuse(.meantForAnother)
    }
    guard theirs.certificate == certificates?.peer ?? .zero else {
      return refuse(.otherCertificate)
    }
    if let certificates, certificates.peerNode != theirs.node {
      return refuse(.certificateOfAnother)
    }
    if let dialled {
      guard theirs.node == dialled else { return refuse(.meantForAnother) }
      stage = .awaitingProof(
        theirs, transcript: ownGreeting + bytes, firstByteCount: ownGreeting.count)
      return []
    }
    let greeting = greeting(for: theirs.node)
    let transcript = bytes + ownGreeting
    guard let proof = proof(transcript, bytes.count) else {
      return end("this node cannot sign the greetings")
    }
    stage = .awaitingProof(theirs, transcript: transcript, firstByteCount: bytes.count)
    return [.send(greeting), .send(.proof(proof))]
  }

  private mutating func take(
    _ signature: [UInt8], _ theirs: PeerGreeting, _ transcript: [UInt8], _ firstByteCount: Int
  ) -> [Action] {
    let isDialler = dialled == nil
    guard
      let keys = NodeKeys(
        publicKey: theirs.identity.publicKey, node: theirs.node, cluster: credentials.cluster),
      keys.haveSigned(
        message: SignedGreetings.message(
          transcript, firstByteCount: firstByteCount, isDialler: isDialler), signature)
    else { return refuse(.falseProof) }
    let peer = ProvenPeer(
      node: theirs.node, identity: theirs.identity, session: theirs.session,
      members: theirs.members,
      signed: SignedGreetings(
        transcript: transcript, firstByteCount: firstByteCount, isDialler: isDialler,
        signature: signature))
    var actions: [Action] = []
    if dialled != nil {
      guard let proof = proof(transcript, firstByteCount) else {
        return end("this node cannot sign the greetings")
      }
      actions.append(.send(.proof(proof)))
    }
    stage = .proven(peer, isAdmitted: false, hasAdmitted: false)
    return actions + [.decide(peer)]
  }

  private func proof(_ transcript: [UInt8], _ firstByteCount: Int) -> [UInt8]? {
    try? credentials.signer.sign(
      message: SignedGreetings.message(
        transcript, firstByteCount: firstByteCount, isDialler: dialled != nil))
  }

  /// Admits the peer.
  package mutating func admit() -> [Action] {
    guard case .proven(let peer, false, let hasAdmitted) = stage else { return [] }
    stage = .proven(peer, isAdmitted: true, hasAdmitted: hasAdmitted)
    return [.send(.admitted)] + (hasAdmitted ? [.established(peer)] : [])
  }

  /// Refuses the peer and ends the connection.
  package mutating func refuse(
    _ refusal: PeerRefusal, _ newer: SignedGreetings? = nil
  ) -> [Action] {
    stage = .over
    return [.send(.refusal(refusal, newer)), .end("\(refusal)")]
  }

  /// Handles a peer whose number is not a known member's. If the peer knows a later change of
  /// members, it may still prove that it is a member. Otherwise it is refused.
  package mutating func needSuccession() -> [Action] {
    guard case .proven(let peer, _, _) = stage else { return [] }
    return peer.members > members ? [] : refuse(.notAMember)
  }

  private mutating func end(_ reason: String) -> [Action] {
    stage = .over
    return [.end(reason)]
  }
}

extension PeerCredentials {
  /// The public keys that verify this node's signatures.
  package var keys: NodeKeys { signer.keys }

  /// The start number of a newer state of this node's data directory; `nil` if the greetings do not
  /// show one. They show one if this node's own key has signed them and their start number is
  /// higher, or is the same but from another process.
  package func newerStart(by signed: SignedGreetings) -> UInt64? {
    let message = SignedGreetings.message(
      signed.transcript, firstByteCount: signed.firstByteCount, isDialler: signed.isDialler)
    guard let then = signed.greeting, then.cluster == cluster, then.node == node,
      then.identity.directoryID == identity.directoryID,
      then.identity.publicKey == identity.publicKey,
      signer.keys.haveSigned(message: message, signed.signature)
    else { return nil }
    let isNewer =
      then.identity.start > identity.start
      || (then.identity.start == identity.start && then.session != session)
    return isNewer ? then.identity.start : nil
  }
}
