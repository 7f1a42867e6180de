import Bytes
import Ledger
import Synchronization
import TermIndex

/// Fuzzing of a run of the search index. The input takes the place of a leaf and then of the root,
/// with a correct check. The run is searched, merged with others, and searched again.
enum TermsFuzzing {
  private static let eventCount: UInt64 = 600
  private static let end = IndexPosition(EventSequence(eventCount), mark: 1)
  /// The hashes of a term of all events, of one of every seventh, and of one of a single event.
  private static let searched: [UInt64] = [0, 1 << 20, hash(of: 300)]

  static func run(_ input: [UInt8]) {
    let content = Array(input.prefix(CheckedPages.contentByteCount))
    let seed: UInt64 = RunIdentity(settings: 0, start: .start, end: end).pageSeed
    for isRoot in [false, true] {
      let files = DerivedFilesInMemory()
      let index: TermIndex = fill(files)
      let number: Int = isRoot ? Int(files.all[0].size()) / CheckedPages.pageByteCount - 2 : 0
      var page: [UInt8] =
        content + repeatElement(0, count: CheckedPages.pageByteCount - content.count)
      page.withUnsafeMutableBytes { bytes in
        if let start = bytes.baseAddress {
          CheckedPages.seal(start, number: UInt64(number), seed: seed)
        }
      }
      files.all[0].replace(at: number * CheckedPages.pageByteCount, with: page)
      search(index)
      for _ in 0..<MergePolicy.fileCountMax {
        index.add(TermRows(), through: IndexPosition(index.end.next, mark: 1))
        try? index.seal()
      }
      search(index)
    }
  }

  /// The pages of the tree, without the zeros at their ends.
  static var seeds: [[UInt8]] {
    let files = DerivedFilesInMemory()
    _ = fill(files)
    let bytes: [UInt8] = files.all[0].bytes.withLock { $0 }
    return stride(from: 0, to: bytes.count, by: CheckedPages.pageByteCount).dropLast().map {
      let page = Array(bytes[$0...].prefix(CheckedPages.contentByteCount))
      return Array(page[...(page.lastIndex { $0 != 0 } ?? 0)])
    }
  }

  private static func hash(of event: UInt64) -> UInt64 { event &* 0x9e37_79b9_7f4a_7c15 }

  private static func fill(_ files: DerivedFilesInMemory) -> TermIndex {
    guard let index = try? TermIndex(in: files, settings: 0, mark: { _ in nil }) else {
      preconditionFailure("an empty index opens")
    }
    var hashes: [UInt64] = []
    let rows: [(sequence: EventSequence, end: Int)] = (1...eventCount).map { event in
      hashes += [searched[0], searched[event.isMultiple(of: 7) ? 1 : 0], hash(of: event)]
      return (EventSequence(event), hashes.count)
    }
    index.add(TermRows(hashes: hashes, rows: rows), through: end)
    try? index.seal()
    return index
  }

  private static func search(_ index: TermIndex) {
    let all: Range<UInt64> = 1..<index.end.rawValue + 1
    for hash in searched {
      for isAscending in [true, false] {
        var rest: Range<UInt64> = all
        guard
          let found = try? index.find(
            [[hash]], among: &rest, isAscending: isAscending, countMax: .max)
        else { continue }
        precondition(rest.isEmpty, "the search reaches its end")
        precondition(found.allSatisfy(all.contains), "hits lie among the events")
        precondition(
          found == Set(found).sorted { isAscending ? $0 < $1 : $0 > $1 }, "hits are in order")
      }
    }
  }
}
