import Bytes
import Ledger
import Synchronization

/// The open file of a run. Any thread may read it.
final class SealedRun: Sendable {
  let identity: RunIdentity
  /// The number of pages of the tree.
  let pageCount: UInt64
  private let file: any DerivedFile
  private let hasFailed = Atomic(false)

  /// Opens a run. Throws if it is incomplete, of another version or made with other settings.
  init(_ events: ClosedRange<EventSequence>, settings: UInt64, in storage: any DerivedFileStorage)
    throws(DerivedFileProblem)
  {
    let file: any DerivedFile = try storage.open(events)
    let count: UInt64 = try file.size() / UInt64(CheckedPages.pageByteCount)
    guard count >= 2, events.lowerBound > .zero else { throw .damaged }
    var pages = CheckedPages(
      file, seed: RunIdentity.trailerSeed(events, settings: settings), pageCount: count)
    let trailer: UnsafeRawPointer = try pages.page(count - 1)
    let marks: [UInt64] = [0, 8].map {
      UInt64(littleEndian: trailer.load(fromByteOffset: $0, as: UInt64.self))
    }
    _ = consume pages
    identity = RunIdentity(
      settings: settings,
      start: IndexPosition(EventSequence(events.lowerBound.rawValue - 1), mark: marks[0]),
      end: IndexPosition(events.upperBound, mark: marks[1]))
    pageCount = count - 1
    self.file = file
  }

  var byteCount: UInt64 { (pageCount + 1) * UInt64(CheckedPages.pageByteCount) }

  /// Whether a read has failed, or somebody has removed the file.
  var isLost: Bool { hasFailed.load(ordering: .relaxed) || !file.isLinked }

  func pages(aheadCount: Int = 1) -> CheckedPages {
    CheckedPages(file, seed: identity.pageSeed, pageCount: pageCount, aheadCount: aheadCount)
  }

  /// Notes that a read has failed, and returns the error for it.
  func failure() -> DerivedFileProblem {
    hasFailed.store(true, ordering: .relaxed)
    return .damaged
  }

  /// Returns the events of a term in a range that contains `key.event`. It reads one page of each
  /// level.
  func postings(around key: ChunkKey) throws(DerivedFileProblem) -> Postings {
    var pages: CheckedPages = pages()
    let found: Postings? = try? postings(around: key, in: &pages)
    guard let found else { throw failure() }
    return found
  }

  private func postings(around wanted: ChunkKey, in pages: inout CheckedPages)
    throws(DerivedFileProblem) -> Postings
  {
    var number: UInt64 = pageCount - 1
    var page = try RunPage(pages.page(number))
    // The smallest key that was seen above the wanted one.
    var following: ChunkKey?
    while !page.isLeaf {
      var place: Int = 0
      while place + 1 < page.branchCount, page.branch(place + 1).key <= wanted { place += 1 }
      guard place < page.branchCount, page.branch(place).page < number else { throw .damaged }
      if place + 1 < page.branchCount { following = page.branch(place + 1).key }
      number = page.branch(place).page
      page = try RunPage(pages.page(number))
    }
    let all: Range<UInt64> = identity.sequences
    var found: Chunk?
    while let chunk = try page.nextChunk(among: all) {
      guard chunk.key <= wanted else {
        following = chunk.key
        break
      }
      if chunk.key.term == wanted.term { found = chunk }
    }
    var end: UInt64 = all.upperBound
    if let following, following.term == wanted.term { end = min(end, following.event) }
    return Postings(
      events: try found?.events(below: end) ?? [],
      covered: (found?.key.event ?? all.lowerBound)..<end)
  }
}
