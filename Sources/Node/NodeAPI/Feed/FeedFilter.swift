import Bytes
import Ledger

/// Which events a reader of the feed asks for and may see.
struct FeedFilter: Sendable {
  /// The values of the parameter `type`.
  static let typeNames = EventKind.operationTypes.map { $0.name } + [StepType.expiry.name]

  /// The prefixes of the accounts that it has asked for and may see, ascending.
  let scope: [[UInt8]]
  /// An event must concern an account with one of these prefixes; nil for all events.
  private let prefixes: [[UInt8]]?
  /// Whose captures, voids and refunds pass without an account. Rejected ones have none.
  private let principal: String?
  /// Nil for all types.
  private let types: [String]?

  /// The filter of a request's parameters `prefix` and `type`.
  init(_ query: QueryText, for party: RequestParty) throws(HTTPProblem) {
    let prefix = query["prefix"] ?? []
    scope = party.prefixes(within: prefix)
    // Its position would pass all the events that it has asked for.
    if scope.isEmpty { try party.require(prefix, field: "prefix") }
    prefixes = scope == [[]] ? nil : scope
    principal = prefix.isEmpty ? party.principal : nil
    types = query["type"]?.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    guard types?.allSatisfy(Self.typeNames.contains) ?? true else {
      throw .types(Self.typeNames)
    }
  }

  func passes(_ event: FeedEvent) -> Bool {
    guard types?.contains(event.typeName) ?? true else { return false }
    guard let prefixes else { return true }
    func covers(_ account: AccountKey) -> Bool {
      prefixes.contains { account.name.starts(with: $0) }
    }
    if event.steps.contains(where: { covers($0.sender) || covers($0.receiver) }) { return true }
    // Only a group names further accounts than those of its steps.
    let operation = event.logged.operation
    guard event.steps.isEmpty || event.expired == nil && operation.isGroup else {
      return false
    }
    return operation.content.accounts.contains(where: covers)
      || principal != nil && operation.principal == principal
        && !operation.content.references.isEmpty
  }
}
