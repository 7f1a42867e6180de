package import LedgerRecords

/// One fact by which an operation can be found.
package struct SearchTerm: Hashable, Sendable {
  /// HAZARD: stored indexes have hashes of these numbers.
  package enum Kind: UInt8, Sendable {
    case reference, metadata, original, account, currency, type, status, memberType, valueDate
    case force
  }

  /// The values of the kind `type`.
  package static let typeNames = EventKind.operationTypes.filter { $0.kind.standsAlone }.map {
    $0.name
  }
  /// The types of operations, and those that only members of groups have.
  package static let includedNames: [String] = typeNames + [CheckOperation.name]
  /// A value date has a term for each aligned block of so many days that contains it. So any range
  /// of days takes few terms.
  static let dayBlockSizes: [Int] = [4096, 256, 16, 1]
  package static let forced: SearchTerm = SearchTerm(.force, "true".utf8)
  package static let applied = SearchTerm(.status, "applied".utf8)
  package static let rejected = SearchTerm(.status, "rejected".utf8)

  package let kind: Kind
  /// Of metadata; empty otherwise.
  package let key: [UInt8]
  package let value: [UInt8]

  package init(_ kind: Kind, key: [UInt8] = [], _ value: some Sequence<UInt8>) {
    (self.kind, self.key, self.value) = (kind, key, Array(value))
  }

  init(valueDate number: Int, blockSize: Int) {
    self.init(.valueDate, "\(blockSize) \(number / blockSize)".utf8)
  }

  /// The terms of a value date.
  package static func of(_ valueDate: Day) -> [SearchTerm] {
    dayBlockSizes.map { SearchTerm(valueDate: valueDate.number, blockSize: $0) }
  }

  /// The terms of an account that an operation concerns.
  package static func of(_ account: AccountKey) -> [SearchTerm] {
    [SearchTerm(.account, account.name), SearchTerm(.currency, account.currency.code.utf8)]
  }

  /// Whether captures, voids and refunds take it over from their originals.
  package var isText: Bool { kind == .reference || kind == .metadata }

  /// Whether it follows from the accounts that an operation concerns.
  package var isOfAccount: Bool { kind == .account || kind == .currency }

  /// The terms of the reference and the metadata that an operation or a member states itself.
  package static func forEachText(of content: any OperationContent, _ take: (SearchTerm) -> Void) {
    if let reference = content.reference { take(SearchTerm(.reference, reference)) }
    for pair in content.metadata?.pairs ?? [] {
      take(SearchTerm(.metadata, key: pair.key, pair.value))
    }
  }
}

/// What a reader with limited permissions sees of an operation.
package struct OperationSight {
  /// The positions of the legs that it may not see.
  package var hiddenMembers: Set<Int> = []
  /// Nil if it sees all referenced operations.
  package var originals: Originals.Sight?

  /// The sight of a reader that sees everything.
  package init() {}
}

extension DecidedOperation {
  /// Calls `take` with each search term, perhaps several times. The index, the node's check of its
  /// hits and the audit all get their terms here.
  package func forEachTerm(
    _ originals: Originals, seenWith sight: OperationSight = OperationSight(),
    _ take: (SearchTerm) -> Void
  ) {
    take(SearchTerm(.type, operation.typeName.utf8))
    take(rejection == nil ? .applied : .rejected)
    for term in operation.valueDate.map(SearchTerm.of) ?? [] { take(term) }
    if let new = operation.content.definedCurrency { take(SearchTerm(.currency, new.code.utf8)) }
    _ = concerns { account, member in
      guard member.map(sight.hiddenMembers.contains) != true else { return false }
      for term in SearchTerm.of(account) { take(term) }
      return false
    }
    if operation.isGroup { SearchTerm.forEachText(of: operation.content, take) }
    for (place, member) in operation.members.enumerated()
    where !sight.hiddenMembers.contains(place) {
      if member.isForced { take(.forced) }
      if operation.isGroup { take(SearchTerm(.memberType, type(of: member).name.utf8)) }
      SearchTerm.forEachText(of: member, take)
      for reference in member.references {
        take(SearchTerm(.original, reference.id.bytes))
        guard rejection == nil else { continue }
        for source in originals.sources(of: reference.name, for: sight.originals) {
          SearchTerm.forEachText(of: source, take)
        }
      }
    }
  }
}
