import LedgerRecords
import Books
import Bytes
import Ledger
import SQLiteIndex
import SegmentLog

extension IndexWindow {
  /// The number of bytes of the log in a window, compressed.
  private static let byteCount: Int = 256 << 10

  /// Reads the window that follows an event. It is empty if the log's files have nothing more.
  static func read(
    after: EventSequence, limit: EventSequence, through last: AppliedEnd, terms: IndexedTerms,
    from node: some FeedResource
  ) async throws(ReadProblem) -> IndexWindow {
    var window: IndexWindow = try await node.readFiles(for: .longRead) { _ in
      var window = IndexWindow(after: after, limit: limit, terms: terms)
      for batch in try node.batches(from: after.next, through: last, byteCount: byteCount)
      where batch.header.count > 0 {
        window.mark = EventPosition.mark(of: batch.header.hash)
        guard try window.add(batch.records, from: batch.header.firstSequence) else { break }
      }
      return window
    }
    guard let first = window.firstOperation else { return window }
    let end = window.end
    let plain = window.plainPayments
    let sequences: [EventSequence] = (first.rawValue...end.rawValue).map { EventSequence($0) }
    let (tree, history) = try await node.withLedger(isLong: sequences.count > 2048) { ledger in
      (ledger.outcomeHistory, ledger.rejections(at: sequences))
    }
    let (paid, results) = try await node.readFiles(for: .longRead) { _ in
      var history: RejectionHistory? = history
      return (
        try tree?.areAppliedPlain(plain) ?? [], try history?.stepsAndOutcomes(in: first...end)
      )
    }
    window.decide(paid: paid, steps: results?.steps ?? [], results?.outcomes ?? [])
    let indirect: [EventSequence] = window.indirectEvents
    for start in stride(from: 0, to: indirect.count, by: 512) {
      let part: [EventSequence] = Array(indirect[start...].prefix(512))
      for one in try await FeedWindow.operations(at: part, from: node, for: .longRead) {
        window.resolve(one)
      }
    }
    return window
  }
}
