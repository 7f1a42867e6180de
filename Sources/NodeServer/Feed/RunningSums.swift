import Bytes
import Ledger

/// The sums of some accounts after one event. A reader of the feed adds each step to them, so it
/// searches the results only for the first entry of an account.
struct RunningSums: Sendable {
  /// Most accounts, about 25 MB. Beyond them it begins anew.
  private static let accountCountMax = 1 << 17

  /// The last event that the sums include.
  var sequence: EventSequence
  private var places: [AccountKey: Int] = [:]
  /// Nil until the account's first entry was read.
  private var sums: [AccountSums?] = []

  /// No accounts.
  init(after sequence: EventSequence) { self.sequence = sequence }

  /// How the next events concern the accounts.
  struct Plan: Sendable {
    /// For the sender and the receiver of each step: its place in the sums; nil if it has none.
    fileprivate var places: [Int?] = []
    /// The accounts that are new, each with the event from which on its sums are needed.
    fileprivate(set) var missing: [(account: AccountKey, first: EventSequence)] = []
  }

  /// Makes room for the accounts whose entries `reader` sees in the events that pass.
  mutating func plan(
    _ events: ArraySlice<FeedEvent>, passing: [Bool], for reader: RequestParty
  ) -> Plan {
    if sums.count > Self.accountCountMax { self = RunningSums(after: sequence) }
    var plan = Plan()
    plan.places.reserveCapacity(2 * events.count)
    func add(_ account: AccountKey, of event: FeedEvent, passes: Bool) {
      var place = places.isEmpty ? nil : places[account]
      if place == nil, passes, reader.covers(account.name) {
        (place, places[account]) = (sums.count, sums.count)
        sums.append(nil)
        plan.missing.append((account, event.logged.sequence))
      }
      plan.places.append(place)
    }
    for (event, passes) in zip(events, passing) {
      for step in event.steps {
        add(step.sender, of: event, passes: passes)
        add(step.receiver, of: event, passes: passes)
      }
    }
    return plan
  }

  /// Reads the sums of the missing accounts from their histories, which are in the same order.
  mutating func fill(_ plan: Plan, from histories: [AccountHistory?]) throws(DerivedFileProblem) {
    for (offset, missing) in plan.missing.enumerated() {
      var history = histories[offset]
      guard let first = try history?.entries(of: missing.first).first else { throw .damaged }
      sums[sums.count - plan.missing.count + offset] = first.sumsBefore
    }
  }

  /// Adds the steps of the next event, and returns its entries. Those of unknown accounts have sums
  /// that mean nothing. `offset`: the number of entries of the plan before this event.
  mutating func take(_ event: FeedEvent, of plan: Plan, at offset: inout Int) -> [NamedEntry] {
    var entries: [NamedEntry] = []
    entries.reserveCapacity(2 * event.steps.count)
    for step in event.steps {
      for _ in 0..<2 {
        let place = plan.places[offset]
        let entry = step.entry.repeated(
          on: offset & 1 == 0 ? .debit : .credit, after: place.flatMap { sums[$0] } ?? AccountSums()
        )
        if let place { sums[place] = entry.sums }
        entries.append(NamedEntry(entry, sender: step.sender, receiver: step.receiver))
        offset += 1
      }
    }
    return entries
  }
}
