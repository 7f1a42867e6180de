package import Bytes
package import Raft
package import Replica
package import SegmentLog

/// The reads from the segments that one follower needs. They run one at a time.
package struct CatchUpQueue: Sendable {
  private var current: AppendRequest?
  /// Consensus waits only for its latest request.
  private var waiting: AppendRequest?

  package init() {}

  /// Adds a request, unless its first batches are being read already.
  package mutating func add(_ request: AppendRequest) {
    let isBeingRead: Bool = current?.term == request.term && current?.previous == request.previous
    waiting = isBeingRead ? nil : request
  }

  /// The request to read now; nil if one is being read, or if none waits.
  package mutating func begin() -> AppendRequest? {
    guard current == nil else { return nil }
    current = waiting.take()
    return current
  }

  /// Notes that the read has ended.
  package mutating func end() { current = nil }
}

extension LogReader {
  /// Reads the first batches of an append request, about `byteLimit` bytes of them. Returns none if
  /// a change of leader has replaced them.
  package func batches(of request: AppendRequest, byteLimit: Int) throws(LogError) -> [Batch] {
    // Without the last index, a request for a few small batches would read and open a whole frame.
    let batches: [Batch] = try batches(
      from: request.previous.index.next, byteLimit: byteLimit, through: request.lastIndex)
    return zip(batches, request.entryTerms).allSatisfy { $0.term == $1 } ? batches : []
  }
}

/// How far the log of a running node reaches, for its answers to nodes in repair.
package struct LogEnds: Hashable, Sendable {
  /// The last batch that the node knows to be committed.
  package let committed: LogIndex
  /// The last durable batch.
  package let durable: EntryID

  /// A log that ends with these batches.
  package init(committed: LogIndex, durable: EntryID) {
    (self.committed, self.durable) = (committed, durable)
  }

  /// The same log, with the batches that the request shows to be committed. Without a leader, this
  /// node cannot learn that in another way.
  func informed(by request: BatchesRequest) -> LogEnds {
    guard let term = request.committedIn, durable.term >= term else { return self }
    return LogEnds(committed: max(committed, min(request.last, durable.index)), durable: durable)
  }
}

extension LogReader {
  /// Reads the requested batches from this log, as many as fit in a frame. If another one cannot be
  /// read, the answer has a single batch, which is enough for a node with other damage. Read errors
  /// are passed to `met`.
  package func answer(
    _ request: BatchesRequest, ends: LogEnds, met: (LogError) -> Void
  ) -> BatchesAnswer {
    let isCommitted = request.first <= ends.committed
    if isCommitted {
      let count = UInt64(PeerFrame.entryCountMax)
      let last = min(
        request.last, ends.committed, LogIndex(request.first.rawValue + count - 1))
      for last in last > request.first ? [last, request.first] : [last] {
        let batches = read(request.first...last, met)
        if !batches.isEmpty { return BatchesAnswer(request, committed: batches) }
      }
    }
    var problem = BatchesProblem.absent
    if let hash = request.lastHash, request.last <= ends.durable.index {
      let last = read(request.last...request.last, met)
      if last.first?.header.hash == hash {
        let all = read(request.first...request.last, met)
        return BatchesAnswer(request, proven: all.last?.index == request.last ? all : last)
      }
      if last.isEmpty { problem = .damaged }
    }
    return BatchesAnswer(request, problem: isCommitted ? .lost : problem, end: ends.durable)
  }

  /// The first batches of a range that fit in a frame. Empty if one cannot be read.
  private func read(_ range: ClosedRange<LogIndex>, _ met: (LogError) -> Void) -> [Batch] {
    do throws(LogError) {
      let batches = try batches(
        from: range.lowerBound, byteLimit: AppendParts.byteCountMax, through: range.upperBound)
      return Array(batches.prefix(AppendParts.countInOneFrame(batches[...])))
    } catch {
      met(error)
      return []
    }
  }
}

extension LogRepair {
  /// The request for the rest of the next damaged stretch; `nil` if nothing is missing.
  /// `isCommitted`: the batches are known to be committed.
  func nextRequest(isCommitted: Bool) -> BatchesRequest? {
    guard let next = nextMissing else { return nil }
    let stretch = stretches.first { $0.missing?.contains(next) == true }
    return BatchesRequest(
      first: next, last: max(next, stretch?.missing?.upperBound ?? next),
      lastHash: isCommitted ? nil : stretch?.lastHash)
  }
}
