import Bytes
import HostFiles
import SegmentLog
import Synchronization
import Testing

private final class Flag: Sendable {
  let isRaised = Mutex(false)
}

@Suite struct ReaderTests {
  @Test func `every index and every sequence is found`() throws {
    var random = SeededGenerator(seed: 11)
    var leader = SampleLeader()
    let batches = (0..<120).map { number in
      let records = (0..<Int.random(in: 0...3_000, using: &random)).map { _ in
        UInt8.random(in: 0...255, using: &random)
      }
      return leader.batch(
        records, count: min(records.count, Int.random(in: 1...5, using: &random)),
        starts: number % 50 == 49)
    }
    let system = try MemoryFileSystem.log(batches)
    let store = try MemoryStore.open(system, directory: directory, clusterID: cluster) { _ in }
    let reader = LogReader(system, directory: directory, positions: store.positions)
    for batch in batches {
      let found = try reader.batches(from: batch.index, byteLimit: 1)
      #expect(found.map(\.bytes) == [batch.bytes])
      guard batch.header.count > 0 else { continue }
      for sequence in [batch.header.firstSequence, batch.header.lastSequence] {
        #expect(try reader.index(containing: sequence) == batch.index)
      }
    }
    #expect(try reader.batches(from: LogIndex(1), byteLimit: .max).count == 120)
    #expect(
      try reader.batches(from: LogIndex(40), byteLimit: .max, through: LogIndex(60)).count == 21)
    #expect(try reader.batches(from: LogIndex(121), byteLimit: .max).isEmpty)
    #expect(try reader.index(containing: EventSequence(store.lastSequence.rawValue + 1)) == nil)
    guard
      case .beforeStart = logError({ _ = try reader.batches(from: .zero, byteLimit: 1) })
    else {
      Issue.record("expected beforeStart for index 0")
      return
    }
    let limit = batches[0].bytes.count + batches[1].bytes.count
    #expect(try reader.batches(from: LogIndex(1), byteLimit: limit).count == 2)
    #expect(try reader.batches(from: LogIndex(1), byteLimit: limit - 1).count == 1)
  }

  @Test func `among tiny batches, a damaged header never leads to another batch`() throws {
    var leader = SampleLeader()
    let batches = leader.batches(90)
    let system = try MemoryFileSystem.log(batches)
    let store = try MemoryStore.open(system, directory: directory, clusterID: cluster) { _ in }
    let whole = try #require(system.bytes(system.path(1)))
    let start = batches[..<20].reduce(SegmentHeader.byteCount) { $0 + $1.bytes.count }
    var passedCount = 0
    for byte in 0..<BatchHeader.byteCount {
      var file = whole
      file[start + byte] ^= 0x40
      system.put(system.path(1), file)
      let reader = LogReader(system, directory: directory, positions: store.positions)
      let (damaged, later) = (batches[20].header, batches[60].header)
      #expect(throws: LogError.self) { try reader.header(containing: damaged.firstSequence) }
      #expect(throws: LogError.self) { try reader.batches(from: damaged.index, byteLimit: 1) }
      let error = logError {
        let found = try reader.header(containing: later.firstSequence)
        let read = try reader.batches(from: later.index, byteLimit: 1)
        #expect(found == later && read.map(\.header) == [later])
        passedCount += 1
      }
      if case .damaged(_, let offset, _, _, _)? = error {
        #expect(offset == UInt64(start))
      } else {
        #expect(error == nil)
      }
    }
    // Only the few fields that lead to the next header matter on the way.
    #expect((BatchHeader.byteCount - 40..<BatchHeader.byteCount).contains(passedCount))
  }

  /// Metrics ask for them at each scrape, and a log has thousands of segments.
  @Test func `the lengths of sealed segments are known without reading them`() throws {
    var leader = SampleLeader()
    let system = try MemoryFileSystem.log(leader.batches(40, every: 10), sealing: true)
    let store = try MemoryStore.open(system, directory: directory, clusterID: cluster) { _ in }
    let sizes = try store.positions.segments.map {
      try #require(system.bytes("\(directory)/\($0.fileName)")).count
    }
    system.state.withLock { state in
      for place in state.inodes.indices {
        state.inodes[place].unreadable = 0..<state.inodes[place].live.count
      }
    }
    let extents = try LogReader(system, directory: directory, positions: store.positions).extents()
    #expect(extents.map { Int($0.byteCount) } == sizes && sizes.count == 4)
    #expect(extents.map(\.isSealed) == [true, true, true, false])
  }

  @Test func `a reader sees one history while the writer appends and cuts`() async throws {
    let system = MemoryFileSystem()
    var store = try MemoryStore.open(system, directory: directory, clusterID: cluster) { _ in }
    let reader = LogReader(system, directory: directory, positions: store.positions)
    let flag = Flag()
    try await withThrowingTaskGroup(of: Int.self) { group in
      for _ in 0..<2 {
        group.addTask {
          var count = 0
          var isLast = false
          while !isLast {
            isLast = flag.isRaised.withLock { $0 }
            let batches = try reader.batches(from: LogIndex(1), byteLimit: .max)
            for (earlier, later) in zip(batches, batches.dropFirst()) {
              #expect(earlier.header.hash == later.header.previousHash)
            }
            count = batches.count
            await Task.yield()
          }
          return count
        }
      }
      var random = SeededGenerator(seed: 3)
      var log: [Batch] = []
      var term = Term(1)
      for _ in 0..<150 {
        if log.count > 5, Int.random(in: 0..<5, using: &random) == 0 {
          let kept = Int.random(in: 2..<log.count, using: &random)
          try store.truncate(from: LogIndex(UInt64(kept + 1)))
          log.removeLast(log.count - kept)
          term = term.next
        }
        var leader = SampleLeader(after: log.last)
        leader.term = term
        let added = leader.batches(Int.random(in: 1...4, using: &random), every: 3)
        try store.append(added)
        log += added
        await Task.yield()
      }
      flag.isRaised.withLock { $0 = true }
      for try await count in group { #expect(count == log.count) }
    }
  }
}
