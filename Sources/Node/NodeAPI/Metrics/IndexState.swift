/// How the index keeps up with the log.
package struct IndexState: Sendable {
  /// Applied events that it has not read yet.
  package var lagCount: UInt64 = 0
  /// Size of its files.
  package var byteCount = 0
  /// Whether a failure or a full disk keeps it from going on.
  package var isStopped = false
}
