import Bytes
import Evidence
import Ledger
import SegmentLog

/// The state of the ledger after one batch.
struct LedgerMark: Hashable, Sendable {
  /// The ledger's digest.
  let digest: Digest256
  /// The last membership change up to that batch.
  let members: MembersReference?
}

/// What the ledger showed of one segment.
struct SegmentReplay: Sendable {
  /// The first fault.
  fileprivate(set) var fault: LogFault?
  /// The state of the ledger after each batch that a checkpoint covers.
  fileprivate(set) var marks: [LogIndex: LedgerMark] = [:]
  /// The records of the membership changes.
  fileprivate(set) var memberRecords: [MembersReference: [UInt8]] = [:]
  /// The index in the footer, and the keys of the payments to compare it with.
  fileprivate var index: IndexCheck?

  /// Compares the index in the footer with the keys of the payments. Any thread can do this.
  mutating func compareIndex() {
    guard var index = index.take(), !index.isRight() else { return }
    fault = index.fault
  }
}

private struct IndexCheck: Sendable {
  var keys: LookupKeys
  let first, last: EventSequence
  let footer: SegmentFooter
  /// The fault if they differ.
  let fault: LogFault

  /// Compares them. Releases the keys. Call it once.
  mutating func isRight() -> Bool {
    var taken = LookupKeys(keys.hash)
    swap(&taken, &keys)
    return footer.hasIndex(SegmentIndex(taken, first, last))
  }
}

/// Rebuilds the ledger from a log's records, and compares it with the digests in the footers. Also
/// collects the keys for the footers' indexes, which cost little while payments are applied.
struct LedgerCheck: ~Copyable, Sendable {
  /// Fewest bytes that most payments take in a segment. For more payments, memory is not reserved.
  private static var paymentByteCountMin: UInt64 { 16 }

  private var state: LedgerState
  private var outcomes: [Outcome] = []
  /// The last membership change.
  private var membersReference: MembersReference?
  private let complete: @Sendable () -> LedgerState
  /// The segments that were applied, each with its last batch.
  private var applied: [(segment: ScannedSegment, last: LogIndex)] = []

  /// Creates a check that begins with an empty ledger, which may keep only the newest ids.
  /// `complete` creates one that keeps all, if that becomes necessary.
  init(_ state: consuming LedgerState, complete: @escaping @Sendable () -> LedgerState) {
    self.state = state
    self.complete = complete
  }

  /// The ledger's digest.
  var digest: Digest256 { state.digest }

  /// The members after the last change in the log; nil if the log has none.
  var members: [ClusterMember]? { state.cluster.membership?.members }

  /// Applies the whole batches of a checked segment, up to the first fault.
  mutating func replay(
    _ check: SegmentCheck, directory: String, marking: Set<LogIndex>
  ) throws(LogError) -> SegmentReplay {
    var replay = SegmentReplay()
    let segment = check.segment
    let path = "\(directory)/\(segment.id.fileName)"
    let before = state.digest
    let header = segment.header
    if segment.footer != nil {
      state.collectKeys(
        from: header.firstSequence, under: header.lookupHash,
        expectedCount: min(
          Int(check.summary.eventCount), Int(check.summary.byteCount / Self.paymentByteCountMin)))
    }
    var iterator = SegmentIterator(segment, isVerified: true)
    var part = ReadPart()
    while iterator.summary.lastIndex < check.summary.lastIndex, let header = try iterator.next() {
      part.extend(to: Int(iterator.summary.byteCount), of: segment)
      let reason: String?
      do throws(LedgerError) {
        reason = try iterator.withRecords { records throws(LedgerError) in
          try apply(header, records, &replay.memberRecords)
        }
      } catch .mustReadFiles {
        replay.fault = try rebuildWithAllIDs(in: directory)
        if replay.fault != nil { return replay }
        return try self.replay(check, directory: directory, marking: marking)
      } catch {
        reason = error.sentence
      }
      if let reason {
        replay.fault = iterator.fault(at: header, in: directory, reason)
        return replay
      }
      if marking.contains(header.index) {
        replay.marks[header.index] = LedgerMark(digest: state.digest, members: membersReference)
      }
    }
    applied.append((segment, check.summary.lastIndex))
    let keys = state.takeKeys()
    guard case .sealed(let footer)? = check.tail else { return replay }
    func fault(_ reason: String) -> LogFault {
      LogFault(
        path: path, offset: check.summary.byteCount, index: check.summary.lastIndex,
        reason: reason)
    }
    if let reason = contradiction(footer, before: before) {
      replay.fault = fault(reason)
    } else if let keys {
      replay.index = IndexCheck(
        keys: keys, first: header.firstSequence, last: state.lastSequence, footer: footer,
        fault: fault(SegmentCheck.otherIndex))
    }
    return replay
  }

  /// Applies the segments before the current one again, to a ledger that keeps all ids. Returns the
  /// fault if that fails.
  private mutating func rebuildWithAllIDs(in directory: String) throws(LogError) -> LogFault? {
    state = complete()
    membersReference = nil
    var known: [MembersReference: [UInt8]] = [:]
    var part = ReadPart()
    for (segment, last) in applied {
      var iterator = SegmentIterator(segment, isVerified: true)
      while iterator.summary.lastIndex < last, let header = try iterator.next() {
        part.extend(to: Int(iterator.summary.byteCount), of: segment)
        do throws(LedgerError) {
          _ = try iterator.withRecords { records throws(LedgerError) in
            try apply(header, records, &known)
          }
        } catch {
          return iterator.fault(at: header, in: directory, error.sentence)
        }
      }
    }
    return nil
  }

  /// Applies a batch. Returns the reason if its header contradicts it, otherwise nil.
  private mutating func apply(
    _ header: BatchHeader, _ records: borrowing RawSpan,
    _ memberRecords: inout [MembersReference: [UInt8]]
  ) throws(LedgerError) -> String? {
    outcomes.removeAll(keepingCapacity: true)
    let before = state.cluster.membershipSequence
    try state.apply(
      firstSequence: header.firstSequence, count: UInt64(header.count), records: records,
      batchHash: header.hash, outcomes: &outcomes)
    let changesMembers = state.cluster.membershipSequence != before
    if changesMembers { noteMembers(&memberRecords) }
    return changesMembers == header.changesMembers
      ? nil : "its header and its records disagree on whether it changes the members"
  }

  private mutating func noteMembers(_ memberRecords: inout [MembersReference: [UInt8]]) {
    guard let change = state.cluster.membership else { return }
    var writer = ByteWriter()
    change.encode(into: &writer)
    let reference = MembersReference(
      sequence: state.cluster.membershipSequence, record: writer.bytes.span.bytes)
    membersReference = reference
    memberRecords[reference] = writer.bytes
  }

  /// Why a footer does not match this ledger; nil if it does.
  private func contradiction(_ footer: SegmentFooter, before: Digest256) -> String? {
    if footer.evidence.ledgerBefore != before {
      return "the footer's ledger digest before the segment does not match the rebuilt ledger"
    }
    if footer.evidence.ledgerAfter != state.digest {
      return "the footer's ledger digest after the segment does not match the rebuilt ledger"
    }
    return nil
  }
}

extension SegmentIterator {
  /// A fault in the batch that was read last.
  fileprivate func fault(at header: BatchHeader, in directory: String, _ reason: String) -> LogFault
  {
    LogFault(
      path: "\(directory)/\(segment.id.fileName)",
      offset: summary.byteCount - UInt64(header.batchByteCount), index: header.index, reason: reason
    )
  }
}
