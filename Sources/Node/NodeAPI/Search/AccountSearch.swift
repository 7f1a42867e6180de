import SQLiteIndex
import LedgerRecords
import Books
import Ledger

/// A request to `GET /v1/accounts`.
struct AccountSearch: Sendable {
  typealias Page = (accounts: [(key: AccountKey, state: AccountState)], next: AccountKey?)

  static let path: String = "/v1/accounts"
  static let parameters: [String] =
    AccountSelection.parameters + [
      "account", "containing", "currency", QueryText.pairParameter, "limit", "cursor", "state",
      "balance_min", "balance_max",
    ]
  /// The maximum number of values of the parameter `account`.
  static let nameCountMax: Int = 100
  /// After this many candidates from the index, the page ends early.
  private static let candidateCountMax = 4096
  private static let roundCount = 128

  private let ranges: [NameRange]
  /// The requested names that the client may read, or nil if it has named no account.
  private var names: Set<[UInt8]>?
  private var filter: AccountFilter
  private let pairs: [SearchTerm]
  private let limit: Int
  private var cursor: AccountKey?

  init(_ request: EndpointRequest, _ node: NodeResources) async throws(HTTPProblem) {
    let query = request.query
    let given: [[UInt8]] = query.values(of: "account")
    guard given.count <= Self.nameCountMax else {
      throw .parameter("account", "Specify at most \(Self.nameCountMax) accounts in one request")
    }
    // A name may exist in several currencies, and only a single page is read at one moment.
    limit = try query.limit(default: given.isEmpty ? 100 : 1000, max: 1000)
    let currency: Currency? = query["currency"] == nil ? nil : try await node.currency(query)
    filter = AccountFilter(currency: currency, containing: query["containing"] ?? [])
    let state: String? = try query.choice("state", AccountStatus.allCases.map(\.name))
    filter.status = AccountStatus.allCases.first { $0.name == state }
    let least: Int128 = try query.amount("balance_min", in: currency) ?? .min
    let most: Int128 = try query.amount("balance_max", in: currency) ?? .max
    guard least <= most else {
      throw .parameter("balance_min", "balance_min must not be greater than balance_max")
    }
    filter.balances = least...most
    let selection = try AccountSelection(request)
    ranges = selection.ranges
    filter.pattern = selection.pattern
    pairs = try query.metadata(among: node.books?.terms ?? IndexedTerms(metadataKeys: nil))
    if !given.isEmpty {
      names = Set(try given.map(RequestParty.anyone.accountName)).filter { name in
        selection.ranges.contains { $0.contains(name) }
      }
    }
    guard let text = query["cursor"] else { return }
    guard let key = CursorText.accountKey(text) else { throw .badCursor }
    cursor = key
  }

  /// Responds with the accounts. `text` writes them, each with its metadata.
  func answer(
    _ node: NodeResources, _ text: @escaping @Sendable (Page, [Metadata]) -> [UInt8]
  ) async throws(HTTPProblem) -> HTTPAnswer {
    func written(_ found: (Page, [Metadata])) -> PageText { { text(found.0, found.1) } }
    if let names {
      return try await node.page { () async throws(HTTPProblem) in
        written(try await find(names, node))
      }
    }
    guard pairs.isEmpty else {
      return try await node.indexedPage(of: .search) { store async throws(HTTPProblem) in
        written(try await findByMetadata(node, store))
      }
    }
    return try await node.page { () async throws(HTTPProblem) in written(try await named(node)) }
  }

  private func find(_ names: Set<[UInt8]>, _ node: NodeResources) async throws(HTTPProblem)
    -> (Page, [Metadata])
  {
    let direct: Page? = try await node.withLedger {
      $0.accounts(named: names, filter: filter, after: cursor, limit: limit)
    }
    let page: Page =
      if let direct { direct } else {
        try await page(in: NameRange.merged(names.map(NameRange.init(name:))), node)
      }
    let found = zip(page.accounts, try await node.metadata(of: page.accounts, isLong: true))
      .filter { hasPairs($0.1) }
    return ((found.map(\.0), page.next), found.map(\.1))
  }

  private func hasPairs(_ metadata: Metadata) -> Bool {
    pairs.allSatisfy { pair in
      metadata.pairs.contains { ($0.key, $0.value) == (pair.key, pair.value) }
    }
  }

  private func named(_ node: NodeResources) async throws(HTTPProblem) -> (Page, [Metadata]) {
    let page: Page = try await page(in: ranges, node)
    return (page, try await node.metadata(of: page.accounts, isLong: true))
  }

  private func page(in ranges: [NameRange], _ node: NodeResources) async throws(HTTPProblem) -> Page
  {
    do { try await node.accounts.arrangeAccounts() } catch { throw HTTPProblem(error) }
    return try await node.withLedger(isLong: true) { ledger in
      ledger.accounts(in: ranges, filter: filter, after: cursor, limit: limit)
    }
  }

  /// Finds accounts by metadata. The index lists every account that ever had a pair, so their
  /// current metadata is checked.
  private func findByMetadata(_ node: NodeResources, _ store: StoreSnapshot)
    async throws(HTTPProblem)
    -> (Page, [Metadata])
  {
    var page = Page([], nil)
    var shown = [Metadata]()
    var rest = ranges[...]
    var last = cursor
    var candidateCount = 0
    while let range = rest.first {
      guard candidateCount < Self.candidateCountMax else { return ((page.accounts, last), shown) }
      let keys = try await node.index.read(store) { [last] in
        try candidates(in: store, range, after: last)
      }
      let accounts = try await node.withLedger { ledger in
        keys.compactMap { key in ledger.state(of: key).map { (key: key, state: $0) } }
          .filter { filter.passes($0.key, $0.state) }
      }
      for (account, metadata) in zip(accounts, try await node.metadata(of: accounts, isLong: true))
      where hasPairs(metadata) {
        guard shown.count < limit else { return ((page.accounts, page.accounts.last?.key), shown) }
        page.accounts.append(account)
        shown.append(metadata)
      }
      (last, candidateCount) = (keys.last ?? last, candidateCount + keys.count)
      if keys.count < Self.roundCount { rest = rest.dropFirst() }
    }
    return (page, shown)
  }

  /// Returns the candidates of the rarest requested pair, which is the one whose page of accounts
  /// reaches furthest.
  private func candidates(in store: StoreSnapshot, _ range: NameRange, after last: AccountKey?)
    throws
    -> [AccountKey]
  {
    let lists = try pairs.map {
      try store.accounts(with: $0, in: range, after: last, countMax: Self.roundCount)
    }
    return lists.first { $0.count < Self.roundCount }
      ?? lists.max { $0[Self.roundCount - 1] < $1[Self.roundCount - 1] } ?? []
  }
}
