import Books
import Bytes
import LedgerRecords
import SegmentLog

/// The part of a search by replay that follows annotations: an operation matches by their pairs,
/// and they match by its accounts.
///
/// A first pass over the records finds the annotated ids, so the replay keeps no other operation.
struct AnnotationSearch {
  /// An operation that will match if annotations give it the pairs that it lacks.
  private struct PartialMatch {
    let decided: DecidedOperation
    let event: FoundEvent
    var filter: OperationFilter
  }

  private let filter: OperationFilter
  private let accountTerms: Set<SearchTerm>
  /// The ids that some record annotates, and those that one annotates with a searched pair.
  private var annotated: Set<TransactionID> = []
  private var withPair: Set<TransactionID> = []
  private var targets: [TransactionID: AnnotationTarget] = [:]
  private var waiting: [TransactionID: PartialMatch] = [:]
  /// The operations that match only through their annotations.
  private(set) var found: [FoundEvent] = []

  init(_ filter: OperationFilter, in log: AgreedLog<some LogFileSystem>) throws(AuditError) {
    self.filter = filter
    accountTerms = Set(filter.clauses.joined().filter(\.isOfAccount))
    guard !accountTerms.isEmpty || !filter.pairs.isEmpty else { return }
    try log.forEachBatch(through: log.committed) { _, records in
      var cursor = RecordCursor(records)
      while let record = try? cursor.next(in: records) {
        guard record.kind == .annotate, let client = try? ClientRecord(record, in: records),
          let annotation = client.operation(in: records).content.annotation
        else { continue }
        if !accountTerms.isEmpty { annotated.insert(annotation.target) }
        if !searchedPairs(of: annotation).isEmpty { withPair.insert(annotation.target) }
      }
      return .proceed
    }
  }

  /// Whether a later annotation can still make an earlier operation match.
  var isWaiting: Bool { !waiting.isEmpty }

  private func searchedPairs(of content: any OperationContent) -> [SearchTerm] {
    var pairs: [SearchTerm] = []
    SearchTerm.forEachText(of: content) { pairs.append($0) }
    return pairs.filter(filter.pairs.contains)
  }

  /// Takes the next operation of the replay. An annotation gets the accounts of its target.
  mutating func take(
    _ decided: inout DecidedOperation, isInPeriod: Bool, _ originals: Originals,
    event: () -> FoundEvent
  ) {
    guard decided.outcome == .applied else { return }
    if let id = decided.annotatedID {
      if let target = targets[id] { decided.takeTarget(target) }
      guard var one = waiting.removeValue(forKey: id) else { return }
      one.filter = one.filter.without(searchedPairs(of: decided.operation.content))
      if one.filter.matches(one.decided, originals) {
        found.append(one.event)
      } else {
        waiting[id] = one
      }
      return
    }
    let id: TransactionID = decided.operation.id
    if annotated.remove(id) != nil {
      var isWanted: Bool = false
      decided.forEachTerm(originals) { isWanted = isWanted || accountTerms.contains($0) }
      if isWanted { targets[id] = AnnotationTarget(decided) }
    }
    if withPair.remove(id) != nil, isInPeriod, !filter.matches(decided, originals),
      filter.without(filter.pairs).matches(decided, originals)
    {
      waiting[id] = PartialMatch(decided: decided, event: event(), filter: filter)
    }
  }
}
