package import LedgerRecords

/// Which accounts a list has.
package struct AccountFilter: Sendable {
  let currency: Currency?
  /// The text that a name must contain, in lower case.
  private let part: [UInt8]
  /// The state that an account must have, or nil for any.
  package var status: AccountStatus?
  /// The pattern that a name must match, or nil for any.
  package var pattern: AccountPattern?
  /// The balances that pass, in minor units.
  package var balances: ClosedRange<Int128> = .min ... .max

  /// `part` may be anywhere in a name. The case of ASCII letters does not count.
  package init(currency: Currency? = nil, containing part: [UInt8] = []) {
    self.currency = currency
    self.part = part.map(Self.small)
  }

  private static func small(_ byte: UInt8) -> UInt8 { byte &- 65 < 26 ? byte | 32 : byte }

  package func passes(_ key: AccountKey, _ state: AccountState) -> Bool {
    key.name.withUnsafeBufferPointer { passes($0, key.currency, state) }
  }

  func passes(_ name: UnsafeBufferPointer<UInt8>, _ found: Currency, _ state: AccountState) -> Bool
  {
    guard pattern?.matches(name) ?? true else { return false }
    guard status ?? state.terms.status == state.terms.status, balances.contains(state.sums.balance)
    else { return false }
    guard currency ?? found == found, name.count >= part.count else { return false }
    guard let first = part.first else { return true }
    return name.indices.dropLast(part.count - 1).contains { start in
      Self.small(name[start]) == first && name[start...].starts(with: part) { Self.small($0) == $1 }
    }
  }
}
