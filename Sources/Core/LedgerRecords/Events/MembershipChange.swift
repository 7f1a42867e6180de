public import Bytes
public import HybridTime
package import PlainText

/// The complete configuration of the cluster's members from this event on. Because it is not a
/// difference, the last such event before any position of the log gives the members there (Raft
/// §6).
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp` |
/// | voters, outgoing, learners | each: u8 count, then u16 node numbers, ascending |
/// | members | u8 count, then each member, ascending by number |
/// | more | u8: bit 0 if ``isForced``, bits 1 to 3 if names, keys and by follow; absent if 0 |
/// | names | only if a member has a name, each member's as a text |
/// | keys | only if a member has an evidence key, each member's: u8 length (0 or 32) and bytes |
/// | by | ``Requester``; only if there is one |
///
/// A member: u16 number; both addresses, each as a text; u64 directory id; u8 length (0 or 32) and
/// bytes of the public key. A text: u8 length, or 255 and u16 length; then the bytes.
public struct MembershipChange: Hashable, Sendable {
  /// Most bytes of the record.
  package static let byteCountMax = 24 << 10
  /// Most nodes in each of the three lists.
  public static let listCountMax = 15

  /// The leader that wrote it, and when.
  public var stamp: Stamp
  /// The nodes that vote.
  public var voters: [NodeID]
  /// During a joint change of voters, the voters before the change; empty otherwise.
  public var outgoing: [NodeID]
  /// The nodes that receive the log and do not vote.
  public var learners: [NodeID]
  /// All nodes of the three lists with their addresses, ascending.
  public var members: [ClusterMember]
  /// Whether an operator forced one node to become the only voter, without a majority of the
  /// previous voters. Batches that the previous voters acknowledged and this node did not have are
  /// lost.
  public var isForced: Bool
  /// The principal who requested it, or empty if none is recorded.
  public var requester: String = ""

  /// A change from its parts.
  public init(
    stamp: Stamp, voters: [NodeID], outgoing: [NodeID], learners: [NodeID],
    members: [ClusterMember], isForced: Bool = false
  ) {
    self.isForced = isForced
    self.stamp = stamp
    self.voters = voters
    self.outgoing = outgoing
    self.learners = learners
    self.members = members
  }

  /// Whether it is in its canonical form and fits into a record.
  public var isWellFormed: Bool {
    let lists = [voters, outgoing, learners]
    let everybody = Set(lists.joined())
    return lists.allSatisfy { $0.count <= Self.listCountMax && Self.ascends($0) }
      && Set(voters).isDisjoint(with: learners) && !voters.isEmpty
      && Self.ascends(members.map(\.id)) && Set(members.map(\.id)) == everybody
      && members.allSatisfy(\.isWellFormed) && byteCount <= Self.byteCountMax
      && (!isForced || (voters.count == 1 && outgoing.isEmpty && learners.isEmpty))
  }

  /// An upper bound of the record's length.
  private var byteCount: Int {
    Record.headerByteCount + 128 + requester.utf8.count
      + 2 * (voters.count + outgoing.count + learners.count)
      + members.reduce(0) {
        $0 + 14 + $1.peerAddress.utf8.count + $1.clientAddress.utf8.count + $1.name.utf8.count
          + $1.publicKey.count + 1 + $1.evidenceKey.count
          + ($1.hasLongText ? 6 : 0)
      }
  }

  private static func ascends(_ ids: [NodeID]) -> Bool {
    zip(ids, ids.dropFirst()).allSatisfy { $0 < $1 }
  }

  /// Appends the event's record. Precondition: ``isWellFormed``.
  public func encode(into writer: inout ByteWriter) {
    precondition(isWellFormed, "a configuration must be checked before it is written")
    writer.record(.membership) { writer in
      stamp.encode(into: &writer)
      for list in [voters, outgoing, learners] {
        writer.integer(UInt8(list.count))
        for id in list { writer.integer(id.rawValue) }
      }
      writer.integer(UInt8(members.count))
      for member in members { member.encode(into: &writer) }
      let more = more
      if more != 0 { writer.integer(more) }
      if more & Self.namesMark != 0 {
        for member in members { ClusterMember.encode(member.name, into: &writer) }
      }
      for member in members where more & Self.keysMark != 0 {
        writer.integer(UInt8(member.evidenceKey.count))
        writer.append(contentsOf: member.evidenceKey)
      }
      Requester.encode(requester, into: &writer)
    }
  }

  private static var forcedMark: UInt8 { 1 }
  private static var namesMark: UInt8 { 2 }
  private static var keysMark: UInt8 { 4 }
  private static var requesterMark: UInt8 { 8 }

  /// The field that tells which of the optional parts are present.
  private var more: UInt8 {
    (isForced ? Self.forcedMark : 0)
      | (members.contains { !$0.name.isEmpty } ? Self.namesMark : 0)
      | (members.contains { !$0.evidenceKey.isEmpty } ? Self.keysMark : 0)
      | (requester.isEmpty ? 0 : Self.requesterMark)
  }

  /// Reads the event's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    voters = try Self.list(from: &reader, in: bytes)
    outgoing = try Self.list(from: &reader, in: bytes)
    learners = try Self.list(from: &reader, in: bytes)
    members = []
    for _ in 0..<(try reader.integer(UInt8.self, in: bytes)) {
      members.append(try ClusterMember(from: &reader, in: bytes))
    }
    let hasMore: Bool = !reader.isAtEnd
    let more: UInt8 = hasMore ? try reader.integer(UInt8.self, in: bytes) : 0
    guard more & ~(Self.forcedMark | Self.namesMark | Self.keysMark | Self.requesterMark) == 0
    else {
      throw .invalidField("membership.unknown", offset: reader.offset - 1)
    }
    isForced = more & Self.forcedMark != 0
    if more & Self.namesMark != 0 {
      for position in members.indices {
        members[position].name = try ClusterMember.text(from: &reader, in: bytes)
      }
    }
    if more & Self.keysMark != 0 {
      for position in members.indices {
        let count = Int(try reader.integer(UInt8.self, in: bytes))
        members[position].evidenceKey = try reader.array(count, in: bytes)
      }
    }
    if more & Self.requesterMark != 0 { requester = try Requester.read(from: &reader, in: bytes) }
    guard more == self.more, hasMore == (more != 0) else {
      throw .invalidField("membership.more", offset: reader.offset - 1)
    }
    guard reader.isAtEnd, isWellFormed else {
      throw .invalidField("membership", offset: body.lowerBound)
    }
  }

  private static func list(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> [NodeID] {
    var list: [NodeID] = []
    for _ in 0..<(try reader.integer(UInt8.self, in: bytes)) {
      list.append(NodeID(try reader.integer(UInt16.self, in: bytes)))
    }
    return list
  }
}

extension MembershipChange: EventContent {
  package static var kind: EventKind { .membership }
  package static var name: String { "membership" }
  package static var writer: EventWriter { .leader }
  package static var changesCluster: Bool { true }
  package var featureLevel: Int64 { requesterLevel }

  package func change(_ cluster: inout ClusterFacts, at sequence: EventSequence) {
    cluster.setMembership(self, at: sequence)
  }

  package var text: String { "(\(attributed(words)))" }

  package func write(to json: inout JSONWriter) { write(change: words, to: &json) }

  private var words: String {
    (isForced ? "members by force, without a majority of the previous voters: " : "members: ")
      + Self.list("voters", voters)
      + (outgoing.isEmpty ? "" : ", before " + Self.list("voters", outgoing))
      + (learners.isEmpty ? "" : ", " + Self.list("learners", learners))
  }

  private static func list(_ name: String, _ ids: [NodeID]) -> String {
    name + " " + ids.map { "\($0.rawValue)" }.joined(separator: " ")
  }

  package static func samples(_ stamp: Stamp) -> [MembershipChange] {
    let member = ClusterMember(
      id: NodeID(4), peerAddress: "10.0.0.4:6001", clientAddress: "[::1]:5001", directoryID: 99)
    var signing = ClusterMember(id: NodeID(1), publicKey: [UInt8](repeating: 1, count: 32))
    signing.evidenceKey = [UInt8](repeating: 2, count: 32)
    var requested = MembershipChange(
      stamp: stamp, voters: [member.id], outgoing: [], learners: [], members: [member])
    requested.requester = "alice"
    return [
      MembershipChange(
        stamp: stamp, voters: [NodeID(1), NodeID(4)], outgoing: [NodeID(1)], learners: [NodeID(9)],
        members: [
          ClusterMember(id: NodeID(1)), member, ClusterMember(id: NodeID(9), directoryID: 7),
        ]),
      MembershipChange(
        stamp: stamp, voters: [NodeID(1), NodeID(4)], outgoing: [], learners: [],
        members: [signing, ClusterMember(id: NodeID(4), name: "four")]),
      MembershipChange(
        stamp: stamp, voters: [NodeID(1)], outgoing: [], learners: [],
        members: [ClusterMember(id: NodeID(1), peerAddress: String(repeating: "h", count: 255))]),
      requested,
    ]
  }
}

extension MembershipChange {
  /// The change of members in a batch's records; nil if the batch holds anything else. Such a
  /// change is always the only event of its batch.
  package init?(firstOf records: borrowing RawSpan) {
    var cursor = RecordCursor(records)
    guard let record = try? cursor.next(in: records), record.kind == Self.kind,
      let change = try? MembershipChange(record.body, in: records)
    else { return nil }
    self = change
  }
}
