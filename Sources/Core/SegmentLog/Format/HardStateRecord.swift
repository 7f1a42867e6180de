import Bytes

/// The fields of one copy in order (`Formats.md`, "hardstate").
private enum Field {
  static let magic = HeaderField<UInt32>(offset: 0)
  static let version = magic.then(UInt16.self)
  static let vote = version.then(UInt16.self)
  static let counter = vote.then(UInt64.self)
  static let clusterID = counter.then(ClusterID.self)
  static let term = clusterID.then(Term.self)
  static let knownDurable = term.then(LogIndex.self)
  static let flags = knownDurable.then(UInt16.self)
  static let number = flags.then(UInt16.self)
  static let reserved = number.then(UInt32.self)
  static let directoryID = reserved.then(UInt64.self)
  static let start = directoryID.then(UInt64.self)
  static let floorIndex = start.then(LogIndex.self)
  static let floorTerm = floorIndex.then(Term.self)
  /// Follows reserved space for future fields.
  static let check = HeaderField<Digest256>(offset: 480)
}

/// One copy of a hard state, protected by a check (`Formats.md`, "hardstate").
struct HardStateRecord {
  /// The file's name in the node's data directory.
  static let fileName = "hardstate"
  /// Number of copies in a slot.
  static let copyCount = 2
  private static let slotCount = 2
  /// Distance between the starts of copies. One damaged or misdirected 4 KiB block destroys one
  /// copy only.
  private static let blockByteCount = 4096
  private static let byteCount = Field.check.end
  private static let magic: UInt32 = 0x5348_5053  // "SPHS"
  private static let version: UInt16 = 3
  private static let flagTailSuspect: UInt16 = 1
  private static let flagRestored: UInt16 = 2
  private static let flagVoteFloor: UInt16 = 4
  private static let flagsAll = flagTailSuspect | flagRestored | flagVoteFloor

  let counter: UInt64
  let clusterID: ClusterID
  let state: HardState

  /// The slot that this state is written to.
  var slot: Int { Int(counter % UInt64(Self.slotCount)) }

  /// Writes all copies of the slot and makes them durable.
  func write(to file: some LogFile) throws(FileError) {
    let bytes = encoded
    for copy in 0..<Self.copyCount {
      try file.write(bytes.span.bytes, at: Self.offset(slot: slot, copy: copy))
    }
    try file.sync()
  }

  /// Returns the valid copies of all slots.
  ///
  /// Throws if a slot has no valid copy because of a read error: a torn write cannot cause that.
  static func readAll(from file: some LogFile) throws(FileError) -> [HardStateRecord] {
    var copies: [HardStateRecord] = []
    for slot in 0..<slotCount {
      var failure: FileError?
      let countBefore = copies.count
      for copy in 0..<copyCount {
        do throws(FileError) {
          let bytes = try file.read(at: offset(slot: slot, copy: copy), count: byteCount)
          if let found = HardStateRecord(bytes), found.slot == slot { copies.append(found) }
        } catch {
          guard error.isUnreadable else { throw error }
          failure = error
        }
      }
      if let failure, copies.count == countBefore { throw failure }
    }
    return copies
  }

  private static func offset(slot: Int, copy: Int) -> UInt64 {
    UInt64((slot * copyCount + copy) * blockByteCount)
  }

  private var encoded: [UInt8] {
    var writer = ByteWriter(capacity: Self.byteCount)
    writer.append(contentsOf: repeatElement(0, count: Self.byteCount))
    writer.put(Self.magic, Field.magic)
    writer.put(Self.version, Field.version)
    writer.put(state.vote?.rawValue ?? 0, Field.vote)
    writer.put(counter, Field.counter)
    writer.put(clusterID, Field.clusterID)
    writer.put(state.term, Field.term)
    writer.put(state.knownDurable, Field.knownDurable)
    writer.put(
      (state.isTailSuspect ? Self.flagTailSuspect : 0)
        | (state.isRestored ? Self.flagRestored : 0)
        | (state.voteFloor != .zero ? Self.flagVoteFloor : 0), Field.flags)
    writer.put(state.number?.rawValue ?? 0, Field.number)
    writer.put(state.directoryID, Field.directoryID)
    writer.put(state.start, Field.start)
    writer.put(state.voteFloor.index, Field.floorIndex)
    writer.put(state.voteFloor.term, Field.floorTerm)
    writer.put(
      Digest256Hasher.digest(writer.bytes.span.bytes.extracting(0..<Field.check.offset)),
      Field.check)
    return writer.bytes
  }
}

extension HardStateRecord {
  /// Decodes a copy. Nil if it is not valid.
  private init?(_ bytes: [UInt8]) {
    guard bytes.count == Self.byteCount else { return nil }
    let span = bytes.span.bytes
    let flags = span[Field.flags]
    guard span[Field.magic] == Self.magic,
      Digest256Hasher.digest(span.extracting(0..<Field.check.offset)) == span[Field.check],
      span[Field.version] == Self.version,
      flags & ~Self.flagsAll == 0
    else { return nil }
    let floor = EntryID(index: span[Field.floorIndex], term: span[Field.floorTerm])
    guard (floor != .zero) == (flags & Self.flagVoteFloor != 0) else { return nil }
    let (vote, number) = (span[Field.vote], span[Field.number])
    counter = span[Field.counter]
    clusterID = span[Field.clusterID]
    state = HardState(
      term: span[Field.term], vote: vote == 0 ? nil : NodeID(vote),
      knownDurable: span[Field.knownDurable],
      isTailSuspect: flags & Self.flagTailSuspect != 0, voteFloor: floor,
      directoryID: span[Field.directoryID],
      number: number == 0 ? nil : NodeID(number), start: span[Field.start],
      isRestored: flags & Self.flagRestored != 0)
  }
}

extension HardStateRecord {
  /// The version of the hard state in `directory`, by its newest copy with a valid check. Nil if it
  /// is this version, or if there is no such copy.
  static func otherVersion(in directory: String, _ files: some LogFileSystem) -> OtherVersion? {
    let path = directory + "/" + fileName
    guard let file = try? files.open(path, .read) else { return nil }
    let copies = (0..<slotCount * copyCount).compactMap { block -> [UInt8]? in
      guard let bytes = try? file.read(at: UInt64(block * blockByteCount), count: byteCount),
        bytes.count == byteCount
      else { return nil }
      let span = bytes.span.bytes
      let check = Digest256Hasher.digest(span.extracting(0..<Field.check.offset))
      return span[Field.magic] == magic && check == span[Field.check] ? bytes : nil
    }
    func counter(_ copy: [UInt8]) -> UInt64 { copy.span.bytes[Field.counter] }
    guard let newest = copies.max(by: { counter($0) < counter($1) }) else { return nil }
    let found = newest.span.bytes[Field.version]
    // Version 2 was written beside segments of format 1.
    if found == 2 { return .older(directory: directory, format: 1) }
    if found > version { return .newer(place: path, reason: "it has version \(found)") }
    let isKnown = newest.span.bytes[Field.flags] & ~flagsAll == 0
    return isKnown ? nil : .newer(place: path, reason: Damage.unknownFlags.sentence)
  }
}
