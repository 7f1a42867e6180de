import Bytes
import SegmentLog
import Testing

typealias MemoryRepair = LogRepair<MemoryFileSystem>

/// A log with its intact files and the positions of their frames.
struct SampleLog {
  let batches: [Batch]
  let system: MemoryFileSystem
  let firsts: [UInt64]

  init(_ batches: [Batch], sealing: Bool = true) throws {
    self.batches = batches
    system = try MemoryFileSystem.log(batches, sealing: sealing)
    firsts = batches.filter(\.header.startsSegment).map(\.index.rawValue)
  }

  /// Three segments of four, four and two batches; the first two sealed.
  static func ten() throws -> SampleLog {
    var leader = SampleLeader()
    return try SampleLog(leader.batches(10, every: 4))
  }

  /// Returns the batches in the file of the segment `first`.
  func batches(of first: UInt64) -> ArraySlice<Batch> {
    let end = firsts.first { $0 > first }.map { Int($0) - 1 } ?? batches.count
    return batches[Int(first - 1)..<end]
  }

  /// Returns the frames of a file: the range of each, and its batch index if it is a batch.
  func frames(of first: UInt64) -> [(bytes: Range<Int>, index: LogIndex?)] {
    var frames: [(bytes: Range<Int>, index: LogIndex?)] = [(0..<96, nil)]
    for batch in batches(of: first) {
      let start = frames[frames.count - 1].bytes.upperBound
      frames.append((start..<start + batch.bytes.count, batch.index))
    }
    let (end, size) = (
      frames[frames.count - 1].bytes.upperBound, system.bytes(system.path(first))?.count ?? 0
    )
    if end < size { frames.append((end..<size, nil)) }
    return frames
  }

  /// Repairs a log with these batches, as a node does with batches from its peers, and opens it.
  /// Returns the indexes of the batches that were needed.
  func restore(
    _ damaged: MemoryFileSystem, _ options: RecoveryOptions
  ) throws -> (fetched: [LogIndex], last: LogIndex) {
    let fetched = try fetch(damaged, options)
    var store = try MemoryStore.open(
      damaged, directory: directory, clusterID: cluster, recovery: options
    ) { _ in }
    try store.sealAll()
    return (fetched, store.lastIndex)
  }

  private func fetch(
    _ damaged: MemoryFileSystem, _ options: RecoveryOptions
  ) throws -> [LogIndex] {
    var excluding: Set<LogIndex> = []
    for _ in 0...batches.count {
      do {
        return try fetch(damaged, options, excluding)
      } catch LogError.contradicted(let index) {
        try #require(excluding.insert(index).inserted, "no progress at \(index.rawValue)")
      }
    }
    return []
  }

  private func fetch(
    _ damaged: MemoryFileSystem, _ options: RecoveryOptions, _ excluding: Set<LogIndex>
  ) throws -> [LogIndex] {
    var repair = try MemoryRepair.inspect(
      damaged, directory: directory, clusterID: cluster, recovery: options,
      excluding: excluding)
    var fetched: [LogIndex] = []
    try repair.restore([])
    while let next = repair.nextMissing {
      fetched.append(next)
      try repair.restore([batches[Int(next.rawValue) - 1]])
    }
    let isWhole = repair.isWhole
    #expect(isWhole)
    return fetched
  }

  func expectSame(
    _ other: MemoryFileSystem, _ comment: @autoclosure () -> Comment,
    sourceLocation: SourceLocation = #_sourceLocation
  ) {
    #expect(other.paths == system.paths, comment(), sourceLocation: sourceLocation)
    for path in system.paths {
      #expect(
        other.bytes(path) == system.bytes(path), "\(path): \(comment())",
        sourceLocation: sourceLocation)
    }
  }
}

func inspected(
  _ system: MemoryFileSystem, knownDurable: UInt64 = 0, excluding: Set<LogIndex> = []
) throws -> MemoryRepair {
  try MemoryRepair.inspect(
    system, directory: directory, clusterID: cluster,
    recovery: RecoveryOptions(knownDurable: LogIndex(knownDurable)), excluding: excluding)
}
