import Bytes
import HostFiles
import Synchronization
import Testing

@testable import Audit
@testable import ClockAudit

/// Data that does not fit into memory.
@Suite struct SpillTests {
  private let files = TemporaryFiles(PosixFileSystem())

  private struct Entry: BitwiseCopyable, Comparable, Sendable {
    var time: Int64
    var place: Int

    static func < (one: Entry, other: Entry) -> Bool {
      (one.time, one.place) < (other.time, other.place)
    }
  }

  @Test func `progress counts what is written to temporary files and read from them`() throws {
    let shown = Mutex<UInt64>(0)
    let meter = ProgressMeter { progress in shown.withLock { $0 = progress.done } }
    var array = SpilledArray<Int64>(TemporaryFiles(PosixFileSystem(), meter: meter))
    // Two mebibytes, and three elements that stay in memory.
    for number in 0..<(2 << 17) + 3 { try array.append(Int64(number)) }
    #expect(shown.withLock { $0 } == 2 << 20)
    var reader = array.reader()
    while try reader.next() != nil {}
    #expect(shown.withLock { $0 } == 4 << 20)
  }

  /// From ascending order to complete disorder, with one run and with many.
  @Test(arguments: [0, 50, 2000, 1_000_000])
  func `runs are sorted like a list`(spread: Int64) throws {
    let seed = UInt64.random(in: 0...UInt64.max)
    var random = SeededGenerator(seed: seed)
    let entries = (0..<150_000).map { place in
      Entry(time: Int64(place) + Int64.random(in: 0...spread, using: &random), place: place)
    }
    var runs = SortedRuns<Entry>(files, holding: 1000)
    for entry in entries { try runs.add(entry) }
    let array = try runs.sortedArray(files)
    var (forward, backward) = (array.reader(), array.reader(isReversed: true))
    var found: [Entry] = []
    while let entry = try forward.next() { found.append(entry) }
    #expect(found == entries.sorted(), "seed \(seed)")
    var reversed: [Entry] = []
    while let entry = try backward.next() { reversed.append(entry) }
    #expect(reversed == found.reversed(), "seed \(seed)")
  }

  /// Without temporary files everything stays in memory.
  @Test func `sorting needs no files`() throws {
    var runs = SortedRuns<Entry>(TemporaryFiles(WatchedFiles()), holding: 4)
    for place in 0..<100_000 { try runs.add(Entry(time: Int64(place * 7 % 100_000), place: place)) }
    var merged = try runs.sorted()
    var count = 0
    while let entry = try merged.next() {
      #expect(entry.time == Int64(count))
      count += 1
    }
    #expect(count == 100_000)
  }

  @Test(arguments: [
    0...0, -5...5, 0...100_000, Int64.min...Int64.max, 1_000_000_000...1_000_000_003,
  ])
  func `minimum, median and maximum are exact`(range: ClosedRange<Int64>) throws {
    let seed = UInt64.random(in: 0...UInt64.max)
    var random = SeededGenerator(seed: seed)
    for count in [0, 1, 2, 4096, 4097, 30_000] {
      let values = (0..<count).map { _ in Int64.random(in: range, using: &random) }
      var search = SpreadSearch()
      var readingCount = 0
      while !search.isFound {
        for value in values { search.take(value) }
        search.endReading()
        readingCount += 1
      }
      let sorted = values.sorted()
      #expect(search.spread?.min == sorted.first && search.spread?.max == sorted.last)
      let median = count == 0 ? nil : sorted[(count - 1) / 2]
      #expect(search.spread?.median == median, "seed \(seed), \(count) values")
      #expect(readingCount <= 5)
    }
  }
}
