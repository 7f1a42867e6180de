import Bytes
import Evidence
import Raft
import Replica
import SegmentLog
import Testing

@testable import NodeRuntime

private let clusterID = ClusterID(name: "handshake")

private func credentials(
  _ node: UInt16, seed: UInt8? = nil, cluster: ClusterID = clusterID, start: UInt64 = 3,
  session: UInt64 = 77
) throws -> PeerCredentials {
  let bytes = [UInt8](repeating: seed ?? UInt8(node), count: NoteSigner.seedByteCount)
  let signer = try #require(NodeSigner(seed: bytes, node: NodeID(node), cluster: cluster))
  return PeerCredentials(
    cluster: cluster, node: NodeID(node), directoryID: UInt64(node) * 11, start: start,
    session: session,
    signer: signer)
}

private func bytes(_ frame: GreetingFrame) -> [UInt8] {
  var writer = ByteWriter()
  PeerFrame.encode(frame, into: &writer)
  return Array(writer.bytes.dropFirst(4))
}

/// The two sides of a handshake with the actions that each returned. Frames are delivered at once,
/// after `change` has modified them.
private struct Pair {
  var dialler: PeerHandshake
  var acceptor: PeerHandshake
  var did: [[PeerHandshake.Action]] = [[], []]

  init(
    _ dialler: PeerCredentials, _ acceptor: PeerCredentials, dialled: UInt16,
    members: (UInt64, UInt64) = (0, 0)
  ) {
    self.dialler = PeerHandshake(
      dialler, dialled: NodeID(dialled), members: EventSequence(members.0),
      nonce: [UInt8](repeating: 1, count: 32))
    self.acceptor = PeerHandshake(
      acceptor, dialled: nil, members: EventSequence(members.1),
      nonce: [UInt8](repeating: 2, count: 32))
  }

  /// Runs until neither side has anything to send. Each side admits the other as soon as possible.
  mutating func run(_ change: (Int, [UInt8]) -> [UInt8] = { $1 }) {
    var waiting = [(from: 0, actions: dialler.start()), (from: 1, actions: acceptor.start())]
    while let (from, actions) = waiting.first {
      waiting.removeFirst()
      for action in actions {
        did[from].append(action)
        switch action {
        case .send(let frame):
          let frame = change(from, bytes(frame))
          waiting.append(
            from == 0 ? (1, acceptor.receive(frame)) : (0, dialler.receive(frame)))
        case .decide:
          waiting.append(from == 0 ? (0, dialler.admit()) : (1, acceptor.admit()))
        case .decideAgain, .established, .refused, .end: break
        }
      }
    }
  }

  func established(_ side: Int) -> ProvenPeer? {
    did[side].lazy.compactMap { if case .established(let peer) = $0 { peer } else { nil } }.first
  }
}

/// What two nodes prove to each other before they accept other frames (PeerProtocol).
@Suite struct PeerHandshakeTests {
  @Test func `both sides end with the other's number, directory, start and key`() throws {
    let (one, two) = (try credentials(1), try credentials(2))
    var pair = Pair(one, two, dialled: 2, members: (4, 9))
    pair.run()
    #expect(pair.established(0)?.node == NodeID(2))
    #expect(pair.established(0)?.identity == two.identity)
    #expect(pair.established(0)?.members == EventSequence(9))
    #expect(pair.established(1)?.identity == one.identity)
    guard case .send(.greeting)? = pair.did[0].first else {
      Issue.record("the first frame of the dialling side is not a greeting")
      return
    }
  }

  @Test(arguments: [11...14, 11...15, 15...40, 16...40] as [ClosedRange<UInt16>])
  func `a peer needs a common version of the protocol`(theirs: ClosedRange<UInt16>) throws {
    let (one, nonce) = (try credentials(1), [UInt8](repeating: 1, count: 32))
    var acceptor = PeerHandshake(try credentials(2), dialled: nil, members: .zero, nonce: nonce)
    let first = bytes(
      .greeting(
        PeerGreeting(
          cluster: clusterID, node: one.node, recipient: NodeID(2), versions: theirs,
          identity: one.identity, session: 1, members: .zero, nonce: nonce)))
    guard case .send(let second)? = acceptor.receive(first).first else {
      Issue.record("the greeting is not answered")
      return
    }
    guard theirs.contains(15) else { return #expect(second == .refusal(.noCommonVersion, nil)) }
    let proof = try one.signer.sign(
      message: SignedGreetings.message(
        first + bytes(second), firstByteCount: first.count, isDialler: true))
    guard case .decide(let peer)? = acceptor.receive(bytes(.proof(proof))).last else {
      Issue.record("the proof is not accepted")
      return
    }
    #expect(peer.node == one.node)
  }

  /// Certificates of a connection as each side sees them. `other`: the certificate that the second
  /// side has received.
  private func certificates(
    _ pair: inout Pair, received other: UInt8 = 1, node: UInt16? = 1
  ) {
    func digest(_ number: UInt8) -> Digest256 { Digest256Hasher.digest([number].span.bytes) }
    var (first, second) = (
      ChannelCertificates(own: digest(1)), ChannelCertificates(own: digest(2))
    )
    (first.peer, first.peerNode) = (digest(2), NodeID(2))
    (second.peer, second.peerNode) = (digest(other), node.map { NodeID($0) })
    (pair.dialler.certificates, pair.acceptor.certificates) = (first, second)
  }

  @Test func `both sides sign the certificates of their connection`() throws {
    var pair = Pair(try credentials(1), try credentials(2), dialled: 2)
    certificates(&pair)
    pair.run()
    #expect(pair.established(0) != nil && pair.established(1) != nil)
    let greeting = try #require(pair.established(1)?.signed.greeting)
    #expect(greeting.certificate == pair.dialler.certificates?.own)
  }

  @Test func `a host between two nodes is refused, even with a valid certificate`() throws {
    var pair = Pair(try credentials(1), try credentials(2), dialled: 2)
    certificates(&pair, received: 9)
    pair.run()
    #expect(pair.established(0) == nil && pair.established(1) == nil)
    #expect(pair.did[0].contains(.refused(.otherCertificate, nil)))
    // Only one side has TLS: the host between them has removed it.
    var half = Pair(try credentials(1), try credentials(2), dialled: 2)
    certificates(&half)
    half.acceptor.certificates = nil
    half.run()
    #expect(half.established(0) == nil && half.established(1) == nil)
  }

  @Test(arguments: [3, nil] as [UInt16?])
  func `a certificate of another node is refused`(node: UInt16?) throws {
    var pair = Pair(try credentials(1), try credentials(2), dialled: 2)
    certificates(&pair, node: node)
    pair.run()
    #expect(pair.established(0) == nil && pair.established(1) == nil)
    #expect(pair.did[0].contains(.refused(.certificateOfAnother, nil)))
  }

  @Test func `a greeting meant for another node is refused`() throws {
    var pair = Pair(try credentials(1), try credentials(2), dialled: 40)
    pair.run()
    #expect(pair.established(0) == nil && pair.established(1) == nil)
    #expect(pair.did[0].contains(.refused(.meantForAnother, nil)))
    // This also applies to a node that dials its own address.
    var own = Pair(try credentials(1), try credentials(1), dialled: 1)
    own.run()
    #expect(own.established(0) == nil && own.established(1) == nil)
  }

  @Test func `only its own signature shows a node that it is an old copy`() throws {
    var pair = Pair(try credentials(1, start: 8), try credentials(2), dialled: 2)
    pair.run()
    let then = try #require(pair.established(1)?.signed)
    let other = try #require(pair.established(0)?.signed)
    #expect(then.greeting?.identity.start == 8 && other.greeting?.node == NodeID(2))
    #expect(try credentials(1, start: 5).newerStart(by: then) == 8)
    #expect(try credentials(1, start: 8, session: 5).newerStart(by: then) == 8)
    // The same or a newer process, another node's signature, or another directory.
    #expect(try credentials(1, start: 8).newerStart(by: then) == nil)
    #expect(try credentials(1, start: 9).newerStart(by: then) == nil)
    #expect(try credentials(1, start: 5).newerStart(by: other) == nil)
    #expect(try credentials(2, start: 1).newerStart(by: then) == nil)
    #expect(try credentials(1, seed: 9, start: 5).newerStart(by: then) == nil)
    for position in then.transcript.indices {
      var forged = then
      forged.transcript[position] ^= 1
      #expect(try credentials(1, start: 5).newerStart(by: forged) == nil, "byte \(position)")
    }
    for position in then.signature.indices {
      var forged = then
      forged.signature[position] ^= 1
      #expect(try credentials(1, start: 5).newerStart(by: forged) == nil, "byte \(position)")
    }
    for count in 0...then.transcript.count + 1 where count != then.firstByteCount {
      var forged = then
      forged.firstByteCount = count
      #expect(try credentials(1, start: 5).newerStart(by: forged) == nil, "\(count)")
    }
  }

  @Test func `a greeting that hides another one in its end proves nothing`() throws {
    // A peer dials with a greeting whose end looks like a greeting of node 1 with a higher start
    // number.
    let victim = try credentials(1, start: 3)
    let hidden = bytes(
      .greeting(
        PeerGreeting(
          cluster: clusterID, node: NodeID(1), recipient: NodeID(2),
          identity: PeerIdentity(
            directoryID: victim.identity.directoryID, start: 1 << 40,
            publicKey: victim.identity.publicKey),
          session: 5, members: .zero, nonce: [UInt8](repeating: 3, count: 32))))
    var pair = Pair(try credentials(2), victim, dialled: 1)
    var first: [UInt8] = []
    var second: [UInt8] = []
    var proof: [UInt8] = []
    pair.run { from, frame in
      let kind = try? PeerFrame.decodeGreeting(frame.span.bytes)
      switch (from, kind) {
      case (0, .greeting?):
        first = frame + hidden
        return first
      case (1, .greeting?): second = frame
      case (1, .proof(let signature)?): proof = signature
      default: break
      }
      return frame
    }
    try #require(!proof.isEmpty && !second.isEmpty)
    for count in 0...first.count {
      let forged = SignedGreetings(
        transcript: first + second, firstByteCount: count, isDialler: false, signature: proof)
      #expect(victim.newerStart(by: forged) == nil, "\(count)")
    }
  }

  @Test func `another cluster is refused`() throws {
    let other = try credentials(2, cluster: ClusterID(name: "other"))
    var pair = Pair(try credentials(1), other, dialled: 2)
    pair.run()
    #expect(pair.did[0].contains(.refused(.otherCluster, nil)))
  }

  // A peer must own the key that it names: both signatures cover every byte of both greetings.
  @Test func `no byte of a greeting or a proof can be changed in transit`() throws {
    let (one, two) = (try credentials(1), try credentials(2))
    for side in [0, 1] {
      for number in 0..<2 {
        let length = number == 0 ? 125 : 65
        for position in 1..<length {
          var pair = Pair(one, two, dialled: 2)
          var sent = 0
          pair.run { from, frame in
            guard from == side else { return frame }
            defer { sent += 1 }
            guard sent == number, position < frame.count else { return frame }
            var frame = frame
            frame[position] ^= 1
            return frame
          }
          let both = pair.established(0) != nil && pair.established(1) != nil
          #expect(!both, "frame \(number) of side \(side), byte \(position)")
        }
      }
    }
  }

  @Test func `a proof cannot be replayed to its author or in another connection`() throws {
    // An attacker without the key repeats what it receives.
    let (one, victim) = (try credentials(1), try credentials(2))
    var acceptor = PeerHandshake(
      one, dialled: nil, members: .zero, nonce: [UInt8](repeating: 3, count: 32))
    var real = PeerHandshake(
      victim, dialled: NodeID(1), members: .zero, nonce: [UInt8](repeating: 4, count: 32))
    guard case .send(let greeting)? = real.start().first else { throw EvidenceError.unreadable }
    let answers = acceptor.receive(bytes(greeting))
    guard answers.count == 2, case .send(.proof(let proof)) = answers[1] else {
      Issue.record("\(answers)")
      return
    }
    let reflected = acceptor.receive(bytes(.proof(proof)))
    #expect(reflected.contains(.send(.refusal(.falseProof, nil))))
    // The proof of one connection is used in another one, which has different nonces.
    var first = Pair(victim, one, dialled: 1)
    first.run()
    let old = first.did[0].compactMap { action -> [UInt8]? in
      if case .send(.proof(let proof)) = action { proof } else { nil }
    }
    var second = PeerHandshake(
      one, dialled: nil, members: .zero, nonce: [UInt8](repeating: 9, count: 32))
    _ = second.receive(bytes(greeting))
    let replayed = second.receive(bytes(.proof(try #require(old.first))))
    #expect(replayed.contains(.send(.refusal(.falseProof, nil))))
  }

  @Test func `only the handshake's frames in their order are accepted`() throws {
    for frame in [
      bytes(.admitted), bytes(.proof([UInt8](repeating: 0, count: 64))), [], [6, 1, 2],
    ] {
      var acceptor = PeerHandshake(
        try credentials(1), dialled: nil, members: .zero, nonce: [UInt8](repeating: 3, count: 32))
      let actions = acceptor.receive(frame)
      guard case .end? = actions.last else {
        Issue.record("\(actions)")
        continue
      }
      #expect(acceptor.frameByteCountMax == PeerFrame.greetingByteCountMax)
    }
  }

  @Test func `an unknown peer is asked for the succession only if it knows a later one`()
    throws
  {
    for (members, isRefused) in [((5, 5), true), ((9, 5), false)] as [((UInt64, UInt64), Bool)] {
      var pair = Pair(try credentials(1), try credentials(2), dialled: 2, members: members)
      guard case .send(let greeting)? = pair.dialler.start().first else { return }
      for case .send(let frame) in pair.acceptor.receive(bytes(greeting)) {
        for case .send(let proof) in pair.dialler.receive(bytes(frame)) {
          _ = pair.acceptor.receive(bytes(proof))
        }
      }
      let actions = pair.acceptor.needSuccession()
      #expect(actions.contains(.send(.refusal(.notAMember, nil))) == isRefused, "\(members)")
      guard !isRefused else { continue }
      let again = pair.acceptor.receive(bytes(.succession(Array("steps".utf8))))
      guard case .decideAgain(let peer, "steps")? = again.first else {
        Issue.record("\(again)")
        continue
      }
      #expect(peer.node == NodeID(1))
    }
  }
}
