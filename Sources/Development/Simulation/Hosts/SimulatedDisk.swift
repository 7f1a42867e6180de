import Bytes
package import SegmentLog

/// One change to a file's contents that may not be on stable storage yet.
enum FileChange {
  case write(offset: Int, bytes: [UInt8])
  case truncate(Int)

  func apply(to image: inout [UInt8]) {
    switch self {
    case .truncate(let count):
      if count < image.count { image.removeLast(image.count - count) }
      image.append(contentsOf: repeatElement(0, count: count - image.count))
    case .write(let offset, let bytes):
      if image.count < offset {
        image.append(contentsOf: repeatElement(0, count: offset - image.count))
      }
      let over = min(image.count - offset, bytes.count)
      image.replaceSubrange(offset..<offset + over, with: bytes[..<over])
      image.append(contentsOf: bytes[over...])
    }
  }
}

/// The active faults of a disk. All are off by default.
package struct DiskFaults: Sendable {
  /// The next ``LogFile/sync()`` fails. The unsynced changes are then randomly lost or kept.
  package var failsNextSync = false
  /// The next write fails.
  package var failsNextWrite = false
  /// The next read fails.
  package var failsNextRead = false
  /// Writes, and the creation of files, fail with `ENOSPC`.
  package var isFull = false
  /// A torn write keeps a prefix: never a later sector without the earlier ones.
  package var tearsInOrder = false
  /// For the canary `fsyncSkipped`: a sync reports success and does nothing.
  package var ignoresSync = false
  /// Number of operations that still succeed before the power fails. Nil while there is power.
  var operationsLeft: Int?

  /// All faults off.
  package init() {}
}

/// A disk that survives crashes of its node.
///
/// Each file has the bytes that running code sees, the bytes that are durable, and the changes in
/// between. Names are durable only after ``syncDirectory(_:)``, separately for each directory.
///
/// `@unchecked Sendable`: a world uses its disks from one thread and shares them with no other.
package final class SimulatedDisk: LogFileSystem, @unchecked Sendable {
  struct Inode {
    var live: [UInt8] = []
    var durable: [UInt8] = []
    var unsynced: [FileChange] = []
  }

  /// Size of a sector in bytes. A sector is written completely or not at all.
  package static let sectorByteCount = 512

  var inodes: [Inode] = []
  var names: [String: Int] = [:]
  /// Name changes that are not durable: per directory, in order, since its last sync. Directories
  /// are ordered by their first change.
  var nameChanges: [(directory: String, undone: [NameChange])] = []
  var random: SeededGenerator
  /// The active faults.
  package var faults = DiskFaults()
  /// Number of operations so far.
  package private(set) var operationCount = 0
  /// Number of operations that failed because of a fault.
  package private(set) var hitCount = 0
  private var takenHitCount = 0
  /// Original contents of damaged byte ranges.
  private var damage: [(path: String, offset: Int, whole: [UInt8])] = []

  /// Creates an empty disk. `seed` determines which unsynced changes survive a crash.
  package init(seed: UInt64) { random = SeededGenerator(seed: seed) }

  /// The paths of all files, sorted.
  package var paths: [String] { names.keys.sorted() }

  /// The contents of a file as running code sees them, or nil if it does not exist.
  package func bytes(_ path: String) -> [UInt8]? { names[path].map { inodes[$0].live } }

  /// Counts an operation. Throws if the power is off or a fault is due.
  func operate(_ operation: FileOperation, _ path: String) throws(FileError) {
    operationCount += 1
    if let left = faults.operationsLeft {
      guard left > 0 else { throw FileError(operation: operation, path: path, errno: 5) }
      faults.operationsLeft = left - 1
    }
    switch operation {
    case .write where faults.failsNextWrite:
      faults.failsNextWrite = false
      throw hit(operation, path, errno: 5)
    case .write where faults.isFull: throw hit(operation, path, errno: 28)
    case .read where faults.failsNextRead:
      faults.failsNextRead = false
      throw hit(operation, path, errno: 5)
    case .list, .createDirectory, .open, .read, .write, .size, .sync, .truncate, .preallocate,
      .remove, .rename, .link, .syncDirectory, .map, .lock:
      break
    }
  }

  /// Whether a fault has hit an operation since the last call of this function.
  func takeHit() -> Bool {
    defer { takenHitCount = hitCount }
    return hitCount > takenHitCount
  }

  /// Records damage to durable bytes. `whole` are the bytes before the change.
  func noteDamage(_ path: String, at offset: Int, whole: [UInt8]) {
    damage.removeAll { !isDamaged($0) }
    // Bytes that were already damaged are not the original ones.
    var written = whole
    for old in damage where old.path == path {
      for (position, byte) in old.whole.enumerated() {
        let index = old.offset + position - offset
        if written.indices.contains(index) { written[index] = byte }
      }
    }
    damage.append((path, offset, written))
  }

  /// Forgets all damage, after the whole log was repaired. Damaged bytes of a replaced history may
  /// now be different.
  func forgetDamage() { damage = [] }

  /// Forgets damage in a range that is written again. After a truncation, the new bytes may belong
  /// to another history.
  func forgetDamage(_ path: String, _ range: Range<Int>) {
    guard !damage.isEmpty else { return }
    damage.removeAll {
      $0.path == path && range.overlaps($0.offset..<$0.offset + $0.whole.count)
    }
  }

  /// Deletes everything on the disk.
  func wipe() {
    inodes = []
    names = [:]
    nameChanges = []
    damage = []
  }

  /// Whether the disk still contains damaged bytes.
  package var isDamaged: Bool { damage.contains { isDamaged($0) } }

  /// The files that contain damaged bytes.
  var damagedPaths: [String] { damage.filter { isDamaged($0) }.map(\.path) }

  private func isDamaged(_ position: (path: String, offset: Int, whole: [UInt8])) -> Bool {
    guard let inode = names[position.path] else { return false }
    let end = position.offset + position.whole.count
    return inodes[inode].live.count >= end
      && !inodes[inode].live[position.offset..<end].elementsEqual(position.whole)
  }

  func hit(_ operation: FileOperation, _ path: String, errno: Int32) -> FileError {
    hitCount += 1
    return FileError(operation: operation, path: path, errno: errno)
  }

  /// Does nothing: directories exist implicitly.
  package func createDirectory(_ path: String) throws(FileError) {}

  /// The names of files and directories directly under a directory, sorted.
  package func list(_ directory: String) throws(FileError) -> [String] {
    let prefix = directory + "/"
    var found: Set<String> = []
    for path in names.keys where path.hasPrefix(prefix) {
      let name = path.utf8.dropFirst(prefix.utf8.count).prefix { $0 != UInt8(ascii: "/") }
      found.insert(String(Substring(name)))
    }
    return found.sorted()
  }

  /// Opens a file. Fails with `EEXIST`, `ENOENT` or `ENOSPC`.
  package func open(_ path: String, _ mode: FileMode) throws(FileError) -> SimulatedFile {
    let known = names[path]
    switch (mode, known) {
    case (.create, nil), (.createSecret, nil):
      try operate(.open, path)
      if faults.isFull { throw hit(.open, path, errno: 28) }
      inodes.append(Inode())
      change([(path, inodes.count - 1)])
      return SimulatedFile(self, inodes.count - 1, path)
    case (.create, _), (.createSecret, _): throw FileError(operation: .open, path: path, errno: 17)
    case (_, nil): throw FileError(operation: .open, path: path, errno: 2)
    case (_, .some(let inode)): return SimulatedFile(self, inode, path)
    }
  }

  /// A copy of the file's contents.
  package func map(_ path: String) throws(FileError) -> MappedBytes {
    try operate(.read, path)
    let bytes = bytes(path) ?? []
    return try MappedBytes(byteCount: bytes.count) { buffer throws(FileError) in
      buffer.copyBytes(from: bytes)
      return bytes.count
    }
  }

  /// Removes a file. The change is durable after ``syncDirectory(_:)``.
  package func remove(_ path: String) throws(FileError) {
    try operate(.remove, path)
    change([(path, nil)])
  }

  /// Renames a file. The change is durable after ``syncDirectory(_:)``.
  package func rename(_ path: String, to newPath: String) throws(FileError) {
    try operate(.rename, path)
    change([(newPath, names[path]), (path, nil)])
  }

  /// Makes the names in a directory durable.
  package func syncDirectory(_ directory: String) throws(FileError) {
    try operate(.syncDirectory, directory)
    if !faults.ignoresSync { nameChanges.removeAll { $0.directory == directory } }
  }

  /// Changes names in one directory atomically.
  private func change(_ entries: [(path: String, inode: Int?)]) {
    let undone = entries.map { ($0.path, names[$0.path]) }
    for entry in entries { names[entry.path] = entry.inode }
    guard let path = entries.first?.path else { return }
    let directory = String(path.prefix(upTo: path.lastIndex(of: "/") ?? path.startIndex))
    if !nameChanges.contains(where: { $0.directory == directory }) {
      nameChanges.append((directory, []))
    }
    for position in nameChanges.indices where nameChanges[position].directory == directory {
      nameChanges[position].undone.append(NameChange(entries: undone))
    }
  }
}

/// The previous state of changed names, to undo the change: the file of each name, or nil if the
/// name did not exist.
struct NameChange {
  let entries: [(path: String, inode: Int?)]
}

/// An open file of a ``SimulatedDisk``.
///
/// `@unchecked Sendable`: like its disk, it is used only by the one thread of its world.
package final class SimulatedFile: LogFile, @unchecked Sendable {
  private let disk: SimulatedDisk
  private let inode: Int
  private let path: String

  init(_ disk: SimulatedDisk, _ inode: Int, _ path: String) {
    self.disk = disk
    self.inode = inode
    self.path = path
  }

  /// Reads the contents that running code sees.
  package func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> Int {
    try disk.operate(.read, path)
    let size = disk.inodes[inode].live.count
    guard offset < size else { return 0 }
    let piece = disk.inodes[inode].live[Int(offset)..<min(size, Int(offset) + buffer.count)]
    buffer.copyBytes(from: piece)
    return piece.count
  }

  /// Changes the contents that running code sees. The change is durable after ``sync()``.
  package func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) {
    try disk.operate(.write, path)
    change(.write(offset: Int(offset), bytes: bytes.withUnsafeBytes { [UInt8]($0) }))
  }

  /// The length of the contents that running code sees, bytes.
  package func size() throws(FileError) -> UInt64 { UInt64(disk.inodes[inode].live.count) }

  /// Makes the file's contents durable. If it fails, the unsynced changes are randomly lost or
  /// kept, as the kernel drops the pages of a failed write-back.
  package func sync() throws(FileError) {
    try disk.operate(.sync, path)
    if disk.faults.failsNextSync {
      disk.faults.failsNextSync = false
      disk.settle(inode, isOrdered: true)
      throw disk.hit(.sync, path, errno: 5)
    }
    guard !disk.faults.ignoresSync else { return }
    let changes = disk.inodes[inode].unsynced
    disk.inodes[inode].unsynced = []
    for change in changes { change.apply(to: &disk.inodes[inode].durable) }
  }

  /// Truncates the file, or extends it with zeros.
  package func truncate(to byteCount: UInt64) throws(FileError) {
    try disk.operate(.truncate, path)
    change(.truncate(Int(byteCount)))
  }

  private func change(_ change: FileChange) {
    change.apply(to: &disk.inodes[inode].live)
    disk.inodes[inode].unsynced.append(change)
    if case .write(let offset, let bytes) = change {
      disk.forgetDamage(path, offset..<offset + bytes.count)
    }
  }
}
