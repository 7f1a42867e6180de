import Ledger
import LedgerRecords

extension NodeResources {
  /// Lists the permissions that cover no account, and that seem to be meant as a pattern or as the
  /// beginning of a part, such as `pay=cus_`.
  func idlePermissions() async throws(HTTPProblem) -> [String] {
    let doubtful: [(text: String, prefix: [UInt8])] = status.access().table.rules.flatMap {
      principal, rules in
      rules.filter { AccessRule.ranges(of: $0.prefix).count > 1 || $0.prefix.contains(Self.star) }
        .map { ("\($0.text) of \(principal)", $0.prefix) }
    }
    guard !doubtful.isEmpty else { return [] }
    do { try await accounts.arrangeAccounts() } catch { throw HTTPProblem(error) }
    return try await withLedger(isLong: true) { ledger in
      func hasAccount(in ranges: [NameRange]) -> Bool {
        !ledger.accounts(in: ranges, filter: AccountFilter(), after: nil, limit: 1).accounts.isEmpty
      }
      return doubtful.filter { _, prefix in
        // A permission for a tenant who has no accounts yet is no mistake.
        let isPartial: Bool =
          prefix.contains(Self.star) || prefix.last.map("_-:.".utf8.contains) == true
          || hasAccount(in: [NameRange(prefix: prefix)])
        return isPartial && !hasAccount(in: AccessRule.ranges(of: prefix))
      }.map(\.text).sorted()
    }
  }

  private static var star: UInt8 { UInt8(ascii: "*") }
}
