import LedgerRecords
package import Bytes

/// Compares a ledger from a snapshot, and its files of ids, with a replay of the whole log.
///
/// The ledger's digest cannot do that: it covers what each batch changed, and a snapshot only
/// states it.
package final class StateComparison: Sendable {
  /// The snapshot's file.
  package let path: String
  /// The directory with `ids/` and `results/`.
  package let directory: String
  /// The last batch in the snapshot.
  package let index: LogIndex
  private let saved: LedgerState
  private let files: [(ClosedRange<EventSequence>, any DerivedFile)]
  private let emptyTally: IDTally

  /// Prepares a comparison. `secret` must be random, so that nobody can have crafted the files to
  /// pass.
  package init(
    _ saved: consuming LedgerState, at index: LogIndex, path: String, in directory: String,
    ids files: [(ClosedRange<EventSequence>, any DerivedFile)], secret: UInt64
  ) {
    emptyTally = IDTally(
      seed: saved.transactions.seed,
      secret: SipHash(keyOf: withUnsafeBytes(of: secret) { Digest256Hasher.digest($0.bytes) }),
      filed: files.map(\.0), evictedThrough: saved.old.evictedThrough, times: saved.old.allIDs)
    self.index = index
    self.path = path
    self.directory = directory
    self.files = files
    self.saved = saved
  }

  /// The last event in the snapshot.
  package var lastSequence: EventSequence { saved.lastSequence }

  /// Prepares the empty ledger of a replay, which must keep results.
  package func prepare(_ ledger: inout LedgerState) { ledger.tally = emptyTally }

  /// Describes how the saved state differs from the replayed ledger after batch ``index``, or
  /// returns nil if it does not.
  package func difference(from replay: inout LedgerState) -> String? {
    guard let expected = replay.tally.take() else { preconditionFailure("call prepare() first") }
    for (own, other) in zip(saved.commonParts, replay.commonParts) where own != other {
      return own.name
    }
    guard hasSteps(of: replay.steps) else { return "holds and refundable amounts" }
    var found: IDTally = emptyTally
    for offset in 0..<saved.transactions.count {
      found.add(recent: saved.transactions.recent.entry(at: offset))
    }
    guard found.sums.recent == expected.sums.recent, !expected.lacksTime else {
      return "recent transaction ids"
    }
    let areRead: Bool = files.allSatisfy { events, file in
      (try? found.add(IDFile(file, events, seed: emptyTally.seed), through: lastSequence)) != nil
    }
    return areRead && found.sums.filed == expected.sums.filed ? nil : "files of old transaction ids"
  }

  /// Returns whether the saved ledger has the replayed steps. It may lack only ended ones, which it
  /// would look up in its results.
  private func hasSteps(of all: StepTable) -> Bool {
    let own = saved.steps
    let evicted = saved.old.evictedThrough
    let first = UInt32(saved.results.sealed.count { $0.events.upperBound <= evicted } + 1)
    return own.openHoldCount == all.openHoldCount && own.movementCount == all.movementCount
      && own.shares == all.shares && own.parts.joined().allSatisfy { all[$0.id] == $0 }
      && all.parts(changedFrom: first).joined().allSatisfy {
        $0.segment < first || own[$0.id] == $0
      }
  }
}

extension LedgerState {
  /// The hashes of those parts of a snapshot that are the same on all nodes.
  fileprivate var commonParts: [(name: String, digest: Digest256)] {
    var head = LedgerSnapshotHead(self)
    head.seed = 0
    head.transactionCount = 0
    head.evictedThrough = .zero
    head.evictedIDs = EvictedIDs()
    var bytes = head.encode()
    var parts = [(name: String, digest: Digest256)]()
    var pieces = PieceBuffer()
    func take(_ piece: borrowing RawSpan) { bytes += Digest256Hasher.digest(piece).bytes }
    func end(_ name: String) {
      parts.append((name, bytes.withUnsafeBytes { Digest256Hasher.digest($0.bytes) }))
      bytes = []
    }
    end("digest, counts and currencies")
    var facts = ByteWriter()
    cluster.encode(into: &facts, isCanonical: true)
    bytes = facts.bytes
    end("members, rules, permissions and API keys")
    accounts.write(to: &pieces, take)
    end("accounts")
    results.write(to: &pieces, splitsRows: true, take)
    end("entries and outcomes")
    return parts
  }
}
