import Glibc
package import SegmentLog

/// The host's files, accessed through POSIX calls.
package struct PosixFileSystem: LogFileSystem {
  private let isAlone: Bool
  private let onTemporaryFileFailure: (@Sendable (String) -> Void)?

  /// Creates access to the host's file system. `isAlone`: opens batches on the caller's thread, not
  /// ahead of it. `onTemporaryFileFailure` gets the reason whenever data must stay in memory.
  package init(
    isAlone: Bool = false, onTemporaryFileFailure: (@Sendable (String) -> Void)? = nil
  ) {
    self.isAlone = isAlone
    self.onTemporaryFileFailure = onTemporaryFileFailure
  }

  /// A new random number each time.
  package var hashSeed: UInt64 { UInt64.random(in: 0 ... .max) }

  /// Passes the reason on to the creator of this value.
  package func temporaryFileFailed(reason: String) { onTemporaryFileFailure?(reason) }

  /// Some milliseconds of work for another thread, and little memory.
  package var aheadByteCount: Int { isAlone ? 0 : 1 << 20 }

  /// Starts work on another thread; if the machine has only one core, does it at once.
  package func beside(_ work: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
    HostThread.beside(work, isAlone: isAlone)
  }

  /// Starts long work on a thread of its own, whatever the number of cores.
  package func inBackground(
    _ work: @escaping @Sendable () -> Void
  ) -> @Sendable () -> Void {
    HostThread.inBackground(work)
  }

  /// Creates a directory and its missing parents with mode 0750, durably.
  package func createDirectory(_ path: String) throws(FileError) {
    if Glibc.mkdir(path, 0o750) == 0 { return try syncParent(of: path) }
    switch errno {
    case EEXIST:
      return
    case ENOENT:
      guard let slash = path.lastIndex(of: "/"), slash > path.startIndex else {
        throw FileError(operation: .createDirectory, path: path, errno: ENOENT)
      }
      try createDirectory(String(path[..<slash]))
      // A path with `..` may exist now.
      if Glibc.mkdir(path, 0o750) != 0, errno != EEXIST {
        throw FileError(operation: .createDirectory, path: path, errno: errno)
      }
      try syncParent(of: path)
    case let code:
      throw FileError(operation: .createDirectory, path: path, errno: code)
    }
  }

  private func syncParent(of path: String) throws(FileError) {
    let slash = path.lastIndex(of: "/")
    try syncDirectory(
      slash.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? ".")
  }

  /// Returns the names in a directory, sorted, without `.` and `..`.
  package func list(_ directory: String) throws(FileError) -> [String] {
    guard let stream = opendir(directory) else {
      throw FileError(operation: .list, path: directory, errno: errno)
    }
    defer { closedir(stream) }
    var names: [String] = []
    errno = 0
    while let entry = readdir(stream) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
      }
      if name != "." && name != ".." { names.append(name) }
      errno = 0
    }
    guard errno == 0 else { throw FileError(operation: .list, path: directory, errno: errno) }
    return names.sorted()
  }

  /// Opens a file with close-on-exec. A new file has mode 0640, or 0600 for
  /// ``FileMode/createSecret``.
  package func open(_ path: String, _ mode: FileMode) throws(FileError) -> PosixFile {
    let flags =
      switch mode {
      case .read: O_RDONLY
      case .update: O_RDWR
      case .create, .createSecret: O_RDWR | O_CREAT | O_EXCL
      }
    let permissions: mode_t = mode == .createSecret ? 0o600 : 0o640
    let descriptor = try retrying(.open, path) {
      Glibc.open(path, flags | O_CLOEXEC, permissions)
    }
    return PosixFile(descriptor: Int32(descriptor), path: path)
  }

  /// Maps a file for reading.
  package func map(_ path: String) throws(FileError) -> MappedBytes {
    try open(path, .read).allBytes()
  }

  /// Removes a file or an empty directory.
  package func remove(_ path: String) throws(FileError) {
    if unlink(path) == 0 { return }
    guard errno == EISDIR else { throw FileError(operation: .remove, path: path, errno: errno) }
    try check(rmdir(path), .remove, path)
  }

  /// Renames a file. Replaces an existing file of the new name.
  package func rename(_ path: String, to newPath: String) throws(FileError) {
    try check(Glibc.rename(path, newPath), .rename, path)
  }

  /// Creates a symbolic link (symlink(2)).
  package func link(_ path: String, to target: String) throws(FileError) {
    try check(symlink(target, path), .link, path)
  }

  /// Returns the target of a symbolic link (readlink(2)), or nil if the file is not one.
  package func linkTarget(_ path: String) throws(FileError) -> String? {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let count = buffer.withUnsafeMutableBytes { bytes -> Int in
      guard let start = bytes.baseAddress else { return 0 }
      return readlink(path, start.assumingMemoryBound(to: CChar.self), bytes.count)
    }
    if count >= 0 { return String(decoding: buffer[..<count], as: UTF8.self) }
    guard errno == EINVAL else { throw FileError(operation: .link, path: path, errno: errno) }
    return nil
  }

  /// Copies mode, owner and group. Follows a link at `model`, and refuses one at `path`.
  package func copyPermissions(of model: String, to path: String) throws(FileError) {
    var status = stat()
    try check(stat(model, &status), .open, model)
    let descriptor = Int32(
      try retrying(.open, path) { Glibc.open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) })
    defer { close(descriptor) }
    // Only root may give a file away. Other users may choose one of their own groups.
    if fchown(descriptor, status.st_uid, status.st_gid) != 0 {
      _ = fchown(descriptor, .max, status.st_gid)
    }
    // File systems without modes refuse a change.
    if fchmod(descriptor, status.st_mode & 0o7777) != 0, errno != EPERM, errno != EOPNOTSUPP {
      throw FileError(operation: .write, path: path, errno: errno)
    }
    try check(fsync(descriptor), .sync, path)
  }

  /// Makes creations, removals and renames in a directory durable.
  package func syncDirectory(_ directory: String) throws(FileError) {
    let descriptor = try retrying(.syncDirectory, directory) {
      Glibc.open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    }
    defer { close(Int32(descriptor)) }
    try check(fsync(Int32(descriptor)), .syncDirectory, directory)
  }

  /// Creates a file without a name in `$TMPDIR`, or in `/var/tmp`, which is on a disk. It is
  /// created with a name and then unlinked, because NFS and many FUSE mounts lack `O_TMPFILE`.
  package func temporaryFile() throws(FileError) -> PosixFile? {
    let named: String = getenv("TMPDIR").map { String(cString: $0) } ?? ""
    let directory = named.isEmpty ? "/var/tmp" : named
    let path: String = "\(directory)/syncpay-\(UInt128.random(in: 0 ... .max))"
    let descriptor = try retrying(.open, directory) {
      Glibc.open(path, O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0o600)
    }
    unlink(path)
    return PosixFile(descriptor: Int32(descriptor), path: "a temporary file in \(directory)")
  }

  /// Returns the number of bytes that this user can still write to the disk (statvfs(3)).
  package func freeByteCount(_ directory: String) -> UInt64? {
    var status = statvfs()
    guard statvfs(directory, &status) == 0 else { return nil }
    return UInt64(status.f_bavail) * UInt64(status.f_frsize)
  }
}

/// An open file on the host.
package final class PosixFile: LogFile {
  let descriptor: Int32
  private let path: String

  init(descriptor: Int32, path: String) {
    self.descriptor = descriptor
    self.path = path
  }

  /// Length from which a removed file is closed on another thread, bytes.
  private static let slowByteCount = 1 << 20

  /// The last `close` of a removed file frees its blocks, and waits for the disk. Any thread may
  /// have the last reference, also the node's event loop.
  deinit {
    var status = stat()
    if fstat(descriptor, &status) == 0, status.st_nlink == 0, status.st_size >= Self.slowByteCount {
      HostThread.detached { [descriptor] in close(descriptor) }
    } else {
      close(descriptor)
    }
  }

  /// Reads until `buffer` is full or the file ends.
  package func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> Int {
    var done = 0
    while done < buffer.count, let base = buffer.baseAddress {
      let count = try retrying(.read, path) {
        pread(descriptor, base + done, buffer.count - done, off_t(offset) + done)
      }
      if count == 0 { break }
      done += count
    }
    return done
  }

  /// Writes all of `bytes`.
  package func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) {
    try bytes.withUnsafeBytes { buffer throws(FileError) in
      var done = 0
      while done < buffer.count, let base = buffer.baseAddress {
        done += try retrying(.write, path) {
          pwrite(descriptor, base + done, buffer.count - done, off_t(offset) + done)
        }
      }
    }
  }

  /// Whether the path by which the file was opened still leads to it. The number of links would not
  /// show that, because the file may have been moved, or have a second name in a backup.
  package var isLinked: Bool {
    var own = stat()
    var named = stat()
    return fstat(descriptor, &own) == 0 && stat(path, &named) == 0
      && own.st_ino == named.st_ino && own.st_dev == named.st_dev
  }

  /// Returns the length in bytes.
  package func size() throws(FileError) -> UInt64 {
    var status = stat()
    try check(fstat(descriptor, &status), .size, path)
    return UInt64(status.st_size)
  }

  /// Calls `fdatasync` once. An error is not retried, because the kernel may have dropped the
  /// pages.
  package func sync() throws(FileError) {
    try check(fdatasync(descriptor), .sync, path)
  }

  /// Truncates the file, or extends it with zeros.
  package func truncate(to byteCount: UInt64) throws(FileError) {
    _ = try retrying(.truncate, path) { Int(ftruncate(descriptor, off_t(byteCount))) }
  }

  /// Maps the file (mmap(2)).
  package func mapped() throws(FileError) -> MappedBytes? { try allBytes() }

  fileprivate func allBytes() throws(FileError) -> MappedBytes {
    let size = Int(try size())
    guard size > 0 else {
      return MappedBytes(UnsafeRawBufferPointer(start: nil, count: 0)) { _ in }
    }
    let address = mmap(nil, size, PROT_READ, MAP_PRIVATE, descriptor, 0)
    guard let address, address != MAP_FAILED else {
      throw FileError(operation: .map, path: path, errno: errno)
    }
    madvise(address, size, MADV_SEQUENTIAL)
    let mapping = UnsafeRawBufferPointer(start: address, count: size)
    MappingGuard.add(mapping)
    return MappedBytes(
      mapping,
      rest: { mapped in
        madvise(UnsafeMutableRawPointer(mutating: mapped.baseAddress), mapped.count, MADV_DONTNEED)
      },
      release: { mapped in
        MappingGuard.remove(mapped)
        munmap(UnsafeMutableRawPointer(mutating: mapped.baseAddress), mapped.count)
      })
  }

  /// Asks the kernel to drop the file's clean pages (posix_fadvise(2), `POSIX_FADV_DONTNEED`).
  package func dropCache() { _ = posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }
}

/// Repeats a system call that a signal interrupted (signal(7)). Use it only for calls that may be
/// repeated.
func retrying(
  _ operation: FileOperation, _ path: String, _ call: () -> some BinaryInteger
) throws(FileError) -> Int {
  while true {
    let result = Int(call())
    if result >= 0 { return result }
    guard errno == EINTR else {
      throw FileError(operation: operation, path: path, errno: errno)
    }
  }
}

func check(_ result: Int32, _ operation: FileOperation, _ path: String) throws(FileError) {
  guard result == 0 else { throw FileError(operation: operation, path: path, errno: errno) }
}
