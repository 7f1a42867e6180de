import Ledger
import Bytes
import NIOCore
import NodeAPI
import NodeRuntime
import Raft
import SegmentLog

extension NodeGateway: FeedResource {
  func publishedEnd() -> AppliedEnd {
    environment.published {
      AppliedEnd(index: $0.applied.index, sequence: EventSequence($0.counts.events))
    }
  }

  func appliedEnd() async throws(ReadProblem) -> AppliedEnd {
    do {
      // The loop may take this task before the one that publishes.
      try await core.loop.submit { self.core.publishProgress() }.get()
    } catch { throw .stopping }
    return publishedEnd()
  }

  func markedIDsAfter() -> EventSequence? { environment.currentSnapshot().markedIDsAfter }

  func hash(containing sequence: EventSequence) throws -> Digest256? {
    try environment.reader.header(containing: sequence)?.hash
  }

  func batches(from first: EventSequence, through end: AppliedEnd, byteCount: Int) throws -> [Batch]
  {
    guard let index = try environment.reader.index(containing: first) else { return [] }
    return try environment.reader.batches(from: index, byteLimit: byteCount, through: end.index)
  }

  func batches(after: EventSequence, through end: AppliedEnd, byteCount: Int) throws -> [Batch] {
    let reader = environment.reader
    guard after < end.sequence else {
      return end.index == .zero ? [] : try reader.batches(from: end.index, byteLimit: 1)
    }
    guard let first = try reader.index(containing: after.next) else { return [] }
    let before =
      first.previous == .zero ? [] : try reader.batches(from: first.previous, byteLimit: 1)
    return before + (try reader.batches(from: first, byteLimit: byteCount, through: end.index))
  }
}
