import Bytes
import PlainText
import SegmentLog

extension VerifyReport {
  /// What is wrong with which node, and which nodes have no fault, as clauses.
  var findings: String {
    let faulty = nodes.filter { $0.fault != nil }
    let names = Set(faulty.map(\.label))
    var clauses = faulty.compactMap(clause)
    let forks = divergences.filter { $0.kind == .fault }
    clauses += forks.filter { !names.contains($0.label) && !names.contains($0.reference) }.map {
      "\($0.label) differs from \($0.reference) at batch \($0.index.rawValue)"
    }
    clauses += unreached.map { "all logs end before the batch that \($0.path) covers" }
    clauses += equivocations.map(\.sentence)
    clauses += checkpoints.damaged.map { "corrupted evidence: \($0)" }
    if let rest = faultless(besides: names.union(forks.flatMap { [$0.label, $0.reference] })) {
      clauses.append(rest)
    }
    return clauses.joined(separator: "; ")
  }

  /// What is wrong with a node; nil if nothing is.
  private func clause(_ node: NodeVerification) -> String? {
    guard let fault = node.fault else { return nil }
    if [node.backupFault, node.originals?.fault, node.log?.resultsFault].contains(fault) {
      return "\(fault.path): \(fault.reason)"
    }
    let isJournal = fault == node.journal?.fault
    let name = isJournal ? "the journal of \(node.label)" : node.label
    guard let log = isJournal ? node.journal : node.log, !fault.isCut else {
      return "\(name) is truncated: \(fault.reason)"
    }
    // A damaged checkpoint says nothing about the log.
    guard fault.path.hasPrefix(log.directory) else { return "\(fault.path): \(fault.reason)" }
    // A log that was read to its end is whole in itself, and differs from what was signed.
    guard log.isStopped || log.invalidEnd?.isAt(fault) == true else {
      return "\(name) was changed: \(fault.reason)"
    }
    return "\(name) was changed or corrupted in batch \(fault.index.rawValue)"
      + (log.isStopped ? ", and not checked after it" : "")
  }

  /// The nodes without a fault, and whether they agree; nil if there are none.
  private func faultless(besides faulty: Set<String>) -> String? {
    let copies = Set(twins.map(\.label))
    let whole = nodes.filter { node in
      !faulty.contains(node.label) && !copies.contains(node.label) && node.failures.isEmpty
        && node.log?.lastIndex ?? .zero > .zero
    }
    guard unreached.isEmpty, let last = whole.last else { return nil }
    // Without signatures only the hashes are known to be consistent.
    let state = covering == nil ? "without a fault" : "intact"
    guard whole.count > 1 else { return "\(last.label) is \(state)" }
    let names = whole.dropLast().map(\.label).joined(separator: ", ") + " and \(last.label)"
    let labels = Set(whole.map(\.label))
    let agrees =
      Set(whole.map { $0.log?.cluster }).count == 1
      && !divergences.contains { $0.isTail && labels.contains($0.label) }
    return "\(names) are \(state)\(agrees ? " and agree" : "")"
  }
}
