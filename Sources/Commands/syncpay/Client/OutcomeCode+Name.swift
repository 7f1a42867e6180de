import LedgerRecords

extension OutcomeCode {
  private static let named: [String: OutcomeCode] = Dictionary(
    uniqueKeysWithValues: allCases.map { ($0.name, $0) })

  /// Creates the ledger's code that has this name in responses. A node's own errors have none.
  init?(name: String) {
    guard let code = Self.named[name] else { return nil }
    self = code
  }
}
