import LedgerRecords
import SegmentLog

/// Finds keys that occur more than once in a file, with bounded memory.
///
/// The first keys are held in memory. Others are sorted, and compared at the end.
struct Repeats {
  /// One occurrence of a key. The hashes have 64 bits and a random seed.
  struct Mention: BitwiseCopyable {
    var key: Int
    /// The hash of the contents, which must be equal for equal keys.
    var content: Int
    var line: Int
    /// The position of its row in the file.
    var row: Int = 0
    var minorUnits: Int128 = 0
    var currency: Currency = .usd
  }

  /// A mention whose key has occurred before.
  struct Repeat {
    let later: Mention
    let text: [UInt8]
    let firstLine: Int
    let isEqual: Bool
  }

  private typealias Firsts = [Int: (content: Int, line: Int)]

  private let heldCountMax: Int
  private var held: Firsts = [:]
  /// The keys beyond those in memory, or nil if they are forgotten.
  private var others: SortedRecords?

  init(heldCountMax: Int, scratch: (() -> (any LogFile)?)?) {
    self.heldCountMax = heldCountMax
    others = scratch.map { SortedRecords(heldCountMax: heldCountMax, scratch: $0) }
  }

  /// Records a key, and returns a repeat if the earlier occurrence is in memory. ``finish(_:)``
  /// finds the others.
  mutating func note(_ mention: Mention, text: [UInt8]) throws(FileFault) -> Repeat? {
    guard held.count >= heldCountMax, held[mention.key] == nil else {
      return Self.note(mention, text: text, in: &held)
    }
    var record: [UInt8] = []
    record.reserveCapacity(12 + MemoryLayout<Mention>.size + text.count)
    withUnsafeBytes(of: mention.key) { record += $0 }
    record.append(number: mention.line)
    withUnsafeBytes(of: mention) { record += $0 }
    record += text
    try others?.add(record)
    return nil
  }

  private static func note(_ mention: Mention, text: [UInt8], in firsts: inout Firsts) -> Repeat? {
    guard let first = firsts[mention.key] else {
      firsts[mention.key] = (mention.content, mention.line)
      return nil
    }
    return Repeat(
      later: mention, text: text, firstLine: first.line, isEqual: first.content == mention.content)
  }

  /// Reports the repetitions among the keys that were not held in memory, and forgets all.
  mutating func finish(_ report: (Repeat) throws(FileFault) -> Void) throws(FileFault) {
    held = [:]
    var merger: SortedRecords.Merger? = try others?.merger()
    others = nil
    while let record = try merger?.next() {
      let mention = record.span.bytes.unsafeLoadUnaligned(fromByteOffset: 12, as: Mention.self)
      if held[mention.key] == nil { held.removeAll(keepingCapacity: true) }
      let text: [UInt8] = Array(record.dropFirst(12 + MemoryLayout<Mention>.size))
      if let found = Self.note(mention, text: text, in: &held) { try report(found) }
    }
  }
}
