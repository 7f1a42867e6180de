import Bytes

/// Data that is intact as far as is known, but was written by another version of syncpay.
package enum OtherVersion: Error, Hashable, Sendable {
  /// The directory has an older format, which `syncpay upgrade` converts.
  case older(directory: String, format: UInt16)
  /// `syncpay upgrade` has begun to replace the directory's files, and has not finished.
  case upgradeUnfinished(directory: String)
  /// A newer version wrote this; `reason` is a clause that says what shows it.
  case newer(place: String, reason: String)

  /// The exit status of every program that finds data of a newer version.
  package static let newerStatus: Int32 = 9
  /// The directory whose presence marks an unfinished upgrade.
  package static let unfinishedName = "upgrade.ready"
  /// The directory in which an upgrade keeps the originals.
  package static let originalsName = "format-1"

  /// Whether a newer version wrote the data.
  package var isNewer: Bool { if case .newer = self { true } else { false } }

  /// What was found, and what to do.
  package var sentence: String {
    switch self {
    case .older(let directory, _)
    where directory.split(separator: "/").last == Self.originalsName[...]:
      "\(directory) holds the originals that `syncpay upgrade` has kept: specify its parent"
    case .older(let directory, let format):
      "\(directory) has format \(format), which an older version of syncpay wrote: stop all nodes,"
        + " and convert it with `syncpay upgrade \(Self.shellWord(directory))`. If it cannot be"
        + " written, convert a copy"
    case .upgradeUnfinished(let directory):
      "the conversion of \(directory) has not finished: run"
        + " `syncpay upgrade \(Self.shellWord(directory))` again"
    case .newer(let place, let reason): Release.newerSentence(about: place, reason: reason)
    }
  }

  /// Returns a path as one word of a shell's command line.
  package static func shellWord(_ path: String) -> String {
    let isPlain = path.utf8.allSatisfy { byte in
      (0x2B...0x3A).contains(byte) || (0x61...0x7A).contains(byte | 0x20) || byte == 0x5F
        || byte > 0x7F
    }
    guard !isPlain else { return path }
    let bytes = path.utf8.flatMap { $0 == 0x27 ? Array(#"'\''"#.utf8) : [$0] }
    return "'\(String(decoding: bytes, as: UTF8.self))'"
  }

  /// Finds the version of a data directory, a backup or a directory of segments from its hard state
  /// and its first and last file headers. Returns nil if none that can be read is of another
  /// version.
  ///
  /// With `prefersSegments`, it reads the hard state only if there is no segment.
  package init?(
    of directory: String, in files: some LogFileSystem, prefersSegments: Bool = false
  ) {
    let isInner = directory.hasSuffix("/log") || directory.hasSuffix("/journal")
    let outer = isInner ? directory.lastIndex(of: "/").map { String(directory[..<$0]) } : nil
    for path in [directory, outer].compactMap(\.self)
    where (try? files.list(path))?.contains(Self.unfinishedName) == true {
      self = .upgradeUnfinished(directory: path)
      return
    }
    let isData = (try? files.list(directory + "/log")) != nil
    var found: [OtherVersion?] = []
    for log in [directory, directory + "/log", directory + "/journal"] {
      let names = ((try? files.list(log)) ?? []).filter { SegmentID(fileName: $0) != nil }
      // The last file may be torn.
      for name in names.prefix(1) + names.dropFirst().suffix(2) {
        found.append(
          Self(segment: "\(log)/\(name)", of: isData ? directory : outer ?? directory, files))
      }
    }
    if found.isEmpty || !prefersSegments { found.append(Self(hardStateIn: directory, files)) }
    let all = found.compactMap(\.self)
    guard let first = all.first(where: \.isNewer) ?? all.first else { return nil }
    self = first
  }

  /// Creates the version of the hard state in `directory`. Returns nil if it is this version, or
  /// cannot be read.
  package init?(hardStateIn directory: String, _ files: some LogFileSystem) {
    guard let version = HardStateRecord.otherVersion(in: directory, files) else { return nil }
    self = version
  }

  /// Creates the version of the segment at `path`, which belongs to `directory`. Returns nil if it
  /// is this version, or if its file header cannot be read.
  package init?(segment path: String, of directory: String, _ files: some LogFileSystem) {
    guard let file = try? files.open(path, .read),
      let start = try? file.read(at: 0, count: SegmentHeader.byteCount),
      (try? SegmentHeader.decode(start.span.bytes)) == nil,
      // The header of a newer version may be longer.
      let bytes = try? file.read(at: 0, count: SegmentFormat.headerByteCountMax)
    else { return nil }
    do throws(Damage) {
      _ = try SegmentHeader.decode(bytes.span.bytes)
      return nil
    } catch {
      if error.isOfNewerVersion {
        self = .newer(place: path, reason: error.sentence)
      } else if case .unsupportedVersion(let version) = error, version > 0 {
        self = .older(directory: directory, format: version)
      } else {
        return nil
      }
    }
  }
}

extension Damage {
  /// Whether the frame has a valid check, and a version or flags that only a newer version writes.
  package var isOfNewerVersion: Bool {
    if case .batch(let error) = self { return error.isOfNewerVersion }
    if case .unsupportedVersion(let version) = self { return version > SegmentFormat.version }
    return self == .unknownFlags
  }
}

extension BatchError {
  /// Whether the header has a valid check, and a version or flags that only a newer version writes.
  package var isOfNewerVersion: Bool {
    if case .unsupportedVersion(let version) = self { return version > SegmentFormat.version }
    return self == .invalidField(.flags) || self == .invalidField(.reserved)
  }
}

extension LogError {
  /// Returns the frame of a newer version that caused this error in the log at `directory`, or nil
  /// if the error has another cause.
  package func newerVersion(in directory: String) -> OtherVersion? {
    guard case .damaged(let segment, _, let index, let reason, _) = self, reason.isOfNewerVersion
    else { return nil }
    return .newer(
      place: "batch \(index.rawValue) in \(directory)/\(segment)", reason: reason.sentence)
  }
}

extension SegmentFormat {
  /// The maximum number of bytes in a file header or a batch header in any version.
  static let headerByteCountMax = 4096

  /// Returns the version of the header with this tag at `offset`, if it is a newer one. In every
  /// version a header has the version after its tag, and ends with its check.
  static func newerVersion(ofHeader tag: UInt32, at offset: Int, in bytes: borrowing RawSpan)
    -> UInt16?
  {
    let available = min(bytes.byteCount - offset, headerByteCountMax)
    guard offset >= 0, available >= 22, bytes.littleEndian(at: offset) == skippableMagic,
      bytes.littleEndian(at: offset + 8) == tag
    else { return nil }
    let size = Int(bytes.littleEndian(at: offset + 4, as: UInt32.self))
    let found = bytes.littleEndian(at: offset + 12, as: UInt16.self)
    guard found > version, size >= 14, size + 8 <= available,
      Digest256Hasher.digest(bytes.extracting(offset + 8..<offset + size)).check
        == bytes.littleEndian(at: offset + size)
    else { return nil }
    return found
  }
}
