import Bytes
import Evidence
import FormatOne
import Ledger
import LedgerRecords
import SegmentLog

/// Fuzzes the reader of format 1. Each input is read as a segment, as a hard state, and as the
/// records of a batch; also with corrected checks, so that the code behind them is reached.
enum FormatOneFuzzing {
  static func run(_ input: [UInt8]) {
    _ = read(input)
    _ = read(FormatOneSeeds.rechecked(input))
    _ = FormatOneHardState(file: input)
    _ = FormatOneHardState(file: FormatOneSeeds.hardState(Array(input.prefix(480))))
    if let original = FormatOneRecords.original(input) {
      precondition(FormatOneRecords.converted(original.bytes) == input, "records were changed")
    }
    guard !input.isEmpty, input.count <= 64 << 10, let converted = FormatOneRecords.converted(input)
    else { return }
    guard let original = FormatOneRecords.original(converted) else {
      preconditionFailure("converted records have no original")
    }
    precondition(original.bytes == input, "the conversion lost something")
    let (segment, hash) = FormatOneSeeds.segment([(input, original.ends.count)])
    let batches = read(segment)
    precondition(batches.map(\.records) == [converted], "a valid batch was not converted")
    replay(batches[0], originalHash: hash)
  }

  /// Returns the converted batches before the first fault. Each is a valid batch that follows the
  /// one before it.
  private static func read(_ segment: [UInt8]) -> [Batch] {
    guard let bytes = try? FileInMemory(name: "", bytes: segment).map("") else { return [] }
    var reader = FormatOneReader()
    var opener = BatchOpener()
    var batches: [Batch] = []
    guard (try? reader.open(SegmentID(LogIndex(1)), bytes, successor: nil)) != nil else {
      return []
    }
    while let batch = try? reader.next() {
      precondition((try? opener.open(batch.bytes))?.header == batch.header, "an invalid batch")
      precondition(batch.header.previousHash == batches.last?.header.hash ?? .zero, "no chain")
      batches.append(batch)
    }
    return batches
  }

  /// Checks that a converted batch which the ledger accepts reproduces the hash of its original.
  private static func replay(_ batch: Batch, originalHash: Digest256) {
    var ledger = LedgerState(seed: 1)
    var outcomes: [Outcome] = []
    let header = batch.header
    let records = batch.records
    do {
      try ledger.apply(
        header.context, records: records.span.bytes, outcomes: &outcomes)
    } catch {
      return
    }
    var history = FormatOneHistory(cluster: Samples.cluster)
    let isAdded = history.append(header, records: records, outcomes: outcomes)
    precondition(isAdded && history.checkpoint.hash == originalHash, "the way back differs")
  }
}

/// Writes files of format 1, without the reader's code.
enum FormatOneSeeds {
  static var all: [[UInt8]] {
    let records = RecordSeeds.all.compactMap(FormatOneRecords.original)
    let batches = records.prefix(3).map { ($0.bytes, $0.ends.count) }
    let state = Array("SPHS".utf8) + [2, 0, 1, 0, 2, 0, 0, 0, 0, 0, 0, 0] + Samples.cluster.bytes
    return records.map(\.bytes) + [segment(batches + [([], 0)]).bytes, hardState(state)]
  }

  /// Returns the first segment of a log, and the hash of its last batch. Precondition: no batch has
  /// more than 64 KiB of records.
  static func segment(_ batches: [(records: [UInt8], count: Int)]) -> (
    bytes: [UInt8], hash: Digest256
  ) {
    var file = header("SPFH", byteCount: 96)
    file.bytes.replaceSubrange(16..<32, with: Samples.cluster.bytes)
    for offset in [32, 40] { file.patch(UInt64(1), at: offset) }
    var hash = Digest256.zero
    var sequence = 1
    for (number, (records, count)) in batches.enumerated() {
      let frame = records.isEmpty ? [] : uncompressedFrame(records)
      var batch = header("SPBH", byteCount: 212)
      for (value, offset) in [(number + 1, 16), (1, 24), (sequence, 32)] {
        batch.patch(UInt64(value), at: offset)
      }
      for (value, offset) in [(count, 40), (records.count, 44), (frame.count, 200)] {
        batch.patch(UInt32(value), at: offset)
      }
      batch.bytes.replaceSubrange(136..<168, with: hash.bytes)
      hash = digest(batch.bytes[8..<168] + records)
      batch.bytes.replaceSubrange(168..<200, with: hash.bytes)
      file.append(contentsOf: batch.bytes + frame)
      sequence += count
    }
    return (rechecked(file.bytes), hash)
  }

  /// Returns the segment with correct checks in its file header and its batch headers.
  static func rechecked(_ segment: [UInt8]) -> [UInt8] {
    var bytes = segment
    var start = 0
    var byteCount = 96
    while start + byteCount <= bytes.count {
      let check = start + byteCount - 8
      bytes.replaceSubrange(check..<check + 8, with: digest(bytes[start + 8..<check]).bytes[..<8])
      let frame =
        start == 0 ? 0 : bytes[check - 4..<check].reversed().reduce(0) { $0 << 8 | Int($1) }
      (start, byteCount) = (start + byteCount + frame, 212)
    }
    return bytes
  }

  /// Returns a hard state with one block that begins with `fields`, and has a correct check.
  static func hardState(_ fields: [UInt8]) -> [UInt8] {
    let block = fields + repeatElement(0, count: 480 - fields.count)
    return block + digest(block[...]).bytes
  }

  private static func header(_ tag: String, byteCount: Int) -> ByteWriter {
    var writer = ByteWriter()
    writer.integer(SegmentFormat.skippableMagic)
    writer.integer(UInt32(byteCount - 8))
    writer.append(contentsOf: Array(tag.utf8) + [1] + repeatElement(0, count: byteCount - 13))
    return writer
  }

  /// Returns an LZ4 frame with one block that is not compressed.
  private static func uncompressedFrame(_ records: [UInt8]) -> [UInt8] {
    var writer = ByteWriter()
    writer.append(contentsOf: [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82])
    writer.integer(UInt32(records.count) | 1 << 31)
    writer.append(contentsOf: records + [0, 0, 0, 0])
    return writer.bytes
  }

  private static func digest(_ bytes: ArraySlice<UInt8>) -> Digest256 {
    let bytes = Array(bytes)
    return Digest256Hasher.digest(bytes.span.bytes)
  }
}
