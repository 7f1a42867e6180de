/// The items of a list. They are fetched page after page, each with the client's time limit.
public struct LedgerList<Element: Sendable>: AsyncSequence, Sendable {
  private var query: LedgerClient.Query
  private let read: @Sendable (inout LedgerClient.Query) async throws(ClientError) -> [Element]

  init(_ client: LedgerClient, _ path: String, _ query: LedgerClient.Query)
  where Element: Response {
    // The response's array is named after the last segment of the path.
    let name = String(path.split(separator: "/").last ?? "")
    read = { query throws(ClientError) in try await client.page(of: name, at: path, &query).elements
    }
    self.query = [("cursor", nil), ("limit", "1000")] + query
  }

  /// Returns the list with further parameters, which replace any with the same names.
  package func adding(_ more: LedgerClient.Query) -> LedgerList {
    var list: LedgerList = self
    for pair in more where pair.1 != nil {
      list.query = list.query.filter { $0.0 != pair.0 } + [pair]
    }
    return list
  }

  /// Reads a list.
  public struct AsyncIterator: AsyncIteratorProtocol {
    fileprivate var list: LedgerList
    fileprivate var items: ArraySlice<Element> = []
    fileprivate var isAtEnd = false

    /// Returns the next item, or nil at the end.
    public mutating func next() async throws(ClientError) -> Element? {
      while items.isEmpty, !isAtEnd {
        items = try await list.read(&list.query)[...]
        isAtEnd = list.query[0].1 == nil
      }
      return items.popFirst()
    }
  }

  /// Begins to read.
  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(list: self) }
}
