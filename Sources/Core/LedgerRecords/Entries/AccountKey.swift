/// A name and a currency, which together identify an account.
package struct AccountKey: Hashable, Sendable, Comparable {
  /// The maximum number of accounts a ledger can hold.
  package static let countMax = 1 << 30

  /// The account's name in UTF-8, as ``NameText/accountName(_:)`` returns it.
  package let name: [UInt8]
  package let currency: Currency

  /// Creates a key from its parts.
  package init(name: [UInt8], currency: Currency) {
    self.name = name
    self.currency = currency
  }

  /// Hashes the name at once: an array would hash each byte by itself.
  package func hash(into hasher: inout Hasher) {
    name.withUnsafeBytes { hasher.combine(bytes: $0) }
    hasher.combine(currency.packed)
    if currency.isWide { hasher.combine(currency) }
  }

  /// Orders by the bytes of the name, then by currency.
  package static func < (left: AccountKey, right: AccountKey) -> Bool {
    left.name == right.name
      ? left.currency < right.currency : left.name.lexicographicallyPrecedes(right.name)
  }
}
