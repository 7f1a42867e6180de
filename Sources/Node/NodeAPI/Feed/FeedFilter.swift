import LedgerRecords
import Books
import Bytes

/// Which events a reader of the feed asks for and may see.
struct FeedFilter: Sendable {
  /// The values of the parameter `type`.
  static let typeNames = EventKind.operationTypes.map { $0.name } + [StepType.expiry.name]

  /// The accounts that the reader has asked for and may see, in ascending order.
  let scope: [NameRange]
  /// An event must concern an account in one of these ranges, or nil for all events.
  private let ranges: [NameRange]?
  /// The principal whose captures, voids and refunds match even without an account. Such an
  /// operation has no account if it refers to an unknown id.
  private let principal: String?
  /// The requested types, or nil for all types.
  private let types: [String]?

  /// Creates the filter of a request's parameters `prefix` and `type`.
  init(_ query: QueryText, for party: RequestParty) throws(HTTPProblem) {
    let prefix = query["prefix"] ?? []
    scope = party.ranges(within: NameRange(prefix: prefix))
    // Otherwise the reader's position would move past all the events that it has asked for.
    if scope.isEmpty { try party.require(prefix, field: "prefix") }
    ranges = scope == [.all] ? nil : scope
    principal = prefix.isEmpty ? party.principal : nil
    types = query["type"]?.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    guard types?.allSatisfy(Self.typeNames.contains) ?? true else {
      throw .types(Self.typeNames)
    }
  }

  func passes(_ event: DecidedOperation) -> Bool {
    guard types?.contains(event.typeName) ?? true else { return false }
    guard let ranges else { return true }
    return event.concerns { account, _ in ranges.contains { $0.contains(account.name) } }
      || (event.entries.isEmpty || event.operation.isGroup) && event.refersToOther(for: principal)
  }
}
