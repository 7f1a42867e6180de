package import LedgerRecords

/// The conditions of a search for operations.
package struct OperationFilter: Hashable, Sendable {
  /// The maximum number of pairs of metadata in one search.
  package static let pairCountMax = Metadata.pairCountMax

  /// Lists of alternative terms. An operation matches if it has at least one term of every list.
  package var clauses: [[SearchTerm]] = []
  /// Corrected times, in nanoseconds since 1970. `to` is excluded.
  package var from, to: Int64?
  /// The times between both.
  package var period: Range<Int64> { (from ?? .min)..<max(from ?? .min, to ?? .max) }

  package init() {}

  /// Adds a filter, unless there is no value.
  package mutating func require(_ kind: SearchTerm.Kind, _ value: (some Sequence<UInt8>)?) {
    if let value { clauses.append([SearchTerm(kind, value)]) }
  }

  /// Adds a filter for a comma-separated list of operation types. Returns false if one is unknown.
  package mutating func require(types: String) -> Bool {
    let names = types.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    clauses.append(Set(names).sorted().map { SearchTerm(.type, $0.utf8) })
    return names.allSatisfy(SearchTerm.typeNames.contains)
  }

  /// Adds a filter for a list of types that also matches groups by the types of their legs.
  package mutating func require(including types: String) -> Bool {
    let names: [String] = types.split(separator: ",", omittingEmptySubsequences: false).map(
      String.init)
    clauses.append(
      Set(names).sorted().flatMap {
        [SearchTerm(.type, $0.utf8), SearchTerm(.memberType, $0.utf8)]
      })
    return names.allSatisfy(SearchTerm.includedNames.contains)
  }

  /// Adds the filter for the value dates that clients gave, unless both ends are open. Both ends
  /// are inclusive. False if they are reversed.
  package mutating func require(valueDateFrom first: Day?, through last: Day?) -> Bool {
    guard first != nil || last != nil else { return true }
    var next = (first ?? .first).number
    var terms = [SearchTerm]()
    let end: Int = (last ?? .last).number + 1
    while let size = SearchTerm.dayBlockSizes.first(where: { next % $0 == 0 && next + $0 <= end }) {
      terms.append(SearchTerm(valueDate: next, blockSize: size))
      next += size
    }
    if !terms.isEmpty { clauses.append(terms) }
    return !terms.isEmpty
  }

  /// Adds the filter for a prefix of accounts. Returns false unless the prefix ends in `/`.
  package mutating func require(prefix: [UInt8]) -> Bool {
    require(.prefix, prefix)
    return prefix.last == UInt8(ascii: "/")
  }

  /// Adds the filter for an amount in a currency whose decimals are not known. Returns false if
  /// the text is not an amount of zero or more.
  package mutating func require(amount text: String, in code: String) -> Bool {
    let digits: [UInt8] = Amount.withoutLeadingZeros(Array(text.utf8))
    let terms: [SearchTerm] = (0...Currency.exponentMax).compactMap { decimals in
      guard let currency = Currency(code: code.utf8, exponent: decimals),
        let units = try? Amount.signedMinorUnits(of: digits, in: currency), units >= 0
      else { return nil }
      return SearchTerm(amount: units, currency)
    }
    if !terms.isEmpty { clauses.append(terms) }
    return !terms.isEmpty
  }

  /// The metadata pairs that an operation must have itself, or through its annotations.
  package var pairs: [SearchTerm] { clauses.joined().filter { $0.kind == .metadata } }

  /// Returns the filter that remains for an operation whose annotations have these pairs.
  package func without(_ annotated: [SearchTerm]) -> OperationFilter {
    var rest: OperationFilter = self
    for pair in annotated { rest.clauses.removeAll { $0.contains(pair) } }
    return rest
  }

  /// Whether the filter has a reference or metadata, for which ``matches(_:_:seenWith:)`` needs the
  /// referenced holds and payments.
  package var hasTexts: Bool { clauses.contains { $0[0].isText } }

  package func includes(_ time: Int64) -> Bool {
    time >= from ?? .min && to.map { time < $0 } ?? true
  }

  /// Returns whether all filters but the times match.
  package func matches(
    _ operation: DecidedOperation, _ originals: Originals,
    seenWith sight: OperationSight = OperationSight()
  ) -> Bool {
    var open = clauses
    operation.forEachTerm(originals, seenWith: sight) { term in open.removeAll { $0.contains(term) }
    }
    return open.isEmpty
  }
}
