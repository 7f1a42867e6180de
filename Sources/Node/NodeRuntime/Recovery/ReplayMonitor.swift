/// Follows the replay at a node's start, and decides when it saves its progress. The thread of the
/// replay makes all calls.
package protocol ReplayMonitor {
  /// A function that writes a snapshot. It calls its argument before each piece, and stops if that
  /// returns true.
  typealias Saving = @Sendable (_ isGivenUp: () -> Bool) throws(SnapshotProblem) -> WrittenSnapshot

  /// Reports that a replay of this many bytes begins.
  func begin(byteCount: UInt64)
  /// Reports how many bytes have been replayed.
  func advance(to byteCount: UInt64)
  /// Whether to save now, between two segments.
  var isSnapshotDue: Bool { get }
  /// Carries out the work, at once or beside the replay.
  func save(_ work: @escaping Saving)
  /// The replay has ended. Returns when no snapshot is being written.
  func end()
}
