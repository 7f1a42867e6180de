import Bytes

/// The last batch of a hash chain.
struct ChainEnd: Hashable, Sendable {
  let index: LogIndex
  let hash: Digest256
  let sequence: EventSequence
  let term: Term

  /// The position before the first batch of a log.
  static var start: ChainEnd {
    ChainEnd(index: .zero, hash: .zero, sequence: .zero, term: .zero)
  }

  init(index: LogIndex, hash: Digest256, sequence: EventSequence, term: Term) {
    (self.index, self.hash, self.sequence, self.term) = (index, hash, sequence, term)
  }

  init(_ header: BatchHeader) {
    self.init(
      index: header.index, hash: header.hash, sequence: header.lastSequence, term: header.term)
  }

  init(_ summary: SegmentSummary) {
    self.init(
      index: summary.lastIndex, hash: summary.lastHash, sequence: summary.lastSequence,
      term: summary.lastTerm)
  }
}

/// One step of a repair. The steps are in log order.
enum RepairStep: Sendable {
  /// The segment is intact and stays unchanged.
  case keep(first: BatchHeader, last: BatchHeader)
  /// Copy intact batches of a segment that is being rewritten.
  case copy(WholeRun, of: SegmentID)
  /// Write batches that were fetched from another node.
  case fetch(DamagedStretch)
  /// End a segment that is being rewritten. `footer` is the old footer if it is intact, otherwise
  /// empty.
  case close(footer: [UInt8])
  /// Remove a file that contains nothing to keep.
  case remove(SegmentID)
}

/// The damaged ranges of a log, and the steps that repair them.
struct RepairPlan: Sendable {
  private(set) var stretches: [DamagedStretch] = []
  private(set) var steps: [RepairStep] = []
  /// Whether the log may have contained more batches at its end.
  private(set) var isTailSuspect = false
  private let knownDurable: LogIndex
  /// Whether there is anything to repair.
  var changesFiles: Bool {
    steps.contains { step in if case .keep = step { false } else { true } }
  }

  /// Creates the plan for `segments`: the whole log from `first` on, which must reach
  /// `knownDurable`. `foreign`: files that are removed before anything else.
  init(
    _ segments: [SegmentInspection], from first: LogIndex, knownDurable: LogIndex,
    removingFirst foreign: [SegmentID] = []
  ) {
    self.knownDurable = knownDurable
    steps = foreign.map(RepairStep.remove)
    let firstThere = segments.first?.id.firstIndex
    if let firstThere, firstThere > first {
      addMissingFile(
        first...firstThere.previous, before: SegmentID(firstThere),
        lastHash: segments.first.flatMap(Self.previousHash))
    }
    for (place, segment) in segments.enumerated() {
      let next = place + 1 < segments.count ? segments[place + 1] : nil
      if let next {
        add(segment, before: next)
      } else {
        addLast(segment)
      }
    }
    if segments.isEmpty, knownDurable >= first { addMissingEnd(first...knownDurable) }
  }

  /// Creates the plan for one sealed segment, whose last batch is `last`.
  init(sealed segment: SegmentInspection, last: ChainEnd) {
    knownDurable = .zero
    var found = Self.innerStretches(segment)
    found += Self.stretchAtEnd(segment, through: last.index, lastHash: last.hash, .footer)
    if let footer = Self.footerStretch(segment) { found.append(footer) }
    if segment.footer == nil, found.isEmpty { found.append(Self.noFooter(segment)) }
    write(segment, found)
  }

  private static func noFooter(_ segment: SegmentInspection) -> DamagedStretch {
    let end = UInt64(segment.byteCount)
    return DamagedStretch(
      segment: segment.id, bytes: end..<end, missing: nil, lastHash: nil, following: .footer,
      reason: .truncated)
  }

  private mutating func add(_ stretch: DamagedStretch) {
    stretches.append(stretch)
    steps.append(.fetch(stretch))
  }

  private mutating func addMissingFile(
    _ missing: ClosedRange<LogIndex>, before next: SegmentID, lastHash: Digest256?
  ) {
    let id = SegmentID(missing.lowerBound)
    add(
      DamagedStretch(
        segment: id, bytes: 0..<0, missing: missing, lastHash: lastHash,
        following: .segment(next), reason: .missingFile))
    steps.append(.close(footer: []))
  }

  /// Returns the hash of the batch before a segment, from its first batch or its header. Nil if
  /// both are damaged.
  private static func previousHash(_ segment: SegmentInspection) -> Digest256? {
    if let run = segment.runs.first, run.first.index == segment.id.firstIndex {
      return run.first.previousHash
    }
    return segment.headerFault == nil ? segment.header?.previousHash : nil
  }

  private mutating func add(_ segment: SegmentInspection, before next: SegmentInspection) {
    let hash = Self.previousHash(next)
    let end = next.id.firstIndex.previous
    var found = Self.innerStretches(segment)
    if let footer = segment.footer, segment.footerFault == nil, footer.totals.lastIndex < end {
      // The footer gives the segment's last index, so the file after it is missing.
      found += Self.stretchAtEnd(
        segment, through: footer.totals.lastIndex, lastHash: footer.totals.lastHash, .footer)
      write(segment, found)
      addMissingFile(footer.totals.lastIndex.next...end, before: next.id, lastHash: hash)
      return
    }
    let following: DamagedStretch.Following =
      segment.footer != nil && segment.footerFault == nil ? .footer : .segment(next.id)
    found += Self.stretchAtEnd(segment, through: end, lastHash: hash, following)
    if let footer = Self.footerStretch(segment) { found.append(footer) }
    write(segment, found)
  }

  private mutating func addLast(_ segment: SegmentInspection) {
    var found = Self.innerStretches(segment)
    if let footer = segment.footer, segment.footerFault == nil {
      let last = footer.totals.lastIndex
      found += Self.stretchAtEnd(segment, through: last, lastHash: footer.totals.lastHash, .footer)
      write(segment, found)
      if knownDurable > last { addMissingEnd(last.next...knownDurable) }
      return
    }
    if let end = suspectEnd(segment) {
      isTailSuspect = true
      found.append(end)
    } else if let footer = Self.footerStretch(segment) {
      found.append(footer)
    }
    // A file without a batch was torn when it was created. Opening the log removes it.
    if !(found.isEmpty && segment.runs.isEmpty) { write(segment, found) }
  }

  private mutating func addMissingEnd(_ missing: ClosedRange<LogIndex>) {
    isTailSuspect = true
    let id = SegmentID(missing.lowerBound)
    add(
      DamagedStretch(
        segment: id, bytes: 0..<0, missing: missing, lastHash: nil, following: .end,
        reason: .missingFile))
    steps.append(.close(footer: []))
  }

  /// Returns the damaged end of the log, or nil if it is intact or torn. Requests only batches that
  /// are known to be committed; consensus delivers later ones.
  private func suspectEnd(_ segment: SegmentInspection) -> DamagedStretch? {
    let isShort = knownDurable >= segment.due
    guard segment.proofAtEnd != nil || isShort else { return nil }
    let start = Self.wholeEnd(segment)
    return DamagedStretch(
      segment: segment.id, bytes: UInt64(start)..<UInt64(segment.bodyEnd),
      missing: isShort ? segment.due...knownDurable : nil, lastHash: nil, following: .end,
      reason: segment.reason(at: start))
  }

  /// Adds the steps for one segment: keep it if it is intact, otherwise rewrite or remove it.
  private mutating func write(_ segment: SegmentInspection, _ found: [DamagedStretch]) {
    guard !found.isEmpty else {
      if let first = segment.runs.first?.first, let last = segment.runs.last?.last {
        steps.append(.keep(first: first, last: last))
      }
      return
    }
    stretches += found
    var gaps = found.filter { $0.missing != nil }[...]
    for run in segment.runs {
      while let gap = gaps.first, let missing = gap.missing, missing.upperBound < run.first.index {
        steps.append(.fetch(gap))
        gaps.removeFirst()
      }
      steps.append(.copy(run, of: segment.id))
    }
    steps += gaps.map(RepairStep.fetch)
    let isEmpty = segment.runs.isEmpty && gaps.isEmpty && found.allSatisfy { $0.missing == nil }
    steps.append(isEmpty ? .remove(segment.id) : .close(footer: segment.wholeFooterBytes))
  }
}

extension RepairPlan {
  /// Returns the damaged file header and the ranges before and between intact runs.
  private static func innerStretches(_ segment: SegmentInspection) -> [DamagedStretch] {
    var found: [DamagedStretch] = []
    var (due, end) = (segment.id.firstIndex, min(SegmentHeader.byteCount, segment.bodyEnd))
    if let fault = segment.headerFault {
      found.append(
        DamagedStretch(
          segment: segment.id, bytes: 0..<UInt64(end), missing: nil, lastHash: nil,
          following: segment.runs.first.map { .batch($0.first.index) } ?? .end, reason: fault))
    }
    for run in segment.runs {
      if run.first.index > due || run.bytes.lowerBound > end {
        found.append(
          DamagedStretch(
            segment: segment.id, bytes: UInt64(end)..<UInt64(run.bytes.lowerBound),
            missing: run.first.index > due ? due...run.first.index.previous : nil,
            lastHash: run.first.index > due ? run.first.previousHash : nil,
            following: .batch(run.first.index), reason: segment.reason(at: end)))
      }
      (due, end) = (run.last.index.next, run.bytes.upperBound)
    }
    return found
  }

  /// Returns the damaged range after the last run of a segment whose last batch is `last`.
  private static func stretchAtEnd(
    _ segment: SegmentInspection, through last: LogIndex, lastHash: Digest256?,
    _ following: DamagedStretch.Following
  ) -> [DamagedStretch] {
    let end = wholeEnd(segment)
    let isShort = segment.due <= last
    // If no batch is missing, only a footer can follow the last run.
    guard isShort || end < segment.bodyEnd else { return [] }
    return [
      DamagedStretch(
        segment: segment.id, bytes: UInt64(end)..<UInt64(segment.bodyEnd),
        missing: isShort ? segment.due...last : nil, lastHash: isShort ? lastHash : nil,
        following: following, reason: segment.reason(at: end))
    ]
  }

  /// Offset of the end of the segment's last intact batch.
  private static func wholeEnd(_ segment: SegmentInspection) -> Int {
    segment.runs.last?.bytes.upperBound ?? min(SegmentHeader.byteCount, segment.bodyEnd)
  }

  private static func footerStretch(_ segment: SegmentInspection) -> DamagedStretch? {
    segment.footerFault.map { fault in
      DamagedStretch(
        segment: segment.id, bytes: UInt64(segment.bodyEnd)..<UInt64(segment.byteCount),
        missing: nil, lastHash: nil, following: .end, reason: fault)
    }
  }
}
