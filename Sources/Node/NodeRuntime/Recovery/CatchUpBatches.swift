package import Bytes
package import Raft
package import Replica
package import SegmentLog

/// Reads the batches of an append request from the segments, in pieces of one frame, so that few of
/// them are in memory at a time.
package struct CatchUpBatches<FileSystem: LogFileSystem>: Sendable {
  private let reader: LogReader<FileSystem>
  private var rest: AppendRequest

  /// Creates a sequence for `request`. Nothing is read yet.
  package init(_ request: AppendRequest, reader: LogReader<FileSystem>) {
    self.reader = reader
    rest = request
  }

  /// The next piece, with the request that matches it. `nil` when all batches were read, and when a
  /// change of leader has replaced the requested batches, so that the request is out of date.
  package mutating func next() throws(LogError) -> (request: AppendRequest, batches: [Batch])? {
    guard !rest.entryTerms.isEmpty else { return nil }
    // Without the last index, a request for a few small batches would read and open a whole frame.
    let end = LogIndex(rest.previous.index.rawValue + UInt64(rest.entryTerms.count))
    let batches = try reader.batches(
      from: rest.previous.index.next, byteLimit: AppendParts.byteCountMax, through: end)
    guard let last = batches.last, zip(batches, rest.entryTerms).allSatisfy({ $0.term == $1 })
    else {
      rest.entryTerms.removeAll()
      return nil
    }
    let piece = (request: rest, batches: batches)
    rest.previous = EntryID(index: last.index, term: last.term)
    rest.entryTerms.removeFirst(batches.count)
    return piece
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
