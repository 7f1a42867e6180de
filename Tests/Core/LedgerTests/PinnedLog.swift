import LedgerRecords
import Bytes
import HybridTime

/// A random log whose bytes depend on its seed alone. It writes operations byte by byte, as the
/// format page describes them, so that no change of the product's encoders changes it.
///
/// HAZARD: ``PinnedDigestTests`` has digests of these logs. Do not change what it writes.
struct PinnedLog {
  private struct Earlier {
    let id: [UInt8]
    let sequence: UInt64
    /// The kind of each member; empty unless it is a group.
    var members: [UInt8] = []
    var record: (kind: UInt8, flags: UInt8, payload: [UInt8]) = (0, 0, [])
  }

  private static let currencies = [("USD", 2), ("USD", 2), ("USD", 2), ("JPY", 0), ("KWD", 3)]

  private var state: UInt64
  private let accountCount: Int
  private(set) var eventCount: UInt64 = 0
  private(set) var operationCount = 0
  private(set) var stamp: Stamp
  private var holds: [Earlier] = []
  private var others: [Earlier] = []
  private var present = Earlier(id: [], sequence: 0)
  private var writer = ByteWriter()

  init(seed: UInt64, accountCount: Int) {
    state = seed
    self.accountCount = accountCount
    let reading = ClockReading(
      rawNanoseconds: 1_727_123_456_000_000_000, correctionNanoseconds: -1_234,
      boundNanoseconds: 250_000, epoch: 3, status: .synchronized, reference: .external)
    stamp = Stamp(
      reading: reading,
      hybrid: HybridTimestamp(wallNanoseconds: reading.correctedNanoseconds, logical: 0),
      node: NodeID(1))
  }

  /// A number below `limit`, by SplitMix64.
  private mutating func draw(_ limit: Int) -> Int {
    state &+= 0x9e37_79b9_7f4a_7c15
    var word = (state ^ state >> 30) &* 0xbf58_476d_1ce4_e5b9
    word = (word ^ word >> 27) &* 0x94d0_49bb_1331_11eb
    return Int((word ^ word >> 31) % UInt64(limit))
  }

  private mutating func one(in count: Int) -> Bool { draw(count) == 0 }

  /// The records of the next batch, which is closed at ``stamp``.
  mutating func next() -> [UInt8] {
    stamp.reading.rawNanoseconds += Int64(draw(600_000_000) - 100_000_000)
    stamp.reading.status = one(in: 5) ? .disrupted : .synchronized
    stamp.hybrid = HybridTimestamp(wallNanoseconds: stamp.correctedNanoseconds, logical: 0)
    var batch = ByteWriter()
    if one(in: 10) {
      let rules: [(PolicyKey, Int64)] = [
        (.overdraft, one(in: 6) ? 0 : 1), (.accountsOpen, one(in: 6) ? 0 : 1),
        (.openHoldsMax, one(in: 8) ? 1_000 : 10_000_000),
      ]
      let (key, value) = rules[draw(3)]
      PolicyChange(stamp: stamp, key: key, value: value).encode(into: &batch)
      eventCount += 1
    }
    for _ in 0...draw(one(in: 10) ? 600 : 40) {
      eventCount += 1
      if one(in: 25), let hold = pick(holds, among: 300) {
        let member = hold.members.firstIndex(of: 15)
        HoldExpiry(stamp: stamp, hold: StepID(EventSequence(hold.sequence), member: member))
          .encode(into: &batch)
        continue
      }
      let (kind, flags, payload) = operation()
      var body = ByteWriter()
      body.integer(flags)
      stamp.encode(into: &body)
      batch.integer(UInt32(body.count + payload.count) | UInt32(kind) << 24)
      batch.append(contentsOf: body.bytes + payload)
      operationCount += 1
    }
    return batch.bytes
  }

  private mutating func pick(_ list: [Earlier], among newest: Int) -> Earlier? {
    list.isEmpty ? nil : list[list.count - 1 - draw(min(list.count, one(in: 20) ? .max : newest))]
  }

  private mutating func operation() -> (kind: UInt8, flags: UInt8, payload: [UInt8]) {
    if one(in: 40), let earlier = pick(one(in: 2) ? holds : others, among: 200) {
      return earlier.record
    }
    let reused = one(in: 100) ? pick(others, among: 200) : nil
    present = Earlier(id: reused?.id ?? newID(), sequence: eventCount)
    writer = ByteWriter()
    let kinds: [UInt8] = [1, 1, 1, 1, 14, 15, 15, 15, 16, 16, 17, 18, 18, 19, 19, 19, 4, 12]
    let kind = one(in: 2_000) ? 13 : kinds[draw(kinds.count)]
    let flags = kind == 1 ? plainPayment() : enveloped(kind)
    present.record = (kind, flags, writer.bytes)
    if kind == 15 || present.members.contains(15) { holds.append(present) }
    if kind != 15 { others.append(present) }
    return present.record
  }

  private mutating func newID() -> [UInt8] {
    let id = TransactionID(high: UInt64(draw(.max)), low: eventCount)
    let digits = String(UInt64(draw(1 << 48)) | 1 << 47, radix: 16)
    let texts = [id.text, "order-\(eventCount)", "0199aaaa-bbbb-4ccc-8ddd-\(digits)"]
    return Array(texts[draw(3)].utf8)
  }

  /// Writes the id, and returns its flag.
  private mutating func id() -> UInt8 {
    guard let bits = (try? TransactionID(validating: present.id.span.bytes))?.compactBits else {
      text(present.id)
      return 1
    }
    writer.integer(bits.high.byteSwapped)
    writer.integer(bits.low.byteSwapped)
    return 0
  }

  private mutating func text(_ bytes: some Collection<UInt8>) {
    writer.varint(UInt64(bytes.count))
    writer.append(contentsOf: bytes)
  }

  private mutating func byte(_ value: Int) { writer.integer(UInt8(value)) }

  /// Writes 1 with a chance of one in `count`, and otherwise 0.
  private mutating func isPresent(_ count: Int) -> Bool {
    let isPresent = one(in: count)
    byte(isPresent ? 1 : 0)
    return isPresent
  }

  /// New accounts keep coming, and old ones fall quiet.
  private mutating func name() {
    let number = operationCount / 200 + draw(accountCount)
    text("\(["a", "customers/wallets/", "zoë "][number % 3])\(number)".utf8)
  }

  private mutating func currency() -> (code: String, decimals: Int) {
    one(in: 500) && operationCount > 100 ? ("USD", 3) : Self.currencies[draw(Self.currencies.count)]
  }

  private mutating func account() {
    let (code, decimals) = currency()
    writer.append(contentsOf: code.utf8)
    byte(decimals)
    name()
  }

  private mutating func amount() { writer.varint(UInt64(1 + draw(one(in: 300) ? .max : 9_000))) }

  private mutating func metadata(isNeeded: Bool = false) {
    guard isNeeded || one(in: 5) else { return byte(0) }
    byte(1)
    text("order".utf8)
    text("nº \(draw(100))".utf8)
  }

  private mutating func reference() { if isPresent(4) { text("invoice \(draw(1_000))".utf8) } }

  private mutating func plainPayment() -> UInt8 {
    let (code, decimals) = currency()
    amount()
    writer.append(contentsOf: code.utf8)
    var flags = id() | UInt8(decimals) << 2
    name()
    name()
    for (flag, word) in [(UInt8(2), "rent"), (0x20, "shop")] where one(in: 4) {
      flags |= flag
      text(word.utf8)
    }
    return flags
  }

  private mutating func enveloped(_ kind: UInt8) -> UInt8 {
    var flags = id()
    if one(in: 4) {
      flags |= 0x20
      text("shop".utf8)
    }
    if kind >= 16, one(in: 8) {
      flags |= 2
      for prefix in ["a", "customers/"] {
        byte(1)
        text(prefix.utf8)
      }
    }
    kind == 19 ? group() : content(kind, isMember: false)
    return flags
  }

  private mutating func group() {
    let count = one(in: 150) ? 64 : 1 + draw(4)
    let kinds: [UInt8] = count == 64 ? [14] : [14, 14, 14, 14, 14, 15, 15, 16, 16, 17, 18, 4, 12]
    byte(count)
    for _ in 0..<count {
      let kind = kinds[draw(kinds.count)]
      writer.integer(kind)
      content(kind, isMember: true)
      present.members.append(kind)
    }
    reference()
    metadata()
  }

  private mutating func content(_ kind: UInt8, isMember: Bool) {
    switch kind {
    case 4:
      account()
      floor()
      ceiling()
      metadata()
    case 12:
      account()
      if isPresent(3) { floor() }
      if isPresent(3) { ceiling() }
      if isPresent(2) { byte(one(in: 12) ? 1 + draw(2) : 0) }
      if isPresent(4) { metadata() }
      if isPresent(6) { byte(1 + draw(2)) }
    case 13: writer.append(contentsOf: [81, 81, UInt8(65 + draw(26)), UInt8(draw(5))])
    case 14, 15:
      account()
      name()
      amount()
      let balancing = one(in: 3) ? 1 + draw(3) : 0
      byte(balancing)
      byte(balancing > 0 && one(in: 3) ? 1 : 0)
      reference()
      metadata(isNeeded: kind == 14 && !isMember && balancing == 0)
      if kind == 15 { byte(draw(4)) }
    default:
      original(wanted: kind == 18 ? [14, 16] : [15], in: kind == 18 ? others : holds)
      if kind == 17 { return }
      if isPresent(2) {
        writer.varint(UInt64(10 * draw(9) + 1 + draw(9)))
        writer.signedVarint(Int64(one(in: 30) ? draw(37) - 18 : -draw(2)))
      }
      kind == 16 ? byte(draw(2)) : reference()
    }
  }

  private mutating func floor() {
    let form = draw(3)
    byte(form)
    if form == 2 { writer.signedVarint(Int64(draw(60_000) - 59_000)) }
  }

  private mutating func ceiling() { if isPresent(4) { writer.signedVarint(Int64(draw(90_000))) } }

  /// Names an earlier operation or member, mostly one of the wanted kinds.
  private mutating func original(wanted: [UInt8], in list: [Earlier]) {
    let isOwn = present.members.contains(where: wanted.contains) ? one(in: 2) : one(in: 200)
    let earlier = isOwn ? present : pick(list, among: 30) ?? present
    text(earlier.id)
    let member = one(in: 3) ? nil : earlier.members.lastIndex(where: wanted.contains)
    byte(one(in: 100) ? draw(4) : member.map { $0 + 1 } ?? 0)
  }
}
