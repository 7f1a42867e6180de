package import Bytes

/// Why a file of old transaction ids or of results cannot be used or written.
package enum DerivedFileProblem: Error, Hashable, Sendable {
  /// A file operation failed, for this reason.
  case file(String)
  /// The file's data has changed since it was written.
  case damaged
  /// Too many ids have almost the same position.
  case crowded
}

/// Files that a ledger derives from the log, each for a range of events: its old transaction ids,
/// its segment results, or the runs of its search index. Any thread may call.
package protocol DerivedFileStorage: AnyObject, Sendable {
  /// The ranges of the complete files. Waits for the end of all work that was started.
  func ranges() -> [ClosedRange<EventSequence>]
  /// Opens the complete file for a range.
  func open(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile
  /// Creates a file. It counts only after ``complete(_:)``.
  func create(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile
  /// Makes a created file complete and durable, under the name of its range.
  func complete(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem)
  /// Removes a file, complete or not. Open ones can still be read.
  func remove(_ range: ClosedRange<EventSequence>)
  /// Starts work beside the caller. An implementation may also do it at once.
  func beside(_ work: @escaping @Sendable () -> Void)
  /// Free space on the disk, bytes; nil if it is not known.
  var freeByteCount: UInt64? { get }
  /// Reports that a file could not be written.
  func failed(_ problem: DerivedFileProblem)
  /// The last event in the newest snapshot of the ledger. After a restart, the events after it are
  /// applied again, and files with such events only are written again.
  var savedThrough: EventSequence { get }
  /// Reports that a snapshot up to this event is durable.
  func saved(through sequence: EventSequence)

  /// Reports that the file of old ids for `events` is being made again, and has reached `done`:
  /// first the event before them, and their last one when it is complete.
  func rebuilding(_ events: ClosedRange<EventSequence>, done: EventSequence)

  /// Who gets a file of results again that cannot be read; nil if only the next start does.
  var restorer: (any ResultsRestorer)? { get }
}

extension DerivedFileStorage {
  /// Does nothing.
  package func rebuilding(_ events: ClosedRange<EventSequence>, done: EventSequence) {}

  /// Nobody.
  package var restorer: (any ResultsRestorer)? { nil }
}

/// An open file.
package protocol DerivedFile: AnyObject, Sendable {
  /// Length in bytes.
  func size() throws(DerivedFileProblem) -> UInt64
  /// Fills the whole buffer.
  func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(DerivedFileProblem)
  /// Writes all bytes.
  func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(DerivedFileProblem)
  /// Makes the bytes written so far durable.
  func sync() throws(DerivedFileProblem)
  /// Whether the file is known to be neither removed nor replaced since it was opened.
  var isLinked: Bool { get }
}

extension DerivedFile {
  /// That is not known by default, so the file is opened anew for each read.
  package var isLinked: Bool { false }
}
