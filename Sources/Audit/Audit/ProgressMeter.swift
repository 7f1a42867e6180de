import Synchronization

/// Counts the bytes processed by a long operation, to show progress. Several threads can use it.
package final class ProgressMeter: Sendable {
  /// How far an operation is.
  package struct Progress: Sendable {
    /// Number of bytes processed.
    package var done: UInt64 = 0
    /// Number of bytes to process; nil if it is not known.
    package var total: UInt64?
    /// Whether the total is only an estimate.
    package var isEstimated = false
    /// What is done with the bytes, if it is not what the meter was made for.
    package var verb: String?

    /// The beginning of an operation of unknown length.
    package init() {}
  }

  private let show: @Sendable (Progress) -> Void
  private let progress = Mutex(Progress())

  /// `show` is called after each step, by one thread at a time.
  package init(_ show: @escaping @Sendable (Progress) -> Void = { _ in }) { self.show = show }

  /// Starts to count again, for an operation on `total` bytes; nil if that is not known.
  package func begin(total: UInt64?, isEstimated: Bool = false, verb: String? = nil) {
    progress.withLock { progress in
      progress = Progress()
      (progress.total, progress.isEstimated, progress.verb) = (total, isEstimated, verb)
    }
  }

  /// Adds `byteCount` bytes.
  package func advance(by byteCount: UInt64) {
    progress.withLock { progress in
      progress.done += byteCount
      show(progress)
    }
  }
}
