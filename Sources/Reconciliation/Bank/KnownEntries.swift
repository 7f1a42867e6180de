import LedgerRecords
import PaymentFiles

/// The entries of the statements so far, to find those that a further one has again. Banks repeat
/// their references, and write other texts in other downloads, so days and amounts mostly decide.
struct KnownEntries {
  /// Where an entry came from.
  private struct Source: Hashable {
    let format: ReadStatement.Format
    let hasReference: Bool
  }

  private struct Key: Hashable {
    enum Kind: Hashable {
      case exact(identity: String)
      case booked(Source)
      case valued
    }

    let day: Day
    let amount: BankAmount
    let kind: Kind
  }

  private var places: [Key: [Int]] = [:]
  private var sources: [Source] = []

  /// `place`: its number among all entries.
  mutating func add(_ entry: BankEntry, at place: Int, of statement: ReadStatement) {
    let source = Source(format: statement.format, hasReference: !entry.bankReference.isEmpty)
    if !sources.contains(source) { sources.append(source) }
    var keys = [
      Self.key(entry, .exact(identity: entry.identity)), Self.key(entry, .booked(source)),
    ]
    if !statement.isInterim { keys.append(Self.key(entry, .valued)) }
    for key in keys { places[key, default: []].append(place) }
  }

  private static func key(_ entry: BankEntry, _ kind: Key.Kind) -> Key {
    Key(
      day: kind == .valued ? entry.valueDate ?? entry.date : entry.date, amount: entry.amount,
      kind: kind)
  }

  /// For each booked entry of a statement, the place of the same one. `isContinuing`: it opens with
  /// the balance that the earlier ones close with.
  func twins(of booked: [BankEntry], in statement: ReadStatement, isContinuing: Bool) -> [Int?] {
    var (passed, used) = ([Key: Int](), Set<Int>())
    func take(_ key: Key) -> Int? {
      guard let all = places[key] else { return nil }
      let next = all[passed[key, default: 0]...].firstIndex { used.insert($0).inserted }
      passed[key] = next.map { $0 + 1 } ?? all.count
      return next.map { all[$0] }
    }
    var found = booked.map { take(Self.key($0, .exact(identity: $0.identity))) }
    guard !isContinuing else {
      // It then repeats only what adds up to nothing.
      let shared = zip(booked, found).reduce(BankAmount.zero) {
        $1.1 == nil ? $0 : $0 + $1.0.amount
      }
      return shared == .zero ? found : found.map { _ in nil }
    }
    for (place, entry) in booked.enumerated() where found[place] == nil {
      // Without a balance to confirm it, two notifications differ, and so do two references.
      let alike = sources.filter { source in
        source.format != statement.format || statement.closing != nil
          || !statement.isInterim && (!source.hasReference || entry.bankReference.isEmpty)
      }
      for kind in alike.map(Key.Kind.booked) + (statement.isInterim ? [.valued] : []) {
        found[place] = found[place] ?? take(Self.key(entry, kind))
      }
    }
    return found
  }
}
