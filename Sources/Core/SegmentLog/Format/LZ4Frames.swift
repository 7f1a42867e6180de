import CLZ4

/// Number of bytes at the end of a frame that get a block of their own. `longest`: of its blocks.
///
/// The `lz4` command 1.9.4 reads four bytes too many after a block with a checksum, if the block is
/// longer than its buffer of 64 KiB, and then after each block up to one that is not compressed.
/// After a frame's last block, these are the next frame's magic number, and the command stops. So
/// such a frame ends with a block that is too short to be compressed. A content checksum would also
/// prevent it, but every reader would hash the records once more.
private func lastBlockByteCount(longest: Int) -> Int { longest > 60 << 10 ? 12 : 0 }

/// The LZ4 frame parameters of a batch: independent blocks with checksums, the content size, no
/// content checksum, and the smallest block size that fits the longest block.
private func framePreferences(byteCount: Int, longest: Int, level: Int) -> LZ4F_preferences_t {
  var preferences = LZ4F_preferences_t()
  preferences.frameInfo.blockSizeID =
    longest <= 64 << 10
    ? LZ4F_max64KB : longest <= 256 << 10 ? LZ4F_max256KB : LZ4F_max1MB
  preferences.frameInfo.blockMode = LZ4F_blockIndependent
  preferences.frameInfo.contentSize = UInt64(byteCount)
  // The chained hash covers uncompressed records, and two compressed forms can decode to the same
  // records. The block checksum covers the stored bytes, and lets `lz4 -t` find damage.
  preferences.frameInfo.blockChecksumFlag = LZ4F_blockChecksumEnabled
  preferences.compressionLevel = Int32(level)
  preferences.autoFlush = 1
  return preferences
}

/// An LZ4 frame compression context and its output buffer.
///
/// `@unchecked Sendable`: this value is the only owner of its memory. Methods lend the memory only
/// until the owner's next call, so moving the value to another thread shares nothing.
struct FrameCompressor: ~Copyable, @unchecked Sendable {
  private let context: OpaquePointer
  private var output: UnsafeMutableRawBufferPointer
  private let level: Int

  init(level: Int) {
    var context: OpaquePointer?
    let code = LZ4F_createCompressionContext(&context, UInt32(LZ4F_VERSION))
    guard LZ4F_isError(code) == 0, let context else { preconditionFailure("out of memory") }
    self.context = context
    self.level = level
    output = .allocate(byteCount: 0, alignment: 16)
  }

  deinit {
    LZ4F_freeCompressionContext(context)
    output.deallocate()
  }

  /// Compresses one frame, by default in the blocks of ``BlockLayout``.
  /// The result is valid until the next call.
  mutating func compress(_ records: borrowing RawSpan, blockEnds: [Int]? = nil)
    -> UnsafeRawBufferPointer
  {
    precondition((1...SegmentFormat.recordsByteCountMax).contains(records.byteCount))
    var ends = blockEnds ?? BlockLayout.ends(of: records)
    let lengths = zip([0] + ends, ends).map { $1 - $0 }
    let longest = lengths.max() ?? 0
    var preferences = framePreferences(byteCount: records.byteCount, longest: longest, level: level)
    if case let tail = lastBlockByteCount(longest: longest), tail > 0, lengths.last ?? 0 > tail {
      ends.insert(records.byteCount - tail, at: ends.count - 1)
    }
    let bound =
      records.byteCount + SegmentFormat.frameOverheadByteCountMax
      + ends.count * BlockLayout.overheadByteCount
    reserve(bound)
    let output = output
    let context = context
    var count = step(LZ4F_compressBegin(context, output.baseAddress, bound, &preferences))
    // With `autoFlush`, each update writes one block.
    func update(_ block: borrowing RawSpan, at offset: Int) -> Int {
      block.withUnsafeBytes { source in
        step(
          LZ4F_compressUpdate(
            context, output.baseAddress.map { $0 + offset }, bound - offset, source.baseAddress,
            source.count, nil))
      }
    }
    for (start, end) in zip([0] + ends, ends) {
      count += update(records.extracting(start..<end), at: count)
    }
    count += step(
      LZ4F_compressEnd(context, output.baseAddress.map { $0 + count }, bound - count, nil))
    return UnsafeRawBufferPointer(rebasing: output[..<count])
  }

  private mutating func reserve(_ byteCount: Int) {
    guard output.count < byteCount else { return }
    output.deallocate()
    output = .allocate(byteCount: max(byteCount, 4096), alignment: 16)
  }
}

/// With a large enough buffer, compression fails only through a bug in this code or a lack of
/// memory.
private func step(_ code: Int) -> Int {
  precondition(LZ4F_isError(code) == 0, "LZ4 frame compression failed")
  return code
}

/// An LZ4 frame decompression context and its output buffer.
///
/// `@unchecked Sendable`: for the same reason as ``FrameCompressor``.
package struct FrameDecompressor: ~Copyable, @unchecked Sendable {
  private let context: OpaquePointer
  private let buffer: UnsafeMutableRawBufferPointer
  /// Number of buffer bytes that the last frame filled.
  private var count = 0

  /// Creates a context with a buffer for the longest records.
  package init() {
    var context: OpaquePointer?
    let code = LZ4F_createDecompressionContext(&context, UInt32(LZ4F_VERSION))
    guard LZ4F_isError(code) == 0, let context else { preconditionFailure("out of memory") }
    self.context = context
    // The size of the largest block, so that LZ4 decodes blocks directly into the buffer. With an
    // alignment above 16, glibc would not use the memory again (its bug 14581).
    buffer = .allocate(byteCount: SegmentFormat.recordsByteCountMax, alignment: 16)
  }

  deinit {
    LZ4F_freeDecompressionContext(context)
    buffer.deallocate()
  }

  /// The output of the last call; valid until the next one.
  package var output: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: buffer[..<count]) }

  /// Decodes a frame. Returns true only if it yields exactly `byteCount` bytes and ends with the
  /// last byte of `frame`.
  package mutating func decompress(_ frame: borrowing RawSpan, byteCount: Int) -> Bool {
    precondition((0...SegmentFormat.recordsByteCountMax).contains(byteCount))
    count = 0
    guard byteCount > 0 else { return frame.byteCount == 0 }
    var produced = buffer.count
    var consumed = frame.byteCount
    let (context, target) = (context, buffer.baseAddress)
    let code = frame.withUnsafeBytes {
      LZ4F_decompress(context, target, &produced, $0.baseAddress, &consumed, nil)
    }
    guard code == 0, consumed == frame.byteCount, produced == byteCount else {
      LZ4F_resetDecompressionContext(context)
      return false
    }
    count = byteCount
    return true
  }

  /// Decodes a frame's header and one of its blocks. Returns false if a checksum does not match.
  mutating func decompress(headerAndBlock bytes: borrowing RawSpan) -> Bool {
    var (produced, consumed) = (buffer.count, bytes.byteCount)
    let (context, target) = (context, buffer.baseAddress)
    let code = bytes.withUnsafeBytes {
      LZ4F_decompress(context, target, &produced, $0.baseAddress, &consumed, nil)
    }
    LZ4F_resetDecompressionContext(context)
    let isValid = LZ4F_isError(code) == 0 && consumed == bytes.byteCount
    count = isValid ? produced : 0
    return isValid
  }
}
