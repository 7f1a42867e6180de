package import LedgerRecords
import Bytes

/// The accounts of one currency with a prefix, and what their entries add up to.
package struct AccountTotal: Hashable, Sendable {
  package let currency: Currency
  /// The number of accounts.
  package fileprivate(set) var accountCount = 0
  /// The combined sums of these accounts.
  package fileprivate(set) var sums = AccountSums()
}

/// A name that continues a prefix up to the next `/`, or to its end.
package struct AccountBranch: Hashable, Sendable {
  /// The branch's full name, including the prefix.
  package let name: [UInt8]
  /// Whether the branch stands for the accounts with exactly this name, and not for all that begin
  /// with it.
  package let isAccount: Bool
  /// The branch's totals, one for each currency.
  package fileprivate(set) var totals: [AccountTotal] = []

  init(_ account: some Collection<UInt8>, prefixCount: Int) {
    let slash = account.dropFirst(prefixCount).firstIndex(of: UInt8(ascii: "/"))
    name = slash.map { Array(account[...$0]) } ?? Array(account)
    isAccount = slash == nil
  }

  func has(_ account: some Collection<UInt8>) -> Bool {
    account.starts(with: name) && (!isAccount || account.count == name.count)
  }

  fileprivate mutating func add(_ sums: AccountSums, _ currency: Currency) {
    let place = partition(totals.count) { totals[$0].currency < currency }
    if place == totals.count || totals[place].currency != currency {
      totals.insert(AccountTotal(currency: currency), at: place)
    }
    totals[place].accountCount += 1
    totals[place].sums.add(sums)
  }
}

/// These methods read accounts.
extension LedgerState {
  /// Returns the state of an account, or nil if it does not exist.
  package func state(of key: AccountKey) -> AccountState? {
    accounts.find(key.name, key.currency).map { shownState($0) }
  }

  /// Returns an account's state for readers, who only have to advance its allowances to their day.
  private func shownState(_ number: Int) -> AccountState {
    var state: AccountState = accounts.state(number)
    let eras: EraStarts = cluster.eras
    state.allowances?.update { $0.catchUp(with: eras) }
    return state
  }

  /// Returns an entry with the accounts of its step, or nil if only its record names them.
  package func named(_ entry: Entry) -> NamedEntry? {
    guard let step = entry.step, max(step.sender, step.receiver) < accounts.count else {
      return nil
    }
    return NamedEntry(
      entry, sender: accounts.key(step.sender), receiver: accounts.key(step.receiver))
  }

  /// Returns the currencies in which an account with this name exists, in ascending order.
  package func currencies(of name: [UInt8]) -> [Currency] {
    currencies.filter { accounts.find(name, $0) != nil }
  }

  /// Returns up to `limit` accounts in one of the ranges that follow `cursor`, in ascending
  /// order, that pass the filter. `next` is the cursor for the rest, or nil at the end.
  ///
  /// Looks at `visitedCountMax` accounts at most, so a page may be short. Precondition: the
  /// ranges ascend, and do not overlap. See ``arrangeAccounts(atMost:)``.
  package mutating func accounts(
    in ranges: [NameRange], filter: AccountFilter, after cursor: AccountKey?, limit: Int,
    visitedCountMax: Int = 100_000
  ) -> (accounts: [(key: AccountKey, state: AccountState)], next: AccountKey?) {
    assert(ranges == NameRange.merged(ranges), "the ranges must be sorted and must not overlap")
    _ = accounts.arrange(atMost: .max)
    var page: [(key: AccountKey, state: AccountState)] = []
    var visitedCount = 0
    var last = 0
    var next = AccountKey?.none
    for range in ranges where next == nil {
      accounts.visitInOrder { number in
        let key = accounts.key(number)
        return key.name.lexicographicallyPrecedes(range.start) || cursor.map { key <= $0 } ?? false
      } _: { number in
        guard range.contains(accounts.name(number)) else { return false }
        let isWanted = filter.passes(
          accounts.name(number), accounts.currency(number), accounts.stateWithoutAllowance(number))
        if isWanted && page.count == limit || visitedCount == visitedCountMax {
          next = accounts.key(last)
          return false
        }
        if isWanted { page.append((accounts.key(number), shownState(number))) }
        (visitedCount, last) = (visitedCount + 1, number)
        return true
      }
    }
    return (page, next)
  }

  /// Returns up to `limit` accounts with one of the names that follow `cursor`, in ascending order,
  /// that pass the filter. `next` is the cursor for the rest, or nil at the end. Returns nil if
  /// there are too many currencies to try each, and the names must be read as ranges.
  package func accounts(
    named names: Set<[UInt8]>, filter: AccountFilter, after cursor: AccountKey?, limit: Int
  ) -> (accounts: [(key: AccountKey, state: AccountState)], next: AccountKey?)? {
    var page: [(key: AccountKey, state: AccountState)] = []
    let candidates: [Currency] = filter.currency.map { [$0] } ?? currencies
    guard candidates.count <= 32 else { return nil }
    for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
      for currency in candidates {
        let key = AccountKey(name: name, currency: currency)
        guard cursor.map({ $0 < key }) ?? true, let state = state(of: key),
          filter.passes(key, state)
        else { continue }
        guard page.count < limit else { return (page, page.last?.key) }
        page.append((key, state))
      }
    }
    return (page, nil)
  }

  /// Returns the totals of all accounts, by currency.
  package func totals() -> [AccountTotal] { totals(of: 0..<accounts.count) }

  /// Returns the totals of the accounts in the ranges that match the pattern, by currency. The
  /// work grows with the number of accounts in the ranges.
  ///
  /// Precondition: the ranges do not overlap. Unless they have all names, see
  /// ``arrangeAccounts(atMost:)``.
  package mutating func totals(in ranges: [NameRange], pattern: AccountPattern?) -> [AccountTotal] {
    if ranges != [.all], let numbers = fewAccounts(in: ranges) {
      return totals(of: numbers) { pattern?.matches($0) ?? true }
    }
    return totals(of: 0..<accounts.count) { name in
      ranges.contains { $0.contains(name) } && pattern?.matches(name) ?? true
    }
  }

  /// Returns the numbers of the accounts in one of the ranges, or nil if they are more than an
  /// eighth of the ledger. It is then faster to read all accounts in memory order.
  private mutating func fewAccounts(in ranges: [NameRange]) -> [Int]? {
    _ = accounts.arrange(atMost: .max)
    let countMax: Int = accounts.count / 8
    var numbers: [Int] = []
    for range in ranges {
      accounts.visitInOrder {
        accounts.name($0).lexicographicallyPrecedes(range.start)
      } _: { number in
        guard numbers.count <= countMax, range.contains(accounts.name(number)) else {
          return false
        }
        numbers.append(number)
        return true
      }
    }
    return numbers.count <= countMax ? numbers : nil
  }

  private func totals(
    of numbers: some Sequence<Int>,
    where isWanted: (UnsafeBufferPointer<UInt8>) -> Bool = { _ in true }
  ) -> [AccountTotal] {
    var totals = currencies.map { AccountTotal(currency: $0) }
    for number in numbers where isWanted(accounts.name(number)) {
      let currency = accounts.currency(number)
      let place = partition(totals.count) { totals[$0].currency < currency }
      guard place < totals.count else { continue }
      totals[place].accountCount += 1
      totals[place].sums.add(accounts.stateWithoutAllowance(number).sums)
    }
    return totals.filter { $0.accountCount > 0 }
  }

  /// Returns up to `limit` branches of `prefix` that follow `cursor`, in ascending order. `next` is
  /// the cursor for the rest, or nil at the end. Reads all accounts if the branches have many.
  ///
  /// Only accounts in `allowed` count. Precondition: these ranges begin with `prefix`, ascend,
  /// and do not overlap. See ``arrangeAccounts(atMost:)``.
  package mutating func branches(
    of prefix: [UInt8], within allowed: [NameRange], after cursor: [UInt8]?, limit: Int,
    visitedCountMax: Int = 10_000
  ) -> (branches: [AccountBranch], next: [UInt8]?) {
    _ = accounts.arrange(atMost: .max)
    var branches: [AccountBranch] = []
    var passed = cursor.map { AccountBranch($0, prefixCount: prefix.count) }
    func visit(_ range: NameRange, after passed: AccountBranch?, _ body: (Int) -> Bool) {
      accounts.visitInOrder { number in
        let name = accounts.name(number)
        return name.lexicographicallyPrecedes(range.start)
          || passed.map { name.lexicographicallyPrecedes($0.name) || $0.has(name) } ?? false
      } _: {
        range.contains(accounts.name($0)) && body($0)
      }
    }
    for range in allowed {
      while branches.count <= limit {
        var found: AccountBranch?
        visit(range, after: passed) { number in
          found = AccountBranch(accounts.name(number), prefixCount: prefix.count)
          return false
        }
        guard let found else { break }
        branches.append(found)
        passed = found
      }
    }
    let next = branches.count > limit ? branches[limit - 1].name : nil
    let empty = Array(branches.prefix(limit))
    branches = empty
    /// Adds an account to its branch, if that is on the page.
    func add(_ number: Int) -> Bool {
      let name = accounts.name(number)
      let place = partition(empty.count) { !name.lexicographicallyPrecedes(empty[$0].name) } - 1
      guard place >= 0, empty[place].has(name) else { return false }
      branches[place].add(accounts.stateWithoutAllowance(number).sums, accounts.currency(number))
      return true
    }
    var visitedCount = 0
    for range in allowed {
      visit(range, after: cursor.map { AccountBranch($0, prefixCount: prefix.count) }) { number in
        visitedCount += 1
        return visitedCount <= visitedCountMax && add(number)
      }
    }
    guard visitedCount > visitedCountMax else { return (branches, next) }
    // Visit the accounts in memory order, which is many times faster than name order.
    branches = empty
    for number in 0..<accounts.count
    where allowed.contains(where: { $0.contains(accounts.name(number)) }) {
      _ = add(number)
    }
    return (branches, next)
  }

  /// The number of logged operations by type and outcome, since this ledger was created or loaded.
  package var operationsByOutcome: [(type: String, code: OutcomeCode, count: UInt64)] {
    EventKind.operationTypes.flatMap { type in
      let kinds = EventKind.allCases.filter { $0.type.name == type.name }
      return OutcomeCode.allCases.compactMap { code in
        let count = kinds.reduce(0) { $0 + operationCounts[$1, code] }
        return count > 0 || code == .applied ? (type.name, code, count) : nil
      }
    }
  }
}
