import Bytes
import DerivedFiles
import FoundationEssentials
import HostFiles
import Ledger
import SegmentLog
import TermIndex
import Testing

/// The log is a function here: each event has a few terms of very different frequencies.
@Suite final class TermIndexTests {
  private let root = FileManager.default.temporaryDirectory.path + "/terms-\(UUID())"
  private lazy var files = DerivedFileDirectory(PosixFileSystem(), .terms, dataDirectory: root)
  /// The events from this one on belong to another history.
  private var fork = UInt64.max
  /// Term `n` of kind `k` is that of the events with the remainder `n` modulo `moduli[k]`.
  private static let moduli: [UInt64] = [1, 2, 7, 30, 1000, 20_011, 1 << 40]

  deinit { try? FileManager.default.removeItem(atPath: root) }

  private static func hash(kind: Int, of event: UInt64) -> UInt64 {
    var random = SeededGenerator(seed: event % moduli[kind] * 8 + UInt64(kind))
    return random.next()
  }

  /// Every eleventh event has no terms, like a clock report.
  private static func hashes(of event: UInt64) -> [UInt64] {
    event % 11 == 0 ? [] : ([2] + moduli.indices).map { hash(kind: $0, of: event) }
  }

  private func mark(at sequence: EventSequence) -> UInt64 {
    sequence.rawValue * (sequence.rawValue < fork ? 3 : 5)
  }

  private func open(settings: UInt64 = 1) throws -> TermIndex {
    try TermIndex(in: files, settings: settings, mark: mark)
  }

  /// Adds what the index lacks up to an event, and returns the number of those events.
  @discardableResult
  private func fill(_ index: TermIndex, through last: UInt64) throws -> UInt64 {
    var count: UInt64 = 0
    while case let start = index.end, start.rawValue < last {
      let end = min(index.limit(after: start), EventSequence(min(last, start.rawValue + 9000)))
      var hashes: [UInt64] = []
      let rows = (start.rawValue + 1...end.rawValue).map { event in
        hashes += Self.hashes(of: event)
        return (sequence: EventSequence(event), end: hashes.count)
      }
      index.add(
        TermRows(hashes: hashes, rows: rows), through: IndexPosition(end, mark: mark(at: end)))
      if index.isSealDue { try index.seal() }
      count += end.rawValue - start.rawValue
    }
    return count
  }

  private func sealed(at ends: [UInt64]) throws {
    let index = try open()
    for end in ends {
      try fill(index, through: end)
      try index.seal()
    }
    _ = files.ranges()
    index.close()
  }

  /// Compares a random search with a scan.
  private func check(_ index: TermIndex, _ random: inout SeededGenerator) throws {
    let last = index.end.rawValue
    let first = Bool.random(using: &random) ? 1 : UInt64.random(in: 1...last, using: &random)
    let events =
      first..<(Bool.random(using: &random) ? last : .random(in: first...last, using: &random)) + 1
    let clauses = (0...Int.random(in: 0...2, using: &random)).map { _ in
      (0...Int.random(in: 0...2, using: &random)).map { _ in
        (
          kind: Int.random(in: Self.moduli.indices, using: &random),
          event: UInt64.random(in: 1...last + 9, using: &random)
        )
      }
    }
    let tests = clauses.map { $0.map { (Self.moduli[$0.kind], $0.event % Self.moduli[$0.kind]) } }
    let expected = events.filter { event in
      event % 11 != 0 && tests.allSatisfy { $0.contains { event % $0.0 == $0.1 } }
    }
    let isAscending = Bool.random(using: &random)
    let countMax = max(expected.count / 20, .random(in: 1...3, using: &random))
    var rest = events
    var found: [UInt64] = []
    while !rest.isEmpty {
      let page = try index.find(
        clauses.map { $0.map { Self.hash(kind: $0.kind, of: $0.event) } }, among: &rest,
        isAscending: isAscending, countMax: countMax)
      #expect(page.count <= countMax)
      found += page
    }
    let isEqual = found == (isAscending ? expected : expected.reversed())
    #expect(isEqual, "\(clauses) among \(events): \(found.count), not \(expected.count)")
  }

  @Test(arguments: 1...2 as ClosedRange<UInt64>)
  func `searches equal a scan across seals, merges, kills and damage`(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var index = try open()
    var last: UInt64 = 0
    var damageCount = 0
    for round in 0..<60 {
      last += .random(in: 1...[3, 300, 3000][round % 3], using: &random)
      try fill(index, through: last)
      if Int.random(in: 0..<3, using: &random) > 0 { try index.seal() }
      if round % 7 == 6 {
        index.close()
        let ranges = files.ranges().sorted { $0.lowerBound < $1.lowerBound }
        let file = URL(filePath: files.name(try #require(ranges.randomElement(using: &random))))
        var bytes = try Data(contentsOf: file)
        switch round / 7 % 4 {
        case 0: bytes.removeLast(4096)
        case 1: break
        default:
          for page in 0..<bytes.count / 4096 - 1 where page == 0 || .random(using: &random) {
            bytes[page * 4096 + .random(in: 0..<4096, using: &random)] ^= 1
          }
        }
        try bytes.write(to: file)
        index = try open()
        try fill(index, through: last)
      }
      for _ in 0..<5 {
        do { try check(index, &random) } catch DerivedFileProblem.damaged {
          #expect(index.isDamaged)
          damageCount += 1
          index.close()
          index = try open()
          try fill(index, through: last)
        }
      }
    }
    index.close()
    #expect(damageCount > 0)
  }

  @Test func `a run is sealed every 2^18 events, and a crash loses only the open one`() throws {
    var random = SeededGenerator(seed: 1)
    let index = try open()
    try fill(index, through: 1 << 19 + 5000)
    for _ in 0..<6 { try check(index, &random) }
    #expect(files.ranges().map(\.upperBound.rawValue).sorted() == [1 << 18, 1 << 19])
    #expect(try open().end == EventSequence(1 << 19))
  }

  @Test func `the number of runs stays bounded`() throws {
    var random = SeededGenerator(seed: 2)
    let index = try open()
    for end in 1...UInt64(100) {
      try fill(index, through: end * 1500)
      try index.seal()
      #expect(files.ranges().count <= MergePolicy.fileCountMax)
    }
    for _ in 0..<12 { try check(index, &random) }
  }

  @Test func `only the events of a lost run are added again`() throws {
    try sealed(at: [100, 300, 700])
    let index = try open()
    #expect(!index.hasDroppedRuns && !index.isDamaged)
    files.remove(EventSequence(101)...EventSequence(300))
    #expect(index.isDamaged)
    index.close()
    let repaired = try open()
    #expect(repaired.hasDroppedRuns && repaired.end == EventSequence(100))
    #expect(try fill(repaired, through: 700) == 200)
  }

  @Test func `runs of another history or of other settings are dropped`() throws {
    try sealed(at: [100, 300, 700])
    fork = 250
    #expect(try open().end == EventSequence(100))
    #expect(files.ranges().count == 1)
    #expect(try open(settings: 2).end == .zero)
    #expect(files.ranges().isEmpty)
  }

  @Test func `only the newest run is compared with the log`() throws {
    try sealed(at: [100, 300, 700])
    var asked: [UInt64] = []
    _ = try TermIndex(in: files, settings: 1) {
      asked.append($0.rawValue)
      return mark(at: $0)
    }
    #expect(asked == [700])
  }

  @Test func `the inputs that a crash has left beside their merged run are removed`() throws {
    try sealed(at: [100])
    let input = URL(filePath: files.name(EventSequence(1)...EventSequence(100)))
    let bytes = try Data(contentsOf: input)
    try sealed(at: (2...11).map { $0 * 100 })
    try bytes.write(to: input)
    let index = try open()
    #expect(!index.hasDroppedRuns && files.ranges() == [EventSequence(1)...EventSequence(1100)])
  }

  @Test func `hashes that differ only in their 49th bit are different terms`() throws {
    let index = try open()
    let rows = [(EventSequence(1), 1), (EventSequence(2), 2)]
    index.add(
      TermRows(hashes: [0, 1 << 15], rows: rows), through: IndexPosition(EventSequence(2), mark: 6))
    for _ in 0..<2 {
      var rest: Range<UInt64> = 1..<3
      #expect(try index.find([[1 << 15]], among: &rest, isAscending: true, countMax: 9) == [2])
      try index.seal()
    }
  }
}
