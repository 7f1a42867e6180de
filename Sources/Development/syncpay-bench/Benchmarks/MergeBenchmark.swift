import TerminalKit
import Bytes
import CommandKit
import Glibc
import HybridTime
import PlainText
import ClockAudit

/// Merges the events of several sources into one order.
struct MergeBenchmark: Sendable {
  private let settings: MergeCommand

  init(_ settings: MergeCommand) { self.settings = settings }

  func run() async throws(CommandFailure) -> BenchSection {
    var section = BenchSection(
      name: "merge",
      settings: [
        .count("events", settings.events), .count("runs", settings.runs),
        .count("block_events", MergeCase.blockCount),
        .count("window_ns", MergeCase.windowNanoseconds), .count("threads", 1),
      ])
    for sources in settings.sourceCounts {
      for isJittered in [false, true] {
        section.results.append(try measure(sources, isJittered: isJittered))
      }
      if settings.comparesWithSort { section.results.append(try await measureSort(sources)) }
    }
    section.notes.append(
      "Medians, including the time to generate the events. 'LC_ALL=C sort -m' merges the same "
        + "number of lines with time, node and number (37 bytes) from cached files to /dev/null. "
        + "A source delivers a block of \(MergeCase.blockCount) events when the merge waits for "
        + "it.")
    return section
  }

  /// The same by `LC_ALL=C sort -m`, over text files.
  private func measureSort(_ sources: Int) async throws(CommandFailure) -> [Field] {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    Terminal.progress("merge: writing the files of \(sources) sources for sort -m …")
    let files = try MergeCase.writeLines(
      sourceCount: sources, events: settings.events, seed: settings.shared.seed, in: scratch.path)
    var times: [Took] = []
    var memory = 0
    for run in 1...settings.runs {
      Terminal.progress("merge: sort -m of \(sources) sources, run \(run) of \(settings.runs) …")
      let start = ContinuousClock.now
      let sort = try await ChildProcess.run(
        "sh", ["-c", "LC_ALL=C exec sort -m \"$@\" >/dev/null", "sort"] + files)
      guard sort.exitCode == 0 else { throw CommandFailure(.refused, "sort -m failed.") }
      times.append(Took(wall: (ContinuousClock.now - start).seconds))
      memory = max(memory, sort.residentByteCountMax)
    }
    return [.text("path", "LC_ALL=C sort -m"), .count("sources", sources)]
      + times.rateFields(events: settings.events)
      + [
        .text("held_events_max", "-"),
        .real("memory_peak_mib", Double(memory) / 1_048_576, decimals: 1),
      ]
  }

  private func measure(_ sources: Int, isJittered: Bool) throws(CommandFailure) -> [Field] {
    var times: [Took] = []
    var heldMax = 0
    MemoryPeak.reset()
    for run in 1...settings.runs {
      Terminal.progress("merge: \(sources) sources, run \(run) of \(settings.runs) …")
      var merge = MergeCase(
        sourceCount: sources, events: settings.events, isJittered: isJittered,
        seed: settings.shared.seed)
      times.append(try took { () throws(CommandFailure) in try merge.run() })
      heldMax = max(heldMax, merge.heldMax)
    }
    let path = isJittered ? "reorder+merge" : "merge"
    return [.text("path", path), .count("sources", sources)]
      + times.rateFields(events: settings.events)
      + [
        .count("held_events_max", heldMax),
        .real("memory_peak_mib", Double(MemoryPeak.byteCount) / 1_048_576, decimals: 1),
      ]
  }
}

/// One merge. The sources generate their events during the merge.
struct MergeCase {
  typealias Entry = TimelineEntry<UInt64>

  /// Number of events a source delivers when the merge waits for it: about one batch.
  static let blockCount = 1_000
  /// Maximum disorder of events in a jittered source, nanoseconds.
  static let windowNanoseconds: Int64 = 1_000_000

  private let events: Int
  private let isJittered: Bool
  private var merge: KWayMerge<Entry>
  private var sources: [EntrySource]
  private var reorderers: [Reorderer<Entry>]

  init(sourceCount: Int, events: Int, isJittered: Bool, seed: UInt64) {
    self.events = events
    self.isJittered = isJittered
    merge = KWayMerge(sourceCount: sourceCount)
    sources = (0..<sourceCount).map { number in
      EntrySource(
        number: number, sourceCount: sourceCount,
        count: events / sourceCount + (number < events % sourceCount ? 1 : 0), seed: seed)
    }
    reorderers = (0..<sourceCount).map { _ in
      Reorderer(windowNanoseconds: Self.windowNanoseconds)
    }
  }

  /// Maximum number of events that the merge held at once.
  var heldMax: Int { merge.heldCountMax }

  /// Merges everything; throws where not every event comes out once and in order. Not inlined, so
  /// that a profiler can find it (`tools/checks/instructions.sh`).
  @inline(never)
  mutating func run() throws(CommandFailure) {
    var count = 0
    var last = TimelineKey(
      timeNanoseconds: .min, hybrid: .zero, node: NodeID(0), sequence: .zero)
    while true {
      while let entry = merge.next() {
        guard last < entry.key else {
          throw CommandFailure(.refused, "the merge gave events out of order.")
        }
        last = entry.key
        count += 1
      }
      guard let source = merge.waitingFor else { break }
      if isJittered { feedReordered(source) } else { feed(source) }
    }
    guard count == events, merge.lateCount == 0 else {
      throw CommandFailure(.refused, "the merge gave \(count) of \(events) events.")
    }
  }

  private mutating func feed(_ number: Int) {
    for _ in 0..<Self.blockCount {
      guard let entry = sources[number].next() else { return merge.finish(source: number) }
      _ = merge.push(entry, source: number)
    }
  }

  private mutating func feedReordered(_ number: Int) {
    for _ in 0..<Self.blockCount {
      guard let entry = sources[number].next() else {
        reorderers[number].finish()
        drain(number)
        return merge.finish(source: number)
      }
      _ = reorderers[number].push(entry.jittered)
      drain(number)
    }
    merge.advance(source: number, toNanoseconds: reorderers[number].watermarkNanoseconds)
  }

  private mutating func drain(_ number: Int) {
    while let entry = reorderers[number].pop() { _ = merge.push(entry, source: number) }
  }
}

extension MergeCase {
  /// Writes the events of each source as lines of 37 bytes that sort by time. Returns the paths of
  /// the files.
  static func writeLines(
    sourceCount: Int, events: Int, seed: UInt64, in directory: String
  ) throws(CommandFailure) -> [String] {
    var paths: [String] = []
    for number in 0..<sourceCount {
      var source = EntrySource(
        number: number, sourceCount: sourceCount,
        count: events / sourceCount + (number < events % sourceCount ? 1 : 0), seed: seed)
      let path = "\(directory)/source\(number)"
      guard let file = fopen(path, "w") else {
        throw CommandFailure(.refused, "\(path) cannot be written.")
      }
      var text: [UInt8] = []
      var isWritten = true
      while let entry = source.next() {
        append(UInt64(entry.key.timeNanoseconds), width: 19, to: &text, then: 0x20)
        append(UInt64(entry.key.node.rawValue), width: 4, to: &text, then: 0x20)
        append(entry.key.sequence.rawValue & 0xff_ffff_ffff, width: 11, to: &text, then: 0x0a)
        if text.count > 1 << 20 {
          isWritten = isWritten && fwrite(text, 1, text.count, file) == text.count
          text.removeAll(keepingCapacity: true)
        }
      }
      isWritten = isWritten && fwrite(text, 1, text.count, file) == text.count
      guard fclose(file) == 0, isWritten else {
        throw CommandFailure(.refused, "\(path) cannot be written.")
      }
      paths.append(path)
    }
    return paths
  }

  private static func append(
    _ value: UInt64, width: Int, to text: inout [UInt8], then end: UInt8
  ) {
    let start = text.count
    text.append(contentsOf: repeatElement(UInt8(ascii: "0"), count: width))
    var (rest, position) = (value, start + width - 1)
    while rest > 0, position >= start {
      text[position] += UInt8(rest % 10)
      rest /= 10
      position -= 1
    }
    text.append(end)
  }
}

/// Generates the entries of one source in the order of time.
private struct EntrySource {
  private let node: NodeID
  private let stepNanosecondsMax: UInt64
  private var random: SeededGenerator
  private var left: Int
  private var nanoseconds: Int64 = 1_700_000_000_000_000_000
  private var sequence: UInt64

  init(number: Int, sourceCount: Int, count: Int, seed: UInt64) {
    node = NodeID(UInt16(number + 1))
    // All sources together generate one event every 5 microseconds on average.
    stepNanosecondsMax = UInt64(sourceCount) * 10_000
    random = SeededGenerator(seed: seed &+ UInt64(number) &* 0x9E6C_63D0_876A_9A47)
    left = count
    sequence = UInt64(number) << 40
  }

  mutating func next() -> MergeCase.Entry? {
    guard left > 0 else { return nil }
    left -= 1
    sequence += 1
    let draw = random.next()
    nanoseconds += 1 + Int64(((draw >> 32) * stepNanosecondsMax) >> 32)
    return MergeCase.Entry(
      key: TimelineKey(
        timeNanoseconds: nanoseconds,
        hybrid: HybridTimestamp(wallNanoseconds: nanoseconds, logical: 0), node: node,
        sequence: EventSequence(sequence)),
      payload: draw)
  }
}

extension MergeCase.Entry {
  /// The same event. One in ten gets an earlier time, by less than the window, as if it had arrived
  /// late.
  fileprivate var jittered: Self {
    guard payload % 10 == 0 else { return self }
    var entry = self
    entry.key.timeNanoseconds -= Int64(payload >> 20) % (MergeCase.windowNanoseconds - 1)
    return entry
  }
}
