import NIOCore
import NIOPosix

/// Thread pools for work that may wait for the disk, so that the event loop never waits.
struct NodePools: Sendable {
  /// Writes the log.
  let storage = started(1)
  /// Builds the indexes of segments that end.
  let indexer = started(1)
  /// Compresses, opens and hashes large batches.
  let batches = started(1)
  /// Applies large batches to the ledger, and answers long reads of it.
  let ledger = started(1)
  /// Searches the files of old ids for single payments.
  let searches = started(1)
  /// Searches the files of old ids for the payments of batch requests.
  let lists = started(1)
  /// Looks up ids for readers.
  let lookups = started(1)
  /// Reads single payments for clients. Also checks free disk space.
  let readers = started(2)
  /// Reads the log for the responses to large batch requests.
  let responses = started(1)
  /// Reads the log for lists of payments and for backups, and writes the text of pages.
  let scans = started(2)
  /// Writes the text of statements, so that pages and the feed do not wait behind them.
  let documents = started(2)
  /// Reads the log for followers that are behind.
  let catchUp = started(1)
  /// Scrubs and archives segments, and writes snapshots.
  let background = started(1)
  /// Restores results files.
  let results = started(1)
  /// Makes proofs for clients.
  let proofs = started(1)
  /// Writes evidence and the journal.
  let evidence = started(1)

  private static func started(_ threadCount: Int) -> NIOThreadPool {
    let pool = NIOThreadPool(numberOfThreads: threadCount)
    pool.start()
    return pool
  }

  func stages(_ loop: any EventLoop) -> NodeStages {
    NodeStages(
      loop: loop, batches: batches, ledger: ledger, searches: searches, lists: lists,
      lookups: lookups)
  }

  /// Shuts all pools down after their submitted work.
  func stop() async {
    for pool in [
      evidence, background, batches, ledger, searches, lists, lookups, indexer, storage, readers,
      responses, scans, documents, catchUp, proofs, results,
    ] {
      try? await pool.shutdownGracefully()
    }
  }
}
