package import Bytes
import Synchronization

/// Carries applied batches from the ledger to the index, so that the index need not read and decode
/// them again. The ledger never waits: it skips the batches that find the queue full, and the index
/// reads those from the log.
package final class DecodedBatchQueue: Sendable {
  private struct State {
    /// The batches in the order of the log, possibly with gaps.
    var batches: [DecodedBatch] = []
    var byteCount: Int = 0
  }

  private let byteCountMax: Int
  private let wake: @Sendable () -> Void
  private let state = Mutex(State())

  /// The queue takes batches until it has `byteCountMax` bytes. `wake` is called for each batch
  /// that leaves it more than an eighth full.
  package init(byteCountMax: Int, wake: @escaping @Sendable () -> Void) {
    self.byteCountMax = byteCountMax
    self.wake = wake
  }

  var hasRoom: Bool { state.withLock { $0.byteCount < byteCountMax } }

  func append(_ batch: DecodedBatch) {
    let byteCount: Int = state.withLock { state in
      // A ledger that was loaded again may repeat batches.
      if state.batches.last?.events.upperBound ?? .zero < batch.events.lowerBound {
        state.batches.append(batch)
        state.byteCount += batch.byteCount
      }
      return state.byteCount
    }
    if byteCount > byteCountMax / 8 { wake() }
  }

  /// Returns the consecutive batches from the one with the event after `sequence` on, none of which
  /// ends after `last`. They stay in the queue, and take about a quarter of it at most.
  package func batches(after sequence: EventSequence, through last: EventSequence) -> [DecodedBatch]
  {
    state.withLock { state in
      var found: [DecodedBatch] = []
      var next: EventSequence = sequence.next
      var byteCount: Int = 0
      for batch in state.batches where batch.events.upperBound >= next {
        guard batch.events.contains(next), batch.events.upperBound <= last,
          byteCount <= byteCountMax / 4
        else { break }
        found.append(batch)
        next = batch.events.upperBound.next
        byteCount += batch.byteCount
      }
      return found
    }
  }

  /// Removes the batches that end at or before an event.
  package func remove(through sequence: EventSequence) {
    // The batches are freed after the lock is released, so that the ledger does not wait for that.
    _ = state.withLock { state in
      let done = Array(state.batches.prefix { $0.events.upperBound <= sequence })
      state.batches.removeFirst(done.count)
      state.byteCount -= done.reduce(0) { $0 + $1.byteCount }
      return done
    }
  }
}
