import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Damage to a batch that the hard state does not certify, so only later batches prove that it was
/// written.
struct UnvouchedDamage {
  let index: LogIndex
  let path: String
  let offset: Int
  /// The original bytes.
  let bytes: [UInt8]
}

extension World {
  /// Changes bytes of the log: usually of a batch that the hard state on disk certifies, otherwise
  /// of a batch that a later batch certifies, or of the header or footer of a segment that has a
  /// successor.
  func damage(_ host: SimulatedHost) -> Bool {
    guard host.process != nil else { return false }
    switch faultRandom.number(0...9) {
    case 0: return damageFrame(host)
    case 1...4 where host.durability.storedCount > Int(host.vouched.rawValue) + 1:
      return damageUnvouched(host)
    default: break
    }
    guard host.vouched > .zero, reserveSuspect(host) else { return false }
    let index = LogIndex(UInt64(faultRandom.number(1...Int(host.vouched.rawValue))))
    guard let position = host.disk.position(of: index) else { return false }
    // A whole batch may also be overwritten, for example by another batch that is valid in itself.
    corrupt(
      host, position.path, faultRandom.chance(300) ? position.range : somewhere(in: position.range))
    return true
  }

  /// Damages a batch that lies after the commit index in the hard state and before the last batch
  /// on disk. The last batch proves that this is not a torn write.
  private func damageUnvouched(_ host: SimulatedHost) -> Bool {
    let last = host.durability.storedCount
    let index = LogIndex(UInt64(faultRandom.number(Int(host.vouched.rawValue) + 1...last - 1)))
    guard let position = host.disk.position(of: index),
      host.disk.position(of: LogIndex(UInt64(last))) != nil, reserveSuspect(host),
      let bytes = host.disk.bytes(position.path)
    else { return false }
    let range = somewhere(in: position.range)
    statistics.unvouchedDamageCount += 1
    host.unvouchedDamage.append(
      UnvouchedDamage(
        index: index, path: position.path, offset: range.lowerBound, bytes: Array(bytes[range])))
    corrupt(host, position.path, range)
    return true
  }

  /// Restores damaged batches before a truncation. The truncation may remove the later batches,
  /// which are the only proof that an earlier batch is damaged and not torn.
  func repairBeforeCut(_ host: SimulatedHost, _ group: [StorageWork]) {
    guard !host.unvouchedDamage.isEmpty else { return }
    for case .command(.truncate(let index)) in group {
      for damage in host.unvouchedDamage.reversed() where damage.index < index {
        host.disk.corrupt(
          damage.path, damage.offset..<damage.offset + damage.bytes.count, isTold: false
        ) {
          bytes, _ in bytes = Array(damage.bytes.prefix(bytes.count))
        }
      }
      // Damage after the cut disappears with its batches.
      host.unvouchedDamage.removeAll()
    }
  }

  /// Damages the header or the footer of a segment that has a successor.
  private func damageFrame(_ host: SimulatedHost) -> Bool {
    let paths = host.disk.paths.filter { $0.hasPrefix(SimulatedHost.directory + "/log/") }
      .filter { $0.hasSuffix(".lz4") }.dropLast()
    guard !paths.isEmpty else { return false }
    let path = faultRandom.pick(Array(paths))
    guard let count = host.disk.bytes(path)?.count, count > SegmentHeader.byteCount,
      reserveSuspect(host)
    else { return false }
    let isHeader = faultRandom.chance(500)
    corrupt(
      host, path, somewhere(in: isHeader ? 0..<SegmentHeader.byteCount : count - 64..<count))
    return true
  }

  private func somewhere(in range: Range<Int>) -> Range<Int> {
    let length = faultRandom.pick([1, 16, 512])
    let start = faultRandom.number(range.lowerBound...range.upperBound - 1)
    return start..<min(start + length, range.upperBound)
  }

  /// Changes one copy of a hard state slot, on any node. The other copy of the slot stays intact.
  func damageHardState(_ host: SimulatedHost) -> Bool {
    let path = SimulatedHost.directory + "/" + HardStateFile<SimulatedDisk>.fileName
    guard let bytes = host.disk.bytes(path) else { return false }
    let copy = faultRandom.number(0...3)
    let (position, other) = (Self.copyRange(copy), copy ^ 1)
    let isOtherRotten = host.rottenCopies[other].map { rotten in
      bytes.count >= Self.copyRange(other).upperBound
        && bytes[Self.copyRange(other)].elementsEqual(rotten)
    }
    guard bytes.count >= position.upperBound, isOtherRotten != true else { return false }
    host.disk.corrupt(path, somewhere(in: position), isTold: false) { bytes, random in
      for position in bytes.indices { bytes[position] ^= UInt8(random.number(1...255)) }
    }
    host.rottenCopies[copy] = host.disk.bytes(path).map { Array($0[position]) }
    return true
  }

  /// Byte range of a copy in the file: two slots with two copies each, each copy at the start of a
  /// 4096-byte block.
  private static func copyRange(_ copy: Int) -> Range<Int> { copy * 4096..<copy * 4096 + 512 }

  /// Overwrites bytes with one kind of damage: a flipped bit, inverted bytes, random bytes, zeros
  /// as after a lost write, or another batch as after a misdirected write.
  private func corrupt(_ host: SimulatedHost, _ path: String, _ range: Range<Int>) {
    let kind = faultRandom.number(0...4)
    let stranger = kind == 4 ? anyBatch(of: host) : []
    host.disk.corrupt(path, range) { bytes, random in
      let whole = bytes
      switch kind {
      case 0: bytes[random.number(0...bytes.count - 1)] ^= 1 << UInt8(random.number(0...7))
      case 1: for position in bytes.indices { bytes[position] = 0xa5 ^ bytes[position] }
      case 2: for position in bytes.indices { bytes[position] = UInt8(random.number(0...255)) }
      case 3: for position in bytes.indices { bytes[position] = 0 }
      default: for (position, byte) in zip(bytes.indices, stranger) { bytes[position] = byte }
      }
      if bytes == whole { bytes[0] ^= 1 }
    }
  }

  /// The bytes of a random batch on this disk.
  private func anyBatch(of host: SimulatedHost) -> [UInt8] {
    let index = LogIndex(UInt64(faultRandom.number(1...max(1, host.durability.storedCount))))
    guard let position = host.disk.position(of: index) else { return [] }
    return host.disk.bytes(position.path).map { Array($0[position.range]) } ?? []
  }

  /// Implements the canary `damageTakenForAbsence`: truncates the log at the damage and resets the
  /// known durable index in the hard state. Returns false if that is not possible.
  func takeDamageForAbsence(_ host: SimulatedHost, _ error: LogError) -> Bool {
    guard case .damaged(let segment, let offset, _, _, _) = error else { return false }
    let directory = SimulatedHost.directory + "/log/"
    for path in host.disk.paths
    where path.hasPrefix(directory) && path > directory + segment.fileName {
      try? host.disk.remove(path)
    }
    try? host.disk.syncDirectory(directory)
    removeSnapshots(host)
    host.disk.cut(directory + segment.fileName, at: Int(offset))
    guard
      var hardState = try? HardStateFile(
        host.disk, directory: SimulatedHost.directory, clusterID: Self.cluster, logIsEmpty: false)
    else { return false }
    var state = hardState.state
    state.knownDurable = .zero
    return (try? hardState.write(state)) != nil
  }
}
