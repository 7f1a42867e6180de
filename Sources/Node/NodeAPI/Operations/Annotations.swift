import Books
import Bytes
import Ledger
import LedgerRecords
import PlainText
import SQLiteIndex

extension AccountResource {
  /// Calls `take` with each applied operation that has one of these ids, and with its postings.
  fileprivate func forEachApplied(
    among ids: [TransactionID], for purpose: ReadPurpose, _ take: (DecidedOperation) -> Void
  ) async throws(ReadProblem) {
    let events: [EventSequence] = try await readApplied(ids, for: purpose) { event, _ in event }
    // Only a few are in memory at once, because each may be a large group.
    for start in stride(from: 0, to: events.count, by: 64) {
      let part: [EventSequence] = Array(events[start...].prefix(64))
      let found: [DecidedOperation] = try await FeedWindow.operations(
        at: part, from: self, for: purpose.growing(to: events.count))
      for one in found { take(one) }
    }
  }

  /// Gives the applied annotations among some operations the accounts of their targets.
  func withTargets(_ given: [DecidedOperation], for purpose: ReadPurpose) async throws(ReadProblem)
    -> [DecidedOperation]
  {
    var positions: [TransactionID: [Int]] = [:]
    for position in given.indices {
      if let id = given[position].annotatedID { positions[id, default: []].append(position) }
    }
    guard !positions.isEmpty else { return given }
    var all: [DecidedOperation] = given
    try await forEachApplied(among: Array(positions.keys), for: purpose) { target in
      let accounts = AnnotationTarget(target)
      for position in positions[target.operation.id] ?? [] { all[position].takeTarget(accounts) }
    }
    return all
  }
}

extension NodeResources {
  /// Approves those annotations of one client whose targets it may annotate. The ledger rejects the
  /// others, and those whose targets turn out not to be applied.
  func withApprovals(_ given: [ClientOperation]) async throws(HTTPProblem) -> [ClientOperation] {
    guard let first = given.first(where: { $0.content.annotation != nil }) else { return given }
    try await confirm(.linearizable)
    var approved: [TransactionID: UInt64] = [:]
    func approve(_ target: ClientOperation, senders: [AccountKey?]) {
      guard target.movesMoney,
        senders.allSatisfy({ first.scope?.mayPay(from: $0?.name ?? []) ?? true })
      else { return }
      approved[target.id] = target.fingerprint
    }
    var open: Set<TransactionID> = Set(given.compactMap(\.content.annotation?.target))
    do throws(ReadProblem) {
      try await accounts.forEachApplied(among: Array(open), for: .shortRequest) { target in
        open.remove(target.operation.id)
        approve(target.operation, senders: target.steps.map(\.sender))
      }
      // A target in the same request has no postings yet, so its senders follow from the records.
      let pending: [DecidedOperation] = given.filter { open.remove($0.id) != nil }.map {
        DecidedOperation($0, outcome: .unread)
      }
      for part in pending.parts {
        let names: [StepName] = part.flatMap { $0.operation.content.references.map(\.name) }
        let originals: Originals = try await accounts.originals(
          first.scope == nil ? [] : names, pending: given, for: .shortRequest)
        for target in part.map(\.operation) {
          approve(
            target, senders: target.members.flatMap { originals.parties(of: $0) }.map(\.first))
        }
      }
    } catch { throw HTTPProblem(error) }
    return given.map { requested in
      guard var annotation = requested.content.annotation else { return requested }
      var operation: ClientOperation = requested
      annotation.approvedFingerprint = approved[annotation.target]
      operation.content = annotation
      return operation
    }
  }
}

extension JSONWriter {
  /// Writes the annotations of an operation, if it has any. Nil means that they could not be read.
  mutating func members(annotations: StoredAnnotations?) {
    guard let annotations else { return member("annotations_unavailable", true) }
    guard !annotations.pairs.isEmpty else { return }
    key("annotations")
    beginObject()
    for pair in annotations.pairs {
      key(utf8: pair.key)
      string(utf8: pair.value)
    }
    endObject()
    if annotations.isTruncated { member("annotations_truncated", true) }
  }
}

extension ClientOperation {
  /// Whether it, or one of its legs, moves or reserves money.
  var movesMoney: Bool {
    OperationSummary(of: content).movesMoney
  }
}
