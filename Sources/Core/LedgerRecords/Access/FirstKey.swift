import Bytes

/// The API key that a new ledger logs with its first rules, so that it needs credentials from the
/// start. It has no secret.
package struct FirstKey: Hashable, Sendable {
  package static let principal: String = "operator"
  /// These roles move no money.
  package static let roles: [AccessRole] = [
    .readBalances, .readEvents, .audit, .backup, .operate, .member, .policy, .access, .accounts,
  ]

  private let key: APIKey

  package init(_ secret: APIKeyText) {
    key = APIKey(id: secret.id, principal: Self.principal, secretHash: secret.hash)
  }

  /// Parses ``text``; nil if it is not valid.
  package init?(text: String) {
    let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, [UInt8](hexadecimal: String(parts[0]))?.count == 8,
      let id = UInt64(parts[0], radix: 16), let hash = Digest256(hexadecimal: String(parts[1]))
    else { return nil }
    key = APIKey(id: id, principal: Self.principal, secretHash: hash)
  }

  /// The id and the hash in hexadecimal digits, with a colon between them.
  package var text: String { "\(APIKey.text(ofID: key.id)):\(key.secretHash.hexadecimal)" }

  /// The changes that create the principal and its key.
  package var actions: [AccessAction] {
    [
      .setRules(principal: Self.principal, Self.roles.map { AccessRule($0) }.sorted()),
      .addKey(key),
    ]
  }
}
