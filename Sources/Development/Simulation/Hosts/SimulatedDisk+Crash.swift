package import Bytes
import SegmentLog

extension SimulatedDisk {
  /// Lets the next `count` operations succeed. All later ones fail until ``powerOn()``.
  package func cutPower(afterOperations count: Int) { faults.operationsLeft = count }

  /// Lets operations succeed again.
  package func powerOn() { faults.operationsLeft = nil }

  /// Simulates a power failure. Each unsynced change of a file is lost, kept, kept in part or torn
  /// at sector boundaries. Of the unsynced name changes of a directory, a prefix is kept.
  ///
  /// With `isOrdered`, the changes of one file reach the disk in order. Otherwise a later change
  /// may be kept while an earlier one is lost, which a log cannot distinguish from damage.
  package func losePower(isOrdered: Bool) {
    powerOn()
    for directory in nameChanges {
      let lostCount = random.number(0...directory.undone.count)
      for change in directory.undone.suffix(lostCount).reversed() {
        for entry in change.entries { names[entry.path] = entry.inode }
      }
    }
    nameChanges = []
    for inode in inodes.indices where !inodes[inode].unsynced.isEmpty {
      settle(inode, isOrdered: isOrdered)
    }
  }

  /// A separate copy of the disk for reading: either everything that running code sees, or only the
  /// durable contents, as after a power failure that loses all unsynced changes.
  func copy(onlyDurable: Bool) -> SimulatedDisk {
    let copy = SimulatedDisk(seed: 0)
    copy.names = names
    copy.inodes = inodes.map { inode in
      let bytes = onlyDurable ? inode.durable : inode.live
      return Inode(live: bytes, durable: bytes)
    }
    guard onlyDurable else { return copy }
    for directory in nameChanges {
      for change in directory.undone.reversed() {
        for entry in change.entries { copy.names[entry.path] = entry.inode }
      }
    }
    return copy
  }

  /// Randomly keeps, tears or loses the unsynced changes of a file.
  func settle(_ inode: Int, isOrdered: Bool) {
    let changes = inodes[inode].unsynced
    guard !changes.isEmpty else { return }
    var image = inodes[inode].durable
    if isOrdered {
      let kept = random.number(0...changes.count)
      for change in changes[..<kept] { change.apply(to: &image) }
      if kept < changes.count { applyPart(of: changes[kept], to: &image) }
    } else {
      for change in changes {
        switch random.number(0...2) {
        case 0: break
        case 1: change.apply(to: &image)
        default: applyPart(of: change, to: &image)
        }
      }
    }
    inodes[inode] = Inode(live: image, durable: image)
  }

  /// Applies a part of a write: its first bytes, or a random subset of its sectors. Missing sectors
  /// keep their old bytes, or zeros beyond the old end.
  private func applyPart(of change: FileChange, to image: inout [UInt8]) {
    guard case .write(let offset, let bytes) = change, !bytes.isEmpty else { return }
    if faults.tearsInOrder || random.chance(500) {
      let count = random.number(0...bytes.count)
      if count > 0 {
        FileChange.write(offset: offset, bytes: Array(bytes[..<count])).apply(to: &image)
      }
      return
    }
    var start = 0
    while start < bytes.count {
      // Sector boundaries depend on the offset in the file, not on the start of the write.
      let sectorEnd =
        (offset + start) / Self.sectorByteCount * Self.sectorByteCount + Self.sectorByteCount
      let end = min(bytes.count, sectorEnd - offset)
      if random.chance(500) {
        FileChange.write(offset: offset + start, bytes: Array(bytes[start..<end]))
          .apply(to: &image)
      }
      start = end
    }
  }

  /// Changes durable bytes of a file without the knowledge of the running code. `damage` receives
  /// the current bytes. Without `isTold`, the change does not count as damage to the log.
  package func corrupt(
    _ path: String, _ range: Range<Int>, isTold: Bool = true,
    _ damage: (inout [UInt8], inout SeededGenerator) -> Void
  ) {
    guard let inode = names[path] else { return }
    let limit = min(range.upperBound, inodes[inode].durable.count, inodes[inode].live.count)
    guard range.lowerBound < limit else { return }
    let position = range.lowerBound..<limit
    var bytes = Array(inodes[inode].durable[position])
    damage(&bytes, &random)
    precondition(bytes.count == position.count, "damage does not move bytes")
    if isTold {
      noteDamage(
        path, at: position.lowerBound, whole: Array(inodes[inode].durable[position]))
    }
    inodes[inode].durable.replaceSubrange(position, with: bytes)
    inodes[inode].live.replaceSubrange(position, with: bytes)
  }

  /// Truncates a file durably, for the canary `damageTakenForAbsence`.
  func cut(_ path: String, at byteCount: Int) {
    guard let inode = names[path] else { return }
    FileChange.truncate(byteCount).apply(to: &inodes[inode].durable)
    FileChange.truncate(byteCount).apply(to: &inodes[inode].live)
  }

  /// The file that holds a batch, and the batch's byte range in it. Nil if the batch is not found.
  func position(of index: LogIndex) -> (path: String, range: Range<Int>)? {
    let directory = SimulatedHost.directory + "/log"
    let names = (try? list(directory)) ?? []
    guard
      let id = names.compactMap({ SegmentID(fileName: $0) }).last(where: { $0.firstIndex <= index }
      ),
      let bytes = bytes(directory + "/" + id.fileName)
    else { return nil }
    var offset = SegmentHeader.byteCount
    while offset < bytes.count,
      let header = try? BatchHeader.decode(at: offset, in: bytes.span.bytes)
    {
      if header.index == index {
        return (directory + "/" + id.fileName, offset..<offset + header.batchByteCount)
      }
      offset += header.batchByteCount
    }
    return nil
  }
}
