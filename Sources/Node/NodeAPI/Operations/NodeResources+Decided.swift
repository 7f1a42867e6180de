import LedgerRecords
import Books
import Bytes
import Ledger

extension NodeResources {
  /// Reads the records, entries and rejections of operations, for retries and look-ups.
  func decided(_ known: [KnownOutcome]) async throws(HTTPProblem) -> [DecidedOperation] {
    guard !known.isEmpty else { return [] }
    let order = known.indices.sorted { known[$0].sequence < known[$1].sequence }
    let purpose: ReadPurpose = .request(lookupCount: known.count)
    let logged = try await readFiles(for: purpose) { reader in
      var all = [DecidedOperation?](repeating: nil, count: known.count)
      for place in order {
        let read: DecidedOperation = try reader.operation(at: known[place].sequence)
        all[place] = DecidedOperation(read.operation, known[place])
        all[place]?.place = read.place
      }
      return all.compactMap(\.self)
    }
    return try await withResults(logged, for: purpose)
  }

  /// Gives operations all their entries with the accounts' sums, or their whole rejections.
  func withResults(_ logged: [DecidedOperation], for purpose: ReadPurpose)
    async throws(HTTPProblem) -> [DecidedOperation]
  {
    let read = try await prepareResults(of: logged, for: purpose).read
    return try await readFiles(for: purpose) { _ in try read() }
  }

  /// Visits the ledger for ``withResults(_:for:)``. `read` does the rest, and may wait for files.
  /// With `withArchive`, the same visit takes the facts of all steps.
  func prepareResults(
    of logged: [DecidedOperation], for purpose: ReadPurpose, withArchive: Bool = false
  ) async throws(HTTPProblem) -> (
    read: @Sendable () throws -> [DecidedOperation], archive: StepArchive?,
    lastAnnotation: EventSequence
  ) {
    let order = logged.indices.sorted { logged[$0].sequence < logged[$1].sequence }
    let moves = try await moves(
      of: logged, applied: order.filter { logged[$0].outcome == .applied }, for: purpose)
    var positions: [AccountKey: [EntryPosition]] = [:]
    for place in order {
      for account in Set(moves[place].flatMap { [$0.sender, $0.receiver] }) {
        positions[account, default: []].append(.sequence(logged[place].sequence))
      }
    }
    let rejected = order.filter { logged[$0].outcome != .applied }.map { logged[$0].sequence }
    let areMany = moves.reduce(rejected.count) { $0 + 2 * $1.count } > Self.shortLookupCountMax
    let results = try await withLedger(isLong: areMany) { [positions] ledger in
      var histories: [AccountKey: AccountHistory] = [:]
      for (account, places) in positions {
        histories[account] = ledger.history(of: account, at: places)
      }
      return (
        histories, ledger.rejections(at: rejected), withArchive ? ledger.stepArchive : nil,
        ledger.cluster.lastAnnotation
      )
    }
    @Sendable func read() throws -> [DecidedOperation] {
      var (histories, rejections, _, _) = results
      var all = logged
      for place in order.reversed() {
        let sequence = all[place].sequence
        if let brief = all[place].rejection {
          all[place].outcome = .rejected(try rejections?.rejection(at: sequence) ?? brief)
          continue
        }
        all[place].entries = []
        // By account, the entries that no step has taken yet.
        var made: [AccountKey: ArraySlice<Entry>] = [:]
        for (sender, receiver) in moves[place] {
          for account in [sender, receiver] {
            if made[account] == nil {
              made[account] = try histories[account]?.entries(of: sequence)[...]
            }
            guard let entry = made[account]?.popFirst() else { throw DerivedFileProblem.damaged }
            all[place].entries.append(NamedEntry(entry, sender: sender, receiver: receiver))
          }
        }
      }
      return all
    }
    return (read, results.2, results.3)
  }

  /// Returns the accounts of the steps of each operation. `applied` is the places of those that
  /// have any, in the order of the log.
  private func moves(
    of logged: [DecidedOperation], applied: [Int], for purpose: ReadPurpose
  ) async throws(HTTPProblem) -> [[(sender: AccountKey, receiver: AccountKey)]] {
    var moves = [[(sender: AccountKey, receiver: AccountKey)]](repeating: [], count: logged.count)
    var unnamed: [Int] = []
    for place in applied {
      let operation = logged[place].operation
      guard operation.content.references.isEmpty else {
        unnamed.append(place)
        continue
      }
      moves[place] = operation.members.map(\.accounts).filter { $0.count == 2 }.map {
        ($0[0], $0[1])
      }
    }
    do throws(ReadProblem) {
      let steps = try await accounts.steps(at: unnamed.map { logged[$0].sequence }, for: purpose)
      for (place, steps) in zip(unnamed, steps) {
        moves[place] = steps.map { ($0.sender, $0.receiver) }
      }
    } catch { throw HTTPProblem(error) }
    return moves
  }

  /// Gives payments with balancing the amounts that they moved. Precondition: they were applied.
  func withMovedAmounts(_ records: [PaymentRecord]) async throws(HTTPProblem) -> [PaymentRecord] {
    var records = records
    let places = records.indices.filter { !records[$0].isAmountStated }
    let found = try await decided(
      places.map { KnownOutcome(sequence: records[$0].sequence, code: .applied) })
    for (place, decided) in zip(places, found) {
      records[place].amountMinorUnits = decided.entries.first?.entry.minorUnits ?? 0
    }
    return records
  }
}
