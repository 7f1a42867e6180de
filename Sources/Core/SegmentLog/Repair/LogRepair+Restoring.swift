import Bytes
import Evidence

extension LogRepair {
  /// Writes the next missing batches, in order. They must be committed, or all of a damaged stretch
  /// with the hash that it needs. Performs all steps that are possible with them; call it with no
  /// batches if nothing is missing.
  ///
  /// Batches before the next missing one are ignored. Errors:
  /// ``LogError/outOfOrder(expected:found:)`` for a later batch, after which the repair can
  /// continue; ``LogError/contradicted(_:)``, ``LogError/notSegmentStart(_:)``,
  /// ``LogError/brokenChain(at:)`` and file errors, after which the log must be inspected again.
  /// Even if this throws, only complete and verified segments have replaced the damaged files.
  package mutating func restore(_ batches: [Batch]) throws(LogError) {
    guard !hasFailed else { throw .failed }
    if let expected = nextMissing, let first = batches.first?.index, first > expected {
      throw .outOfOrder(expected: expected, found: first)
    }
    do throws(LogError) {
      try begin()
      var rest = batches[...]
      while let step = steps.first {
        guard try carryOut(step, &rest) else { return }
        steps.removeFirst()
      }
      try verifyEnd()
    } catch {
      hasFailed = true
      // Partly written files would only take disk space.
      try? fileSystem.removeUnfinished(directory)
      throw error
    }
  }

  /// Removes the temporary files of an earlier repair that a crash interrupted.
  private mutating func begin() throws(LogError) {
    guard !hasBegun, !steps.isEmpty else { return }
    hasBegun = true
    let (fileSystem, directory) = (fileSystem, directory)
    try files { () throws(FileError) in try fileSystem.removeUnfinished(directory) }
  }

  /// Performs a step. Returns whether it is complete.
  private mutating func carryOut(
    _ step: RepairStep, _ rest: inout ArraySlice<Batch>
  ) throws(LogError) -> Bool {
    switch step {
    case .keep(let first, let last):
      try require(first, after: chain)
      try verifyEnd()
      chain = ChainEnd(last)
      isChainSupplied = false
    case .copy(let run, let id):
      try copy(run, of: id)
      isChainSupplied = false
      try verifyEnd()
    case .fetch(let stretch):
      guard let missing = stretch.missing else { return true }
      return try take(missing, stretch.lastHash, &rest)
    case .close(let footer):
      try finish(footer: footer)
    case .remove(let id):
      let (fileSystem, directory, path) = (fileSystem, directory, path(id))
      try files { () throws(FileError) in
        try fileSystem.remove(path)
        try fileSystem.syncDirectory(directory)
      }
    }
    return true
  }

  /// Renames the segments written so far to their final names, and removes all segments after
  /// `last`.
  mutating func endLog(after last: LogIndex) throws(LogError) {
    try finish(footer: [])
    try verifyEnd()
    let (fileSystem, directory) = (fileSystem, directory)
    for id in try SegmentScanner(fileSystem, directory: directory).segments().reversed()
    where id.firstIndex > last {
      let path = path(id)
      try files { () throws(FileError) in
        try fileSystem.remove(path)
        try fileSystem.syncDirectory(directory)
      }
    }
  }

  private func require(_ header: BatchHeader, after chain: ChainEnd?) throws(LogError) {
    guard let chain else { return }
    guard header.index == chain.index.next, header.previousHash == chain.hash else {
      throw .contradicted(header.index)
    }
  }

  /// Writes the available batches of one damaged range. Returns whether the range is complete.
  private mutating func take(
    _ missing: ClosedRange<LogIndex>, _ lastHash: Digest256?, _ rest: inout ArraySlice<Batch>
  ) throws(LogError) -> Bool {
    var next = max(missing.lowerBound, chain?.index.next ?? .zero)
    while next <= missing.upperBound {
      guard let batch = rest.popFirst() else { return false }
      if batch.index < next { continue }
      guard batch.index == next else {
        throw .outOfOrder(expected: next, found: batch.index)
      }
      if let chain, batch.header.previousHash != chain.hash {
        throw isChainSupplied ? .brokenChain(at: batch.index) : .contradicted(chain.index)
      }
      try put(batch.header, batch.bytes)
      isChainSupplied = true
      next = next.next
    }
    if let lastHash {
      guard chain?.hash == lastHash else { throw .contradicted(missing.upperBound.next) }
      try verifyEnd()
    }
    return true
  }

  /// Copies intact batches of the damaged file to the new one.
  private mutating func copy(_ run: WholeRun, of id: SegmentID) throws(LogError) {
    try require(run.first, after: chain)
    let (fileSystem, path) = (fileSystem, path(id))
    let surviving = try files { () throws(FileError) in
      try SurvivingBytes(fileSystem.open(path, .read))
    }
    defer { withExtendedLifetime(surviving.bytes) {} }
    let pointer = surviving.bytes.pointer
    var opener = BatchOpener()
    var offset = run.bytes.lowerBound
    while offset < run.bytes.upperBound {
      let header: BatchHeader
      let batch: UnsafeRawBufferPointer
      do throws(BatchError) {
        header = try BatchHeader.decode(at: offset, in: pointer.bytes)
        batch = UnsafeRawBufferPointer(rebasing: pointer[offset..<offset + header.batchByteCount])
        try opener.decode(header, batch: batch.bytes)
      } catch {
        // The batch was intact when the file was inspected.
        throw .damaged(
          segment: id, offset: UInt64(offset), index: chain?.index.next ?? run.first.index,
          reason: Damage(error), proof: .wholeFrame)
      }
      try put(header, batch)
      // Every batch must keep its offset: the bytes before it have the leader's length. A different
      // offset means that other bytes were supplied.
      guard let end = output?.summary.byteCount, end == UInt64(offset + header.batchByteCount)
      else { throw .contradicted(header.index) }
      offset += header.batchByteCount
    }
  }

  /// Writes the next batch. Starts a new segment if the batch begins one.
  private mutating func put(
    _ header: BatchHeader, _ bytes: some Collection<UInt8>
  ) throws(LogError) {
    if header.startsSegment || output == nil {
      try finish(footer: [])
      guard header.startsSegment || header.index == LogIndex(1) else {
        throw .notSegmentStart(header.index)
      }
      try start(with: header)
    }
    do throws(Damage) {
      try output?.summary.check(header)
    } catch {
      throw .brokenChain(at: header.index)
    }
    output?.summary.append(header)
    try output?.append(bytes)
    chain = ChainEnd(header)
  }

  private mutating func start(with header: BatchHeader) throws(LogError) {
    let head = SegmentHeader(clusterID: clusterID, startingWith: header)
    let (fileSystem, path) = (fileSystem, unfinishedPath(SegmentID(header.index)))
    let file = try files { () throws(FileError) in try fileSystem.open(path, .create) }
    output = SegmentOutput(
      file: file, summary: SegmentSummary(header: head, lastTerm: chain?.term ?? .zero),
      buffer: head.encoded)
  }

  /// Completes the segment that is being written and makes it durable. It gets its final name in
  /// ``verifyEnd()``, after what follows has confirmed its end.
  private mutating func finish(footer: [UInt8]) throws(LogError) {
    guard output != nil else { return }
    try output?.flush()
    guard let done = output else { return }
    output = nil
    let end = done.summary.byteCount
    // Readers hold the positions of the segment's batches, so a batch must not move.
    if let sealed, sealed.byteCount != end { throw .contradicted(done.summary.lastIndex) }
    let tail = try self.footer(of: done.summary, footer)
    try files { () throws(FileError) in
      if !tail.isEmpty { try done.file.write(tail.span.bytes, at: end) }
      try done.file.sync()
    }
    unverified.append((done.summary.id, done.summary.lastIndex))
  }

  /// Returns the footer of a rewritten segment: the one from the damaged file if it matches these
  /// batches, otherwise one made from the writer's evidence. Empty if there is neither; the segment
  /// is then sealed when the log is opened.
  private func footer(
    of summary: SegmentSummary, _ bytes: [UInt8]
  ) throws(LogError) -> [UInt8] {
    if !bytes.isEmpty, let footer = try? SegmentFooter.decode(at: 0, in: bytes.span.bytes) {
      if footer.matches(summary) { return bytes }
      // The batches are the same but at other offsets, so their bytes are not the leader's.
      if footer.totals.lastHash == summary.lastHash { throw .contradicted(summary.lastIndex) }
    }
    guard let sealed else { return [] }
    let (index, tree) = try indexAndTree(of: summary, sealed)
    guard let evidence = sealed.evidence.completed(by: tree) else {
      throw .contradicted(summary.lastIndex)
    }
    return SegmentFooter(summary, evidence, index).encoded(index)
  }

  /// Computes the index and the Merkle tree of a rewritten segment from its records.
  private func indexAndTree(
    of summary: SegmentSummary, _ sealed: SealedSegment
  ) throws(LogError) -> (SegmentIndex, SegmentTree) {
    let (fileSystem, path) = (fileSystem, unfinishedPath(summary.id))
    let bytes = try files { () throws(FileError) in
      try SurvivingBytes(fileSystem.open(path, .read)).bytes
    }
    defer { withExtendedLifetime(bytes) {} }
    var walker = SegmentWalker(after: SegmentSummary(header: summary.header, lastTerm: .zero))
    var found = SegmentKeys(summary.header, sealed.keys)
    var tree = EventTree(sealed.evidence.treeBefore)
    while walker.summary.lastIndex < summary.lastIndex {
      let start = walker.offset
      do throws(SegmentFault) {
        guard case .batch(let header, _) = try walker.next(in: bytes.pointer.bytes),
          walker.withRecords({ found.append($0, of: header) })
        else {
          throw SegmentFault(
            offset: start, index: walker.summary.lastIndex.next, reason: .truncated)
        }
      } catch {
        // The batch was written a moment ago.
        throw .damaged(
          segment: summary.id, offset: UInt64(error.offset), index: error.index,
          reason: error.reason, proof: .wholeFrame)
      }
      tree.append(walker.leaves)
    }
    return (found.index(through: summary.lastSequence), tree.segment)
  }

  /// Renames the complete segments to their final names. Call it after what follows has confirmed
  /// their last hash.
  private mutating func verifyEnd() throws(LogError) {
    let (fileSystem, directory) = (fileSystem, directory)
    for (id, last) in unverified {
      let (from, to) = (unfinishedPath(id), path(id))
      try files { () throws(FileError) in
        try fileSystem.rename(from, to: to)
        try fileSystem.syncDirectory(directory)
      }
      sealed?.positions.replaced(id)
      replacedThrough = last
    }
    unverified.removeAll()
  }
}

extension LogFileSystem {
  /// Removes the temporary files of an unfinished repair.
  package func removeUnfinished(_ directory: String) throws(FileError) {
    for name in try list(directory) where SegmentID.isUnfinished(fileName: name) {
      try remove(directory + "/" + name)
    }
  }
}
