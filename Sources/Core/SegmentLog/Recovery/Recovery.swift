package import Bytes
package import Evidence

/// What recovery passes to the store.
struct RecoveredLog: Sendable {
  var segments: [StoredSegment] = []
  var termRuns: [TermRun] = []
  var report = RecoveryReport()
}

/// Replays the files of a log. Changes the disk only after the whole log was read successfully.
struct Recovery<FS: LogFileSystem> {
  let fileSystem: FS
  let directory: String
  let clusterID: ClusterID
  let options: RecoveryOptions
  let positions: LogPositions
  private let memory = ReusedMemory()
  var log = RecoveredLog()

  mutating func run(visiting visit: (RecoveredItem) throws -> Void) throws(LogError) {
    let (fileSystem, directory) = (fileSystem, directory)
    let names = try files { () throws(FileError) in try fileSystem.list(directory) }
    let ids = names.compactMap { SegmentID(fileName: $0) }.sorted()
    for (place, id) in ids.enumerated() {
      let successor = place + 1 < ids.count ? ids[place + 1] : nil
      try recover(id, successor: successor, visiting: visit)
    }
    let last = log.segments.last?.summary.lastIndex ?? .zero
    guard last >= knownDurable else { throw .lost(last: last, knownDurable: knownDurable) }
    try carryOutCuts()
  }

  /// Batches up to this index are never torn: a snapshot is taken only of batches that were
  /// durable.
  private var knownDurable: LogIndex {
    max(options.knownDurable, options.trustedThrough?.index ?? .zero)
  }

  private mutating func recover(
    _ id: SegmentID, successor: SegmentID?, visiting visit: (RecoveredItem) throws -> Void
  ) throws(LogError) {
    let previous = log.segments.last?.summary
    if let expected = previous?.lastIndex.next ?? (options.mayBeginLater ? nil : LogIndex(1)),
      id.firstIndex != expected
    {
      throw .missingSegment(expected: expected, found: id)
    }
    let (fileSystem, path, memory) = (fileSystem, directory + "/" + id.fileName, memory)
    if let sealed = try trusted(id, path) { return try keep(sealed, after: previous) }
    let surviving = try files { () throws(FileError) in
      try SurvivingBytes(
        fileSystem.open(path, .read), into: memory, beside: Beside(fileSystem.beside))
    }
    let bytes = surviving.bytes
    defer { withExtendedLifetime(bytes) {} }
    let footer = SegmentFooter.find(in: bytes.pointer.bytes)?.footer
    let evaluate = TornWriteClassifier(
      segment: id, successor: successor, knownDurable: knownDurable, isSealed: footer != nil,
      unreadable: surviving.unreadable)
    let header: SegmentHeader
    do throws(Damage) {
      header = try Self.header(of: id, in: bytes.pointer.bytes)
    } catch {
      let fault = SegmentFault(offset: 0, index: id.firstIndex, reason: error)
      try evaluate.requireTorn(fault, after: nil, in: bytes.pointer.bytes)
      cut(fault, id, at: 0, of: bytes.byteCount, kind: .segment)
      return
    }
    guard header.clusterID == clusterID else { throw .wrongCluster(segment: id) }
    try requireContinuing(header, previous)
    do {
      try visit(.segment(id, byteCount: bytes.byteCount, footer?.evidence.tree))
    } catch {
      throw .stopped(at: id.firstIndex, error)
    }
    try replay(
      bytes, SegmentSummary(header: header, lastTerm: previous?.lastTerm ?? .zero), evaluate, visit)
  }

  private static func header(
    of id: SegmentID, in bytes: borrowing RawSpan
  ) throws(Damage) -> SegmentHeader {
    let header = try SegmentHeader.decode(bytes)
    guard header.firstIndex == id.firstIndex else {
      throw .misnamed(found: header.firstIndex)
    }
    return header
  }

  private func requireContinuing(
    _ header: SegmentHeader, _ previous: SegmentSummary?
  ) throws(LogError) {
    var hash = previous?.lastHash ?? (header.firstIndex == LogIndex(1) ? .zero : nil)
    if let point = options.trustedThrough, point.index.next == header.firstIndex {
      hash = hash ?? point.hash
    }
    let sequence = previous?.lastSequence.rawValue ?? header.firstSequence.rawValue &- 1
    guard hash == nil || header.previousHash == hash,
      header.firstSequence.rawValue == sequence &+ 1
    else { throw .brokenSegmentChain(SegmentID(header.firstIndex)) }
  }

  /// Passes a segment's batches to the visitor, one at a time.
  private mutating func replay(
    _ bytes: MappedBytes, _ start: SegmentSummary, _ evaluate: TornWriteClassifier,
    _ visit: (RecoveredItem) throws -> Void
  ) throws(LogError) {
    let count = BatchOpener.aheadCountPreferred
    let steps = RecoverySteps(bytes, SegmentWalker(after: start, aheadCountMax: count), options)
    let prepared = PreparedAhead(in: fileSystem, burstCount: count, steps.next)
    try prepared.forEach { step throws(LogError) in
      switch step {
      case .run(let headers, var offset, let visited):
        var rest: ArraySlice<Batch> = visited[...]
        for header in headers {
          try requireSameHistory(header)
          if let batch = rest.first, batch.index == header.index {
            do {
              if rest.count == visited.count, rest.count > 1 { try visit(.upcoming(visited)) }
              try visit(.batch(rest.removeFirst()))
            } catch { throw .stopped(at: header.index, error) }
          }
          // The visitor of the next batch may read this one.
          positions.append(header, in: start.id, at: UInt64(offset))
          offset += header.batchByteCount
        }
      case .end(let summary, let seal, let fault):
        if let fault {
          try evaluate.requireTorn(fault, after: summary, in: bytes.pointer.bytes)
          cut(
            fault, start.id, at: fault.offset, of: bytes.byteCount,
            kind: summary.batchCount == 0
              ? .segment : evaluate.isSucceeded(summary) ? .footer : .batches)
        }
        try keep(summary, seal, fileByteCount: bytes.byteCount)
      }
      return true
    }
  }

  private mutating func keep(
    _ summary: SegmentSummary, _ seal: SegmentEvidence?, fileByteCount: Int
  ) throws(LogError) {
    guard summary.batchCount > 0 else {
      // The file has a header but no batch: its first batch was not written before the crash.
      if log.report.cuts.last?.segment != summary.id {
        let fault = SegmentFault(
          offset: Int(summary.byteCount), index: summary.lastIndex.next, reason: .truncated)
        cut(fault, summary.id, at: 0, of: fileByteCount, kind: .segment)
      }
      return
    }
    store(
      StoredSegment(
        summary: summary, seal: seal.map(EvidenceEnds.init),
        sealedByteCount: seal == nil ? nil : UInt64(fileByteCount)))
  }

  /// Throws if the snapshot ends with another batch at this index.
  private func requireSameHistory(_ header: BatchHeader) throws(LogError) {
    if let point = options.trustedThrough, header.index == point.index, header.hash != point.hash {
      throw .otherHistory(at: point.index)
    }
  }

  private mutating func cut(
    _ fault: SegmentFault, _ id: SegmentID, at offset: Int, of byteCount: Int,
    kind: RecoveryCut.Kind
  ) {
    let start = kind == .segment ? 0 : offset
    log.report.cuts.append(
      RecoveryCut(
        segment: id, offset: UInt64(start), byteCount: UInt64(byteCount - start), kind: kind,
        reason: fault.reason))
  }

  private func carryOutCuts() throws(LogError) {
    let (fileSystem, directory) = (fileSystem, directory)
    for cut in log.report.cuts {
      let path = directory + "/" + cut.segment.fileName
      try files { () throws(FileError) in
        switch cut.kind {
        case .segment:
          try fileSystem.remove(path)
        case .batches, .footer:
          let file = try fileSystem.open(path, .update)
          try file.truncate(to: cut.offset)
          try file.sync()
        }
      }
    }
  }
}

extension Recovery {
  /// Opens a sealed segment by header and footer alone if it ends at or before the snapshot. Nil if
  /// its batches must be read.
  private func trusted(_ id: SegmentID, _ path: String) throws(LogError) -> StoredSegment? {
    guard let point = options.trustedThrough, id.firstIndex <= point.index else { return nil }
    let fileSystem = fileSystem
    let segment = try files { () throws(FileError) -> StoredSegment? in
      do throws(FileError) {
        return try StoredSegment.sealed(id, in: fileSystem.open(path, .read))
      } catch {
        guard error.isUnreadable else { throw error }
        return nil
      }
    }
    guard let segment, segment.summary.lastIndex <= point.index else { return nil }
    let summary = segment.summary
    guard summary.header.clusterID == clusterID else { throw .wrongCluster(segment: id) }
    guard summary.lastIndex < point.index || summary.lastHash == point.hash else {
      throw .otherHistory(at: point.index)
    }
    return segment
  }

  private mutating func keep(
    _ segment: StoredSegment, after previous: SegmentSummary?
  ) throws(LogError) {
    try requireContinuing(segment.summary.header, previous)
    positions.append(segment.summary)
    log.report.trustedCount += 1
    store(segment)
  }

  private mutating func store(_ found: StoredSegment) {
    let summary = found.summary
    for run in summary.termRuns where log.termRuns.last.map({ $0.term < run.term }) ?? true {
      log.termRuns.append(run)
    }
    log.report.segmentCount += 1
    log.report.sealedCount += found.seal == nil ? 0 : 1
    log.report.batchCount += summary.batchCount
    log.report.eventCount += summary.eventCount
    log.report.recordsByteCount += summary.recordsByteCount
    log.report.fileByteCount += summary.byteCount
    log.report.commit = max(log.report.commit, summary.commit)
    log.report.hybridMax = max(log.report.hybridMax, summary.hybridMax)
    var segment = found
    if segment.seal != nil {
      segment.summary.sparseIndex = []
      positions.sealed(segment.id, byteCount: segment.sealedByteCount)
    }
    log.segments.append(segment)
  }
}

/// An item that opening a log reports, in log order.
package enum RecoveredItem {
  /// The start of a segment, with the length of its file. If it is sealed, also with its part of
  /// the Merkle tree as stored in its footer. Its batches follow, unless a snapshot covers them.
  case segment(SegmentID, byteCount: Int, SegmentTree?)
  /// The small batches that follow, which the visitor may prepare together.
  case upcoming([Batch])
  /// The next batch.
  case batch(Batch)
}

extension SegmentStore {
  /// Opens a log, passes every batch to the visitor in order, and cuts a torn end.
  ///
  /// Reads one segment at a time into memory of its size. If this throws, nothing has changed on
  /// disk. On return all remaining batches are durable: before, some may have existed only in the
  /// page cache.
  package static func open(
    _ fileSystem: FS, directory: String, clusterID: ClusterID,
    recovery options: RecoveryOptions = RecoveryOptions(), visiting visit: (Batch) throws -> Void
  ) throws(LogError) -> SegmentStore {
    try openItemwise(
      fileSystem, directory: directory, clusterID: clusterID, recovery: options
    ) { item in
      if case .batch(let batch) = item { try visit(batch) }
    }
  }

  /// Like ``open(_:directory:clusterID:recovery:visiting:)``, but also reports segments before
  /// their batches. `positions` must be empty. It is filled during the replay, so the
  /// visitor can read earlier batches.
  package static func openItemwise(
    _ fileSystem: FS, directory: String, clusterID: ClusterID, recovery options: RecoveryOptions,
    positions: LogPositions = LogPositions(), visiting visit: (RecoveredItem) throws -> Void
  ) throws(LogError) -> SegmentStore {
    try files { () throws(FileError) in try fileSystem.createDirectory(directory) }
    var recovery = Recovery(
      fileSystem: fileSystem, directory: directory, clusterID: clusterID, options: options,
      positions: positions)
    try recovery.run(visiting: visit)
    let last = recovery.log.segments.last
    let file = try files { () throws(FileError) -> FS.File? in
      var file: FS.File?
      if let last {
        let opened = try fileSystem.open(
          directory + "/" + last.id.fileName, last.seal == nil ? .update : .read)
        try opened.sync()
        file = last.seal == nil ? opened : nil
      }
      try fileSystem.removeUnfinished(directory)
      try fileSystem.syncDirectory(directory)
      return file
    }
    return SegmentStore(
      fileSystem: fileSystem, directory: directory, clusterID: clusterID,
      positions: recovery.positions,
      recovered: recovery.log, file: file, keys: options.keys)
  }
}
