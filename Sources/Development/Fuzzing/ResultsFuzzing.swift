import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Synchronization

/// Fuzzing of the results of a segment. The input takes the place of a page in the results of a
/// small ledger, with a correct check, and every entry and rejection is read.
enum ResultsFuzzing {
  /// The number of bytes of a page before its check.
  private static let contentByteCount = 4088
  private static let names = ["alice", "bob", "carol"]
  private static let segmentCount = 3

  static func run(_ input: [UInt8]) {
    for changed in 0..<segmentCount {
      let files = DerivedFilesInMemory()
      var ledger = LedgerState(seed: 1)
      let digests = fill(&ledger, files)
      files.all[changed].replace(at: 0, with: page(input, digest: digests[changed]))
      read(ledger)
    }
  }

  /// The pages that the ledger writes, without the zeros at their ends.
  static var seeds: [[UInt8]] {
    let files = DerivedFilesInMemory()
    var ledger = LedgerState(seed: 1)
    _ = fill(&ledger, files)
    return files.all.map { file in
      let page = file.bytes.withLock { $0.prefix(contentByteCount) }
      return Array(page[...(page.lastIndex { $0 != 0 } ?? 0)])
    }
  }

  /// Applies segments with payments and a rejection each. Returns the digest after each.
  private static func fill(_ ledger: inout LedgerState, _ files: DerivedFilesInMemory)
    -> [Digest256]
  {
    let isKept = ledger.keepResults(in: files)
    precondition(isKept, "an empty ledger can keep results")
    var digests: [Digest256] = []
    for segment in 0..<segmentCount {
      var writer = ByteWriter()
      for number in 0..<4 {
        let id = "p-\(segment)-\(number)"
        Samples.draft(sender: names[number % 3], receiver: names[(number + 1) % 3], id: id)
          .encode(stamp: Samples.stamp(1), into: &writer)
      }
      let id = TransactionID(high: 1, low: UInt64(segment))
      ClientOperation(id: id, OpenAccount(key(names[0])))
        .encode(stamp: Samples.stamp(1), into: &writer)
      let batch = BatchContext(
        firstSequence: EventSequence(UInt64(segment) * 5 + 1), count: 5, hash: .zero,
        stamp: Samples.stamp(2))
      var outcomes: [Outcome] = []
      try? ledger.apply(batch, records: writer.bytes.span.bytes, outcomes: &outcomes)
      precondition(outcomes.last?.code == .accountExists, "the sample has a rejection")
      digests.append(ledger.digest)
      ledger.endSegment()
    }
    return digests
  }

  private static func key(_ name: String) -> AccountKey {
    AccountKey(name: Array(name.utf8), currency: .usd)
  }

  /// Returns the first page of a file. Follows the specification, without the writer's code.
  private static func page(_ input: [UInt8], digest: Digest256) -> [UInt8] {
    let content = Array((input + repeatElement(0, count: contentByteCount))[..<contentByteCount])
    let checked = digest.bytes + repeatElement(0, count: 8) + content
    return content + Digest256Hasher.digest(checked.span.bytes).bytes[..<8]
  }

  private static func read(_ ledger: borrowing LedgerState) {
    let numbers = (1...ledger.lastSequence.rawValue).reversed()
    for name in names {
      var history = ledger.history(of: key(name), at: [])
      for number in numbers {
        let entry = try? history?.lastEntry(by: .number(number))
        precondition(entry?.number ?? 0 <= number, "an entry lies at or before its place")
        _ = try? history?.sums(after: EventSequence(number))
      }
    }
    var rejections = ledger.rejections(at: [])
    for number in numbers { _ = try? rejections?.rejection(at: EventSequence(number)) }
  }
}
