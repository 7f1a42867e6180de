package import Bytes
import SegmentLog

/// The batch headers of one node's replicated log, as far as they are whole and chained.
///
/// Reads only headers, not records, so it is cheap enough for every given node.
package struct LogSurvey: Sendable {
  package let source: LogSource
  private(set) var segments: [ScannedSegment] = []
  /// Index of the first batch in ``places``.
  package private(set) var firstIndex = LogIndex(1)
  /// Sequence number of the first event.
  package private(set) var firstSequence = EventSequence(1)
  /// One position for each batch, contiguous from ``firstIndex``.
  private(set) var places = BatchPlaces()
  /// Sequence number of the last event.
  private(set) var lastSequence = EventSequence.zero
  /// Indices of the batches with membership changes among those whose headers were read, ascending.
  private(set) var surveyedChanges: [LogIndex] = []
  /// Set if sealed segments are skimmed: their footers stand in for their headers.
  private let skimmedMembers: SkimmedMembers?
  /// Whether there was such a segment.
  private(set) var isSkimmed: Bool = false
  /// The times of the batches in segments without a footer, ascending.
  private(set) var unsealedTimes: [TimedBatches] = []
  /// Largest commit index in a header. Invariant: below the last index.
  private(set) var commit = LogIndex.zero
  /// Number of segment files.
  private(set) var fileCount = 0
  /// Length of the last segment file, in bytes.
  private(set) var lastFileByteCount: UInt64 = 0
  /// The first fault; nil if the log is whole to its end.
  package private(set) var fault: LogFault?
  /// Whether the fault is at the end of the last file, where a running or killed node leaves an
  /// incomplete write.
  package private(set) var isTornTail = false
  /// Whole batches after the fault, in order. With batches of other logs they can be connected
  /// again (``LogSurvey/completed(by:)``).
  package private(set) var later: [LogStretch] = []
  /// Directories of the segments that belong to other logs, by their position in ``segments``.
  private var directories: [Int: String] = [:]
  private var part = ReadPart()
  /// Whether the fault is a valid header that does not continue the one before it.
  private var isContradicted: Bool = false
  /// Files of another cluster than the first file's.
  private(set) var foreignFiles: [(path: String, cluster: ClusterID)] = []

  /// Reads the headers of the log at `source`. `fromLastSeal`: only those from the last sealed
  /// segment on. With `skimming`, the headers of sealed segments are read when they are needed.
  init(
    _ source: LogSource, in files: some LogFileSystem, fromLastSeal: Bool = false,
    skimming snapshots: (any SnapshotFiles)? = nil, meter: ProgressMeter = ProgressMeter()
  ) throws(AuditError) {
    self.source = source
    skimmedMembers = snapshots.map { snapshots in
      SkimmedMembers { snapshots.positions(in: source.data).first }
    }
    let scanner = SegmentScanner(files, directory: source.log, copiesUnsealed: true)
    do throws(LogError) {
      let ids = try scanner.segments()
      fileCount = ids.count
      var rest = (fromLastSeal ? try Self.lastSealed(ids, scanner) : 0)..<ids.count
      meter.begin(total: scanner.byteCount(of: ids[rest]))
      // While the headers of a segment are decoded, the next ones are opened and hashed.
      let skims: Bool = snapshots != nil
      let opened = PreparedAhead(in: files) {
        rest.popFirst().map { place in
          let segment = Self.open(place, of: ids, scanner)
          let whole: ScannedSegment? = try? segment.get()
          let checkedEnd: Int = skims ? 0 : whole.map(Self.checkHeaders) ?? 0
          return ((ids[place], segment, checkedEnd), whole?.bytes.byteCount ?? 0)
        }
      }
      try opened.forEach { (id, segment, checkedEnd) throws(LogError) in
        try read(id, segment, checkedEnd: checkedEnd)
        meter.advance(by: UInt64((try? segment.get())?.bytes.byteCount ?? 0))
        return true
      }
    } catch {
      throw AuditError(error, directory: source.log)
    }
    if isContradicted { checkBatchBeforeContradiction() }
    guard let id = try? scanner.segments().last else { return }
    lastFileByteCount =
      segments.last?.id == id
      ? UInt64(segments.last?.bytes.byteCount ?? 0)
      : scanner.byteCount(of: [id])
  }

  private static func lastSealed(
    _ ids: [SegmentID], _ scanner: SegmentScanner<some LogFileSystem>
  ) throws(LogError) -> Int {
    for place in ids.indices.reversed() {
      if let segment = try? open(place, of: ids, scanner).get(), segment.footer != nil {
        return place
      }
    }
    return 0
  }

  private static func open(
    _ place: Int, of ids: [SegmentID], _ scanner: SegmentScanner<some LogFileSystem>
  ) -> Result<ScannedSegment?, LogError> {
    let successor = place + 1 < ids.count ? ids[place + 1] : nil
    do throws(LogError) {
      return .success(try scanner.open(ids[place], successor: successor))
    } catch {
      return .failure(error)
    }
  }

  /// Returns an offset before which the headers of a sealed segment have the right checks.
  private static func checkHeaders(of segment: ScannedSegment) -> Int {
    guard segment.footer != nil, segment.bytes.isLocal else { return 0 }
    defer { segment.bytes.putAside() }
    var part = ReadPart()
    return segment.bytes.withBytes { bytes in
      AdjacentHeaders.checkedEnd(from: SegmentHeader.byteCount, in: bytes) {
        part.extend(to: $0, of: segment)
      }
    }
  }

  /// Reads the headers of one segment. Throws if a file cannot be read; damage is recorded in
  /// ``fault``.
  private mutating func read(
    _ id: SegmentID, _ result: Result<ScannedSegment?, LogError>, checkedEnd: Int
  ) throws(LogError) {
    let opened: ScannedSegment?
    do throws(LogError) { opened = try result.get() } catch {
      guard let found = LogFault(error, directory: source.log) else { throw error }
      if fault == nil { fault = found }
      return
    }
    guard let segment = opened else {
      return note(id, 0, "the file header is incomplete", isTorn: true, isCut: true)
    }
    if let own = cluster, segment.header.clusterID != own {
      foreignFiles.append((path(segment.id), segment.header.clusterID))
    }
    segments.append(segment)
    defer { segment.bytes.putAside() }
    if skimmedMembers != nil, fault == nil, skim(segment) { return }
    try segment.bytes.withBytes { bytes throws(LogError) in
      let end =
        fault == nil ? try walk(bytes, segment, checkedEnd: checkedEnd) : SegmentHeader.byteCount
      if fault != nil { salvage(bytes, from: end) }
    }
  }

  /// Moves the fault to the last batch if that one does not match its own hash. A header that was
  /// changed together with its check is noticed only because the next header does not fit it.
  private mutating func checkBatchBeforeContradiction() {
    var opener = BatchOpener()
    var records: [UInt8] = []
    guard !isSkimmed, let last = places.last, open(last, with: &opener, into: &records) == nil
    else { return }
    let surveyed: LogSurvey = self
    removeBatches()
    for number in 0..<surveyed.places.count - 1 {
      guard let place = surveyed.places[number] else { break }
      append(place, of: surveyed)
    }
    fault = nil
    note(segments[last.segment].id, last.offset, BatchError.hashMismatch.sentence)
  }

  /// Forgets all that ``take(_:_:)`` has recorded.
  private mutating func removeBatches() {
    places = BatchPlaces()
    surveyedChanges = []
    unsealedTimes = []
    lastSequence = .zero
    commit = .zero
  }

  /// Adds the batches of a segment by its footer. Returns false if it has none, or if its first or
  /// last headers do not fit.
  private mutating func skim(_ segment: ScannedSegment) -> Bool {
    let number: Int = segments.count - 1
    guard let footer = segment.footer, footer.totals.firstIndex == segment.id.firstIndex,
      footer.sparseIndex.first?.index == segment.id.firstIndex,
      let first = segment.places(ofEntry: 0, number: number).first.flatMap(header(of:)),
      first.firstSequence == footer.totals.firstSequence,
      contradiction(first, segment, isFirst: true) == nil,
      let last = segment.places(ofEntry: footer.sparseIndex.count - 1, number: number).last
    else { return false }
    if places.isEmpty {
      firstIndex = first.index
      firstSequence = first.firstSequence
    }
    places.append(skimmed: segment, footer.totals, last: last)
    lastSequence = footer.totals.lastSequence
    commit = max(commit, min(footer.totals.commit, lastIndex.previous))
    isSkimmed = true
    return true
  }

  var isEmpty: Bool { places.isEmpty }

  /// Indices of the batches with membership changes, ascending. A skimmed log lacks those that a
  /// committed one has replaced.
  var memberChanges: [LogIndex] {
    guard isSkimmed, let skimmedMembers else { return surveyedChanges }
    return skimmedMembers.changes(of: self, besides: surveyedChanges)
  }

  /// Whether all that was read so far is whole, apart from an interrupted write at the end.
  var isIntact: Bool {
    (fault == nil || isTornTail) && !places.hasMetDamage && skimmedMembers?.hasFailed != true
  }

  /// Whether it has batches from the files of another log.
  var hasBorrowed: Bool { !directories.isEmpty }

  /// The log's cluster; nil if no file header is whole.
  var cluster: ClusterID? { segments.first?.header.clusterID }

  var lastIndex: LogIndex { LogIndex(firstIndex.rawValue + UInt64(places.count) - 1) }

  /// The values that a Raft vote compares (Raft §5.4.1). The greater one is the more recent log.
  var recency: (Term, UInt64) {
    (places.last?.term ?? .zero, places.isEmpty ? 0 : lastIndex.rawValue)
  }

  /// The position of the batch at `index`; nil if this log does not have it.
  package func place(_ index: LogIndex) -> BatchPlace? {
    guard index >= firstIndex, index.rawValue - firstIndex.rawValue < UInt64(places.count) else {
      return nil
    }
    return places[Int(index.rawValue - firstIndex.rawValue)]
  }

  /// Length of the files up to the batch at `index`, in bytes.
  func byteCount(through index: LogIndex) -> UInt64 {
    guard let last = place(index) else { return 0 }
    return segments[..<last.segment].reduce(UInt64(last.offset)) {
      $0 + UInt64($1.bytes.byteCount)
    }
  }

  /// The index of the batch that contains an event; nil if this log does not have it.
  func index(containing sequence: EventSequence) -> LogIndex? {
    guard sequence >= firstSequence, sequence <= lastSequence else { return nil }
    // The last batch that begins at or before the event. Batches without events come before the one
    // that begins with the same event.
    let count = places.count(through: sequence)
    return count > 0 ? LogIndex(firstIndex.rawValue + UInt64(count) - 1) : nil
  }

  /// File and offset of a batch, for messages.
  func describe(_ place: BatchPlace) -> String {
    "\(directory(of: place))/\(segments[place.segment].id.fileName) at offset \(place.offset)"
  }

  /// The directory of the segment that contains a batch. It may belong to another log.
  func directory(of place: BatchPlace) -> String { directories[place.segment] ?? source.log }

  private func path(_ id: SegmentID) -> String { "\(source.log)/\(id.fileName)" }

  /// Adds the batches of a segment, and returns the offset at which it stopped.
  /// Throws at a batch of a newer version.
  private mutating func walk(
    _ bytes: borrowing RawSpan, _ segment: ScannedSegment, checkedEnd: Int
  ) throws(LogError) -> Int {
    var offset = SegmentHeader.byteCount
    guard places.isEmpty || segment.id.firstIndex == lastIndex.next else {
      let due = lastIndex.next
      if segment.id.firstIndex > due {
        note(
          SegmentID(due), 0,
          "the batches from \(due.rawValue) up to the next segment, \(segment.id.fileName), are "
            + "missing"
        )
      } else {
        note(
          segment.id, 0,
          "batch \(due.rawValue) is expected here, but the file begins at another index")
      }
      return offset
    }
    var headers = AdjacentHeaders(checkedEnd: checkedEnd)
    while offset < bytes.byteCount {
      part.extend(to: offset, of: segment)
      let header: BatchHeader
      do { header = try headers.decode(at: offset, in: bytes) } catch {
        guard !error.isOfNewerVersion else {
          throw .damaged(
            segment: segment.id, offset: UInt64(offset), index: lastIndex.next,
            reason: .batch(error), proof: .wholeFrame)
        }
        // Behind the last batch is the footer, which the verify command checks.
        if !isComplete(segment) {
          let isCut = if case .truncated = error { true } else { false }
          note(
            segment.id, offset, error.sentence,
            isTorn: segment.successor == nil && segment.footer == nil, isCut: isCut)
        }
        return offset
      }
      if let reason = contradiction(header, segment, isFirst: offset == SegmentHeader.byteCount) {
        note(segment.id, offset, reason)
        isContradicted = true
        return offset
      }
      guard bytes.byteCount - offset >= header.batchByteCount else {
        note(
          segment.id, offset, "the file ends inside the batch", isTorn: segment.successor == nil,
          isCut: true)
        return offset
      }
      take(header, BatchPlace(header, segment: segments.count - 1, offset: offset))
      offset += header.batchByteCount
    }
    return offset
  }

  /// Collects the whole batches after a fault, at whatever offset they begin.
  private mutating func salvage(_ bytes: borrowing RawSpan, from start: Int) {
    var offset = start
    while let (found, header) = laterBatch(after: offset - 1, in: bytes) {
      guard bytes.byteCount - found >= header.batchByteCount else {
        offset = found + 1
        continue
      }
      if !(later.last?.isContinued(by: header) ?? false) { later.append(LogStretch(header)) }
      let place = BatchPlace(header, segment: segments.count - 1, offset: found)
      later[later.count - 1].append(header, place, in: segments[place.segment])
      offset = found + header.batchByteCount
    }
  }

  /// Whether all batches of the segment have been read, according to its footer or the name of the
  /// next file.
  private func isComplete(_ segment: ScannedSegment) -> Bool {
    guard !places.isEmpty else { return false }
    return segment.footer?.totals.lastIndex == lastIndex
      || segment.successor?.firstIndex == lastIndex.next
  }

  /// Why a valid header cannot be the next one; nil if it can.
  private func contradiction(
    _ header: BatchHeader, _ segment: ScannedSegment, isFirst: Bool
  ) -> String? {
    if isFirst && header.index != segment.id.firstIndex {
      return "the file's name says index \(segment.id.firstIndex.rawValue), but its first batch "
        + "has index \(header.index.rawValue)"
    }
    guard let last = places.last else { return nil }
    if header.index != lastIndex.next {
      return Damage.outOfOrder(expected: lastIndex.next, found: header.index).sentence
    }
    let sequence = EventSequence(lastSequence.rawValue + 1)
    if header.firstSequence != sequence {
      return Damage.sequenceGap(expected: sequence, found: header.firstSequence).sentence
    }
    if header.previousHash != last.hash { return Damage.brokenChain.sentence }
    if header.term < last.term { return Damage.termBelow(header.term).sentence }
    return nil
  }

  private mutating func take(_ header: BatchHeader, _ place: BatchPlace) {
    if places.isEmpty {
      firstIndex = header.index
      firstSequence = header.firstSequence
    }
    places.append(place, byteCount: header.batchByteCount, in: segments[place.segment])
    lastSequence = header.lastSequence
    if header.changesMembers { surveyedChanges.append(header.index) }
    commit = max(commit, header.commit)
    guard segments[place.segment].footer == nil else { return }
    guard let last = unsealedTimes.last, last.indexes.upperBound.next == header.index,
      header.index.rawValue - last.indexes.lowerBound.rawValue < TimedBatches.countMax
    else { return unsealedTimes.append(TimedBatches(header)) }
    unsealedTimes[unsealedTimes.count - 1] = TimedBatches(
      indexes: last.indexes.lowerBound...header.index,
      correctedMin: min(last.correctedMin, header.correctedMin),
      correctedMax: max(last.correctedMax, header.correctedMax))
  }

  private mutating func note(
    _ id: SegmentID, _ offset: Int, _ reason: String, isTorn: Bool = false, isCut: Bool = false
  ) {
    guard fault == nil else { return }
    fault = LogFault(
      path: path(id), offset: UInt64(offset),
      index: places.isEmpty ? id.firstIndex : lastIndex.next, reason: reason, isCut: isCut)
    isTornTail = isTorn
  }
}

// MARK: - With other logs

extension LogSurvey {
  /// The whole batches of this log, before and after its fault.
  private var stretches: [LogStretch] {
    guard let first = places[0], let header = header(of: first) else { return later }
    return [LogStretch(header, places)] + later
  }

  func header(of place: BatchPlace) -> BatchHeader? {
    segments[place.segment].bytes.withBytes(
      needing: place.offset..<place.offset + BatchHeader.byteCount
    ) {
      try? BatchHeader.decode(at: place.offset, in: $0)
    }
  }

  /// This log as its node will have it after the other nodes have supplied its missing or damaged
  /// batches. The hash of each missing batch is known from the batch after it. If none of `others`
  /// has a missing batch, the result ends before it.
  func completed(by others: [LogSurvey]) -> LogSurvey {
    guard !others.isEmpty, !later.isEmpty || (!isEmpty && firstIndex > LogIndex(1)) else {
      return self
    }
    let donors = ([self] + others).map { (survey: $0, stretches: $0.stretches) }
    var whole = self
    whole.removeBatches()
    for stretch in donors[0].stretches where whole.isEmpty || stretch.lastIndex > whole.lastIndex {
      guard let missing = Self.bridge(from: whole, to: stretch, donors) else {
        // No log has an earlier batch, so the log begins here.
        guard whole.isEmpty, !isEmpty, stretch.firstIndex == firstIndex else { break }
        whole.append(stretch, of: self)
        continue
      }
      for (place, donor) in missing { whole.append(place, of: donors[donor].survey) }
      whole.append(stretch, of: self)
    }
    return whole.isEmpty ? self : whole
  }

  /// The batches between a log's end and a stretch, each with the number of the log that has it.
  /// Nil if a batch is in no log, or if the stretch belongs to another history.
  private static func bridge(
    from log: LogSurvey, to stretch: LogStretch,
    _ donors: [(survey: LogSurvey, stretches: [LogStretch])]
  ) -> [(place: BatchPlace, donor: Int)]? {
    var missing: [(place: BatchPlace, donor: Int)] = []
    var (index, wanted) = (stretch.firstIndex.previous, stretch.previousHash)
    let end = log.isEmpty ? LogIndex.zero : log.lastIndex
    while index > end {
      var found: (place: BatchPlace, donor: Int, previousHash: Digest256)?
      for (donor, candidate) in donors.enumerated() where found == nil {
        for part in candidate.stretches {
          guard let (place, previous) = part.place(index), place.hash == wanted else { continue }
          found = (place, donor, previous)
        }
      }
      guard let found else { return nil }
      missing.append((found.place, found.donor))
      (index, wanted) = (index.previous, found.previousHash)
    }
    // A stretch that begins before the log's end overlaps it: the hashes must match there.
    guard index == end, wanted == log.places.last?.hash ?? .zero else { return nil }
    return missing.reversed()
  }

  private mutating func append(_ stretch: LogStretch, of log: LogSurvey) {
    for number in 0..<stretch.places.count {
      guard let place = stretch.places[number] else { return }
      append(place, of: log)
    }
  }

  /// Appends the next batch, from this log or from another.
  private mutating func append(_ place: BatchPlace, of log: LogSurvey) {
    // Otherwise a file has changed since its survey.
    guard let header = log.header(of: place), header.hash == place.hash,
      isEmpty || header.index == lastIndex.next
    else { return }
    part.extend(to: place.offset, of: log.segments[place.segment])
    var segment = place.segment
    if log.source != source {
      let borrowed = log.segments[place.segment]
      if let known = segments.firstIndex(where: { $0 === borrowed }) {
        segment = known
      } else {
        segment = segments.count
        segments.append(borrowed)
        directories[segment] = log.source.log
      }
    }
    take(header, BatchPlace(header, segment: segment, offset: place.offset))
  }
}
