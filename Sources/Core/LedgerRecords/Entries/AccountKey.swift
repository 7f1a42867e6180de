/// A name and a currency, which together identify an account.
package struct AccountKey: Hashable, Sendable, Comparable {
  /// Most accounts a ledger can hold.
  package static let countMax = 1 << 30

  /// UTF-8, as returned by ``NameText/accountName(_:)``.
  package let name: [UInt8]
  /// The currency.
  package let currency: Currency

  /// A key from its parts.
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
