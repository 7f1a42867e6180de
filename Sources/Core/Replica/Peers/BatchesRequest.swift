package import Bytes
package import SegmentLog

/// A request of a damaged node for batches that it lacks.
package struct BatchesRequest: Hashable, Sendable {
  /// The index of the first batch.
  package var first: LogIndex
  /// The index of the last batch. Invariant: not before `first`.
  package var last: LogIndex
  /// The hash of the last batch, as the next undamaged batch names it. It proves this batch and all
  /// before it, committed or not. Nil if the hash is unknown: then only committed batches help.
  package var lastHash: Digest256?
  /// A term in which the sender knew all these batches to be committed; nil if it knows none. A log
  /// that has an entry of this term or a later one holds no other batches at these indexes (Raft
  /// §5.4.3, leader completeness), so its node may send them as committed. Invariant: not zero.
  package var committedIn: Term?

  /// A request for the batches `first` through `last`. Precondition: `first <= last`.
  package init(
    first: LogIndex, last: LogIndex, lastHash: Digest256? = nil, committedIn: Term? = nil
  ) {
    precondition(first <= last, "first must not be after last")
    self.first = first
    self.last = last
    self.lastHash = lastHash
    self.committedIn = committedIn
  }
}

/// Why a node cannot send the requested batches.
package enum BatchesProblem: UInt8, Hashable, Sendable {
  /// It has no committed batch at the first index, and at the last index no batch with the
  /// requested hash.
  case absent = 1
  /// Its own copy is damaged too, and it does not know whether the batch is committed.
  case damaged = 2
  /// Its own copy is damaged too, and it knows that the batch is committed.
  case lost = 3
}

/// The answer to a ``BatchesRequest``: batches, or the reason why there are none.
package struct BatchesAnswer: Sendable {
  /// The range in the request.
  package let range: ClosedRange<LogIndex>
  /// The batches, verified, as many as fit into a frame: the first ones of the range if they are
  /// committed, otherwise the last ones. Empty if and only if `problem` is set.
  package let batches: [Batch]
  /// Whether the sender knows that all of them are committed.
  package let areCommitted: Bool
  /// Why there are no batches; nil if there are some.
  package let problem: BatchesProblem?
  /// Without batches: the last durable entry of the sender's log. Nil if the sender is in repair
  /// and may still get more of its log back.
  package let end: EntryID?

  /// An answer with committed batches; the first one is the first of the request.
  package init(_ request: BatchesRequest, committed batches: [Batch]) {
    precondition(!batches.isEmpty, "an answer without batches needs a problem")
    range = request.first...request.last
    self.batches = batches
    (areCommitted, problem, end) = (true, nil, nil)
  }

  /// An answer with batches that may not be committed; the last one has the requested hash.
  package init(_ request: BatchesRequest, proven batches: [Batch]) {
    precondition(!batches.isEmpty, "an answer without batches needs a problem")
    range = request.first...request.last
    self.batches = batches
    (areCommitted, problem, end) = (false, nil, nil)
  }

  /// An answer without batches.
  package init(_ request: BatchesRequest, problem: BatchesProblem, end: EntryID?) {
    range = request.first...request.last
    (batches, areCommitted) = ([], false)
    (self.problem, self.end) = (problem, end)
  }
}
