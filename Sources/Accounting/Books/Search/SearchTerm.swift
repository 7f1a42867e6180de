package import LedgerRecords

/// One fact by which an operation can be found.
package struct SearchTerm: Hashable, Sendable {
  /// The kind of fact that a term describes. HAZARD: stored indexes have hashes of these numbers.
  package enum Kind: UInt8, Sendable {
    case reference, metadata, original, account, currency, type, status, memberType, valueDate
    case force, prefix, amount
    /// The sender of a rejected operation that refers to another. Only the index has this term.
    case principal
  }

  /// The values of the kind `type`.
  package static let typeNames = EventKind.operationTypes.filter { $0.kind.standsAlone }.map {
    $0.name
  }
  /// The types of operations, and those that only members of groups have.
  package static let includedNames: [String] = typeNames + [CheckOperation.name]
  /// A value date has a term for each aligned block of this many days that contains it. So any
  /// range of days takes few terms.
  static let dayBlockSizes: [Int] = [4096, 256, 16, 1]
  package static let forced = SearchTerm(.force, "true".utf8)
  package static let applied = SearchTerm(.status, "applied".utf8)
  package static let rejected = SearchTerm(.status, "rejected".utf8)

  package let kind: Kind
  /// The key of a metadata pair, or the currency of an amount. Other terms have an empty key.
  package let key: [UInt8]
  package let value: [UInt8]

  package init(_ kind: Kind, key: [UInt8] = [], _ value: some Sequence<UInt8>) {
    self.kind = kind
    self.key = key
    self.value = Array(value)
  }

  init(valueDate number: Int, blockSize: Int) {
    self.init(.valueDate, "\(blockSize) \(number / blockSize)".utf8)
  }

  /// Creates the term of an amount. Its value is the minor units as 16 little-endian bytes.
  package init(amount minorUnits: Int128, _ currency: Currency) {
    self.init(
      .amount, key: currency.code.utf8 + [UInt8(currency.exponent)],
      withUnsafeBytes(of: minorUnits.littleEndian) { [UInt8]($0) })
  }

  /// Returns a term for each prefix of an account's name that ends in `/`, the shortest first.
  package static func prefixes(of name: [UInt8]) -> [SearchTerm] {
    name.indices.filter { name[$0] == UInt8(ascii: "/") }.map { SearchTerm(.prefix, name[...$0]) }
  }

  /// Returns the terms of a value date.
  package static func of(_ valueDate: Day) -> [SearchTerm] {
    dayBlockSizes.map { SearchTerm(valueDate: valueDate.number, blockSize: $0) }
  }

  /// Returns the terms of an account that an operation concerns.
  package static func of(_ account: AccountKey) -> [SearchTerm] {
    [SearchTerm(.account, account.name), SearchTerm(.currency, account.currency.code.utf8)]
      + prefixes(of: account.name)
  }

  /// Whether the term is a reference or a metadata pair. Captures, voids and refunds inherit such
  /// terms from the operation that they refer to.
  package var isText: Bool { kind == .reference || kind == .metadata }

  /// Whether the term depends on the accounts that an operation concerns.
  package var isOfAccount: Bool { [.account, .currency, .prefix, .amount].contains(kind) }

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
  /// The positions of the legs that the reader may not see.
  package var hiddenMembers: Set<Int> = []
  /// Decides whether the reader may see a referenced operation; nil if it may see all of them.
  package var originals: Originals.Sight?

  /// Creates the sight of a reader that sees everything.
  package init() {}
}

extension DecidedOperation {
  /// Calls `take` with the amount of each posting, or without postings with each exact amount that
  /// was requested. `take` also gets the position of the leg.
  private func forEachAmount(_ take: (Int128, Currency, _ member: Int?) -> Void) {
    for step in entries where step.entry.side == .credit {
      take(step.entry.statedUnits, step.sender.currency, step.entry.step?.member)
    }
    guard entries.isEmpty else { return }
    let legs: [any OperationContent] = operation.members
    for (position, leg) in legs.enumerated() {
      guard let asked = leg.transfer, let units = asked.exactUnits else { continue }
      take(units, asked.sender.currency, position)
    }
    for attempt in attempts {
      let currency: Currency = attempt.sender.currency
      guard let units = legs[attempt.member ?? 0].amount?.minorUnits(of: currency) else { continue }
      take(units, currency, attempt.member)
    }
  }

  /// The group's total in the currency of each leg that shares it, as far as that is known.
  private var totals: [SearchTerm] {
    guard let total = operation.content.total else { return [] }
    let legs: [any OperationContent] = operation.members
    let senders: [(member: Int?, sender: AccountKey?)] =
      legs.indices.map { ($0, legs[$0].transfer?.sender) }
      + entries.map { ($0.entry.step?.member, $0.sender) } + attempts.map { ($0.member, $0.sender) }
    return senders.compactMap { member, sender in
      guard let member, legs[member].rest != nil, let currency = sender?.currency else {
        return nil
      }
      return total.minorUnits(of: currency).map { SearchTerm(amount: $0, currency) }
    }
  }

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
    forEachAmount { units, currency, member in
      guard member.map(sight.hiddenMembers.contains) != true else { return }
      take(SearchTerm(amount: units, currency))
    }
    if sight.hiddenMembers.isEmpty { for term in totals { take(term) } }
    if operation.isGroup { SearchTerm.forEachText(of: operation.content, take) }
    for (place, member) in operation.members.enumerated()
    where !sight.hiddenMembers.contains(place) {
      if member.isForced { take(.forced) }
      if operation.isGroup { take(SearchTerm(.memberType, type(of: member).name.utf8)) }
      SearchTerm.forEachText(of: member, take)
      for reference in member.references {
        take(SearchTerm(.original, reference.id.bytes))
        guard rejection == nil, member.annotation == nil else { continue }
        for source in originals.sources(of: reference.name, for: sight.originals) {
          SearchTerm.forEachText(of: source, take)
        }
      }
    }
  }
}
