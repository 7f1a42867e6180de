package import Bytes
package import Ledger
package import SegmentLog
import Synchronization

/// What derived files contain. The raw value is the name of their folder, and their ending.
package enum DerivedFileKind: String, Sendable {
  /// Old transaction ids.
  case ids
  /// Segment results.
  case results
  /// Runs of the search index.
  case terms
}

/// An event of a folder of derived files, for the operator.
package enum DerivedFileNote: Sendable {
  /// A file could not be written.
  case failed(DerivedFileProblem)
  /// See ``Ledger/DerivedFileStorage/rebuilding(_:done:)``.
  case rebuilding(ClosedRange<EventSequence>, done: EventSequence)
}

/// The files that a node's ledger derives from the log, in a folder of its data directory. Each is
/// named by its first and last event. While a file is being written, its name ends in `.partial`.
package final class DerivedFileDirectory<FileSystem: LogFileSystem>: DerivedFileStorage {
  private let files: FileSystem
  private let path: String
  private let suffix: String
  private let reserveByteCount: UInt64
  private let report: @Sendable (DerivedFileNote) -> Void
  private let saved = Mutex(EventSequence.zero)
  private let tasks = BackgroundTasks()
  private let presentRestorer = Mutex<(any ResultsRestorer)?>(nil)

  private static var partialSuffix: String { ".partial" }

  /// The files in the data directory `dataDirectory`.
  /// `reserveByteCount`: free space that merges must leave to the log.
  package init(
    _ files: FileSystem, _ kind: DerivedFileKind, dataDirectory: String,
    reserveByteCount: UInt64 = 0,
    report: @escaping @Sendable (DerivedFileNote) -> Void = { _ in }
  ) {
    self.files = files
    path = dataDirectory + "/" + kind.rawValue
    suffix = "." + kind.rawValue
    self.reserveByteCount = reserveByteCount
    self.report = report
  }

  /// The path of the file for a range.
  package func name(_ range: ClosedRange<EventSequence>) -> String {
    "\(path)/\(Self.digits(range.lowerBound))-\(Self.digits(range.upperBound))\(suffix)"
  }

  private static func digits(_ sequence: EventSequence) -> String {
    let text = String(sequence.rawValue)
    return String(repeating: "0", count: 20 - text.count) + text
  }

  private func range(_ name: String) -> ClosedRange<EventSequence>? {
    guard name.hasSuffix(suffix) else { return nil }
    let parts = name.dropLast(suffix.count).split(separator: "-", omittingEmptySubsequences: false)
    guard parts.count == 2, let first = UInt64(parts[0]), let last = UInt64(parts[1]),
      first <= last,
      "\(path)/\(name)" == self.name(EventSequence(first)...EventSequence(last))
    else { return nil }
    return EventSequence(first)...EventSequence(last)
  }

  /// The ranges of the complete files. Removes incomplete ones that a crash left, and waits for the
  /// end of all work that was started.
  package func ranges() -> [ClosedRange<EventSequence>] {
    tasks.finish()
    let names = (try? files.list(path)) ?? []
    for name in names where name.hasSuffix(Self.partialSuffix) {
      try? files.remove(path + "/" + name)
    }
    return names.compactMap { range($0) }
  }

  /// The ranges of the complete files now. Changes nothing.
  package func present() -> Set<ClosedRange<EventSequence>> {
    Set(((try? files.list(path)) ?? []).compactMap { range($0) })
  }

  /// Opens those complete files that `isWanted` accepts and that no merged one has replaced, in
  /// order. They can still be read after a running node has merged them.
  package func openAll(where isWanted: (ClosedRange<EventSequence>) -> Bool)
    throws(FileError) -> [(events: ClosedRange<EventSequence>, file: FileSystem.File)]
  {
    while true {
      let all: Set<ClosedRange<EventSequence>> = present()
      var opened: [(events: ClosedRange<EventSequence>, file: FileSystem.File)] = []
      do throws(FileError) {
        for events in all.sorted(by: {
          ($0.lowerBound, $1.upperBound) < ($1.lowerBound, $0.upperBound)
        })
        where isWanted(events) && events.lowerBound > opened.last?.events.upperBound ?? .zero {
          opened.append((events, try files.open(name(events), .read)))
        }
        return opened
      } catch {
        if present() == all { throw error }
      }
    }
  }

  /// The files that a ledger uses whose last event is `last`.
  package func openAll(for last: EventSequence) throws(FileError) -> [(
    ClosedRange<EventSequence>, any DerivedFile
  )] {
    try openAll { $0.lowerBound <= last }.map { ($0.events, OpenIDFile($0.file)) }
  }

  /// Opens the complete file for a range.
  package func open(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    let name = name(range)
    return OpenIDFile(
      try idFiles { () throws(FileError) in try files.open(name, .read) })
  }

  /// Creates a file under a partial name.
  package func create(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    let partial = name(range) + Self.partialSuffix
    return OpenIDFile(
      try idFiles { () throws(FileError) in
        try files.createDirectory(path)
        return try files.open(partial, .create)
      })
  }

  /// Renames a created file, durably.
  package func complete(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) {
    let name = name(range)
    try idFiles { () throws(FileError) in
      try files.rename(name + Self.partialSuffix, to: name)
      try files.syncDirectory(path)
    }
  }

  /// Removes a file, complete or not.
  package func remove(_ range: ClosedRange<EventSequence>) {
    let name = name(range)
    for path in [name, name + Self.partialSuffix] { try? files.remove(path) }
  }

  /// Starts work on a thread of its own.
  package func beside(_ work: @escaping @Sendable () -> Void) { tasks.start(in: files, work) }

  /// Free space on the directory's disk beyond the reserve, bytes.
  package var freeByteCount: UInt64? {
    files.freeByteCount(path).map { $0 - min($0, reserveByteCount) }
  }

  /// Removes all files of a data directory, because its log was cut.
  package func removeAll() throws(FileError) {
    for name in try files.list(path) { try files.remove(path + "/" + name) }
    try files.syncDirectory(path)
  }

  /// Reports that a file could not be written.
  package func failed(_ problem: DerivedFileProblem) { report(.failed(problem)) }

  /// Reports the progress of a file that is made again.
  package func rebuilding(_ events: ClosedRange<EventSequence>, done: EventSequence) {
    report(.rebuilding(events, done: done))
  }

  /// Who gets a file of results again that cannot be read.
  package var restorer: (any ResultsRestorer)? {
    get { presentRestorer.withLock { $0 } }
    set { presentRestorer.withLock { $0 = newValue } }
  }

  /// The last event in the newest snapshot.
  package var savedThrough: EventSequence { saved.withLock { $0 } }

  /// Sets the last event in the newest snapshot.
  package func saved(through sequence: EventSequence) { saved.withLock { $0 = sequence } }
}
