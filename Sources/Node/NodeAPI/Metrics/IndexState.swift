/// How the index keeps up with the log.
package struct IndexState: Sendable {
  /// The number of applied events that the index has not read yet.
  package var lagCount: UInt64 = 0
  /// The size of the index's files.
  package var byteCount = 0
  /// Whether a failure or a full disk keeps the index from continuing.
  package var isStopped = false
}
