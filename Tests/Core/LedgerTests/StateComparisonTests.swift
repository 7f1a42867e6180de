import LedgerRecords
import Bytes
import LedgerModel
import Testing

@testable import Ledger

@Suite struct StateComparisonTests {
  private func fill(_ pair: inout LedgerAndModel, to count: Int = 3000) throws {
    var batches = RandomBatches(seed: 5)
    batches.refers = true
    while pair.model.events.count < count {
      let starts = Int.random(in: 0..<20, using: &batches.random) == 0
      let expiries = pair.passTime(using: &batches.random)
      try pair.apply(try batches.next(countMax: 60) + expiries, startsSegment: starts)
    }
  }

  /// The ledger of a report, with no steps in memory.
  private func report(spilling files: IDFilesInMemory = IDFilesInMemory()) -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 2)
    let log = LoggedRecords()
    pair.log = log
    pair.ledger.readOriginals(from: log)
    pair.ledger.spillSteps(to: files, beyond: 0)
    _ = pair.ledger.keepResults(in: IDFilesInMemory(), isReadable: false)
    return pair
  }

  @Test func `a ledger whose steps are in a file agrees with the model`() throws {
    let files = IDFilesInMemory()
    var pair = report(spilling: files)
    try fill(&pair, to: 20_000)
    try pair.compare()
    let count = pair.ledger.recentStepCount
    // Only the reads of complete files are counted.
    try files.complete(.zero ... .zero)
    #expect(count > 2 * StepTable.fullCount)
    #expect(files.readCount > 100)
  }

  @Test(arguments: [nil, "accounts", "rules", "counts", "holds", "recent", "files", "entries"])
  func `a replay finds each changed part of a saved state`(part: String?) throws {
    var node = LedgerAndModel(seed: 1)
    let log = LoggedRecords()
    let ids = IDFilesInMemory()
    node.log = log
    node.listsEntries = false
    _ = node.ledger.keepResults(in: IDFilesInMemory())
    _ = node.ledger.keep(newest: 100, past: log, ids: ids)
    try fill(&node)
    var saved = try LedgerState(pieces: node.ledger.pieces())
    var files = try ids.ranges().map { ($0, try ids.open($0)) }
    switch part {
    case "accounts": saved.accounts.set(AccountSums(), of: 1)
    case "rules": saved.cluster = ClusterFacts()
    case "counts": saved.counts.applied += 1
    case "holds":
      var facts = saved.steps.parts[0][0]
      facts.usedUnits += 1
      saved.steps.set(facts)
    case "recent": saved.transactions.removeOldest(1)
    case "files":
      // A sound file that lacks the ids of its events.
      let shape = IDFileShape(seed: 1, events: files[0].0, count: 1)
      files[0].1 = try ids.create(shape.events)
      var writer = IDFileWriter(shape, files[0].1)
      var entries = FlatStorage<IDEntry>()
      entries.append(IDEntry(prefix: 7, packed: shape.events.lowerBound.rawValue << 8))
      try writer.write(entries, of: 0..<1)
      _ = try writer.finish()
    case "entries": saved.results.add(Rejection(.insufficientFunds), at: saved.lastSequence)
    default: break
    }
    let comparison = StateComparison(saved, at: .zero, path: "", in: "", ids: files, secret: 9)
    var replay = report()
    comparison.prepare(&replay.ledger)
    try fill(&replay)
    let difference = comparison.difference(from: &replay.ledger)
    #expect(
      part.map { difference?.contains($0) == true } ?? (difference == nil), "\(difference ?? "")")
  }
}
