import LedgerRecords

/// The accounts that the parameters `prefix` and `pattern` select, among those the client may read.
struct AccountSelection: Equatable, Sendable {
  static let parameters: [String] = ["prefix", "pattern"]

  /// Every selected name is in one of these. They ascend, and do not overlap.
  let ranges: [NameRange]
  let pattern: AccountPattern?

  init(_ request: EndpointRequest) throws(HTTPProblem) {
    let prefix: [UInt8] = request.query["prefix"] ?? []
    do { pattern = try request.query["pattern"].map(AccountPattern.init) } catch {
      throw .parameter("pattern", error.sentence("pattern"))
    }
    let beginning: [UInt8]? = if let pattern { pattern.beginning(within: prefix) } else { prefix }
    ranges = beginning.map { request.party.ranges(within: NameRange(prefix: $0)) } ?? []
  }

  /// Whether it selects the whole ledger.
  var isEverything: Bool { ranges == [.all] && pattern == nil }
}
