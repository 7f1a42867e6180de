import Books
import Bytes
import Ledger
import LedgerRecords
import SQLiteIndex
import SegmentLog

extension IndexWindow {
  /// The number of bytes of the log in a window, compressed.
  private static let byteCount: Int = 256 << 10

  /// Makes the window that follows an event, from the queue if that has the next event, and
  /// otherwise from the log. It is empty if the log's files have nothing more.
  static func read(
    after: EventSequence, limit: EventSequence, through last: AppliedEnd, terms: IndexedTerms,
    from node: some FeedResource, queue: DecodedBatchQueue?
  ) async throws(ReadProblem) -> IndexWindow {
    let decoded: [DecodedBatch] = queue?.batches(after: after, through: last.sequence) ?? []
    var window: IndexWindow = try await node.readFiles(for: .longRead) { _ in
      var window = IndexWindow(after: after, limit: limit, terms: terms)
      guard decoded.isEmpty else {
        try window.add(decoded)
        return window
      }
      for batch in try node.batches(from: after.next, through: last, byteCount: byteCount)
      where batch.header.count > 0 {
        window.mark = EventPosition.mark(of: batch.header.hash)
        guard try window.add(batch.records, from: batch.header.firstSequence) else { break }
      }
      return window
    }
    if decoded.isEmpty { try await window.readResults(from: node, connecting: queue) }
    let indirect: [EventSequence] = window.indirectEvents
    for start in stride(from: 0, to: indirect.count, by: 512) {
      let part: [EventSequence] = Array(indirect[start...].prefix(512))
      for one in try await FeedWindow.operations(at: part, from: node, for: .longRead) {
        window.resolve(one)
      }
    }
    return window
  }

  /// Reads the outcomes and the steps of the operations. It also gives the queue to the ledger,
  /// which lacks it at first and after it was loaded again.
  private mutating func readResults(
    from node: some FeedResource, connecting queue: DecodedBatchQueue?
  ) async throws(ReadProblem) {
    guard let first = firstOperation else { return }
    let end: EventSequence = end
    let plain: [EventSequence] = plainPayments
    let sequences: [EventSequence] = (first.rawValue...end.rawValue).map { EventSequence($0) }
    let (tree, history) = try await node.withLedger(isLong: sequences.count > 2048) { ledger in
      if let queue { ledger.queue = queue }
      return (ledger.outcomeHistory, ledger.rejections(at: sequences))
    }
    let (paid, results) = try await node.readFiles(for: .longRead) { _ in
      var history: RejectionHistory? = history
      return (
        try tree?.areAppliedPlain(plain) ?? [], try history?.stepsAndOutcomes(in: first...end)
      )
    }
    decide(paid: paid, steps: results?.steps ?? [], results?.outcomes ?? [])
  }
}
