package import Bytes

/// The cluster's members and policy, as set by the events so far. Part of the ledger, so that all
/// nodes, audits and snapshots agree on them.
package struct ClusterFacts: Hashable, Sendable {
  /// The rules for all nodes.
  package private(set) var policy = ClusterPolicy()
  /// The last change of members; nil if there was none, and the configuration files define the
  /// members.
  package private(set) var membership: MembershipChange?
  /// The sequence number of ``membership``; zero if there is none.
  package private(set) var membershipSequence = EventSequence.zero
  /// The newest ``formerCountMax`` members that have left, oldest first. Their numbers, data
  /// directories and keys cannot be used again, and their names remain available for display.
  package private(set) var former: [ClusterMember] = []
  /// Most former members that are kept.
  package static let formerCountMax = 64
  /// The greatest member number ever used. Numbers are never reused.
  package private(set) var memberNumberMax = NodeID(0)
  /// The event that raised the log to ``FeatureLevel/markedIDs``; nil below that level.
  package private(set) var markedIDsAfter: EventSequence?
  /// The event that raised the log to feature level 8; nil below that level. After it, a rejected
  /// capture, void or refund concerns the accounts that it refers to.
  package private(set) var raisedToLevel8: EventSequence?
  /// What clients may do.
  package private(set) var access = AccessTable()
  /// Whether the policy lets payments open accounts.
  package private(set) var opensAccounts = true
  /// Whether the rule `accounts.open` is `safe`.
  package private(set) var separatesUnopened = false
  /// Whether the policy forbids overdrafts.
  package private(set) var needsFunds = false

  /// Whether the log has ``FeatureLevel/safeDefaults``.
  package var hasSafeDefaults: Bool { policy[.featureLevel] >= FeatureLevel.safeDefaults }

  /// The restore marks so far.
  package internal(set) var restores: RestoreLineage = RestoreLineage()

  /// The last day that is closed. Unlike the other facts it changes within a batch.
  package var closedThrough: Day?
  /// Nil below ``FeatureLevel/checkedClosings``. It changes within a batch too.
  package var bookings: RecentBookings?
  /// The eras that spending limits follow. It is empty below ``FeatureLevel/spendingLimits``.
  package var eras: EraStarts = EraStarts()
  /// The last applied annotation, or zero. Reading a later operation does not need the index.
  package var lastAnnotation: EventSequence = .zero
  /// The name of the zone of the books.
  package var zoneName: String { policy.zoneName ?? BookZone.utc.name }

  /// The facts before the first event.
  package init() {}

  mutating func setMembership(_ change: MembershipChange, at sequence: EventSequence) {
    for member in membership?.members ?? []
    where !change.members.contains(where: { $0.id == member.id }) {
      former.append(
        ClusterMember(
          id: member.id, name: member.name, directoryID: member.directoryID,
          publicKey: member.publicKey))
    }
    former.removeFirst(max(0, former.count - Self.formerCountMax))
    membership = change
    membershipSequence = sequence
    memberNumberMax = max(memberNumberMax, change.members.last?.id ?? memberNumberMax)
  }

  package mutating func setPolicy(_ key: PolicyKey, to value: Int64, at sequence: EventSequence) {
    policy.set(key, to: value)
    markedIDsAfter =
      policy[.featureLevel] >= FeatureLevel.markedIDs ? markedIDsAfter ?? sequence : nil
    raisedToLevel8 =
      policy[.featureLevel] >= 8 ? raisedToLevel8 ?? sequence : nil
    let isChecked: Bool = policy[.featureLevel] >= FeatureLevel.checkedClosings
    bookings = isChecked ? bookings ?? RecentBookings(unknownThrough: sequence) : nil
    needsFunds = policy[.overdraft] == 0
    opensAccounts = policy[.accountsOpen] != 0
    separatesUnopened = policy[.accountsOpen] == AccountRules.safeValue
  }

  mutating func setZone(_ name: String) { policy.zoneName = name }

  mutating func changeAccess(_ action: AccessAction) { access.apply(action) }

  /// Appends all facts, for a snapshot. Policy: u8 count, then each rule that is set as u16 key and
  /// zigzag varint. Then ``markedIDsAfter`` as u64, if there is one. Then what clients may do
  /// (``AccessTable``). Then u16, the greatest member number. If there was a change of members: its
  /// sequence as u64, u8 count of former members, each of these with its name, and the change's
  /// record. If bit 7 of the first count is set, the zone's name (empty if it is not set) and the
  /// last closed day (optional) precede the rules. If bit 6 is set, the ``restores`` come before
  /// those. The ``bookings`` follow ``markedIDsAfter``, and ``raisedToLevel8`` follows them. If
  /// bit 5 is set, the ``eras`` and ``lastAnnotation`` as a varint directly follow the first count.
  /// With `isCanonical`, the bytes are the same on all nodes.
  package func encode(into writer: inout ByteWriter, isCanonical: Bool = false) {
    let set = PolicyKey.allCases.filter { policy.isSet($0) }
    let hasBooks = policy.zoneName != nil || closedThrough != nil
    let hasEras: Bool = eras.current > 0 || lastAnnotation > .zero
    let flags: UInt8 = (hasBooks ? 0x80 : 0) | (restores.count > 0 ? 0x40 : 0)
    assert(set.count < 0x20)
    writer.integer(UInt8(set.count) | flags | (hasEras ? 0x20 : 0))
    if hasEras {
      eras.encode(into: &writer)
      writer.varint(lastAnnotation.rawValue)
    }
    if restores.count > 0 { restores.encode(into: &writer) }
    if hasBooks {
      ClusterMember.encode(policy.zoneName ?? "", into: &writer)
      writer.optional(closedThrough) { $1.encode(into: &$0) }
    }
    for key in set {
      writer.integer(key.rawValue)
      writer.signedVarint(policy[key])
    }
    if let markedIDsAfter { writer.integer(markedIDsAfter.rawValue) }
    bookings?.encode(into: &writer)
    if let raisedToLevel8 { writer.integer(raisedToLevel8.rawValue) }
    access.encode(into: &writer, isCanonical: isCanonical)
    writer.integer(memberNumberMax.rawValue)
    guard let membership else { return }
    writer.integer(membershipSequence.rawValue)
    writer.integer(UInt8(former.count))
    for member in former {
      member.encode(into: &writer)
      ClusterMember.encode(member.name, into: &writer)
    }
    membership.encode(into: &writer)
  }

  /// Reads what ``encode(into:isCanonical:)`` wrote, which must fill `bytes`.
  package init(decoding bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(bytes)
    let count = try reader.integer(UInt8.self, in: bytes)
    if count & 0x20 != 0 {
      eras = try EraStarts(from: &reader, in: bytes)
      lastAnnotation = EventSequence(try reader.varint(in: bytes))
      guard eras.current > 0 || lastAnnotation > .zero else {
        throw .invalidField("facts.eras", offset: 0)
      }
    }
    if count & 0x40 != 0 {
      restores = try RestoreLineage(from: &reader, in: bytes)
      guard restores.count > 0 else { throw .invalidField("facts.restores", offset: 0) }
    }
    if count >= 0x80 {
      let name = try ClusterMember.text(from: &reader, in: bytes)
      if !name.isEmpty { setZone(name) }
      if try reader.isPresent(in: bytes) { closedThrough = try Day(from: &reader, in: bytes) }
      guard name.isEmpty ? closedThrough != nil : BookZone.isName(name) else {
        throw .invalidField("facts.books", offset: 0)
      }
    }
    for _ in 0..<count & 0x1f {
      let start = reader.offset
      let key = PolicyKey(rawValue: try reader.integer(UInt16.self, in: bytes))
      let value = try reader.signedVarint(in: bytes)
      guard let key, key.range.contains(value), !policy.isSet(key) else {
        throw .invalidField("facts.policy", offset: start)
      }
      setPolicy(key, to: value, at: .zero)
    }
    if markedIDsAfter != nil {
      markedIDsAfter = EventSequence(try reader.integer(UInt64.self, in: bytes))
    }
    if bookings != nil { bookings = try RecentBookings(from: &reader, in: bytes) }
    if raisedToLevel8 != nil {
      raisedToLevel8 = EventSequence(try reader.integer(UInt64.self, in: bytes))
    }
    access = try AccessTable(from: &reader, in: bytes)
    try readMembers(&reader, in: bytes)
  }

  private mutating func readMembers(_ reader: inout ByteReader, in bytes: borrowing RawSpan)
    throws(DecodeError)
  {
    let numberOffset = reader.offset
    let numberMax = NodeID(try reader.integer(UInt16.self, in: bytes))
    memberNumberMax = numberMax
    guard !reader.isAtEnd else {
      guard numberMax == NodeID(0) else {
        throw .invalidField("facts.number", offset: numberOffset)
      }
      return
    }
    let sequence = EventSequence(try reader.integer(UInt64.self, in: bytes))
    let formerOffset = reader.offset
    let formerCount = try reader.integer(UInt8.self, in: bytes)
    guard formerCount <= Self.formerCountMax else {
      throw .invalidField("facts.former", offset: formerOffset)
    }
    for _ in 0..<formerCount {
      var member = try ClusterMember(from: &reader, in: bytes)
      member.name = try ClusterMember.text(from: &reader, in: bytes)
      former.append(member)
    }
    let rest = reader.offset
    let records = bytes.extracting(rest...)
    var cursor = RecordCursor(records)
    guard let change = MembershipChange(firstOf: records), try cursor.next(in: records) != nil,
      try cursor.next(in: records) == nil
    else { throw .invalidField("facts.membership", offset: rest) }
    setMembership(change, at: sequence)
    guard memberNumberMax == numberMax else {
      throw .invalidField("facts.number", offset: numberOffset)
    }
  }
}
