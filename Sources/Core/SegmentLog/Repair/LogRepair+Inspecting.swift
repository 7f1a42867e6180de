package import Bytes

extension LogRepair {
  /// Reads a whole log and finds its damaged parts. Changes nothing on disk.
  ///
  /// `options` are the ones that the log will be opened with. `excluding` lists intact batches that
  /// contradict committed ones: each counts as damaged, together with the run of batches around it.
  /// `notSegmentStarts` lists committed batches that do not begin a segment: a file that begins
  /// there belongs to another history, and the repair removes it.
  /// Errors: file errors; segments of another cluster or of a newer format version.
  package static func inspect(
    _ fileSystem: FS, directory: String, clusterID: ClusterID,
    recovery options: RecoveryOptions = RecoveryOptions(), excluding: Set<LogIndex> = [],
    notSegmentStarts: Set<LogIndex> = []
  ) throws(LogError) -> LogRepair {
    let found = try SegmentScanner(fileSystem, directory: directory).segments()
    let foreign = found.filter { notSegmentStarts.contains($0.firstIndex) }
    let ids = found.filter { !notSegmentStarts.contains($0.firstIndex) }
    let knownDurable = max(options.knownDurable, options.trustedThrough?.index ?? .zero)
    var segments: [SegmentInspection] = []
    let memory = ReusedMemory()
    for (place, id) in ids.enumerated() {
      let successor = place + 1 < ids.count ? ids[place + 1] : nil
      var segment = try inspect(
        id, fileSystem, directory, clusterID,
        lastIndexMax: successor?.firstIndex.previous ?? LogIndex(.max),
        TornWriteClassifier(
          segment: id, successor: successor, knownDurable: knownDurable, isSealed: false), memory)
      // The order does not matter: a run that was removed contains no index.
      for index in excluding { segment.exclude(index) }
      segments.append(segment)
    }
    let first = options.mayBeginLater ? ids.first?.firstIndex ?? LogIndex(1) : LogIndex(1)
    let chain = first == LogIndex(1) ? ChainEnd.start : nil
    dropContradictions(&segments, after: chain, before: nil)
    let plan = RepairPlan(
      segments, from: first, knownDurable: knownDurable, removingFirst: foreign)
    return LogRepair(
      fileSystem, directory: directory, clusterID: clusterID, segments: segments, plan: plan,
      after: chain, knownDurable: knownDurable)
  }

  /// Reads only the last segment of a log and finds its damaged parts, like
  /// ``inspect(_:directory:clusterID:recovery:excluding:notSegmentStarts:)``. Nil if there is no
  /// segment.
  package static func inspectEnd(
    _ fileSystem: FS, directory: String, clusterID: ClusterID, knownDurable: LogIndex
  ) throws(LogError) -> LogRepair? {
    guard let id = try SegmentScanner(fileSystem, directory: directory).segments().last else {
      return nil
    }
    let evaluate = TornWriteClassifier(
      segment: id, successor: nil, knownDurable: knownDurable, isSealed: false)
    let segment = try inspect(
      id, fileSystem, directory, clusterID, lastIndexMax: LogIndex(.max), evaluate)
    return LogRepair(
      fileSystem, directory: directory, clusterID: clusterID, segments: [segment],
      plan: RepairPlan([segment], from: id.firstIndex, knownDurable: knownDurable), after: nil,
      knownDurable: knownDurable)
  }

  private static func inspect(
    _ id: SegmentID, _ fileSystem: FS, _ directory: String, _ clusterID: ClusterID,
    lastIndexMax: LogIndex, _ evaluate: TornWriteClassifier,
    _ memory: ReusedMemory = ReusedMemory(),
    readsDisk: Bool = false
  ) throws(LogError) -> SegmentInspection {
    let bytes = try files { () throws(FileError) in
      let file = try fileSystem.open(directory + "/" + id.fileName, .read)
      // The page cache would hide what the disk has lost, so drop it before the read. Drop it again
      // after the read: a check must not displace cached data that is in use.
      if readsDisk { file.dropCache() }
      defer { if readsDisk { file.dropCache() } }
      return try SurvivingBytes(file, into: memory)
    }
    return try SegmentInspection(
      id, bytes, clusterID: clusterID, lastIndexMax: lastIndexMax, evaluate: evaluate)
  }

  /// If two neighbouring intact runs do not chain, both are treated as damaged: one of them belongs
  /// to another history, and the files do not show which.
  private static func dropContradictions(
    _ segments: inout [SegmentInspection], after start: ChainEnd?, before end: ChainEnd?
  ) {
    var doubtful: [(segment: Int, run: WholeRun)] = []
    var previous: (segment: Int, run: WholeRun)?
    var chain = start
    for (place, segment) in segments.enumerated() {
      for run in segment.runs {
        if let before = chain, before.index.next == run.first.index,
          before.hash != run.first.previousHash
        {
          if let previous { doubtful.append(previous) }
          doubtful.append((place, run))
        }
        previous = (place, run)
        chain = ChainEnd(run.last)
      }
    }
    if let end, let previous, previous.run.last.index == end.index,
      previous.run.last.hash != end.hash
    {
      doubtful.append(previous)
    }
    for entry in doubtful { segments[entry.segment].drop(entry.run) }
    // A file header without a batch can be contradicted only by the batches before it.
    if let last = segments.indices.last, segments[last].runs.isEmpty, doubtful.isEmpty, let chain,
      let header = segments[last].header, header.firstIndex == chain.index.next,
      header.previousHash != chain.hash || header.firstSequence != chain.sequence.next
    {
      segments[last].exclude(header.firstIndex)
    }
  }
}

extension SegmentStore {
  /// Returns the first sealed segment that begins after a batch, or nil if there is none. Check
  /// each one regularly with ``LogRepair/inspect(_:directory:sealed:excluding:)``, because bytes
  /// can decay on disk unnoticed.
  package func sealedSegment(after index: LogIndex) -> SealedSegment? {
    let place = partition(segments.count) { segments[$0].id.firstIndex <= index }
    for place in place..<segments.count {
      if let sealed = sealedSegment(at: place) { return sealed }
    }
    return nil
  }

  /// Returns the segment with this id if it is sealed, otherwise nil.
  package func sealedSegment(_ id: SegmentID) -> SealedSegment? {
    let place = partition(segments.count) { segments[$0].id < id }
    guard place < segments.count, segments[place].id == id else { return nil }
    return sealedSegment(at: place)
  }

  private func sealedSegment(at place: Int) -> SealedSegment? {
    let segment = segments[place]
    return segment.seal.map { seal in
      SealedSegment(
        id: segment.id, byteCount: segment.summary.byteCount,
        before: place > 0
          ? ChainEnd(segments[place - 1].summary)
          : segment.id.firstIndex == LogIndex(1) ? .start : nil,
        last: ChainEnd(segment.summary), evidence: seal, positions: positions,
        clusterID: clusterID, keys: keys)
    }
  }
}

extension LogRepair {
  /// Reads one sealed segment of an open log and finds its damaged parts. Changes nothing on disk.
  /// The damage can be repaired while the log stays open: the writer never changes a sealed
  /// segment, and readers open the new file.
  package static func inspect(
    _ fileSystem: FS, directory: String, sealed: SealedSegment, excluding: Set<LogIndex> = []
  ) throws(LogError) -> LogRepair {
    var segments: [SegmentInspection] = []
    do throws(LogError) {
      segments = [
        try inspect(
          sealed.id, fileSystem, directory, sealed.clusterID, lastIndexMax: sealed.last.index,
          TornWriteClassifier(
            segment: sealed.id, successor: nil, knownDurable: sealed.last.index, isSealed: true),
          readsDisk: true)
      ]
    } catch {
      guard case .file(let problem) = error, problem.isMissing else { throw error }
      segments = [SegmentInspection(missing: sealed.id, lastIndexMax: sealed.last.index)]
    }
    for index in excluding { segments[0].exclude(index) }
    dropContradictions(&segments, after: sealed.before, before: sealed.last)
    var repair = LogRepair(
      fileSystem, directory: directory, clusterID: sealed.clusterID, segments: segments,
      plan: RepairPlan(sealed: segments[0], last: sealed.last), after: sealed.before,
      knownDurable: sealed.last.index)
    repair.sealed = sealed
    return repair
  }
}
