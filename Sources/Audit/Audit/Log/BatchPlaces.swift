package import Bytes
import SegmentLog
import Synchronization

/// The position of a batch in a node's files, with the fields that identify it.
package struct BatchPlace: Hashable, Sendable {
  package let hash: Digest256
  package let term: Term
  package let firstSequence: EventSequence
  /// Index into ``LogSurvey/segments``.
  let segment: Int
  /// Byte offset of the batch header in the file.
  let offset: Int
}

extension BatchPlace {
  init(_ header: BatchHeader, segment: Int, offset: Int) {
    (hash, term, firstSequence) = (header.hash, header.term, header.firstSequence)
    (self.segment, self.offset) = (segment, offset)
  }
}

/// The positions of consecutive, chained batches, counted from 0.
///
/// A log of single payments has as many batches as payments. So only the newest positions are in
/// memory, and one for each run of adjacent batches. The others are read from the batches' headers
/// again.
struct BatchPlaces: Sendable {
  /// Adjacent batches of one file.
  private struct Run {
    static let countMax = 512
    static let byteCountMax = 1 << 20

    /// Number of the first batch.
    let first: Int
    let firstSequence: EventSequence
    let segment: ScannedSegment
    /// Where the batches are in the file.
    var bytes: Range<Int>
    var last: BatchPlace
    /// Covers the fields of the positions that the chain of hashes does not repeat.
    var checksum: UInt64
    /// Whether this is a whole sealed segment, of which only the footer was read.
    var isSkimmed: Bool = false

    static func checksum(_ earlier: UInt64, adding place: BatchPlace) -> UInt64 {
      let factor: UInt64 = 0x9e37_79b9_7f4a_7c15
      return (earlier &* factor &+ place.term.rawValue) &* factor &+ place.firstSequence.rawValue
    }

    /// The positions of its batches; empty if they have changed. The survey has checked the
    /// headers, so they are not hashed again.
    func read() -> [BatchPlace] {
      segment.bytes.withBytes(needing: bytes) { span in
        var places: [BatchPlace] = []
        places.reserveCapacity(Self.countMax)
        var (offset, sum): (Int, UInt64) = (bytes.lowerBound, 0)
        while let header = BatchHeader.statedIdentity(
          at: offset, in: span.extracting(first: bytes.upperBound)),
          places.last.map({ $0.hash == header.previousHash }) ?? true
        {
          let place: BatchPlace = BatchPlace(
            hash: header.hash, term: header.term, firstSequence: header.firstSequence,
            segment: last.segment, offset: offset)
          places.append(place)
          (offset, sum) = (offset + header.batchByteCount, Self.checksum(sum, adding: place))
        }
        return places.last == last && sum == checksum ? places : []
      }
    }
  }

  /// The run that was read last.
  private final class Cache: Sendable {
    let content = Mutex((places: [BatchPlace](), part: ReadPart()))
    let hasMetDamage = Atomic(false)
  }

  private let heldCount: Int
  private let cache = Cache()
  private var runs: [Run] = []
  /// Invariant: the last `heldCount` positions or more, if there are as many.
  private var newest: [BatchPlace] = []
  /// Number of batches.
  private(set) var count = 0

  /// `heldCount`: number of the newest positions that stay in memory.
  init(holding heldCount: Int = 1 << 14) { self.heldCount = heldCount }

  var isEmpty: Bool { count == 0 }
  var last: BatchPlace? { runs.last?.last }

  /// Appends the next batch, which has `byteCount` bytes in `segment`.
  mutating func append(_ place: BatchPlace, byteCount: Int, in segment: ScannedSegment) {
    let end = place.offset + byteCount
    if let run = runs.last, run.segment === segment, run.bytes.upperBound == place.offset,
      count - run.first < Run.countMax, run.bytes.count < Run.byteCountMax
    {
      runs[runs.count - 1].bytes = run.bytes.lowerBound..<end
      runs[runs.count - 1].last = place
      runs[runs.count - 1].checksum = Run.checksum(run.checksum, adding: place)
    } else {
      runs.append(
        Run(
          first: count, firstSequence: place.firstSequence, segment: segment,
          bytes: place.offset..<end, last: place, checksum: Run.checksum(0, adding: place)))
    }
    count += 1
    if newest.count == 2 * heldCount { newest.removeFirst(heldCount) }
    newest.append(place)
  }

  /// Appends all batches of a sealed segment. Their headers are checked when they are needed.
  mutating func append(skimmed segment: ScannedSegment, _ totals: SegmentTotals, last: BatchPlace) {
    runs.append(
      Run(
        first: count, firstSequence: totals.firstSequence, segment: segment, bytes: 0..<0,
        last: last, checksum: 0, isSkimmed: true))
    count += Int(totals.lastIndex.rawValue - totals.firstIndex.rawValue) + 1
    newest = []
  }

  /// Whether a header of a skimmed segment was needed, and is damaged.
  var hasMetDamage: Bool { cache.hasMetDamage.load(ordering: .relaxed) }

  private func place(_ index: LogIndex, ofSkimmed run: Run) -> BatchPlace? {
    guard let number = run.segment.entryNumber(of: index),
      let entry = run.segment.footer?.sparseIndex[number]
    else { return nil }
    return cache.content.withLock { cache in
      let offset = Int(clamping: entry.offset)
      let first: BatchPlace? = cache.places.first
      if first?.segment != run.last.segment || first?.offset != offset {
        cache.part.extend(to: offset, of: run.segment)
        cache.places = run.segment.places(ofEntry: number, number: run.last.segment)
      }
      return cache.places.dropFirst(Int(index.rawValue - entry.index.rawValue)).first
    }
  }

  /// The position of a batch; nil if there is none, or if its file has changed since it was added.
  subscript(number: Int) -> BatchPlace? {
    guard number >= 0, number < count else { return nil }
    if count - number <= newest.count { return newest[newest.count - (count - number)] }
    let run = runs[partition(runs.count) { runs[$0].first <= number } - 1]
    if run.isSkimmed {
      let index = LogIndex(run.segment.id.firstIndex.rawValue + UInt64(number - run.first))
      let found: BatchPlace? = place(index, ofSkimmed: run)
      if found == nil { cache.hasMetDamage.store(true, ordering: .relaxed) }
      return found
    }
    return cache.content.withLock { cache in
      if cache.places.last != run.last {
        cache.part.extend(to: run.bytes.lowerBound, of: run.segment)
        cache.places = run.read()
      }
      return number - run.first < cache.places.count ? cache.places[number - run.first] : nil
    }
  }

  /// Number of the batches that begin at or before an event.
  func count(through sequence: EventSequence) -> Int {
    let next = partition(runs.count) { runs[$0].firstSequence <= sequence }
    guard next > 0 else { return 0 }
    let (first, end) = (runs[next - 1].first, next < runs.count ? runs[next].first : count)
    return first + partition(end - first) { self[first + $0]?.firstSequence ?? .zero <= sequence }
  }
}
