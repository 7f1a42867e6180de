package import Ledger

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

  /// Whether captures, voids and refunds take it over from their originals.
  package var isText: Bool { kind == .reference || kind == .metadata }

  /// The terms of the reference and the metadata that an operation or a member states itself.
  package static func forEachText(of content: any OperationContent, _ take: (SearchTerm) -> Void) {
    if let reference = content.reference { take(SearchTerm(.reference, reference)) }
    for pair in content.metadata?.pairs ?? [] {
      take(SearchTerm(.metadata, key: pair.key, pair.value))
    }
  }
}

/// A decided operation, as far as one reader sees it. The index, the node's check of its hits and
/// the audit all get their terms here.
package struct SearchedOperation {
  private let operation: ClientOperation
  private let isApplied: Bool
  /// One entry of each step that the reader sees. Those that the record states may be left out.
  private let steps: [NamedEntry]
  package var hiddenMembers: Set<Int> = []
  /// Nil if the reader sees all originals.
  package var sight: Originals.Sight?

  package init(_ operation: ClientOperation, isApplied: Bool, steps: [NamedEntry]) {
    (self.operation, self.isApplied, self.steps) = (operation, isApplied, steps)
  }

  /// Calls `take` with each term, perhaps several times.
  package func forEachTerm(_ originals: Originals, _ take: (SearchTerm) -> Void) {
    func note(_ accounts: [AccountKey]) {
      for account in accounts { take(SearchTerm(.account, account.name)) }
      if let currency = accounts.first?.currency { take(SearchTerm(.currency, currency.code.utf8)) }
    }
    take(SearchTerm(.type, operation.typeName.utf8))
    take(isApplied ? .applied : .rejected)
    for term in operation.valueDate.map(SearchTerm.of) ?? [] { take(term) }
    if let new = operation.content.definedCurrency { take(SearchTerm(.currency, new.code.utf8)) }
    if operation.isGroup { SearchTerm.forEachText(of: operation.content, take) }
    for (place, member) in operation.members.enumerated() where !hiddenMembers.contains(place) {
      note(member.accounts)
      if member.isForced { take(.forced) }
      if operation.isGroup { take(SearchTerm(.memberType, type(of: member).name.utf8)) }
      SearchTerm.forEachText(of: member, take)
      for reference in member.references {
        take(SearchTerm(.original, reference.id.bytes))
        for source in isApplied ? originals.sources(of: reference.name, for: sight) : [] {
          SearchTerm.forEachText(of: source, take)
        }
      }
    }
    guard !operation.content.references.isEmpty else { return }
    for step in steps { note([step.sender, step.receiver]) }
  }
}
