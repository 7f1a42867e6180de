import Bytes

/// Which parts of a segment's file are intact and which are damaged.
///
/// Unlike ``SegmentWalker`` it continues after a fault. A batch counts as intact if its bytes are
/// valid and its index is possible at its offset. If two intact batches contradict each other, the
/// caller decides which to reject.
struct SegmentInspection: Sendable {
  let id: SegmentID
  /// The highest index that the segment can contain, from its successor's name or from this
  /// process's own record.
  let lastIndexMax: LogIndex
  private(set) var byteCount = 0
  /// The file header, if it is intact and belongs to this file.
  private(set) var header: SegmentHeader?
  /// What is wrong with the file header; nil if nothing is.
  private(set) var headerFault: Damage?
  /// Runs of intact batches, in the order of the file and of the log.
  private(set) var runs: [WholeRun] = []
  private(set) var footer: SegmentFooter?
  /// Offset of the footer, or the file's length if there is none.
  private(set) var bodyEnd = 0
  /// What is wrong with the footer; nil if it is intact or there is none.
  private(set) var footerFault: Damage?
  /// The footer's bytes in the file.
  private(set) var footerBytes: [UInt8] = []
  /// The offsets after which no valid frame follows, with the reasons.
  private(set) var faults: [SegmentFault] = []
  /// The evidence that the bytes after the last run are damaged, not torn; nil if there is none.
  private(set) var proofAtEnd: DamageProof?

  /// Inspects `surviving`, all bytes of the file that the disk could read.
  ///
  /// Errors: the file belongs to another cluster or has a newer format version. Such a file must
  /// not be repaired.
  init(
    _ id: SegmentID, _ surviving: SurvivingBytes, clusterID: ClusterID, lastIndexMax: LogIndex,
    evaluate: TornWriteClassifier
  ) throws(LogError) {
    self.id = id
    self.lastIndexMax = lastIndexMax
    let pointer = surviving.bytes.pointer
    defer { withExtendedLifetime(surviving.bytes) {} }
    byteCount = pointer.count
    try readHeader(pointer, clusterID)
    readFooter(pointer)
    try walk(pointer)
    checkEnds(pointer)
    if let fault = faultAtEnd {
      var evaluate = evaluate
      evaluate.unreadable = surviving.unreadable
      proofAtEnd = evaluate.proof(of: fault, after: nil, in: pointer.bytes)
    }
  }

  /// Creates the inspection of a missing file.
  init(missing id: SegmentID, lastIndexMax: LogIndex) {
    self.id = id
    self.lastIndexMax = lastIndexMax
    headerFault = .missingFile
    faults = [SegmentFault(offset: 0, index: id.firstIndex, reason: .missingFile)]
  }

  /// The fault after the last run; nil if the footer or the end of the file follows.
  private var faultAtEnd: SegmentFault? {
    if runs.isEmpty, let headerFault {
      return SegmentFault(offset: 0, index: due, reason: headerFault)
    }
    let end = runs.last?.bytes.upperBound ?? SegmentHeader.byteCount
    return end < bodyEnd ? SegmentFault(offset: end, index: due, reason: reason(at: end)) : nil
  }

  /// The index after the last intact batch.
  var due: LogIndex { runs.last?.last.index.next ?? id.firstIndex }

  /// The footer's bytes in the file; empty if it is damaged or describes other batches.
  var wholeFooterBytes: [UInt8] { footerFault == nil ? footerBytes : [] }

  /// The reason of the first fault at or after `offset`.
  func reason(at offset: Int) -> Damage {
    faults.first { $0.offset >= offset }?.reason ?? .truncated
  }

  /// Treats a run of intact batches as damaged, because it contradicts other batches or committed
  /// ones.
  mutating func drop(_ run: WholeRun) {
    guard let place = runs.firstIndex(of: run) else { return }
    if place == runs.count - 1 { proofAtEnd = .wholeFrame }
    if footer?.totals.lastHash == run.last.hash { footerFault = .footerMismatch }
    runs.remove(at: place)
    faults.append(
      SegmentFault(offset: run.bytes.lowerBound, index: run.first.index, reason: .brokenChain))
    faults.sort { $0.offset < $1.offset }
  }

  /// Treats the batch at `index` as damaged, with the whole run that contains it. If no run
  /// contains it, the file header or footer that refers to it is treated as damaged.
  mutating func exclude(_ index: LogIndex) {
    if let run = runs.first(where: { $0.holds(index) }) {
      drop(run)
      // If the file header has the same previous hash as the excluded batch, it is equally
      // doubtful.
      if index == id.firstIndex, header?.previousHash == run.first.previousHash {
        headerFault = headerFault ?? .brokenChain
      }
    } else if index == id.firstIndex, headerFault == nil {
      headerFault = .brokenChain
      if runs.isEmpty { proofAtEnd = .wholeFrame }
    }
    // The footer contains the hash of the batch before `index`, which the excluded batch
    // contradicts.
    if footer?.totals.lastIndex.next == index { footerFault = .footerMismatch }
  }

  private mutating func readHeader(
    _ pointer: UnsafeRawBufferPointer, _ clusterID: ClusterID
  ) throws(LogError) {
    do throws(Damage) {
      let found = try SegmentHeader.decode(pointer.bytes)
      guard found.firstIndex == id.firstIndex else { throw .misnamed(found: found.firstIndex) }
      header = found
    } catch {
      if case .unsupportedVersion = error { throw refused(at: 0, error) }
      if error.isOfNewerVersion { throw refused(at: 0, error) }
      headerFault = error
    }
    guard header?.clusterID ?? clusterID == clusterID else { throw .wrongCluster(segment: id) }
  }

  private func refused(at offset: Int, _ reason: Damage) -> LogError {
    .damaged(
      segment: id, offset: UInt64(offset), index: due, reason: reason, proof: .wholeFrame)
  }

  private mutating func readFooter(_ pointer: UnsafeRawBufferPointer) {
    bodyEnd = pointer.count
    guard let found = SegmentFooter.find(in: pointer.bytes) else { return }
    bodyEnd = found.offset
    footer = found.footer
    footerBytes = Array(pointer[found.offset...])
    let totals = found.footer.totals
    if totals.firstIndex != id.firstIndex || totals.lastIndex > lastIndexMax {
      footerFault = .footerMismatch
    }
  }

  /// Verifies the header against the first batch and, if no batch is missing, the footer against
  /// all batches.
  private mutating func checkEnds(_ pointer: UnsafeRawBufferPointer) {
    guard let run = runs.first, let header else { return }
    if run.first.index == id.firstIndex,
      header != SegmentHeader(clusterID: header.clusterID, startingWith: run.first)
    {
      headerFault = .brokenChain
    }
    guard runs.count == 1, footer != nil, footerFault == nil, headerFault == nil,
      run.bytes == SegmentHeader.byteCount..<bodyEnd
    else { return }
    var walker = SegmentWalker(
      after: SegmentSummary(header: header, lastTerm: .zero), reading: .skipped)
    do throws(SegmentFault) {
      while case .batch = try walker.next(in: pointer.bytes) {}
    } catch {
      footerFault = error.reason
    }
  }
}

extension SegmentInspection {
  private mutating func walk(_ pointer: UnsafeRawBufferPointer) throws(LogError) {
    var opener = BatchOpener()
    var offset = min(SegmentHeader.byteCount, bodyEnd)
    while offset < bodyEnd {
      do throws(Damage) {
        let header = try whole(at: offset, pointer, &opener)
        add(header, at: offset)
        offset += header.batchByteCount
      } catch {
        if case .unsupportedVersion = error { throw refused(at: offset, error) }
        if error.isOfNewerVersion { throw refused(at: offset, error) }
        faults.append(SegmentFault(offset: offset, index: due, reason: error))
        offset = next(after: offset, pointer)
      }
    }
  }

  /// Returns the verified header of the batch at `offset`.
  private mutating func whole(
    at offset: Int, _ pointer: UnsafeRawBufferPointer, _ opener: inout BatchOpener
  ) throws(Damage) -> BatchHeader {
    let header: BatchHeader
    do throws(BatchError) {
      header = try BatchHeader.decode(at: offset, in: pointer.bytes)
    } catch {
      throw Damage(error)
    }
    try requireFitting(header, at: offset)
    let end = offset + header.batchByteCount
    guard end <= bodyEnd else { throw .truncated }
    do throws(BatchError) {
      let batch = UnsafeRawBufferPointer(rebasing: pointer[offset..<end])
      try opener.decode(header, batch: batch.bytes)
    } catch {
      throw Damage(error)
    }
    return header
  }

  /// Throws unless the batch is possible at `offset`: its index belongs to the segment, follows the
  /// batches before it, and leaves enough bytes for the batches between.
  private func requireFitting(_ header: BatchHeader, at offset: Int) throws(Damage) {
    let end = runs.last?.bytes.upperBound ?? SegmentHeader.byteCount
    guard header.index >= due, header.index <= lastIndexMax,
      Int(clamping: header.index.rawValue - due.rawValue) <= (offset - end) / BatchHeader.byteCount
    else { throw .outOfOrder(expected: due, found: header.index) }
    guard header.startsSegment == (header.index == id.firstIndex) || header.index == LogIndex(1)
    else { throw .misplacedBoundary }
  }

  private mutating func add(_ header: BatchHeader, at offset: Int) {
    guard let last = runs.indices.last, runs[last].isContinued(by: header, at: offset) else {
      runs.append(WholeRun(header, at: offset))
      return
    }
    runs[last].append(header)
  }

  /// Returns the offset at which to continue after a fault: the end of the batch if its header is
  /// valid, otherwise the next valid header, otherwise the end of the body.
  private func next(after offset: Int, _ pointer: UnsafeRawBufferPointer) -> Int {
    if let header = try? BatchHeader.decode(at: offset, in: pointer.bytes) {
      let end = offset + header.batchByteCount
      if end == bodyEnd { return end }
      if end < bodyEnd, (try? BatchHeader.decode(at: end, in: pointer.bytes)) != nil { return end }
    }
    let body = UnsafeRawBufferPointer(rebasing: pointer[..<bodyEnd])
    return laterBatch(after: offset, in: body.bytes)?.offset ?? bodyEnd
  }
}
