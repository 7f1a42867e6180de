package import SegmentLog

/// A read-only file system over all disks of a world. The first component of a path names the disk.
package struct MultiDiskFileSystem: LogFileSystem {
  private let disks: [String: SimulatedDisk]

  /// Creates the file system from disks, keyed by the directory under which each one appears.
  package init(_ disks: [String: SimulatedDisk]) { self.disks = disks }

  private func find(
    _ path: String, _ operation: FileOperation
  ) throws(FileError) -> (disk: SimulatedDisk, path: String) {
    let name = String(path.prefix { $0 != "/" })
    guard let disk = disks[name] else {
      throw FileError(operation: operation, path: path, errno: 2)
    }
    return (disk, String(path.dropFirst(name.count + 1)))
  }

  /// Always fails with `EROFS`: the file system is read-only.
  package func createDirectory(_ path: String) throws(FileError) {
    throw FileError(operation: .createDirectory, path: path, errno: 30)
  }

  /// The sorted names directly under a directory. A simulated disk has no empty directories, so one
  /// without files fails with `ENOENT`, unless it is a node's data directory or its log.
  package func list(_ directory: String) throws(FileError) -> [String] {
    let position = try find(directory, .list)
    let names = try position.disk.list(position.path)
    guard names.isEmpty, !["data", "data/log"].contains(position.path) else { return names }
    throw FileError(operation: .list, path: directory, errno: 2)
  }

  /// Opens a file. The disk name selects the disk.
  package func open(_ path: String, _ mode: FileMode) throws(FileError) -> SimulatedFile {
    let position = try find(path, .open)
    return try position.disk.open(position.path, mode)
  }

  /// The contents of a file.
  package func map(_ path: String) throws(FileError) -> MappedBytes {
    let position = try find(path, .map)
    return try position.disk.map(position.path)
  }

  /// Always fails with `EROFS`.
  package func remove(_ path: String) throws(FileError) {
    throw FileError(operation: .remove, path: path, errno: 30)
  }

  /// Always fails with `EROFS`.
  package func rename(_ path: String, to newPath: String) throws(FileError) {
    throw FileError(operation: .rename, path: path, errno: 30)
  }

  /// Makes the names in a directory durable. This changes nothing that can be read.
  package func syncDirectory(_ directory: String) throws(FileError) {
    let position = try find(directory, .syncDirectory)
    try position.disk.syncDirectory(position.path)
  }
}
