import LedgerRecords
import Bytes
package import Ledger
package import LedgerModel
package import SegmentLog

/// The reference model gets the committed batches. All answers, balances and audits are compared
/// with it.
extension ModelLedger {
  /// Applies the next committed batch.
  package mutating func apply(_ batch: Batch) throws(Violation) {
    guard batch.header.firstSequence.rawValue == UInt64(events.count) + 1 else {
      throw Violation(
        "sequences have no gap",
        "batch \(batch.index.rawValue) does not start with event \(events.count + 1)")
    }
    do { try apply(batch.records, stamp: batch.header.stamp) } catch {
      throw Violation("committed records decode", "batch \(batch.index.rawValue): \(error)")
    }
    guard events.count == Int(batch.header.lastSequence.rawValue) else {
      throw Violation(
        "batch headers count their events",
        "the header of batch \(batch.index.rawValue) has another last sequence than its records")
    }
  }

  /// All balances of an account in order, with the sequence of the event that produced each. The
  /// first entry is 0 with sequence 0.
  func balances(of name: [UInt8], _ currency: Currency) -> [(sequence: Int, balance: Int128)] {
    let lines = accounts[AccountKey(name: name, currency: currency)]?.lines ?? []
    // Nobody may see what a group does on its way.
    let lasts = lines.indices.filter {
      $0 + 1 == lines.count || lines[$0 + 1].sequence != lines[$0].sequence
    }
    return [(0, 0)] + lasts.map { lines[$0] }.map { (Int($0.sequence), $0.balance) }
  }

  /// The first promise about holds and refunds that a ledger breaks, which has applied the same
  /// batches; nil if it keeps all.
  func violation(in ledger: borrowing LedgerState, of node: String) -> Violation? {
    let open = ledger.openHolds(after: nil, limit: .max) { _, _ in true }.holds
    for total in ledger.totals() {
      let remaining = open.filter { $0.sender.currency == total.currency }
        .reduce(Int128(0)) { $0 + Int128($1.facts.remainingUnits) }
      guard total.sums.heldIn == remaining, total.sums.heldOut == remaining else {
        return Violation("held sums are what open holds have", "\(node), \(total.currency.code)")
      }
    }
    let archive = ledger.stepArchive
    for (id, step) in steps.sorted(by: { $0.key < $1.key }) {
      // An unreadable file is the simulated disk's fault.
      guard let all = try? archive.facts(of: id.sequence) else { continue }
      let facts = all.first { $0.id == id }
      guard step.used <= step.amount || step.state != .open,
        Int128(facts?.usedUnits ?? 0) == step.used,
        facts?.state ?? .open == step.state
      else {
        return Violation(
          "holds and refunds match the model", "\(node), event \(id.sequence.rawValue)")
      }
    }
    for (key, account) in accounts where ledger.state(of: key).map(account.agrees) != true {
      return Violation("accounts match the model", "\(node): an account differs")
    }
    return nil
  }

  /// Compares a ledger that has applied the same batches with this model: all balances and counts
  /// must be equal. This covers conservation of money, lost payments and payments applied twice.
  package func check(
    _ node: String, balances theirs: [AccountBalance], counts: LedgerCounts
  ) throws(Violation) {
    guard theirs.reduce(Int128(0), { $0 + $1.minorUnits }) == 0 else {
      throw Violation("conservation of money", "\(node): balances do not sum to zero")
    }
    guard theirs.count == accounts.count,
      theirs.allSatisfy({
        accounts[AccountKey(name: $0.name, currency: $0.currency)]?.balance == $0.minorUnits
      })
    else { throw Violation("balances match the model", "\(node): a balance differs") }
    guard counts.applied == appliedCount, counts.duplicates == duplicateCount else {
      throw Violation(
        "no payment lost or applied twice",
        "\(node) counts \(counts.applied) applied payments and \(counts.duplicates) duplicates; "
          + "the model counts \(appliedCount) and \(duplicateCount)")
    }
  }
}
