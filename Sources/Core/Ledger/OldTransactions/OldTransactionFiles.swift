package import LedgerRecords
import Bytes

/// The transactions that a ledger no longer kept in memory at one moment. Any thread can search
/// them while the ledger goes on.
package struct OldTransactionFiles: Sendable {
  /// The last event that is searched for. Later ones are in the ledger's memory.
  let through: EventSequence
  /// The ids up to that event.
  let ids: EvictedIDs
  /// The files with the ids, the largest first: a few large ones have most ids.
  let files: [IDFile]
  /// The ids in the files; nil if there is too little memory for it.
  let filter: IDFilter?
  /// See ``IDFilter/falseCount(with:)``.
  let falseCount: Int
  /// The seed of the positions.
  let seed: UInt64
  let history: any TransactionHistory
  let storage: (any DerivedFileStorage)?
  let repair: IDRepair?

  /// Reads of one file that may fail before it counts as damaged.
  private static let failureCountMax = 8

  /// The search for an id; nil if it is certainly not among these transactions. Reads only memory.
  package func search(for id: TransactionID) -> OldTransactionSearch? {
    let key = TransactionKey(id)
    let position = key.position(seed: seed)
    guard ids.mayContain(IDTime(id)), IDFilterView(filter).contains(position) else { return nil }
    return OldTransactionSearch(id: id, key: key, position: position, files: self)
  }

  /// The id's entry; an empty one if no file has the id.
  ///
  /// `place` is the position of the file to search first: the one that had the last id that was
  /// found. Payments that are sent again together are often in one file.
  func entry(
    of id: TransactionID, _ key: TransactionKey, at position: UInt64, near place: inout Int?
  ) throws(TransactionHistoryError) -> TransactionEntry {
    let first = place ?? 0
    for step in files.indices {
      let candidate = step == 0 ? first : step <= first ? step - 1 : step
      for event in try events(in: files[candidate], at: position) where event.sequence <= through {
        // The file has only a part of the id.
        guard event.code != .noted, let found = try history.find(id, at: event.sequence) else {
          continue
        }
        place = candidate
        return TransactionEntry(
          key: key, fingerprint: found.fingerprint, sequence: event.sequence, code: event.code)
      }
    }
    return .empty
  }

  /// The applied events that may have an id. The files have only a part of it.
  func appliedEvents(of id: TransactionID) throws(TransactionHistoryError) -> [EventSequence] {
    let position = TransactionKey(id).position(seed: seed)
    let found = try files.map { file throws(TransactionHistoryError) in
      try events(in: file, at: position)
    }
    return found.joined().filter { $0.code == .applied && $0.sequence <= through }.map(\.sequence)
  }

  /// The events that may have added the key of a step.
  func events(of key: TransactionKey) throws(TransactionHistoryError) -> [EventSequence] {
    let position = key.position(seed: seed)
    guard IDFilterView(filter).contains(position) else { return [] }
    let found = try files.map { file throws(TransactionHistoryError) in
      try events(in: file, at: position)
    }
    return found.joined().filter { $0.code == .noted }.map(\.sequence)
  }

  private func events(
    in file: IDFile, at position: UInt64
  ) throws(TransactionHistoryError) -> [(sequence: EventSequence, code: OutcomeCode)] {
    do throws(DerivedFileProblem) { return try file.current.events(at: position) } catch {
      // A single failed read is tried again.
      guard error == .damaged || file.countFailure() > Self.failureCountMax else {
        throw .segment(.zero)
      }
      if let repair { throw repair.suspect([file]) }
      // Without the file, the next start replays the log and writes it again.
      storage?.remove(file.shape.events)
      throw .idFile(error)
    }
  }
}

/// A payment of a submission that the log has already.
package struct KnownPayment: Sendable {
  /// Its position in the submission.
  package let place: Int
  /// What the log says of it.
  package let known: Precheck

  /// A payment that the log has, at `place` in its submission.
  package init(place: Int, known: Precheck) {
    self.place = place
    self.known = known
  }
}

extension OldTransactionFiles {
  /// Up to so many suspicions among `count` ids count as false ones. The margin keeps lists of new
  /// ids from being searched for twice.
  private func falseCountMax(among count: Int) -> Int {
    let whole: Int = IDFilter.sampleCount
    return count * min(falseCount * 3 / 2 + whole / 128, (whole - 1 + falseCount) / 2) / whole
  }

  /// Whether more of these payments may be old than the filter suspects by mistake. They should
  /// then be searched for before they are submitted. Otherwise the ledger searches for them when it
  /// applies them. Reads only memory.
  ///
  /// New ids that ascend with time are never suspected, so among them a single old one counts.
  package func mayHaveMany(of records: SubmittedRecords) -> Bool {
    let view = IDFilterView(filter)
    let positions = records.keys.filter { ids.mayContain($0.time) }.map {
      $0.key.position(seed: seed)
    }
    var suspectCount = 0
    for index in positions.indices {
      if index.isMultiple(of: LedgerState.lookahead) {
        for next in positions[index...].prefix(LedgerState.lookahead) { view.prefetch(next) }
      }
      if view.contains(positions[index]) { suspectCount += 1 }
    }
    return suspectCount > falseCountMax(among: positions.count)
  }

  /// Searches for the payments that may be old, and returns those that the log has, in the order of
  /// the submission. Reads files.
  package func search(
    for payments: ArraySlice<SubmittedRecords.Identity>
  ) throws(TransactionHistoryError) -> [KnownPayment] {
    let view = IDFilterView(filter)
    var found: [KnownPayment] = []
    var file: Int?
    for (place, identity) in zip(payments.indices, payments) {
      let key = TransactionKey(identity.id)
      let position = key.position(seed: seed)
      guard ids.mayContain(IDTime(identity.id)), view.contains(position) else { continue }
      let known = Precheck(
        try entry(of: identity.id, key, at: position, near: &file),
        fingerprint: identity.fingerprint)
      if known != .new { found.append(KnownPayment(place: place, known: known)) }
    }
    return found
  }
}
