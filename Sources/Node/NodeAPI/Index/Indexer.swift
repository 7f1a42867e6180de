import Books
import Bytes
import Ledger
import NIOPosix
import Synchronization

/// Adds windows of the log to the store, while the node serves and in a rebuild alike.
///
/// Its owner makes one call at a time, as ``StoreWriter`` requires.
final class Indexer: Sendable {
  /// Most referenced operations in memory at once. A group may have 60 KB.
  private static let originalCountMax: Int = 512
  private static let rejected: UInt64 = SearchTerm.rejected.hash

  private let store: StoreWriter
  private let terms: IndexedTerms
  private let node: any FeedResource
  private let thread: NIOThreadPool
  private let holds: Mutex<RecentHolds> = Mutex(RecentHolds())

  init(_ store: StoreWriter, terms: IndexedTerms, node: any FeedResource, thread: NIOThreadPool) {
    (self.store, self.terms, self.node, self.thread) = (store, terms, node, thread)
  }

  func add(_ window: IndexWindow) async throws {
    try await addSums(of: window)
    if terms.isOn { try await addTerms(of: window) }
    let old: BookCalendar = store.state.calendar
    if let zone = window.zone { store.state.calendar.zone = zone }
    if let (place, last) = window.decoded.last, window.operations[place].outcome == .applied {
      store.state.calendar.take(last, at: window.end, time: window.operations[place].time)
    }
    if store.state.calendar.zone != old.zone { try await redate(from: old, at: window.end) }
    (store.state.sequence, store.state.mark) = (window.end, window.mark)
  }

  /// Moves the events of the days that were open, after the offsets have changed at an event.
  private func redate(from old: BookCalendar, at sequence: EventSequence) async throws {
    let times: LedgerTimes? = try await node.withLedger(isLong: false) { $0.times }
    let start: Int64? = old.closings.last.map { ($0.through + -1).start }
    let events = try await node.readFiles(isLong: true) { _ in
      try times?.events(from: start, to: nil)
    }
    store.state.redated = sequence
    guard var after = events.map({ EventSequence($0.lowerBound.rawValue - 1) }) else { return }
    while after < sequence {
      let window: IndexWindow = try await IndexWindow.read(
        after: after, through: node.publishedEnd(), terms: terms, from: node)
      guard window.end > after else { throw ReadProblem.busy(retryAfterSeconds: 1) }
      precondition(window.end <= sequence, "a window ends where the calendar changes")
      try await addSums(of: window, from: old)
      after = window.end
    }
  }

  /// With `old`, it moves the operations from their days in that calendar.
  private func addSums(of window: IndexWindow, from old: BookCalendar? = nil) async throws {
    guard !window.operations.isEmpty else { return }
    let unnamed: [Entry] = try await thread.runBelowPayments { [store] in
      try store.makeRoom()
      return window.steps.filter { store.accounts.slots(of: $0) == nil }
    }
    let named: [NamedEntry] =
      unnamed.isEmpty
      ? []
      : try await node.withLedger(isLong: unnamed.count > 64) { ledger in
        unnamed.compactMap { ledger.named($0) }
      }
    try await thread.runBelowPayments { [store] in
      for step in named { store.accounts.add(step) }
      let calendar: BookCalendar = store.state.calendar
      for one in window.operations where one.outcome == .applied {
        let day: Day = one.valueDate ?? calendar.day(of: one.sequence, time: one.time)
        let oldDay: Day? = old.map { one.valueDate ?? $0.day(of: one.sequence, time: one.time) }
        guard day != oldDay else { continue }
        let displaced: EventSequence? =
          usualTimes(of: day..<day + 1).contains(one.time) ? nil : one.sequence
        func add(_ units: Int128, _ slots: (Int, Int)) {
          // Readers check the day of an event, so it may stay listed under an earlier one.
          if let oldDay { store.add(-units, between: slots, on: oldDay, displaced: nil) }
          store.add(units, between: slots, on: day, displaced: displaced)
        }
        if let plain = one.plain {
          let records: [UInt8] = window.batches[one.batch]
          let sender: Int = store.accounts.slot(plain.sender.range, in: records, plain.currency)
          let receiver: Int = store.accounts.slot(plain.receiver.range, in: records, plain.currency)
          add(Int128(plain.units), (sender, receiver))
        }
        for place in one.steps where window.steps[place].type.movesMoney {
          guard let slots = store.accounts.slots(of: window.steps[place]) else {
            throw ReadProblem.resultsUnreadable
          }
          add(window.steps[place].minorUnits, slots)
        }
      }
    }
  }

  private func addTerms(of window: IndexWindow) async throws {
    guard !window.operations.isEmpty else { return }
    let inherited: [[UInt64]?] = try await inheritedTexts(in: window)
    try await thread.runBelowPayments { [store] in
      var rows: TermRows = TermRows()
      let hashes: [UInt64] = window.hashes
      for one in window.operations where one.outcome != .retry {
        rows.begin(one.sequence)
        for place in one.terms { rows.add(hashes[place]) }
        if one.outcome == .rejected { rows.add(Self.rejected) }
        for leg in one.legs { for hash in inherited[leg] ?? [] { rows.add(hash) } }
        // The records of captures, voids and refunds do not name their accounts.
        for place in one.steps where ![.payment, .hold].contains(window.steps[place].type) {
          guard let (sender, receiver) = store.accounts.slots(of: window.steps[place]) else {
            throw ReadProblem.resultsUnreadable
          }
          rows.add(store.accounts.terms[sender].name)
          rows.add(store.accounts.terms[receiver].name)
          rows.add(store.accounts.terms[sender].currency)
        }
      }
      try store.add(rows)
      for (place, operation) in window.decoded where window.operations[place].outcome == .applied {
        try store.addLabels(of: operation)
      }
    }
  }

  /// For each leg, the hashes of the texts that it takes from the referenced hold or payment.
  private func inheritedTexts(in window: IndexWindow) async throws -> [[UInt64]?] {
    guard !window.legs.isEmpty else { return [] }
    var texts: [[UInt64]?] = try await thread.runBelowPayments {
      self.holds.withLock { $0.texts(in: window) }
    }
    let missing: [Int] = texts.indices.filter { texts[$0] == nil }
    for start in stride(from: 0, to: missing.count, by: Self.originalCountMax) {
      let places: ArraySlice<Int> = missing[start...].prefix(Self.originalCountMax)
      let names: [StepName] = places.map { window.legs[$0].name }
      let originals: Originals = try await node.originals(names, known: [])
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

/// The hashes of the texts of open holds, so that most captures need not read them again.
private struct RecentHolds {
  /// Most holds in each of the two generations.
  private static let holdCountMax: Int = 32_768

  private var recentHolds: [StepName: [UInt64]] = [:]
  private var olderHolds: [StepName: [UInt64]] = [:]

  /// Remembers the window's holds. Returns the hashes that each leg inherits, or nil where the
  /// referenced operation must be read.
  mutating func texts(in window: IndexWindow) -> [[UInt64]?] {
    var texts: [[UInt64]?] = Array(repeating: [], count: window.legs.count)
    let hashes: [UInt64] = window.hashes
    for one in window.operations where one.outcome == .applied {
      for place in one.legs {
        let name: StepName = window.legs[place].name
        switch window.legs[place].role {
        case .hold(let own):
          if recentHolds.count >= Self.holdCountMax {
            olderHolds = exchange(&recentHolds, with: [:])
          }
          recentHolds[name] = own.map { hashes[$0] } + one.groupTexts.map { hashes[$0] }
        case .reference(let endsHold):
          texts[place] =
            (endsHold ? recentHolds.removeValue(forKey: name) : recentHolds[name])
            ?? olderHolds[name]
        }
      }
    }
    return texts
  }
}
