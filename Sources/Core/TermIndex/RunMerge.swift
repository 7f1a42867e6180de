import Ledger

/// Reads all chunks of a run in the order of their keys.
private struct RunScanner: ~Copyable {
  private static var aheadCount: Int { 32 }

  private let run: SealedRun
  private let events: Range<UInt64>
  private var pages: CheckedPages
  private var nextPage: UInt64 = 0
  private var leaf: RunPage?
  /// The current chunk, or nil after the last.
  private(set) var chunk: Chunk?

  init(_ run: SealedRun) {
    self.run = run
    events = run.identity.sequences
    pages = run.pages(aheadCount: Self.aheadCount)
  }

  /// Moves to the next chunk, or at first to the first one.
  mutating func advance() throws(DerivedFileProblem) {
    let previous: ChunkKey? = chunk?.key
    do throws(DerivedFileProblem) {
      chunk = try leaf?.nextChunk(among: events)
      while chunk == nil, nextPage < run.pageCount {
        let page = try RunPage(pages.page(nextPage))
        nextPage += 1
        leaf = page.isLeaf ? page : nil
        chunk = try leaf?.nextChunk(among: events)
      }
    } catch {
      throw run.failure()
    }
    if let previous, let chunk, chunk.key <= previous { throw run.failure() }
  }
}

/// One of the runs of a merge.
private final class MergeInput {
  private var scanner: RunScanner

  init(_ run: SealedRun) { scanner = RunScanner(run) }

  /// Returns the first term, or `.max` if there is none.
  func start() throws(DerivedFileProblem) -> UInt64 {
    try scanner.advance()
    return scanner.chunk?.key.term ?? .max
  }

  /// Copies the chunks of all terms below `end`. Returns the next term, or `.max` at the end.
  func copy(below end: UInt64, to writer: inout RunWriter) throws(DerivedFileProblem) -> UInt64 {
    while let chunk = scanner.chunk {
      guard chunk.key.term < end else { return chunk.key.term }
      try writer.add(chunk)
      try scanner.advance()
    }
    return .max
  }
}

extension SealedRun {
  /// Writes one run with the chunks of consecutive ones, without decoding their events. It throws
  /// soon after `isCancelled` returns true.
  static func merging(
    _ runs: [SealedRun], in storage: any DerivedFileStorage, isCancelled: () -> Bool
  ) throws -> SealedRun {
    let first: RunIdentity = runs[0].identity
    let identity = RunIdentity(
      settings: first.settings, start: first.start, end: runs[runs.count - 1].identity.end)
    let inputs: [MergeInput] = runs.map(MergeInput.init)
    var terms: [UInt64] = try inputs.map { try $0.start() }
    return try RunWriter.write(identity, in: storage) { writer in
      while let term = terms.min(), term != .max {
        guard !isCancelled() else { throw CancellationError() }
        // Earlier runs have earlier events, so this keeps the order of keys.
        for place in terms.indices where terms[place] == term {
          terms[place] = try inputs[place].copy(below: term + 1, to: &writer)
        }
      }
    }
  }
}
