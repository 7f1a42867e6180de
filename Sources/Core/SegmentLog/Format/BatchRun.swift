package import Bytes
import Evidence

/// Consecutive batches of a file whose records and hashes are verified.
///
/// A real log has one or two events in a batch. Its readers pass such batches from stage to stage
/// in runs, which share their allocations, and whose short messages are hashed together.
package struct BatchRun: Sendable {
  /// Batches with at least this many events are runs of their own.
  static let largeEventCount: Int = 128
  /// The maximum number of batches in a run.
  package static let countMax: Int = 64
  /// No batch joins a run that has this many bytes in its file, or this many bytes of records.
  package static let byteCountMax: Int = 128 << 10

  /// The headers of the batches. Invariant: there is at least one.
  package let headers: [BatchHeader]
  /// The records of all batches, one after the other.
  package let records: [UInt8]
  /// The leaf hash of each record.
  package let leaves: [Digest256]
  /// The length of the batches in their file.
  package let byteCount: Int

  /// Creates the run of one batch that was opened alone.
  package init(_ header: BatchHeader, records: [UInt8], leaves: [Digest256] = []) {
    self.init([header], records: records, leaves: leaves)
  }

  fileprivate init(_ headers: [BatchHeader], records: [UInt8], leaves: [Digest256]) {
    precondition(!headers.isEmpty, "a run has a batch")
    self.headers = headers
    self.records = records
    self.leaves = leaves
    byteCount = headers.indices.reduce(0) { $0 + headers[$1].batchByteCount }
  }

  /// Calls `body` with the header and the records of each batch, until it returns false. Returns
  /// whether it never did.
  @discardableResult
  package func forEach<E: Error>(
    _ body: (borrowing BatchHeader, borrowing RawSpan) throws(E) -> Bool
  ) throws(E) -> Bool {
    let all: RawSpan = records.span.bytes
    let headers: Span<BatchHeader> = headers.span
    var start: Int = 0
    for place in headers.indices {
      let end: Int = start + headers[place].recordsByteCount
      guard try body(headers[place], all.extracting(start..<end)) else { return false }
      start = end
    }
    return true
  }

  /// Returns the batches. `bytes` begin with the first one.
  func batches(in bytes: borrowing RawSpan) -> [Batch] {
    var offset: Int = 0
    var start: Int = 0
    var leaf: Int = 0
    var batches: [Batch] = []
    batches.reserveCapacity(headers.count)
    for header in headers {
      let stored: RawSpan = bytes.extracting(offset..<offset + header.batchByteCount)
      batches.append(
        Batch(
          header: header, bytes: stored.withUnsafeBytes { [UInt8]($0) },
          records: Array(records[start..<start + header.recordsByteCount]),
          leaves: Array(leaves[leaf..<leaf + header.count])))
      offset += header.batchByteCount
      start += header.recordsByteCount
      leaf += header.count
    }
    return batches
  }

  /// Returns the headers of the small batches with which `bytes` begin, as many as fit into a run.
  /// `decode` gets the offset of each, and returns nil to end the run there.
  @inline(__always)
  static func smallHeaders(
    in bytes: borrowing RawSpan, countMax: Int = countMax, _ decode: (Int) -> BatchHeader?
  ) -> [BatchHeader] {
    var headers: [BatchHeader] = []
    var offset: Int = 0
    var recordsByteCount: Int = 0
    while headers.count < countMax, max(offset, recordsByteCount) < byteCountMax,
      let outline = BatchHeader.Outline(at: offset, in: bytes), outline.count < largeEventCount,
      outline.batchByteCount <= bytes.byteCount - offset, let header = decode(offset)
    {
      if headers.isEmpty { headers.reserveCapacity(countMax) }
      headers.append(header)
      offset += outline.batchByteCount
      recordsByteCount += header.recordsByteCount
    }
    return headers
  }
}

/// Verifies the records and the hashes of small batches together.
struct RunOpener {
  private var leaves = EventLeaves()
  private var messages = HeaderMessages()

  /// Opens the batches with which `bytes` begin, up to the first invalid one. Returns nil if that
  /// is the first. The caller opens such a batch alone, and so finds the fault.
  ///
  /// Precondition: the headers are those of ``BatchRun/smallHeaders(in:countMax:_:)``.
  mutating func open(
    _ headers: consuming [BatchHeader], in bytes: borrowing RawSpan,
    _ decompressor: inout FrameDecompressor
  ) -> BatchRun? {
    guard !headers.isEmpty else { return nil }
    var records: [UInt8] = []
    records.reserveCapacity(headers.indices.reduce(0) { $0 + headers[$1].recordsByteCount })
    var offset: Int = 0
    var eventCount: Int = 0
    var count: Int = 0
    while count < headers.count {
      let end: Int = offset + headers[count].batchByteCount
      guard
        decompressor.decompress(
          bytes.extracting(offset + BatchHeader.byteCount..<end),
          byteCount: headers[count].recordsByteCount),
        EventLeaf.count(in: decompressor.output.bytes) == headers[count].count
      else { break }
      records.append(contentsOf: decompressor.output)
      eventCount += headers[count].count
      offset = end
      count += 1
    }
    var noList: Digest256Hasher?
    guard leaves.hash(records.span.bytes, count: eventCount, into: &noList) else {
      preconditionFailure("each batch of the run consists of whole records")
    }
    headers.removeLast(headers.count - count)
    let validCount: Int = countWithRightHash(headers, in: bytes)
    var hashes: [Digest256] = leaves.hashes
    for header in headers[validCount...] {
      records.removeLast(header.recordsByteCount)
      hashes.removeLast(header.count)
    }
    headers.removeLast(count - validCount)
    return headers.isEmpty ? nil : BatchRun(headers, records: records, leaves: hashes)
  }

  /// Returns how many batches, from the first on, have the hash that their headers state.
  private mutating func countWithRightHash(_ headers: [BatchHeader], in bytes: borrowing RawSpan)
    -> Int
  {
    let all: [Digest256] = leaves.hashes
    var offset: Int = 0
    var leaf: Int = 0
    for place in headers.indices {
      let end: Int = leaf + headers[place].count
      messages.append(
        BatchHeader.hashedRange, of: bytes.extracting(droppingFirst: offset),
        leaves: all[leaf..<end])
      offset += headers[place].batchByteCount
      leaf = end
    }
    let hashes: [Digest256] = messages.takeDigests()
    return headers.indices.first { headers[$0].hash != hashes[$0] } ?? headers.count
  }
}
