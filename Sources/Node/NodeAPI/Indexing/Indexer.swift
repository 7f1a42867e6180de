import SQLiteIndex
import LedgerRecords
import Books
import Bytes
import Ledger
import NIOPosix
import Synchronization
import TermIndex

/// Adds windows of the log to the store and to the runs of the search, while the node serves and in
/// a rebuild alike. Each of the two has its own position, and takes only the events that it lacks.
///
/// Its owner makes one call at a time, as ``StoreWriter`` requires.
final class Indexer: Sendable {
  /// The maximum number of referenced operations in memory at once. A group may have 60 KB.
  private static let originalCountMax: Int = 512

  private let store: StoreWriter
  /// Nil if the search is off.
  private let runs: TermIndex?
  private let terms: IndexedTerms
  private let node: any FeedResource
  private let thread: NIOThreadPool
  private let holds: Mutex<RecentHolds> = Mutex(RecentHolds())

  init(
    _ store: StoreWriter, runs: TermIndex?, terms: IndexedTerms, node: any FeedResource,
    thread: NIOThreadPool
  ) {
    self.store = store
    self.runs = runs
    self.terms = terms
    self.node = node
    self.thread = thread
  }

  /// The last event that both the store and the runs have.
  var end: EventSequence { min(store.state.sequence, runs?.end ?? store.state.sequence) }

  /// The event that the next window follows. The store does not wait for runs that are full.
  var position: EventSequence { runs?.isSealDue == true ? store.state.sequence : end }

  /// Returns where a window after an event must end at the latest, so that it is wholly new or
  /// wholly known to the store, and to the runs.
  func limit(after sequence: EventSequence) -> EventSequence {
    [store.state.sequence, runs?.end, runs?.limit(after: sequence)].compactMap(\.self)
      .filter { $0 > sequence }.min() ?? EventSequence(.max)
  }

  /// Adds the window that follows ``position``. Returns whether the store has something to commit.
  func add(_ window: IndexWindow) async throws -> Bool {
    precondition(window.start == position && window.end <= limit(after: position))
    let named: NamedAccounts = try await namedAccounts(of: window)
    let isNewToStore: Bool = window.start == store.state.sequence
    let runs: TermIndex? = window.start == runs?.end && runs?.isSealDue == false ? runs : nil
    let inherited: [[UInt64]?] = runs == nil ? [] : try await inheritedTexts(in: window)
    try await thread.runBelowPayments { [store] in
      store.add(named: named)
      try runs?.add(
        store.terms(of: window, inherited: inherited),
        through: IndexPosition(window.end, mark: window.mark))
      guard isNewToStore else { return }
      try store.addSums(of: window, from: nil)
      try store.addAnnotations(of: window)
      try store.addLabels(of: window)
    }
    guard isNewToStore else { return false }
    let old: BookCalendar = store.state.calendar
    window.update(&store.state.calendar)
    if store.state.calendar.zone != old.zone { try await redate(from: old, at: window.end) }
    store.state.sequence = window.end
    store.state.mark = window.mark
    return window.hasChanges
  }

  /// Moves the events of the days that were open, after the offsets have changed at an event.
  private func redate(from old: BookCalendar, at sequence: EventSequence) async throws {
    let times: LedgerTimes? = try await node.withLedger(isLong: false) { $0.times }
    let start: Int64? = old.closings.last.map { ($0.through + -1).start }
    let events = try await node.readFiles(for: .longRead) { _ in
      try times?.events(from: start, to: nil)
    }
    store.state.redated = sequence
    guard var after = events.map({ EventSequence($0.lowerBound.rawValue - 1) }) else { return }
    while after < sequence {
      let window: IndexWindow = try await IndexWindow.read(
        after: after, limit: sequence, through: node.publishedEnd(), terms: terms, from: node,
        queue: nil)
      guard window.end > after else { throw ReadProblem.busy(retryAfterSeconds: 1) }
      let named: NamedAccounts = try await namedAccounts(of: window)
      try await thread.runBelowPayments { [store] in
        store.add(named: named)
        try store.addSums(of: window, from: old)
      }
      after = window.end
    }
  }

  private typealias NamedAccounts = [(number: Int, key: AccountKey)]

  /// Returns the window's accounts that the store does not know.
  private func namedAccounts(of window: IndexWindow) async throws -> NamedAccounts {
    guard window.firstOperation != nil else { return [] }
    let unnamed: [Int] = try await thread.runBelowPayments { [store] in
      try store.unnamedAccounts(of: window)
    }
    guard !unnamed.isEmpty else { return [] }
    return try await node.withLedger(isLong: unnamed.count > 128) { ledger in
      unnamed.compactMap { number in ledger.account(numbered: number).map { (number, $0) } }
    }
  }

  /// For each leg, the hashes of the texts that it takes from the referenced hold or payment.
  private func inheritedTexts(in window: IndexWindow) async throws -> [[UInt64]?] {
    guard window.firstOperation != nil else { return [] }
    var texts: [[UInt64]?] = try await thread.runBelowPayments {
      self.holds.withLock { $0.texts(in: window) }
    }
    let missing: [Int] = texts.indices.filter { texts[$0] == nil }
    for start in stride(from: 0, to: missing.count, by: Self.originalCountMax) {
      let places: ArraySlice<Int> = missing[start...].prefix(Self.originalCountMax)
      let names: [StepName] = places.map(window.name)
      let originals: Originals = try await node.originals(names, for: .longRead)
      let found: [[UInt64]] = try await thread.runBelowPayments { [terms] in
        names.map { name in
          var hashes: [UInt64] = []
          for source in originals.sources(of: name, for: nil) {
            SearchTerm.forEachText(of: source) { if terms.has($0) { hashes.append($0.hash) } }
          }
          return hashes
        }
      }
      for (place, hashes) in zip(places, found) { texts[place] = hashes }
    }
    return texts
  }
}
