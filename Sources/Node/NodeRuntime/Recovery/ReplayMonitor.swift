/// Follows the replay at a node's start, and decides when it saves its progress. The thread of the
/// replay makes all calls.
package protocol ReplayMonitor {
  /// Writes a snapshot. Its argument is asked before each piece; true cancels it.
  typealias Saving = @Sendable (_ isGivenUp: () -> Bool) throws(SnapshotProblem) -> WrittenSnapshot

  /// A replay begins, with segments of so many bytes.
  func begin(byteCount: UInt64)
  /// So many of these bytes are read.
  func advance(to byteCount: UInt64)
  /// Whether to save now, between two segments.
  var isSnapshotDue: Bool { get }
  /// Carries out the work, at once or beside the replay.
  func save(_ work: @escaping Saving)
  /// The replay has ended. Returns when no snapshot is being written.
  func end()
}
