package import LedgerRecords
import Bytes

/// Lists the accounts and operations that a dry run needs. It is prepared on another thread, so the
/// ledger only has to copy them.
package struct DryRunPlan: Sendable {
  /// The maximum number of steps that the originals of one dry run have together: a full list of
  /// full groups.
  package static let stepCountMax = SubmittedRecords.countMax * GroupOperation.memberCountMax

  let operations: [ClientOperation]
  let fingerprints: [UInt64]
  /// The references of all operations, each once.
  package let references: [OperationReference]
  /// The originals that existed when ``take(_:)`` was called, without their steps.
  private(set) var originals: [TransactionKey: Original] = [:]
  private var names: Set<AccountKey>
  private var numbers: [Int] = []

  /// Creates a plan without originals.
  package init(_ operations: [ClientOperation]) {
    self.operations = operations
    fingerprints = operations.map(\.fingerprint)
    references = Array(
      Set(
        operations.lazy.flatMap(\.content.references).map {
          OperationReference(name: StepName($0.id), mayBePayment: $0.mayBePayment)
        }))
    names = Set(operations.lazy.flatMap(\.content.accounts))
  }

  /// Adds the originals that a search finds, and their accounts. Reads files. Returns false if they
  /// have more than ``stepCountMax`` steps.
  package mutating func take(_ search: OriginalSearch) throws(TransactionHistoryError) -> Bool {
    let found = try search.run(stepCountMax: Self.stepCountMax)
    let steps = found.values.lazy.flatMap(\.steps)
    guard steps.count <= Self.stepCountMax else { return false }
    numbers = Set(steps.flatMap { [$0.sender, $0.receiver] }).sorted()
    names.formUnion(found.values.lazy.flatMap { $0.payment?.accounts ?? [] })
    originals = found.mapValues {
      Original(sequence: $0.sequence, payment: $0.payment, fingerprint: $0.fingerprint)
    }
    return true
  }

  /// The number of the ids and accounts that the ledger looks up for the plan.
  package var lookupCount: Int { operations.count + names.count + numbers.count }

  /// Copies what the operations can touch, as it is now. Spending limits follow `now`, which is
  /// a corrected time in nanoseconds since 1970.
  package func excerpt(of ledger: borrowing LedgerState, at now: Int64) -> LedgerExcerpt {
    var accounts: [LedgerExcerpt.Account] = []
    accounts.reserveCapacity(names.count + numbers.count)
    for key in names {
      if let number = ledger.accounts.find(key.name, key.currency) {
        accounts.append((number, key, ledger.accounts.state(number)))
      } else if let other = ledger.accounts.opened(named: key.name) {
        accounts.append((other, ledger.accounts.key(other), ledger.accounts.state(other)))
      }
    }
    for number in numbers {
      accounts.append((number, ledger.accounts.key(number), ledger.accounts.state(number)))
    }
    var ids: [FromMemory<Precheck>] = []
    for (operation, fingerprint) in zip(operations, fingerprints) {
      ids.append(ledger.recallPrecheck(operation.id, fingerprint: fingerprint))
    }
    return LedgerExcerpt(
      accounts: accounts, ids: ids, steps: originals.isEmpty ? nil : ledger.stepArchive,
      currencies: ledger.currencyList, turnovers: ledger.turnovers, cluster: ledger.cluster,
      time: BatchTime(corrected: now, proven: ledger.batchTime.proven),
      lastSequence: ledger.lastSequence, accountCount: ledger.accounts.count,
      openHoldCount: ledger.steps.openHoldCount, seed: ledger.transactions.seed)
  }
}

/// The part of a ledger that a ``DryRunPlan`` asks for, as of one moment.
package struct LedgerExcerpt: Sendable {
  typealias Account = (number: Int, key: AccountKey, state: AccountState)

  /// The copied accounts, which may contain duplicates.
  let accounts: [Account]
  /// The result of looking up each operation's id.
  let ids: [FromMemory<Precheck>]
  /// The steps of the referenced operations, or nil if none are referenced.
  let steps: StepArchive?
  let currencies: CurrencyList
  let turnovers: [Currency: Int128]
  let cluster: ClusterFacts
  let time: BatchTime
  let lastSequence: EventSequence
  let accountCount, openHoldCount: Int
  let seed: UInt64
}

extension LedgerState {
  /// Creates a ledger with only the accounts of an excerpt, and with the steps of these events,
  /// which must be in ascending order. Reads files.
  init(_ excerpt: LedgerExcerpt, stepsOf events: [EventSequence]) throws(TransactionHistoryError) {
    self.init(seed: excerpt.seed)
    cluster = excerpt.cluster
    batchTime = excerpt.time
    lastSequence = excerpt.lastSequence
    currencyList = excerpt.currencies
    turnovers = excerpt.turnovers
    var numbers: [Int: UInt32] = [:]
    for (number, key, state) in excerpt.accounts where numbers[number] == nil {
      numbers[number] = UInt32(accounts.open(key, state))
    }
    func renumbered(_ number: Int) -> UInt32 {
      guard let own = numbers[number] else { preconditionFailure("a step keeps its accounts") }
      return own
    }
    for event in events {
      for facts in try excerpt.steps?.facts(of: event) ?? [] {
        steps.set(facts.renumbered(renumbered))
        if let shares = excerpt.steps?.shares(of: facts.id) { steps.shares[facts.id] = shares }
      }
    }
    hidden.accountCount = excerpt.accountCount - accounts.count
    hidden.openHoldCount = excerpt.openHoldCount - steps.openHoldCount
  }
}
